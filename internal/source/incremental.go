package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/host/ssh"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// isTree reports whether an object stands for a snapshot of files, which the host's restic restores.
func isTree(o state.StoredObject) bool { return o.InRestic() && !o.Snapshot.Stream }

// openIncremental opens a source's restic repository with the password that its host keeps.
func (r *Reader) openIncremental(ctx context.Context, repo *repository.Repository, req ports.DataRequest) (*repository.Incremental, error) {
	h, err := r.doors.Host(req.Source.Node)
	if err != nil {
		return nil, err
	}
	name := repo.PasswordName(req.Source)
	password, err := h.ResticPassword(ctx, req.Host.MachineID, name, "")
	if err == nil && password == "" {
		password, err = h.ResticPassword(ctx, req.Host.MachineID, name, repo.Password(ctx, req.Source))
	}
	if err != nil {
		return nil, err
	}
	in, err := repo.OpenIncremental(ctx, req.Source, password)
	if err == nil {
		in.IsDirect = req.Direct
	}
	return in, err
}

// storeTree is storePlace by the host's restic.
func (r *Reader) storeTree(ctx context.Context, req ports.DataRequest, place dataPlace, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	repo, err := r.repository(ctx, req.Repository)
	if err != nil {
		return ports.StoredData{Data: req.Source}, err
	}
	defer func() { _ = repo.Close() }()
	in, err := r.openIncremental(ctx, repo, req)
	if err != nil {
		return ports.StoredData{Data: req.Source}, err
	}
	t := &tree{r: r, in: in, req: req, place: place, progress: progress}
	if err = t.read(ctx); err == nil {
		t.out.Object, err = in.PutAhead(ctx, req.ID, t.snapshot)
		t.out.Data.Object = t.out.Object.Name
	}
	return t.out, err
}

// readTree has the host's restic read a place once. Of the files that it can't read, only those that have vanished may be missing.
func (r *Reader) readTree(ctx context.Context, in *repository.Incremental, parent string, req ports.DataRequest, place dataPlace,
	progress func(ports.StoreProgress)) (ports.StoredData, state.Snapshot, error) {
	out := ports.StoredData{Data: req.Source}
	d := &out.Data
	h, err := r.doors.Host(d.Node)
	if err != nil {
		return out, state.Snapshot{}, err
	}
	report := restic.Report{Progress: func(n int64) { progress(ports.StoreProgress{Stage: StageData, Bytes: n}) }}
	backup := host.ResticBackup{MachineID: req.Host.MachineID, Parent: parent, Comparison: place.comparison, Lines: report.Line,
		DataSource: host.DataSource{Path: place.path, Exclude: d.Exclude, Witness: place.mounted.Witness}}
	d.TakenAt = r.doors.Now().UTC()
	var read host.ResticRead
	snapshot, err := in.Serve(ctx, parent, func(ctx context.Context, password string, conn io.ReadWriter) (err error) {
		read, err = h.BackUp(ctx, backup, host.ResticLink{Password: password, Conn: conn})
		if exit := new(ssh.ExitError); errors.As(err, &exit) && report.Failure != "" {
			return errors.New(report.Failure)
		}
		return err
	})
	isUnexplained := read.Incomplete && report.Vanished == ""
	if err == nil && (report.Failure != "" || isUnexplained || report.Files == 0) {
		err = errors.New(cmp.Or(report.Failure, "restic has not read all of it, and does not say why"))
	}
	if err != nil {
		return out, snapshot, fmt.Errorf("%s: %s in %s: %w", d.Node, d.ID(), place.path, err)
	}
	d.Files, d.Bytes, d.File, out.Apart = report.Files, report.Bytes, read.File, read.Apart
	d.Estimated = true
	if report.Vanished != "" {
		d.Changed, d.Failure = true, report.Vanished+" was removed before it was read"
	}
	return out, snapshot, nil
}

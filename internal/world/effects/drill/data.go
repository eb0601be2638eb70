package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// dataDrill is the data of a backup in a drill.
type dataDrill struct {
	backup   string
	data     []state.BackupData
	commands []ports.DrillCommand
	open     func(ctx context.Context, d state.BackupData) (io.ReadCloser, error)
	limit    time.Duration // of all data together, 0 for none
	// walRepository may have WAL that follows the backup. It is nil for a backup that is still being made.
	walRepository *repository.Repository
}

// aheadLimit is how long a backup waits to be stored until its data are judged: the lock is held meanwhile.
const aheadLimit = time.Hour

// drillAhead has the data judged that were stored ahead of a backup which is being made.
func (e *Effects) drillAhead(ctx context.Context, d *state.Drill, req ports.StoreRequest, progress func(ports.StoreProgress)) error {
	if len(req.Data) == 0 {
		return nil
	}
	repo, closed := e.Reach.OpenRepository(ctx, req.Run.Repository)
	if closed == nil {
		defer repo.Close()
	}
	q := dataDrill{backup: req.Run.ID, commands: req.DrillCommands, limit: aheadLimit, open: func(ctx context.Context, d state.BackupData) (io.ReadCloser, error) {
		if closed != nil { // which keeps no backup from being stored
			return nil, closed
		}
		at := slices.IndexFunc(req.Data, func(s ports.StoredData) bool { return s.Object.Name == d.Object })
		object := req.Data[at].Object
		object.Snapshot = object.Snapshot.Of(d)
		return repo.OpenAhead(ctx, req.Run.ID, object)
	}}
	for _, s := range req.Data {
		q.data = append(q.data, s.Data)
	}
	return e.drillData(ctx, d, q, progress)
}

// drillData unpacks each archive on the drill's host, or reads it to its end where that has no room, and notes
// in d what came of it. The error is that of the context.
func (e *Effects) drillData(ctx context.Context, d *state.Drill, q dataDrill, progress func(ports.StoreProgress)) error {
	h, err := e.Reach.Host(d.Node)
	if err != nil {
		return err
	}
	var problems []string
	if d.Problem != "" {
		problems = append(problems, d.Problem)
	}
	call := ctx
	if q.limit > 0 {
		var cancel context.CancelFunc
		call, cancel = context.WithTimeoutCause(ctx, q.limit, fmt.Errorf("the data were not judged within %s, and the backup waits no longer to be stored; requeen backup drill takes the time that it needs", q.limit))
		defer cancel()
	}
	for _, s := range q.data {
		if s.Missing {
			continue
		}
		one, damaged := q.source(call, h, s, progress)
		if one.Problem == "" && one.Files > 0 {
			if list := e.startDatabasesFromBackup(call, q, s, d.Node); list != nil {
				one.Databases = &list
			}
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		d.Damaged = d.Damaged || damaged
		d.Data = append(d.Data, one)
	}
	d.Problem = strings.Join(append(problems, d.FailedSourceMessages()...), "; ")
	return nil
}

// source has one archive unpacked and judged. damaged tells that what is stored of it is not what was written.
func (q dataDrill) source(ctx context.Context, h host.Machine, s state.BackupData, progress func(ports.StoreProgress)) (out state.DrillData, damaged bool) {
	out = state.DrillData{Source: s.ID()}
	job := host.DataDrill{Backup: q.backup, Source: s.ID(), Bytes: s.Bytes, Files: s.Files, IsEstimated: s.Estimated}
	if at := slices.IndexFunc(q.commands, func(c ports.DrillCommand) bool { return c.Source == s.ID() }); at >= 0 {
		job.Command, job.Seconds = q.commands[at].Args, q.commands[at].Seconds
	}
	var read atomic.Int64
	ctx, end := wait.CancelWhenStalled(ctx, DrillLimit+time.Duration(job.Seconds)*time.Second, func() int64 {
		progress(ports.StoreProgress{Stage: StageData, Bytes: read.Load(), Total: s.Bytes})
		return read.Load()
	})
	defer end()
	object, err := q.open(ctx, s)
	if err != nil {
		damaged = unread(ctx, &out, err)
		return out, damaged
	}
	defer object.Close()
	listed := archive.NewTarValidator(&wait.Reader{R: object, Report: read.Store})
	var done host.DataDrilled
	var refused error
	if s.Kind != state.DataImage && s.Dump == nil { // an image or a dump is read to its end, and no more
		done, refused = h.DrillData(ctx, job, listed)
	}
	if _, err := io.Copy(io.Discard, listed); err != nil { // what the host did not take
		listed.Abort()
		damaged = unread(ctx, &out, err)
		return out, damaged
	}
	out.Files, out.Bytes, err = listed.Finish()
	switch {
	case err != nil:
		damaged = unread(ctx, &out, err)
	case !s.HasEntries(out.Files):
		out.Problem = fmt.Sprintf("its archive holds %d entries, and the manifest says %d", out.Files, s.Files)
	default:
		judged(&out, done, refused)
	}
	return out, damaged
}

// unread notes that an archive could not be read, and reports whether that speaks against the backup.
func unread(ctx context.Context, out *state.DrillData, err error) (damaged bool) {
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if errors.Is(err, repoerr.ErrDigest) || errors.Is(err, repoerr.ErrArchive) {
		out.Problem = contents.Damage(err)
		return true
	}
	out.Untried = err.Error()
	return false
}

// judged notes what came of the data on the host. What that lacks says nothing of them.
func judged(out *state.DrillData, done host.DataDrilled, refused error) {
	out.Unpacked, out.Said = done.Unpacked, done.Said
	var exit *ssh.ExitError
	switch {
	case errors.As(refused, &exit): // its words may name files
		out.Untried, out.Said = "it could not be unpacked there", exit.Error()
	case refused != nil:
		out.Untried = refused.Error()
	case !done.Ended: // nothing was to judge them
	case done.Status == 0:
		out.Judged, out.Said = true, ""
	case done.Status == 124 || done.Status == 137:
		out.Untried = "the drill command did not end in its time, or was killed for want of memory"
	case done.Status == 126 || done.Status == 127:
		out.Untried = "the drill command calls a program that is not installed there"
	default:
		out.Problem = fmt.Sprintf("the drill command ended with status %d", done.Status)
	}
}

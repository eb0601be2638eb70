package effects

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

var _ ports.Data = (*World)(nil)

// QuiesceService takes the tasks of a service away through a manager.
func (w *World) QuiesceService(ctx context.Context, s ports.Shape) (scale string, err error) {
	err = w.tells(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		scale, err = c.QuiesceService(ctx, s.Service, s.Scale)
		return err
	})
	return scale, noService(s, err)
}

// ResumeService gives a service its scale back through a manager.
func (w *World) ResumeService(ctx context.Context, s ports.Shape) error {
	return noService(s, w.tells(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.ResumeService(ctx, s.Service, s.Scale) }))
}

// ServiceQuiesced goes by the swarm's list of tasks.
func (w *World) ServiceQuiesced(ctx context.Context, s ports.Shape) (bool, string, error) {
	v, err := w.standing(ctx, s)
	if err != nil {
		return false, "", err
	}
	return quiesced(v)
}

// ServiceResumed tells whether the record is gone and all tasks run that can. Those that an
// update lacks which the swarm has stopped come by no waiting, nor do those that have done their work.
func (w *World) ServiceResumed(ctx context.Context, s ports.Shape) (bool, string, error) {
	v, err := w.standing(ctx, s)
	if err != nil {
		return false, "", err
	}
	done, seen := resumed(v)
	return done, seen, nil
}

func resumed(v engine.Standing) (done bool, seen string) {
	waits := v.Unplaced > 0 && v.Awaited != ""
	done = (v.Scale == "" || v.ScaledBack) && !waits && (v.Halted || v.Running+v.Unplaced+v.Ended >= v.Wanted)
	if done && v.Running >= v.Wanted {
		return true, ""
	}
	seen = fmt.Sprintf("%s runs %d of %d tasks", v.Name, v.Running, v.Wanted)
	switch {
	case v.Halted:
		seen += ", and the swarm has stopped its update"
	case waits:
		seen += fmt.Sprintf(": %s has its data, and is down", v.Awaited)
	case v.Unplaced > 0:
		seen += ", and the swarm finds no node for the others"
	case v.Ended > 0:
		seen += ", and the others have done their work"
	}
	return done, seen
}

func quiesced(v engine.Standing) (bool, string, error) {
	switch {
	case v.Scale+v.FormerScale == "" || v.ScaledBack:
		return false, "", &ports.NotAtRestError{Service: v.Name}
	case v.Alive > 0:
		return false, fmt.Sprintf("%s has tasks that have not ended: %d", v.Name, v.Alive), nil
	}
	return true, notAwaited(v), nil
}

// notAwaited says which tasks of a service are not waited for, "" for none.
func notAwaited(v engine.Standing) string {
	if len(v.Gone) == 0 {
		return ""
	}
	return fmt.Sprintf("the swarm sees %s as down, so the tasks of %s there are not waited for", words.List(v.Gone), v.Name)
}

func (w *World) standing(ctx context.Context, s ports.Shape) (v engine.Standing, err error) {
	err = w.asks(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		v, err = c.ServiceScale(ctx, s.Service, s.DataOn...)
		return err
	})
	return v, noService(s, err)
}

// commandOutput is how much of what a command wrote is told.
const commandOutput = 2 << 10

// RunDataCommand runs a command on the host as root, or in a container of a service there.
func (w *World) RunDataCommand(ctx context.Context, c ports.DataCommand) error {
	if c.Service == "" {
		h, err := w.host(c.Node)
		if err != nil {
			return err
		}
		return h.RunCommand(ctx, host.Guard{Cluster: c.Cluster, Token: c.Token, MachineID: c.Host.MachineID}, c.Args, c.Seconds)
	}
	limit := time.Duration(c.Seconds) * time.Second
	return w.onEngineFor(ctx, c.Node, limit, func(ctx context.Context, e *engine.Client) error {
		var out bounded
		status, err := e.RunInService(ctx, c.Service, c.Args, &out)
		switch {
		case err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded):
			return fmt.Errorf("it did not end within %s in a container of %s, where it may run on", limit, c.Service)
		case err != nil:
			return err
		case status != 0:
			return fmt.Errorf("it ended with %d in a container of %s: %s", status, c.Service, strings.Join(strings.Fields(out.String()), " "))
		}
		return nil
	})
}

// bounded keeps the beginning of what is written to it.
type bounded struct{ bytes.Buffer }

// Write takes all of p and keeps as much as there is room for.
func (b *bounded) Write(p []byte) (int, error) {
	if room := commandOutput - b.Len(); room > 0 {
		b.Buffer.Write(p[:min(room, len(p))])
	}
	return len(p), nil
}

// StoreData streams a volume, a directory or a file from its host into the repository: nothing of it is kept
// here, in memory or on a disk. What passes is listed on the way, so that only an archive
// that can be unpacked counts as stored.
func (w *World) StoreData(ctx context.Context, req ports.DataRequest, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	result := w.StoreTogether(ctx, []ports.DataRequest{req}, func(_ int, p ports.StoreProgress) { progress(p) })[0]
	return result.Stored, result.Err
}

func (w *World) storeData(ctx context.Context, req ports.DataRequest, join func(*tree), progress func(ports.StoreProgress)) (ports.StoredData, error) {
	if req.Source.Kind == state.DataImage {
		return w.storeImage(ctx, req, progress)
	}
	if req.Source.Dump != nil {
		return w.storeDump(ctx, req, progress)
	}
	d, store := &req.Source, w.storePlace
	if d.Found {
		store = w.storeWithDatabases
	}
	if d.Kind != state.DataVolume {
		return store(ctx, req, dataPlace{path: d.Path, join: join}, progress)
	}
	out := ports.StoredData{Data: *d}
	v, err := w.volume(ctx, d.Node, d.Volume)
	if err != nil {
		return out, err
	}
	if v.Looked == state.Absent {
		return out, fmt.Errorf("%s: the engine has no volume %s", d.Node, d.Volume)
	}
	d.Driver, d.Labels, d.Options = v.Driver, v.Labels, w.withholdOptions(d.Node, v)
	err = w.inVolume(ctx, d.Node, v, func(place dataPlace) (err error) {
		place.join = join
		out, err = store(ctx, req, place, progress)
		return err
	})
	return out, err
}

func (w *World) storePlace(ctx context.Context, req ports.DataRequest, place dataPlace, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	out := ports.StoredData{Data: req.Source}
	d := &out.Data
	if req.Incremental {
		return w.storeTree(ctx, req, place, progress)
	}
	h, err := w.host(d.Node)
	if err != nil {
		return out, err
	}
	repo, err := w.repositoryWith(ctx, req.Repository, func(o *repository.Options) {
		o.SideBySide, o.Measure = req.SideBySide, measure(h, place.path, len(d.Exclude) > 0)
	})
	if err != nil {
		return out, err
	}
	defer repo.Close()
	stream, err := h.OpenSource(ctx, req.Host.MachineID, host.DataSource{Path: place.path, Exclude: slices.Concat(d.Exclude, place.copied), Witness: place.mounted.Witness})
	if err != nil {
		return out, err
	}
	d.TakenAt = w.o.Now().UTC()
	listed := newListing(stream)
	if place.head != nil {
		listed.src = io.MultiReader(place.head, stream)
	}
	out.Object, err = repo.PutAhead(ctx, req.ID, state.DataArchive(d.Kind, d.Name), listed, func(n int64) {
		progress(ports.StoreProgress{Stage: "data", Bytes: n})
	})
	if err == nil {
		if d.Files, d.Bytes, err = listed.end(); err == nil && d.Files == 0 {
			err = errors.New("the host's tar wrote nothing") // it writes at least the directory itself
		}
	} else {
		listed.giveUp()
	}
	if err = errors.Join(err, stream.Close()); err != nil {
		return out, fmt.Errorf("%s: %s in %s: %w", d.Node, d.ID(), place.path, err)
	}
	d.Object, d.File = out.Object.Name, stream.File()
	if text := stream.Changed(); text != "" {
		d.Changed, d.Failure = true, text
	}
	out.Apart = stream.Apart()
	return out, nil
}

// measure returns the function by which a repository learns the size of a place. Services may be at rest
// meanwhile, so the host gets much time only where no earlier archive shows the size. It counts excluded files too.
func measure(h *host.Host, path string, hasExcludes bool) func(context.Context, bool) int64 {
	return func(ctx context.Context, isFirst bool) int64 {
		if isFirst {
			return h.DiskUsage(ctx, path, 2*time.Minute)
		}
		if hasExcludes {
			return 0
		}
		return h.DiskUsage(ctx, path, time.Second)
	}
}

// listing lists an archive while it passes.
type listing struct {
	src     io.Reader
	bytes   int64
	pipe    *io.PipeWriter
	once    sync.Once
	done    chan struct{}
	entries int64
	err     error
}

func newListing(src io.Reader) *listing {
	r, w := io.Pipe()
	l := &listing{src: src, pipe: w, done: make(chan struct{})}
	go func() {
		defer close(l.done)
		l.entries, l.err = archive.ListTar(r)
		_, _ = io.Copy(io.Discard, r)
	}()
	return l
}

// Read passes on what was read, once it was listed.
func (l *listing) Read(p []byte) (int, error) {
	n, err := l.src.Read(p)
	l.bytes += int64(n)
	if _, failed := l.pipe.Write(p[:n]); failed != nil {
		return n, failed
	}
	return n, err
}

// end gives the count of an archive that was read to its end.
func (l *listing) end() (entries, bytes int64, err error) {
	l.once.Do(func() { l.pipe.Close() })
	<-l.done
	return l.entries, l.bytes, l.err
}

func (l *listing) giveUp() {
	l.once.Do(func() { _ = l.pipe.CloseWithError(io.ErrUnexpectedEOF) })
	<-l.done
}

// ahead are the objects of the data that was stored before the swarm's.
func ahead(list []ports.StoredData) []state.StoredObject {
	var objects []state.StoredObject
	for _, d := range list {
		if !d.Data.Missing {
			objects = append(objects, d.Object)
		}
	}
	return objects
}

// putData stores what is known of the data, which is too telling for the manifest, and
// gives the manifest what it may say.
func (w *World) putData(ctx context.Context, writer *repository.Writer, manifest *state.Backup, list []ports.StoredData) error {
	if len(list) == 0 {
		return nil
	}
	var full []state.BackupData
	for _, d := range list {
		d.Data.Options = w.optionsOf(ctx, d.Data)
		full = append(full, d.Data)
		manifest.Data = append(manifest.Data, d.Data.Public())
	}
	text, err := json.MarshalIndent(full, "", "  ")
	if err != nil {
		return err
	}
	var packed bytes.Buffer
	if err := archive.WriteTar(&packed, []archive.File{{Name: state.DataFile, Data: append(text, '\n'), Mode: 0o600}}); err != nil {
		return err
	}
	stored, err := writer.Put(ctx, state.DataObject, &packed, nil)
	manifest.Stored = append(manifest.Stored, stored)
	return err
}

// begun is a writer for a backup, with what was stored ahead of it.
func begun(ctx context.Context, repo *repository.Repository, id string, data []ports.StoredData) (*repository.Writer, error) {
	if len(data) == 0 {
		return repo.Create(ctx, id)
	}
	writer, err := repo.Continue(ctx, id, ahead(data))
	if errors.Is(err, repoerr.ErrDigest) { // everything is to be read anew
		err = &ports.UnreadableError{Err: err}
	}
	return writer, occupied(err)
}

// occupied tells of a place whose storage keeps what a cut try left there.
func occupied(err error) error {
	if errors.Is(err, repoerr.ErrRetained) {
		return &ports.OccupiedError{Err: err}
	}
	return err
}

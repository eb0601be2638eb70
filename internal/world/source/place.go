package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// dataPlace is where data lie on a host.
type dataPlace struct {
	path    string
	mounted host.MountedVolume // set while a holder keeps a volume mounted there

	// Of a place that is read with its databases.

	head   io.Reader // the beginning of its archive, with the copies of the databases
	copied []string  // patterns of the files that head stands for
}

// volumeOf inspects the volume of a request. It returns the zero value for any other source.
func (r *Reader) volumeOf(ctx context.Context, req ports.DataRequest) (v state.Volume, err error) {
	if d := req.Source; d.Kind == state.DataVolume {
		if v, err = r.doors.Volume(ctx, d.Node, d.Volume); err == nil && v.Looked == state.Absent {
			err = fmt.Errorf("%s: the engine has no volume %s", d.Node, d.Volume)
		}
	}
	return v, err
}

// inPlace calls use with the place of a volume or directory, and with the request as the volume completes it.
func (r *Reader) inPlace(ctx context.Context, req ports.DataRequest, v state.Volume, use func(ports.DataRequest, dataPlace) error) error {
	d := &req.Source
	if d.Kind != state.DataVolume {
		return use(req, dataPlace{path: d.Path})
	}
	d.Driver, d.Labels, d.Options = v.Driver, v.Labels, r.doors.WithholdOptions(d.Node, v)
	return r.doors.InVolume(ctx, d.Node, v, func(path string, mounted host.MountedVolume) error {
		return use(req, dataPlace{path: path, mounted: mounted})
	})
}

// usesDatabaseMethods reports whether the databases in a volume or directory are copied by their methods.
func usesDatabaseMethods(req ports.DataRequest) bool {
	d := req.Source
	hasOwnWay := d.Consistency == state.DataQuiesced || d.Consistency == state.DataCommands
	return d.Found || d.Application != "" && !hasOwnWay
}

// storeFiles stores a volume or directory as a full archive.
func (r *Reader) storeFiles(ctx context.Context, req ports.DataRequest, progress func(ports.StoreProgress)) (out ports.StoredData, err error) {
	out.Data = req.Source
	v, err := r.volumeOf(ctx, req)
	if err != nil {
		return out, err
	}
	err = r.inPlace(ctx, req, v, func(req ports.DataRequest, place dataPlace) (err error) {
		if usesDatabaseMethods(req) {
			out, err = r.storeWithDatabases(ctx, req, place, progress)
		} else {
			out, err = r.storePlace(ctx, req, place, progress)
		}
		return err
	})
	return out, err
}

func (r *Reader) storePlace(ctx context.Context, req ports.DataRequest, place dataPlace, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	out := ports.StoredData{Data: req.Source}
	d := &out.Data
	h, err := r.doors.Host(d.Node)
	if err != nil {
		return out, err
	}
	repo, err := r.doors.Repository(ctx, req.Repository, func(o *repository.Options) {
		o.SideBySide, o.Measure = req.SideBySide, measure(h, place.path, len(d.Exclude) > 0)
	})
	if err != nil {
		return out, err
	}
	defer func() { _ = repo.Close() }()
	stream, err := h.OpenSource(ctx, req.Host.MachineID, host.DataSource{Path: place.path, Exclude: slices.Concat(d.Exclude, place.copied), Witness: place.mounted.Witness})
	if err != nil {
		return out, err
	}
	d.TakenAt = r.doors.Now().UTC()
	var whole io.Reader = stream
	if place.head != nil {
		whole = io.MultiReader(place.head, stream)
	}
	counter := newFileCounter(req.MayShrinkFiles, d.Owned...)
	listed := archive.NewFileListing(whole, counter.addEntry)
	out.Object, err = repo.PutAhead(ctx, req.ID, state.DataArchive(d.Kind, d.Name), listed, func(n int64) {
		progress(ports.StoreProgress{Stage: "data", Bytes: n})
	})
	if err == nil {
		if d.Files, d.Bytes, err = listed.End(); err == nil && d.Files == 0 {
			err = errors.New("the host's tar wrote nothing") // it writes at least the directory itself
		}
	} else {
		listed.GiveUp()
	}
	if err = errors.Join(err, stream.Close()); err != nil {
		return out, fmt.Errorf("%s: %s in %s: %w", d.Node, d.ID(), place.path, err)
	}
	d.Object, d.File = out.Object.Name, stream.File()
	counter.result().describe(d)
	if text := stream.Changed(); text != "" {
		d.Changed, d.Failure = true, text
	}
	out.Apart = stream.Apart()
	return out, nil
}

// measure returns the function by which a repository learns the size of a place. Services may be at rest
// meanwhile, so the host gets much time only where no earlier archive shows the size. It counts excluded files too.
func measure(h host.Machine, path string, hasExcludes bool) func(context.Context, bool) int64 {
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

package source

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// dataPlace is where data lie on a host.
type dataPlace struct {
	path    string
	mounted host.MountedVolume // set while a holder keeps a volume mounted there

	// Of a place that is read with its databases.

	head   io.Reader // the beginning of its archive, with the copies of the databases
	copied []string  // patterns of the files that head stands for

	// Of a place that is read as a tree.

	join        func(*tree) // brings it, after its first pass, to one moment with the other sources of its containers
	hasDatabase bool        // which needs that moment, whatever the configuration says
	comparison  host.Comparison
}

func (r *Reader) storeData(ctx context.Context, req ports.DataRequest, join func(*tree), progress func(ports.StoreProgress)) (ports.StoredData, error) {
	if req.Source.Kind == state.DataImage {
		return r.storeImage(ctx, req, progress)
	}
	if req.Source.Dump != nil {
		return r.storeDump(ctx, req, progress)
	}
	d, store := &req.Source, r.storePlace
	if d.Found {
		store = r.storeWithDatabases
	}
	if d.Kind != state.DataVolume {
		return store(ctx, req, dataPlace{path: d.Path, join: join}, progress)
	}
	out := ports.StoredData{Data: *d}
	v, err := r.doors.Volume(ctx, d.Node, d.Volume)
	if err != nil {
		return out, err
	}
	if v.Looked == state.Absent {
		return out, fmt.Errorf("%s: the engine has no volume %s", d.Node, d.Volume)
	}
	d.Driver, d.Labels, d.Options = v.Driver, v.Labels, r.doors.WithholdOptions(d.Node, v)
	err = r.doors.InVolume(ctx, d.Node, v, func(path string, mounted host.MountedVolume) (err error) {
		out, err = store(ctx, req, dataPlace{path: path, mounted: mounted, join: join}, progress)
		return err
	})
	return out, err
}

func (r *Reader) storePlace(ctx context.Context, req ports.DataRequest, place dataPlace, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	out := ports.StoredData{Data: req.Source}
	d := &out.Data
	if req.Incremental {
		return r.storeTree(ctx, req, place, progress)
	}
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
	listed := archive.NewListing(whole)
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

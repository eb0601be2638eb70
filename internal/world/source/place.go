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

// dataPlace is the location of a volume's or directory's files on a host.
type dataPlace struct {
	path    string
	mounted host.MountedVolume // mounted is set while a temporary container keeps the volume mounted at path.

	// The following fields are set if the source's databases are copied separately.

	head   io.Reader // head is the beginning of the source's archive, with the copies of the databases.
	copied []string  // copied lists the patterns of the files that head replaces.
}

// volumeOf inspects the Docker volume of a request, and returns an error if the volume does not exist. It returns the
// zero value for other kinds of source.
func (r *Reader) volumeOf(ctx context.Context, req ports.DataRequest) (v state.Volume, err error) {
	if d := req.Source; d.Kind == state.DataVolume {
		if v, err = r.doors.Volume(ctx, d.Node, d.Volume); err == nil && v.Looked == state.Absent {
			err = fmt.Errorf("%s: the engine has no volume %s", d.Node, d.Volume)
		}
	}
	return v, err
}

// inPlace calls use with the location of a volume's or directory's files, which stays mounted until use returns. For a
// volume, the request that use gets also has the volume's driver, labels and option names.
func (r *Reader) inPlace(
	ctx context.Context, req ports.DataRequest, v state.Volume, use func(ports.DataRequest, dataPlace) error,
) error {
	d := &req.Source
	if d.Kind != state.DataVolume {
		return use(req, dataPlace{path: d.Path})
	}
	d.Driver = v.Driver
	d.Labels = v.Labels
	d.Options = r.doors.WithholdOptions(d.Node, v)
	return r.doors.InVolume(ctx, d.Node, v, func(path string, mounted host.MountedVolume) error {
		return use(req, dataPlace{path: path, mounted: mounted})
	})
}

// usesDatabaseMethods reports whether requeen searches a volume or directory for databases, and copies each with the
// method for its kind. That applies to sources that requeen has discovered, and to an application's sources unless
// their services are stopped or the user's commands make them consistent.
func usesDatabaseMethods(req ports.DataRequest) bool {
	d := req.Source
	if d.Found {
		return true
	}
	hasOwnWay := d.Consistency == state.DataQuiesced || d.Consistency == state.DataCommands
	return d.Application != "" && !hasOwnWay
}

// storeFiles stores a volume or directory as a full archive, with or without special handling of its databases.
func (r *Reader) storeFiles(
	ctx context.Context, req ports.DataRequest, progress func(ports.StoreProgress),
) (out ports.StoredData, err error) {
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

// storePlace streams the host's tar archive of a volume or directory into the repository, preceded by place.head if
// that is set.
func (r *Reader) storePlace(
	ctx context.Context, req ports.DataRequest, place dataPlace, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	out := ports.StoredData{Data: req.Source}
	d := &out.Data
	h, err := r.doors.Host(d.Node)
	if err != nil {
		return out, err
	}
	repo, err := r.doors.Repository(ctx, req.Repository, func(o *repository.Options) {
		o.SideBySide = req.SideBySide
		o.Measure = measure(h, place.path, len(d.Exclude) > 0)
	})
	if err != nil {
		return out, err
	}
	defer func() { _ = repo.Close() }()
	stream, err := h.OpenSource(ctx, req.Host.MachineID, host.DataSource{
		Path: place.path, Exclude: slices.Concat(d.Exclude, place.copied), Witness: place.mounted.Witness,
	})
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
			err = errors.New("the host's tar wrote nothing") // Even an empty directory has one entry.
		}
	} else {
		listed.GiveUp()
	}
	if err = errors.Join(err, stream.Close()); err != nil {
		return out, fmt.Errorf("%s: %s in %s: %w", d.Node, d.ID(), place.path, err)
	}
	d.Object = out.Object.Name
	d.File = stream.File()
	counter.result().describe(d)
	if text := stream.Changed(); text != "" {
		d.Changed = true
		d.Failure = text
	}
	out.Apart = stream.Apart()
	return out, nil
}

// measure returns the function with which a repository estimates the size of a directory. Services may be stopped in
// the meantime, so the host gets a long time limit only if no earlier archive shows the size. The host's figure
// includes excluded files, so a source with exclusions is measured only the first time.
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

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

// dataLocation is the location of a volume's or directory's files on a host.
type dataLocation struct {
	path           string
	temporaryMount host.MountedVolume // temporaryMount is set while a temporary container keeps the volume mounted at path.

	// The following fields are set if the source's databases are copied separately.

	// databaseCopiesArchiveHead is the beginning of the source's archive, with the copies of the databases.
	databaseCopiesArchiveHead io.Reader
	// patternsReplacedByArchiveHead lists the patterns of the files that databaseCopiesArchiveHead replaces.
	patternsReplacedByArchiveHead []string
}

// inspectVolume inspects the Docker volume of a request, and returns an error if the volume does not exist. It returns
// the zero value for other kinds of source.
func (r *Reader) inspectVolume(ctx context.Context, req ports.DataRequest) (v state.Volume, err error) {
	if d := req.Source; d.Kind == state.DataVolume {
		if v, err = r.access.Volume(ctx, d.Node, d.Volume); err == nil && v.Looked == state.Absent {
			err = fmt.Errorf("%s: %w %s", d.Node, ports.ErrNoVolume, d.Volume)
		}
	}
	return v, err
}

// inspectVolumes gives each item its volume, or the error of inspectVolume.
func (r *Reader) inspectVolumes(ctx context.Context, items []*batchItem) {
	inspect := func(ctx context.Context, it *batchItem) { it.volume, it.err = r.inspectVolume(ctx, it.req) }
	inOneRoundTrip(ctx, items, inspect)
	for i, it := range items {
		// It may only have waited behind a volume whose plugin is slow or hangs.
		if i > 0 && it.err != nil && !errors.Is(it.err, ports.ErrNoVolume) {
			inspect(ctx, it)
		}
	}
}

// withDataLocation calls use with the location of a volume's or directory's files, which stays mounted until use
// returns. For a volume, the request that use gets also has the volume's driver, labels and option names.
func (r *Reader) withDataLocation(
	ctx context.Context, req ports.DataRequest, v state.Volume, use func(ports.DataRequest, dataLocation) error,
) error {
	d := &req.Source
	if d.Kind != state.DataVolume {
		return use(req, dataLocation{path: d.Path})
	}
	d.Driver = v.Driver
	d.Labels = v.Labels
	d.Options = r.access.RedactedVolumeOptions(d.Node, v)
	return r.access.WithMountedVolume(ctx, d.Node, v, func(path string, mounted host.MountedVolume) error {
		return use(req, dataLocation{path: path, temporaryMount: mounted})
	})
}

// shouldDetectAndCopyDatabases reports whether requeen searches a volume or directory for databases, and copies each with the
// method for its kind. That applies to sources that requeen has discovered, and to an application's sources unless
// their services are stopped or the user's commands make them consistent.
func shouldDetectAndCopyDatabases(req ports.DataRequest) bool {
	d := req.Source
	if req.AwaitsCatch { // The copy is to have the files of the stopped databases.
		return false
	}
	if d.Found {
		return true
	}
	hasOwnMethod := d.Consistency == state.DataQuiesced || d.Consistency == state.DataCommands
	return d.Application != "" && !hasOwnMethod
}

// storeFilesAsFullArchive stores a volume or directory as a full archive, with or without special handling of its databases.
func (r *Reader) storeFilesAsFullArchive(
	ctx context.Context, req ports.DataRequest, progress func(ports.StoreProgress),
) (out ports.StoredData, err error) {
	out.Data = req.Source
	v, err := r.inspectVolume(ctx, req)
	if err != nil {
		return out, err
	}
	err = r.withDataLocation(ctx, req, v, func(req ports.DataRequest, place dataLocation) (err error) {
		if shouldDetectAndCopyDatabases(req) {
			out, err = r.storeFullArchiveWithDatabases(ctx, req, place, progress)
		} else {
			out, err = r.storeTarArchive(ctx, req, place, progress)
		}
		return err
	})
	return out, err
}

// storeTarArchive streams the host's tar archive of a volume or directory into the repository, preceded by
// place.databaseCopiesArchiveHead if that is set.
func (r *Reader) storeTarArchive(
	ctx context.Context, req ports.DataRequest, place dataLocation, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	out := ports.StoredData{Data: req.Source}
	d := &out.Data
	h, err := r.access.Host(d.Node)
	if err != nil {
		return out, err
	}
	var stream *host.DataStream
	err = r.putArchive(ctx, req, place, &out, progress, func() (_ io.ReadCloser, err error) {
		stream, err = h.OpenSource(ctx, req.Host.MachineID, host.DataSource{
			Path: place.path, Exclude: slices.Concat(d.Exclude, place.patternsReplacedByArchiveHead),
			Witness: place.temporaryMount.Witness,
		})
		d.TakenAt = r.access.Now().UTC()
		if err != nil || place.databaseCopiesArchiveHead == nil {
			return stream, err
		}
		return readCloser{io.MultiReader(place.databaseCopiesArchiveHead, stream), stream.Close}, nil
	})
	if err != nil {
		return out, err
	}
	d.File = stream.File()
	if text := stream.Changed(); text != "" {
		d.Changed = true
		d.Failure = text
	}
	out.Apart = stream.Apart()
	return out, nil
}

// putArchive streams the tar archive that open returns into the repository, and records its object and statistics in out.
func (r *Reader) putArchive(
	ctx context.Context, req ports.DataRequest, place dataLocation, out *ports.StoredData,
	progress func(ports.StoreProgress), open func() (io.ReadCloser, error),
) error {
	d := &out.Data
	h, err := r.access.Host(d.Node)
	if err != nil {
		return err
	}
	repo, err := r.access.Repository(ctx, req.Repository, func(o *repository.Options) {
		o.SideBySide = req.SideBySide
		o.Measure = newSizeEstimator(h, place.path, len(d.Exclude) > 0)
	})
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	stream, err := open()
	if err != nil {
		return err
	}
	counter := newFileStatsCounter(req.MayShrinkFiles, d.Owned...)
	listed := archive.NewTarValidatorWithVisitor(stream, counter.countArchiveEntry)
	out.Object, err = repo.PutAhead(ctx, req.ID, state.DataArchive(d.Kind, d.Name), listed, func(n int64) {
		progress(ports.StoreProgress{Stage: "data", Bytes: n})
	})
	if err == nil {
		if d.Files, d.Bytes, err = listed.Finish(); err == nil && d.Files == 0 {
			err = errors.New("the host's tar wrote nothing") // Even an empty directory has one entry.
		}
	} else {
		listed.Abort()
	}
	if err = errors.Join(err, stream.Close()); err != nil {
		return fmt.Errorf("%s: %s in %s: %w", d.Node, d.ID(), place.path, err)
	}
	d.Object = out.Object.Name
	counter.result().applyTo(d)
	return nil
}

// newSizeEstimator returns the function with which a repository estimates the size of a directory. Services may be
// stopped in the meantime, so the host gets a long time limit only if no earlier archive shows the size. The host's
// figure includes excluded files, so a source with exclusions is measured only the first time.
func newSizeEstimator(h host.Machine, path string, hasExcludes bool) func(context.Context, bool) int64 {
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

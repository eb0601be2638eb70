package source

import (
	"archive/tar"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

const (
	// imageTransferIdleTimeout is how long an image transfer may make no progress. It is long because the Docker daemon writes
	// the whole image to a temporary directory before it sends any of it, and unpacks a loaded image only after the
	// last byte.
	imageTransferIdleTimeout = 30 * time.Minute
	// imageTransferTimeout limits the total time for the transfer of one image.
	imageTransferTimeout = 24 * time.Hour
)

// storeImageAsFullArchive stores an image as a full archive. If a good backup in the repository already contains the image, the
// image is not read from its node again, and need not exist there any more.
func (r *Reader) storeImageAsFullArchive(
	ctx context.Context, req ports.DataRequest, progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	out := ports.StoredData{Data: req.Source}
	d := &out.Data
	image, err := r.inspectImage(ctx, d, req.Host.Engine)
	if err != nil {
		return out, err
	}
	var moved atomic.Int64
	report := func(stage string) func(int64) {
		return func(n int64) {
			moved.Add(1)
			progress(ports.StoreProgress{Stage: stage, Bytes: n})
		}
	}
	repo, err := r.access.Repository(ctx, req.Repository, func(o *repository.Options) {
		o.SideBySide = req.SideBySide
		o.Reads = report(ports.StageCheck)
		o.Measure = func(context.Context, bool) int64 { return image.Bytes }
	})
	if err != nil {
		return out, err
	}
	defer func() { _ = repo.Close() }()
	var found bool
	if out.Object, found, err = repo.ReuseIntactSharedImage(ctx, d); found || err != nil {
		return out, err
	}
	if image, err = r.plannedOrSameTagImage(ctx, d, image); err != nil {
		return out, err
	}
	err = r.RunImageTransfer(ctx, d.Node, moved.Load, func(ctx context.Context, c *engine.Client) error {
		saved, err := r.saveImageOverSSH(ctx, c, req.Host, *d)
		if err != nil {
			return err
		}
		defer func() { _ = saved.Close() }()
		return storeImageArchiveIfLoadable(ctx, repo, req.ID, &out, saved, report(ProgressStageReadingData))
	})
	return out, err
}

// saveImageOverSSH has a remote host compress an image's archive. Only a host with Docker's client can do that.
func (r *Reader) saveImageOverSSH(
	ctx context.Context, c *engine.Client, observed state.Host, d state.BackupData,
) (io.ReadCloser, error) {
	h, err := r.access.Host(d.Node)
	if err != nil {
		return nil, err
	}
	if h.Target().Local || observed.Service.NoClient {
		return c.SaveImage(ctx, d.Image.ID)
	}
	socket, err := r.access.EngineSocket(ctx, d.Node)
	if err != nil {
		return nil, err
	}
	return h.SaveImage(ctx, socket, d.Image.ID)
}

// inspectImage inspects an image on its node, and adds the platform and the kind of image store to d. The returned
// image has an empty ID if the node does not have the image.
func (r *Reader) inspectImage(
	ctx context.Context, d *state.BackupData, observed state.Engine,
) (inspected engine.Image, err error) {
	if d.Image == nil || !state.IsImageID(d.Image.ID) {
		return inspected, fmt.Errorf("%s: the ID of %s is not known", d.Node, d.ID())
	}
	image := *d.Image
	d.Image = &image
	d.TakenAt = r.access.Now().UTC()
	err = r.access.WithEngineClient(ctx, d.Node, engineQueryTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		if inspected, err = c.InspectImage(ctx, image.ID); err != nil {
			return err
		}
		image.Platform = inspected.Platform
		if observed.Answered != state.Present {
			observed, err = c.Info(ctx)
		}
		image.Store = observed.ImageStoreKind()
		return err
	})
	return inspected, err
}

// plannedOrSameTagImage returns the planned image if the node still has it. If a deployment has removed that image,
// plannedOrSameTagImage returns the image that now has the same tag, and updates d to match.
func (r *Reader) plannedOrSameTagImage(
	ctx context.Context, d *state.BackupData, planned engine.Image,
) (current engine.Image, err error) {
	if planned.ID != "" {
		return planned, nil
	}
	err = r.access.WithEngineClient(ctx, d.Node, engineQueryTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		current, err = c.InspectImage(ctx, d.Image.Reference)
		return err
	})
	if current.ID == "" {
		return current, cmp.Or(err, fmt.Errorf("%s: the engine no longer has the image %s (%s)",
			d.Node, d.Image.Reference, state.ShortDigest(d.Image.ID)))
	}
	d.Image.ID, d.Image.Platform = current.ID, current.Platform
	return current, err
}

// RunImageTransfer calls f with a client of the node's Docker daemon, to save or load an image. It cancels the transfer if
// the counter that moved returns stops changing for too long.
func (r *Reader) RunImageTransfer(
	ctx context.Context, node string, moved func() int64, f func(context.Context, *engine.Client) error,
) error {
	call, end := wait.CancelWhenStalled(ctx, imageTransferIdleTimeout, moved)
	defer end()
	err := r.access.WithEngineClient(call, node, imageTransferTimeout, f)
	hasStalled := call.Err() != nil && ctx.Err() == nil
	if err != nil && hasStalled {
		return fmt.Errorf("%s: the transfer of the image was aborted: %w", node, context.Cause(call))
	}
	return err
}

// storeImageArchiveIfLoadable stores the output of "docker save" in the repository. If Docker could not load that
// archive, the upload gets an error instead of io.EOF, so that nothing is stored.
func storeImageArchiveIfLoadable(
	ctx context.Context, repo *repository.Repository, id string, out *ports.StoredData, saved io.Reader,
	progress func(int64),
) error {
	checked, checking := io.Pipe()
	defer func() { _ = checked.Close() }()
	outcome := make(chan error, 1)
	go func() {
		err := checkImageArchiveComplete(io.TeeReader(saved, checking))
		outcome <- err
		_ = checking.CloseWithError(err)
	}()
	d := &out.Data
	listed := archive.NewTarValidator(checked)
	stored, err := repo.PutSharedImage(ctx, id, d.Name, listed, progress)
	if err != nil {
		listed.Abort()
		select {
		case invalid := <-outcome:
			if invalid != nil { // The image is at fault, not the repository.
				return fmt.Errorf("%s: %w", d.ID(), invalid)
			}
		default:
		}
		return err
	}
	if d.Files, d.Bytes, err = listed.Finish(); err != nil {
		return fmt.Errorf("%s: %w", d.ID(), err)
	}
	out.Object = stored
	d.Object = stored.Name
	return nil
}

// maxImageManifestBytes is the largest accepted size of the manifest.json in an image's archive, in bytes.
const maxImageManifestBytes = 4 << 20

// checkImageArchiveComplete reads an image's archive to EOF, and returns an error unless the archive contains every file that
// its manifest names. The containerd image store omits layers that it has only in unpacked form.
func checkImageArchiveComplete(archive io.Reader) error {
	var images []struct {
		Config string
		Layers []string
	}
	files := map[string]bool{}
	for in := tar.NewReader(archive); ; {
		header, err := in.Next()
		if err == io.EOF {
			break
		}
		if err == nil && path.Clean(header.Name) == "manifest.json" {
			err = json.NewDecoder(io.LimitReader(in, maxImageManifestBytes)).Decode(&images)
		}
		if err != nil {
			return fmt.Errorf("the archive that the engine saves can't be read: %w", err)
		}
		files[path.Clean(header.Name)] = true
	}
	if _, err := io.Copy(io.Discard, archive); err != nil {
		return fmt.Errorf("the archive that the engine saves can't be read to its end: %w", err)
	}
	const remedy = ", so no engine could load it: build the image again on that node, " +
		"or fetch a pulled one with ctr -n moby content fetch"
	if len(images) == 0 {
		return errors.New("the engine saved an archive without an image" + remedy)
	}
	for _, image := range images {
		for _, name := range append(image.Layers, image.Config) {
			if !files[path.Clean(name)] {
				return fmt.Errorf("the engine saved the image without %s%s", name, remedy)
			}
		}
	}
	return nil
}

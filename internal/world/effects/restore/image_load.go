package restore

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// LoadImage streams an image from the repository into a node's engine, and tags it. The host's guard against newer runs
// is checked before the transfer, and is held while tags change. It is not held during the transfer, which may outlast
// a guard and only adds an untagged image.
func (e *Effects) LoadImage(
	ctx context.Context, l ports.ImageLoad, progress func(ports.StoreProgress),
) (ports.ImageLoaded, error) {
	return e.loadImage(ctx, l, progress, func(c *engine.Client) imageTagger { return c })
}

// StageImage streams an image from the repository into a node's engine without changing any tag, so that a later
// LoadImage only has to tag it.
func (e *Effects) StageImage(
	ctx context.Context, l ports.ImageLoad, progress func(ports.StoreProgress),
) (ports.ImageLoaded, error) {
	return e.loadImage(ctx, l, progress, func(c *engine.Client) imageTagger { return noTagEngine{c} })
}

// noTagEngine wraps an engine so that requests to tag an image do nothing.
type noTagEngine struct{ imageTagger }

func (noTagEngine) TagImage(context.Context, string, string) error { return nil }

func (e *Effects) loadImage(
	ctx context.Context, l ports.ImageLoad, progress func(ports.StoreProgress), tagger func(*engine.Client) imageTagger,
) (out ports.ImageLoaded, err error) {
	repo, err := e.Reach.OpenRepositoryForRestore(ctx, l.Repository)
	if err != nil {
		return out, err
	}
	defer func() { _ = repo.Close() }()
	held, err := e.findBackedUpImage(ctx, repo, l)
	if err != nil {
		return out, err
	}
	if err := e.layers.forNode(l.Node).earlierFailure(held.Image.ID); err != nil {
		return out, err
	}
	t := newTagAssignment(l, *held.Image)
	guard := guardForTagChanges(l)
	torn, err := e.incompleteImageIDs(ctx, l)
	if err != nil {
		return out, err
	}
	err = e.Reach.GuardedEngine(ctx, l.Node, guard, func(ctx context.Context, c *engine.Client) (err error) {
		if slices.Contains(torn, held.Image.ID) || e.layers.forNode(l.Node).mustSendAgain(held.Image.ID) {
			return nil
		}
		out, err = t.tagIfAlreadyOnNode(ctx, tagger(c), e.layers.forNode(l.Node).imageIDOnNode(held.Image.ID))
		return err
	})
	if err != nil || isImageOnNode(out) {
		return out, err
	}
	load := func() (string, error) { return e.streamImage(ctx, repo, l, held, len(torn) > 0, progress) }
	if out.ID, err = e.loadImageAndSyncDisks(ctx, l, []string{held.Image.ID}, torn, load); err != nil {
		return ports.ImageLoaded{}, err
	}
	e.layers.forNode(l.Node).loadedIDsByBackedUpID.Store(held.Image.ID, out.ID)
	err = e.Reach.GuardedEngine(ctx, l.Node, guard, func(ctx context.Context, c *engine.Client) (err error) {
		out.Aside, err = t.applyTag(ctx, tagger(c), out.ID)
		return err
	})
	return out, err
}

func guardForTagChanges(l ports.ImageLoad) host.Guard {
	return host.Guard{Cluster: l.Cluster, Token: l.Token, MachineID: l.Host.MachineID, TagsRoot: dockerDataRoot(l.Host)}
}

func isImageOnNode(l ports.ImageLoaded) bool { return l.Present || l.ID != "" }

func (e *Effects) findBackedUpImage(
	ctx context.Context, repo *repository.Repository, l ports.ImageLoad,
) (state.BackupData, error) {
	held, _, err := e.Contents.FindBackedUpSource(ctx, repo,
		ports.DataRestore{Backup: l.Backup, Kind: state.DataImage, Name: l.Name, ObjectSHA256: l.ObjectSHA256})
	if err == nil && held.Image == nil {
		err = contents.DamagedBackupError(l.Backup, "it does not record which image "+held.ID()+" is")
	}
	return held, err
}

// streamImage loads an image's archive into a node's engine, and returns the image's ID once the digests of all bytes
// read are verified. Unless sendsAll is set, it omits the layers that this run has already sent to the node. It
// compresses the rest for a remote host. If that fails, for example after a prune on the node, it sends the whole
// archive as it is.
func (e *Effects) streamImage(
	ctx context.Context, repo *repository.Repository, l ports.ImageLoad, held state.BackupData, sendsAll bool,
	progress func(ports.StoreProgress),
) (id string, err error) {
	report := func(n int64) { progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: n, Total: held.Bytes}) }
	h, err := e.Reach.Host(l.Node)
	if err != nil {
		return "", err
	}
	layers := e.layers.forNode(l.Node)
	release, err := layers.acquireLoadLock(ctx, func() { report(0) })
	if err != nil {
		return "", err
	}
	defer release()
	if sendsAll {
		clear(layers.sentLayerNames)
	}
	progressSoFar := layers.progressCounter.Load
	err = e.Reach.Sources.RunImageTransfer(ctx, l.Node, progressSoFar, func(ctx context.Context, c *engine.Client) error {
		counted := func(archive io.Reader) io.Reader {
			return &wait.Reader{R: archive, Report: func(n int64) {
				layers.progressCounter.Add(1)
				report(n)
			}}
		}
		load := func(archive io.Reader) (string, error) { return c.LoadImage(ctx, counted(archive)) }
		loadCompressed := func(archive io.Reader) (string, error) {
			if h.Target().Local {
				return load(archive)
			}
			return c.CompressAndLoadImage(ctx, counted(archive), l.Host.Engine.Version)
		}
		archive, err := repo.OpenSourceTarStream(ctx, l.Backup, held)
		if err == nil {
			id, err = layers.loadWithoutSentLayers(archive, loadCompressed)
			_ = archive.Close()
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		if archive, err = repo.OpenSource(ctx, l.Backup, held); err != nil {
			return err
		}
		defer func() { _ = archive.Close() }()
		id, err = loadAndDrainArchive(archive, load)
		return err
	})
	return id, err
}

// loadAndDrainArchive passes an archive to load, and then reads whatever load has left unread: an engine may respond
// before the archive's end, where the digest is verified. An error in reading the archive takes precedence over the
// engine's error.
func loadAndDrainArchive(archive io.Reader, load func(io.Reader) (string, error)) (string, error) {
	body, sending := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		_, err := io.Copy(sending, archive)
		_ = sending.CloseWithError(err)
		sent <- err
	}()
	id, loadErr := load(body)
	_ = body.Close()
	err := <-sent
	if err == io.ErrClosedPipe {
		if err = loadErr; err == nil {
			_, err = io.Copy(io.Discard, archive)
		}
	}
	return id, cmp.Or(err, loadErr)
}

// imageTagger is the part of an engine client that looks up and tags images.
type imageTagger interface {
	InspectImage(ctx context.Context, reference string) (engine.Image, error)
	TagImage(ctx context.Context, id, tag string) error
}

// tagAssignment gives an image from a backup its tag on an engine.
type tagAssignment struct {
	image                  state.BackupImage
	tag                    string
	replacedImageTag       string // the tag that is given to the image being replaced
	takesTagFromOtherImage bool   // whether the tag is taken from another image that has it
}

// maxTagLength is the maximum length of an image's tag, which is the part after the repository's name and the colon.
const maxTagLength = 128

func newTagAssignment(l ports.ImageLoad, image state.BackupImage) tagAssignment {
	t := tagAssignment{
		image: image, tag: cmp.Or(l.Tag, state.TagForRestoredImage(image.Reference)), takesTagFromOtherImage: l.Replace,
	}
	suffix := "-before-" + l.RestoreID
	maxLength := len(state.ImageRepository(t.tag)) + len(":") + maxTagLength - len(suffix)
	t.replacedImageTag = t.tag[:min(len(t.tag), maxLength)] + suffix
	return t
}

// tagIfAlreadyOnNode tags the image if the node already has it, so that no transfer is needed. The argument id is the
// ID that the image would have on the node. The result is empty if the image must be transferred.
func (t tagAssignment) tagIfAlreadyOnNode(ctx context.Context, c imageTagger, id string) (out ports.ImageLoaded, err error) {
	if out, err = t.resolveAndTagIfPresent(ctx, c); err != nil || out.Present {
		return out, err
	}
	staged, err := c.InspectImage(ctx, id)
	out.ID = staged.ID
	if err == nil && out.ID != "" {
		out.Aside, err = t.applyTag(ctx, c, out.ID)
	}
	return out, err
}

// resolveAndTagIfPresent sets Present in its result if the image's reference already resolves to an acceptable image on
// the node. An image that is found by a pinned digest also gets the tag, because its service may be switched to that
// tag for the sake of other nodes.
func (t tagAssignment) resolveAndTagIfPresent(ctx context.Context, c imageTagger) (out ports.ImageLoaded, err error) {
	if state.IsImmutableImageReference(t.image.Reference) {
		pinned, err := c.InspectImage(ctx, t.image.Reference)
		if err != nil {
			return out, err
		}
		if pinned.ID != "" {
			out.Aside, err = t.applyTag(ctx, c, pinned.ID)
			out.Present = err == nil
			return out, err
		}
	}
	tagged, err := c.InspectImage(ctx, t.tag)
	if err != nil || tagged.ID == "" {
		return out, err
	}
	if t.takesTagFromOtherImage && tagged.ID != t.image.ID {
		return out, nil
	}
	out.Aside, err = t.findReplacedImageTag(ctx, c)
	out.Present = err == nil
	return out, err
}

// applyTag puts the tag on the image with the given ID. If another image has the tag, that image keeps it, unless
// t.replace is set. It returns the new tag of the replaced image, or "".
func (t tagAssignment) applyTag(ctx context.Context, c imageTagger, id string) (aside string, err error) {
	tagged, err := c.InspectImage(ctx, t.tag)
	switch {
	case err != nil:
	case tagged.ID == "":
		err = c.TagImage(ctx, id, t.tag)
	case tagged.ID != id && t.takesTagFromOtherImage:
		if err = c.TagImage(ctx, tagged.ID, t.replacedImageTag); err == nil {
			err = c.TagImage(ctx, id, t.tag)
		}
	}
	if err != nil {
		return "", err
	}
	return t.findReplacedImageTag(ctx, c)
}

// findReplacedImageTag returns the new tag of the image that this restore has replaced, in this or an earlier attempt.
// It returns "" if no image was replaced.
func (t tagAssignment) findReplacedImageTag(ctx context.Context, c imageTagger) (string, error) {
	if !t.takesTagFromOtherImage {
		return "", nil
	}
	former, err := c.InspectImage(ctx, t.replacedImageTag)
	if err != nil || former.ID == "" {
		return "", err
	}
	return t.replacedImageTag, nil
}

// SendHelper uploads requeen's helper program to a node's host, unless the host already has it.
func (e *Effects) SendHelper(ctx context.Context, node string) error {
	return e.Reach.OnHost(node, func(h host.Machine) error {
		h.UseSeparateBulkConnections() // keeps the upload from delaying the recovery's steps, which run meanwhile
		_, err := h.EnsureHelper(ctx)
		return err
	})
}

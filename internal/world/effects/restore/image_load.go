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
func (room *Effects) LoadImage(
	ctx context.Context, l ports.ImageLoad, progress func(ports.StoreProgress),
) (ports.ImageLoaded, error) {
	return room.loadImage(ctx, l, progress, func(c *engine.Client) imageEngine { return c })
}

// StageImage streams an image from the repository into a node's engine without changing any tag, so that a later
// LoadImage only has to tag it.
func (room *Effects) StageImage(
	ctx context.Context, l ports.ImageLoad, progress func(ports.StoreProgress),
) (ports.ImageLoaded, error) {
	return room.loadImage(ctx, l, progress, func(c *engine.Client) imageEngine { return withoutTags{c} })
}

// withoutTags wraps an engine so that requests to tag an image do nothing.
type withoutTags struct{ imageEngine }

func (withoutTags) TagImage(context.Context, string, string) error { return nil }

func (room *Effects) loadImage(
	ctx context.Context, l ports.ImageLoad, progress func(ports.StoreProgress), tagger func(*engine.Client) imageEngine,
) (out ports.ImageLoaded, err error) {
	repo, err := room.Reach.RepositoryToRestore(ctx, l.Repository)
	if err != nil {
		return out, err
	}
	defer func() { _ = repo.Close() }()
	held, err := room.heldImage(ctx, repo, l)
	if err != nil {
		return out, err
	}
	if err := room.layers.of(l.Node).failure(held.Image.ID); err != nil {
		return out, err
	}
	t := newImageTag(l, *held.Image)
	guard := tagGuard(l)
	torn, err := room.tornImages(ctx, l)
	if err != nil {
		return out, err
	}
	err = room.Reach.GuardedEngine(ctx, l.Node, guard, func(ctx context.Context, c *engine.Client) (err error) {
		if slices.Contains(torn, held.Image.ID) {
			return nil
		}
		out, err = t.tagExisting(ctx, tagger(c), room.layers.of(l.Node).idOf(held.Image.ID))
		return err
	})
	if err != nil || isOnNode(out) {
		return out, err
	}
	load := func() (string, error) { return room.streamImage(ctx, repo, l, held, len(torn) > 0, progress) }
	if out.ID, err = room.loadDurably(ctx, l, []string{held.Image.ID}, torn, load); err != nil {
		return ports.ImageLoaded{}, err
	}
	room.layers.of(l.Node).ids.Store(held.Image.ID, out.ID)
	err = room.Reach.GuardedEngine(ctx, l.Node, guard, func(ctx context.Context, c *engine.Client) (err error) {
		out.Aside, err = t.give(ctx, tagger(c), out.ID)
		return err
	})
	return out, err
}

func tagGuard(l ports.ImageLoad) host.Guard {
	return host.Guard{Cluster: l.Cluster, Token: l.Token, MachineID: l.Host.MachineID, TagsRoot: dataRootOf(l.Host)}
}

func isOnNode(l ports.ImageLoaded) bool { return l.Present || l.ID != "" }

func (room *Effects) heldImage(
	ctx context.Context, repo *repository.Repository, l ports.ImageLoad,
) (state.BackupData, error) {
	held, _, err := room.Contents.HeldData(ctx, repo,
		ports.DataRestore{Backup: l.Backup, Kind: state.DataImage, Name: l.Name, ObjectSHA256: l.ObjectSHA256})
	if err == nil && held.Image == nil {
		err = contents.Damaged(l.Backup, "it does not say which image "+held.ID()+" is")
	}
	return held, err
}

// streamImage loads an image's archive into a node's engine, and returns the image's ID once the digests of all bytes
// read are verified. Unless sendsAll is set, it omits the layers that this run has already sent to the node. If that
// fails, for example after a prune on the node, it sends the whole archive.
func (room *Effects) streamImage(
	ctx context.Context, repo *repository.Repository, l ports.ImageLoad, held state.BackupData, sendsAll bool,
	progress func(ports.StoreProgress),
) (id string, err error) {
	report := func(n int64) { progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: n, Total: held.Bytes}) }
	layers := room.layers.of(l.Node)
	release, err := layers.take(ctx, func() { report(0) })
	if err != nil {
		return "", err
	}
	defer release()
	if sendsAll {
		clear(layers.loaded)
	}
	err = room.Reach.Sources.MovesImage(ctx, l.Node, layers.moved.Load, func(ctx context.Context, c *engine.Client) error {
		load := func(archive io.Reader) (string, error) {
			return c.LoadImage(ctx, &wait.Reader{R: archive, Report: func(n int64) {
				layers.moved.Add(1)
				report(n)
			}})
		}
		archive, err := repo.OpenStream(ctx, l.Backup, held)
		if err == nil {
			id, err = layers.loadLacking(archive, load)
			_ = archive.Close()
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		if archive, err = repo.OpenSource(ctx, l.Backup, held); err != nil {
			return err
		}
		defer func() { _ = archive.Close() }()
		id, err = loadWhole(archive, load)
		return err
	})
	return id, err
}

// loadWhole passes an archive to load, and then reads whatever load has left unread: an engine may respond before the
// archive's end, where the digest is verified. An error in reading the archive takes precedence over the engine's
// error.
func loadWhole(archive io.Reader, load func(io.Reader) (string, error)) (string, error) {
	body, sending := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		_, err := io.Copy(sending, archive)
		_ = sending.CloseWithError(err)
		sent <- err
	}()
	id, refused := load(body)
	_ = body.Close()
	err := <-sent
	if err == io.ErrClosedPipe {
		if err = refused; err == nil {
			_, err = io.Copy(io.Discard, archive)
		}
	}
	return id, cmp.Or(err, refused)
}

// imageEngine is the part of an engine client that looks up and tags images.
type imageEngine interface {
	Image(ctx context.Context, reference string) (engine.Image, error)
	TagImage(ctx context.Context, id, tag string) error
}

// imageTag gives an image from a backup its tag on an engine.
type imageTag struct {
	image   state.BackupImage
	tag     string
	aside   string // the tag that is given to the image being replaced
	replace bool   // whether the tag is taken from another image that has it
}

// longestTag is the maximum length of an image's tag, which is the part after the repository's name and the colon.
const longestTag = 128

func newImageTag(l ports.ImageLoad, image state.BackupImage) imageTag {
	t := imageTag{image: image, tag: cmp.Or(l.Tag, state.LocalTag(image.Reference)), replace: l.Replace}
	suffix := "-before-" + l.RestoreID
	room := len(state.ImageRepository(t.tag)) + len(":") + longestTag - len(suffix)
	t.aside = t.tag[:min(len(t.tag), room)] + suffix
	return t
}

// tagExisting tags the image if the node already has it, so that no transfer is needed. The argument id is the ID that
// the image would have on the node. The result is empty if the image must be transferred.
func (t imageTag) tagExisting(ctx context.Context, c imageEngine, id string) (out ports.ImageLoaded, err error) {
	if out, err = t.present(ctx, c); err != nil || out.Present {
		return out, err
	}
	staged, err := c.Image(ctx, id)
	out.ID = staged.ID
	if err == nil && out.ID != "" {
		out.Aside, err = t.give(ctx, c, out.ID)
	}
	return out, err
}

// present sets Present in its result if the image's reference already resolves to an acceptable image on the node. An
// image that is found by a pinned digest also gets the tag, because its service may be switched to that tag for the
// sake of other nodes.
func (t imageTag) present(ctx context.Context, c imageEngine) (out ports.ImageLoaded, err error) {
	if state.IsPinned(t.image.Reference) {
		pinned, err := c.Image(ctx, t.image.Reference)
		if err != nil {
			return out, err
		}
		if pinned.ID != "" {
			out.Aside, err = t.give(ctx, c, pinned.ID)
			out.Present = err == nil
			return out, err
		}
	}
	tagged, err := c.Image(ctx, t.tag)
	if err != nil || tagged.ID == "" {
		return out, err
	}
	if t.replace && tagged.ID != t.image.ID {
		return out, nil
	}
	out.Aside, err = t.setAside(ctx, c)
	out.Present = err == nil
	return out, err
}

// give puts the tag on the image with the given ID. If another image has the tag, that image keeps it, unless t.replace
// is set. It returns the new tag of the replaced image, or "".
func (t imageTag) give(ctx context.Context, c imageEngine, id string) (aside string, err error) {
	tagged, err := c.Image(ctx, t.tag)
	switch {
	case err != nil:
	case tagged.ID == "":
		err = c.TagImage(ctx, id, t.tag)
	case tagged.ID != id && t.replace:
		if err = c.TagImage(ctx, tagged.ID, t.aside); err == nil {
			err = c.TagImage(ctx, id, t.tag)
		}
	}
	if err != nil {
		return "", err
	}
	return t.setAside(ctx, c)
}

// setAside returns the new tag of the image that this restore has replaced, in this or an earlier attempt. It returns
// "" if no image was replaced.
func (t imageTag) setAside(ctx context.Context, c imageEngine) (string, error) {
	if !t.replace {
		return "", nil
	}
	former, err := c.Image(ctx, t.aside)
	if err != nil || former.ID == "" {
		return "", err
	}
	return t.aside, nil
}

// SendHelper uploads requeen's helper program to a node's host, unless the host already has it.
func (room *Effects) SendHelper(ctx context.Context, node string) error {
	return room.Reach.OnHost(node, func(h host.Machine) error {
		h.SeparateBulk() // keeps the upload from delaying the recovery's steps, which run meanwhile
		_, err := h.EnsureHelper(ctx)
		return err
	})
}

// LoadImages transfers the images that one node lacks, syncs the node's disks once, and then tags the images. It
// returns the results of the leading loads that it has completed, and leaves the rest to LoadImage. It completes none
// if a power failure has left incomplete images on the node.
func (room *Effects) LoadImages(
	ctx context.Context, loads []ports.ImageLoad, progress func(int, ports.StoreProgress),
) (done []ports.ImageLoaded, err error) {
	first := loads[0]
	defer func() { room.layers.of(first.Node).noteSync(err) }()
	if torn, err := room.tornImages(ctx, first); err != nil || len(torn) > 0 {
		return nil, err
	}
	repo, err := room.Reach.RepositoryToRestore(ctx, first.Repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	held := make([]state.BackupData, len(loads))
	for i, l := range loads {
		if held[i], err = room.heldImage(ctx, repo, l); err != nil {
			return nil, err
		}
		if err := room.layers.of(l.Node).failure(held[i].Image.ID); err != nil {
			return nil, err
		}
	}
	if err := room.transferImages(ctx, repo, loads, held, progress); err != nil {
		return nil, err
	}
	err = room.Reach.GuardedEngine(ctx, first.Node, tagGuard(first), func(ctx context.Context, c *engine.Client) error {
		for i, l := range loads {
			id := room.layers.of(l.Node).idOf(held[i].Image.ID)
			out, err := newImageTag(l, *held[i].Image).tagExisting(ctx, c, id)
			if err != nil || !isOnNode(out) {
				return err
			}
			done = append(done, out)
		}
		return nil
	})
	if err != nil { // the tags may not have reached the disk
		return nil, err
	}
	return done, nil
}

// transferImages loads the images that the node lacks, without tagging them. It skips images that would get a different
// ID on the node.
func (room *Effects) transferImages(
	ctx context.Context, repo *repository.Repository, loads []ports.ImageLoad, held []state.BackupData,
	progress func(int, ports.StoreProgress),
) error {
	var lacking []int
	var ids []string
	first := loads[0]
	err := room.Reach.GuardedEngine(ctx, first.Node, tagGuard(first), func(ctx context.Context, c *engine.Client) error {
		for i, l := range loads {
			image := *held[i].Image
			found, err := newImageTag(l, image).tagExisting(ctx, withoutTags{c}, image.ID)
			if err != nil {
				return err
			}
			if isOnNode(found) || slices.Contains(ids, image.ID) {
				continue
			}
			if keepsID(image, l.Host) {
				lacking = append(lacking, i)
				ids = append(ids, image.ID)
			}
		}
		return nil
	})
	if err != nil || len(lacking) == 0 {
		return err
	}
	layers := room.layers.of(first.Node)
	var failure error // kept apart, so that the images loaded before it are still synced
	_, err = room.loadDurably(ctx, first, ids, nil, func() (id string, _ error) {
		for _, i := range lacking {
			stored := held[i].Image.ID
			report := func(p ports.StoreProgress) { progress(i, p) }
			id, failure = room.streamImage(ctx, repo, loads[i], held[i], false, report)
			if failure != nil {
				layers.failures.Store(stored, failure)
				break
			}
			layers.ids.Store(stored, id)
			if id != stored {
				break // after a power failure, an image with an unexpected ID could not be found
			}
		}
		return id, nil
	})
	return cmp.Or(err, failure)
}

// keepsID reports whether an image will have the same ID on a host as in the backup, which requires the same kind of
// image store. After a power failure, incompletely written images are found by that ID.
func keepsID(image state.BackupImage, on state.Host) bool {
	return image.Store != "" && (image.Store == state.StoreContainerd) == on.Engine.ContainerdImages
}

package engine

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/mount"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// While requeen keeps a service or container stopped, a holder uses its volumes and its image. The holder has to run,
// because docker system prune first removes all stopped containers. It restarts with the engine until it is released.

const (
	// The value of state.HolderLabel is one of these prefixes, followed by the owner's name or ID.
	holdsForService          = "image of "
	holdsForRestore          = "restore "
	holdsForStoppedService   = "stopped service "
	holdsForStoppedContainer = "stopped container "

	heldVolumes      = "/.requeen-volumes" // the directory of a holder in which its volumes are mounted
	emptyImagePrefix = "requeen-holder:"
	holdersAtOnce    = 4
)

// Hold says what to protect from a prune, and for whom.
type Hold struct {
	For state.Holder
	// Containers are outside the swarm. Their volumes are held, and with Images their images too.
	Containers []string
	Images     bool
	// AllTasks holds the volumes of the containers of all services.
	AllTasks bool
	Volumes  []string
	// LoadedImages are the tags or IDs of images that no container uses yet.
	LoadedImages []string
}

// SleepProgram returns the host's sleep. It is called only if a holder has to start.
type SleepProgram func() (state.Program, error)

// holderContent is what one holder uses. Without an image, the holder gets an empty one.
type holderContent struct {
	image, imageID string
	volumes        []string
}

func holderLabel(owner state.Holder) string {
	switch {
	case owner.Service != "":
		return holdsForService + owner.Service
	case owner.StoppedService != "":
		return holdsForStoppedService + owner.StoppedService
	case owner.StoppedContainer != "":
		return holdsForStoppedContainer + owner.StoppedContainer
	}
	return holdsForRestore + owner.Restore
}

// ownerOf returns the owner of a container, and whether Hold has started that container.
func ownerOf(s container.Summary) (state.Holder, bool) {
	label := s.Labels[state.HolderLabel]
	name := label[strings.LastIndexByte(label, ' ')+1:]
	owners := []state.Holder{{Service: name}, {Restore: name}, {StoppedService: name}, {StoppedContainer: name}}
	owner := lists.Find(owners, func(o state.Holder) bool { return holderLabel(o) == label })
	return owner, owner != state.Holder{}
}

func ownerName(owner state.Holder) string {
	return cmp.Or(owner.Service, owner.StoppedService, owner.StoppedContainer, owner.Restore)
}

// Hold starts the holders that are missing, and keeps those that run already. A hold for a service covers all its
// containers on this engine. Volumes that don't exist are skipped.
func (c *Client) Hold(ctx context.Context, sleep SleepProgram, holds ...Hold) error {
	all, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b container.Summary) int { return cmp.Compare(b.Created, a.Created) })
	return errors.Join(parallel.Map(holds, holdersAtOnce, func(h Hold) error {
		running := lists.Filter(withLabel(all, state.HolderLabel, holderLabel(h.For)), func(s container.Summary) bool {
			return s.State == container.StateRunning
		})
		imagesErr := c.holdLoadedImages(ctx, h, running, sleep)
		return errors.Join(imagesErr, errors.Join(parallel.Map(h.contents(all), holdersAtOnce, func(content holderContent) error {
			return c.do(ctx, "start a holder for "+ownerName(h.For), func(ctx context.Context) error {
				return c.holdMissing(ctx, h.For, content, running, sleep)
			})
		})...))
	})...)
}

// contents divides a hold into holders. all are the engine's containers, the newest first.
func (h Hold) contents(all []container.Summary) []holderContent {
	if service := h.For.Service; service != "" {
		tasks := withLabel(all, labelServiceName, service)
		if len(tasks) == 0 {
			return nil
		}
		content := contentOf(append(tasks, withLabel(all, state.HolderLabel, keepsVolumesOf+service)...))
		return []holderContent{content}
	}
	if service := h.For.StoppedService; service != "" {
		return []holderContent{{volumes: volumesOfService(all, service, h.Volumes)}}
	}
	users := lists.Filter(all, func(s container.Summary) bool {
		return slices.Contains(h.Containers, nameOf(s)) || h.AllTasks && s.Labels[labelServiceName] != ""
	})
	if h.Images {
		return lists.Map(words.Alike(users, func(s container.Summary) string { return s.ImageID }), contentOf)
	}
	return []holderContent{{volumes: lists.AppendNew(volumesOfAll(users), h.Volumes...)}}
}

// volumesOfService returns the volumes that a service's containers and holders use, and those of any container that
// match the sources of the service's mounts.
func volumesOfService(all []container.Summary, service string, sources []string) []string {
	own := slices.Concat(withLabel(all, labelServiceName, service), withLabel(all, state.HolderLabel, keepsVolumesOf+service),
		withLabel(all, state.HolderLabel, holdsForService+service))
	named := lists.Filter(volumesOfAll(all), func(volume string) bool {
		return slices.ContainsFunc(sources, func(source string) bool { return state.SourceMatches(source, volume) })
	})
	return lists.AppendNew(volumesOfAll(own), named...)
}

// contentOf returns the image of the first container, and the volumes of all.
func contentOf(users []container.Summary) holderContent {
	return holderContent{image: users[0].Image, imageID: users[0].ImageID, volumes: volumesOfAll(users)}
}

func volumesOfAll(list []container.Summary) (names []string) {
	for _, s := range list {
		names = lists.AppendNew(names, volumesOf(s.Mounts)...)
	}
	return names
}

// holdMissing starts a holder for the part of the content that none of the running ones uses.
func (c *Client) holdMissing(ctx context.Context, owner state.Holder, content holderContent, running []container.Summary, sleep SleepProgram) error {
	held := volumesOfAll(running)
	volumes, err := c.prunableVolumes(ctx, lists.Filter(content.volumes, func(name string) bool { return !slices.Contains(held, name) }))
	if err != nil {
		return err
	}
	isImageHeld := slices.ContainsFunc(running, func(s container.Summary) bool { return s.ImageID == content.imageID })
	if len(volumes) == 0 && (content.imageID == "" || isImageHeld) {
		return nil
	}
	program, err := sleep()
	if err != nil {
		return err
	}
	content.volumes = volumes
	if err := c.startHolder(ctx, owner, content, program); !errdefs.IsNotFound(err) {
		return err
	}
	return c.startHolder(ctx, owner, content, program) // a prune has taken the holder or its image before its start
}

// prunableVolumes returns those of the volumes that exist, and that a prune would delete. It spares volumes with another
// driver or with options. To mount those could keep a disk attached to this node, or wait for a server.
func (c *Client) prunableVolumes(ctx context.Context, names []string) (prunable []string, _ error) {
	for _, name := range names {
		v, err := c.api.VolumeInspect(ctx, name)
		if err != nil && !errdefs.IsNotFound(err) {
			return nil, err
		}
		if err == nil && v.Driver == "local" && len(v.Options) == 0 {
			prunable = append(prunable, name)
		}
	}
	return prunable, nil
}

func (c *Client) startHolder(ctx context.Context, owner state.Holder, content holderContent, sleep state.Program) error {
	suffix := strings.ToLower(rand.Text()[:8])
	name := "requeen-holder-" + ownerName(owner) + "-" + suffix
	reference, imageVolumes, err := c.holderImage(ctx, content, emptyImagePrefix+suffix)
	if err != nil {
		return err
	}
	config, host := holderSpec(holderLabel(owner), reference, sleep, strconv.Itoa(math.MaxInt32))
	host.AutoRemove, host.RestartPolicy = false, container.RestartPolicy{Name: container.RestartPolicyAlways}
	for _, target := range imageVolumes { // the engine would create an anonymous volume there
		host.Mounts = append(host.Mounts, mount.Mount{Type: mount.TypeTmpfs, Target: target})
	}
	for _, volume := range content.volumes {
		host.Mounts = append(host.Mounts, existingVolumeMount(volume))
	}
	made, err := c.createHolder(ctx, owner, name, config, host)
	if err == nil {
		err = c.runHolder(ctx, made.ID)
	}
	if err != nil {
		return errors.Join(err, c.removeHolderAndImage(context.WithoutCancel(ctx), cmp.Or(made.ID, name), reference))
	}
	return nil
}

// createHolder creates a holder with a name. A service's first holder gets another name instead: the only one by which
// a schedule that runs 682e5215 removes it.
func (c *Client) createHolder(ctx context.Context, owner state.Holder, name string, config *container.Config,
	host *container.HostConfig) (container.CreateResponse, error) {
	if owner.Service != "" {
		made, err := c.api.ContainerCreate(ctx, config, host, nil, nil, "requeen-holder-image-"+owner.Service)
		if !errdefs.IsConflict(err) {
			return made, err
		}
	}
	return c.api.ContainerCreate(ctx, config, host, nil, nil, name)
}

// existingVolumeMount returns a mount that neither creates nor fills its volume. The engine ignores the options of a
// volume that exists, and refuses to create one with an option that it does not know.
func existingVolumeMount(name string) mount.Mount {
	mustExist := &mount.Driver{Name: "local", Options: map[string]string{"requeen-must-exist": "true"}}
	return mount.Mount{Type: mount.TypeVolume, Source: name, Target: path.Join(heldVolumes, name), ReadOnly: true,
		VolumeOptions: &mount.VolumeOptions{NoCopy: true, DriverConfig: mustExist}}
}

// holderImage returns the image to create a holder from, and the paths that the image declares as volumes.
func (c *Client) holderImage(ctx context.Context, content holderContent, emptyTag string) (reference string, volumes []string, _ error) {
	// Of an image's tags the containerd store keeps those that containers were made with.
	for _, reference := range []string{content.image, content.imageID} {
		if reference == "" {
			continue
		}
		found, err := c.api.ImageInspect(ctx, reference)
		if err != nil || found.ID != content.imageID {
			continue
		}
		if found.Config != nil {
			for target := range found.Config.Volumes {
				volumes = lists.AppendNew(volumes, path.Join("/", target))
			}
		}
		return reference, volumes, nil
	}
	return emptyTag, nil, c.importEmptyImage(ctx, emptyTag)
}

func (c *Client) runHolder(ctx context.Context, id string) error {
	if err := c.api.ContainerStart(ctx, id, container.StartOptions{}); err != nil {
		return err
	}
	found, err := c.api.ContainerInspect(ctx, id)
	if err == nil && (!found.State.Running || found.State.Restarting) {
		return fmt.Errorf("the container %s has ended at once", strings.TrimPrefix(found.Name, "/"))
	}
	return err
}

// removeHolderAndImage removes a holder, and its image if that is an empty one of its own.
func (c *Client) removeHolderAndImage(ctx context.Context, holder, reference string) error {
	if err := c.removeHolder(ctx, holder); err != nil || !strings.HasPrefix(reference, emptyImagePrefix) {
		return err
	}
	if _, err := c.api.ImageRemove(ctx, reference, image.RemoveOptions{}); !errdefs.IsNotFound(err) {
		return err
	}
	return nil
}

// Holders returns the services and restores that have a holder on this engine.
func (c *Client) Holders(ctx context.Context) (owners []state.Holder, _ error) {
	list, err := c.listHolders(ctx)
	for _, s := range list {
		if owner, is := ownerOf(s); is {
			owners = lists.AppendNew(owners, owner)
		}
	}
	return owners, err
}

func (c *Client) listHolders(ctx context.Context) ([]container.Summary, error) {
	labelled := filters.NewArgs(filters.Arg("label", state.HolderLabel))
	return callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true, Filters: labelled})
}

// ReleaseHolders removes the holders of some services and restores. Their volumes stay. So does the holder of a
// container that a run has left stopped, while that container exists and is stopped.
func (c *Client) ReleaseHolders(ctx context.Context, owners []state.Holder) error {
	list, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	if err != nil {
		return err
	}
	stopped := lists.Map(lists.Filter(list, func(s container.Summary) bool {
		return s.State == container.StateExited || s.State == container.StateCreated
	}), nameOf)
	labels := lists.Map(lists.Filter(owners, func(o state.Holder) bool { return !slices.Contains(stopped, o.StoppedContainer) }), holderLabel)
	list = lists.Filter(list, func(s container.Summary) bool { return slices.Contains(labels, s.Labels[state.HolderLabel]) })
	return errors.Join(parallel.Map(list, holdersAtOnce, func(s container.Summary) error {
		return c.do(ctx, "remove "+nameOf(s), func(ctx context.Context) error { return c.removeHolderAndImage(ctx, s.ID, s.Image) })
	})...)
}

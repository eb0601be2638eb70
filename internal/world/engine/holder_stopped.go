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
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/mount"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// While requeen keeps a service or container stopped, an idle holder container uses its volumes and its image, so that
// no prune removes them. The holder has to be running, because `docker system prune` first removes all stopped
// containers. It restarts with the Docker daemon until it is released.

const (
	// A holder container's state.HolderLabel consists of one of these prefixes and the name or ID of the holder's
	// owner.
	serviceHolderLabelPrefix          = "image of "
	restoreHolderLabelPrefix          = "restore "
	stoppedServiceHolderLabelPrefix   = "stopped service "
	stoppedContainerHolderLabelPrefix = "stopped container "
	interruptedHolderLabelPrefix      = "interrupted container "
	abandonedMoveHolderLabelPrefix    = "abandoned move "

	// holderVolumesMountPath is the directory in a holder container below which the protected volumes are mounted.
	holderVolumesMountPath = "/.requeen-volumes"
	// emptyImageTagPrefix starts the tag of an empty image that requeen imports to create a holder container from.
	emptyImageTagPrefix = "requeen-holder:"
	// maxParallelHolderOperations is how many holder containers are started or removed in parallel.
	maxParallelHolderOperations = 4

	// A prune can remove a holder or its empty image until the holder runs, and a loop of prunes often does. It also
	// causes errors that don't look like a removal, so any other failure gets a few attempts, too.
	maxPrunedHolders, maxFailedHolders = 50, 4
	// holderListTimeout limits the wait for a Docker daemon that does not answer at all.
	holderListTimeout = 20 * time.Second
)

// ErrNoHolder means that a Docker daemon answers, but does not start a holder for a workload that runs there.
var ErrNoHolder = errors.New("no holder has started")

// PruneProtection lists volumes and images to protect from `docker system prune`, and the service, container or restore for which
// they are protected.
type PruneProtection struct {
	Owner state.PlaceholderContainerOwner
	// ContainerNames names standalone containers whose volumes are protected.
	ContainerNames []string
	// ServiceNames names services whose containers' volumes are protected.
	ServiceNames []string
	// IncludesContainerImages also protects the images of all containers whose volumes are protected.
	IncludesContainerImages bool
	// IncludesAllTaskVolumes protects the volumes of all services' containers.
	IncludesAllTaskVolumes bool
	Volumes                []string
	// UnusedLoadedImageRefs are the tags or IDs of images that a restore has loaded, and that no container uses yet.
	UnusedLoadedImageRefs []string

	// EachService and EachContainer are set instead of all other fields. They give a holder of its own to each service
	// that has a task on the Docker daemon, and to each standalone container that runs there.
	EachService, EachContainer bool
}

// perOwner returns one protection for each owner that h stands for. all lists the Docker daemon's containers.
func (h PruneProtection) perOwner(all []container.Summary) (holds []PruneProtection) {
	if !h.EachService && !h.EachContainer {
		return []PruneProtection{h}
	}
	var services []string
	for _, s := range all {
		switch service := s.Labels[labelServiceName]; {
		case isHolderContainer(s) || hasEnded(s):
		case service != "" && h.EachService && !slices.Contains(services, service):
			services = append(services, service)
			holds = append(holds, PruneProtection{Owner: state.PlaceholderContainerOwner{TemporarilyStoppedService: service}})
		case service == "" && h.EachContainer && s.State != container.StateCreated:
			holds = append(holds, PruneProtection{Owner: state.PlaceholderContainerOwner{InterruptedContainer: nameOf(s)},
				ContainerNames: []string{nameOf(s)}, IncludesContainerImages: true})
		}
	}
	return holds
}

func hasEnded(s container.Summary) bool {
	return s.State == container.StateExited || s.State == container.StateDead
}

// covers reports whether a container is one of those whose volumes are protected.
func (h PruneProtection) covers(s container.Summary) bool {
	service := s.Labels[labelServiceName]
	if service == "" {
		return slices.Contains(h.ContainerNames, nameOf(s))
	}
	return h.IncludesAllTaskVolumes || slices.Contains(h.ServiceNames, service) ||
		service == h.Owner.TemporarilyStoppedService || service == h.Owner.PermanentlyStoppedService
}

// lastingOwner returns the owner of a holder. Nobody expects a container back that Docker removes when it stops (--rm).
func (c *Client) lastingOwner(ctx context.Context, owner state.PlaceholderContainerOwner) state.PlaceholderContainerOwner {
	if name := owner.InterruptedContainer; name != "" {
		one, err := c.api.ContainerInspect(ctx, name)
		if errdefs.IsNotFound(err) || err == nil && one.HostConfig.AutoRemove {
			return state.PlaceholderContainerOwner{PermanentlyStoppedContainer: name}
		}
	}
	return owner
}

// SleepProgramFinder returns the host's sleep executable, which an idle holder container runs. It is called only if a
// holder has to be started.
type SleepProgramFinder func() (state.Program, error)

// pruneProtectedObjects lists the image and the volumes that one holder container protects from a prune. If it has no image,
// the holder is created from an empty one.
type pruneProtectedObjects struct {
	image, imageID string
	volumes        []string
}

func holderLabelValue(owner state.PlaceholderContainerOwner) string {
	switch {
	case owner.TemporarilyStoppedService != "":
		return serviceHolderLabelPrefix + owner.TemporarilyStoppedService
	case owner.PermanentlyStoppedService != "":
		return stoppedServiceHolderLabelPrefix + owner.PermanentlyStoppedService
	case owner.PermanentlyStoppedContainer != "":
		return stoppedContainerHolderLabelPrefix + owner.PermanentlyStoppedContainer
	case owner.InterruptedContainer != "":
		return interruptedHolderLabelPrefix + owner.InterruptedContainer
	case owner.AbandonedMoveID != "":
		return abandonedMoveHolderLabelPrefix + owner.AbandonedMoveID
	}
	return restoreHolderLabelPrefix + owner.RestoreID
}

// pruneProtectionOwnerOf returns the service, container or restore for which a holder container was started. The bool is false if
// the container is not one that protects volumes or images from a prune.
func pruneProtectionOwnerOf(s container.Summary) (state.PlaceholderContainerOwner, bool) {
	label := s.Labels[state.HolderLabel]
	name := label[strings.LastIndexByte(label, ' ')+1:]
	owners := []state.PlaceholderContainerOwner{
		{TemporarilyStoppedService: name}, {RestoreID: name}, {PermanentlyStoppedService: name},
		{PermanentlyStoppedContainer: name}, {InterruptedContainer: name}, {AbandonedMoveID: name},
	}
	owner := lists.Find(owners, func(o state.PlaceholderContainerOwner) bool { return holderLabelValue(o) == label })
	return owner, owner != state.PlaceholderContainerOwner{}
}

func holderOwnerName(owner state.PlaceholderContainerOwner) string {
	return cmp.Or(owner.TemporarilyStoppedService, owner.PermanentlyStoppedService,
		owner.PermanentlyStoppedContainer, owner.InterruptedContainer, owner.AbandonedMoveID, owner.RestoreID)
}

// ProtectFromPrune protects volumes and images from a prune by starting idle holder containers that use them. It keeps
// the holders that are already running. A service's protection covers all its containers on this Docker daemon. Volumes
// that do not exist are skipped.
func (c *Client) ProtectFromPrune(ctx context.Context, sleep SleepProgramFinder, requests ...PruneProtection) error {
	listing, cancel := context.WithTimeout(ctx, holderListTimeout)
	defer cancel()
	all, err := callWith(listing, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b container.Summary) int { return cmp.Compare(b.Created, a.Created) })
	holds := slices.Concat(lists.Map(requests, func(h PruneProtection) []PruneProtection { return h.perOwner(all) })...)
	return errors.Join(parallel.Map(holds, maxParallelHolderOperations, func(h PruneProtection) error {
		h.Owner = c.lastingOwner(ctx, h.Owner)
		holders := containersWithLabel(all, state.HolderLabel, holderLabelValue(h.Owner))
		running := lists.Filter(holders, func(s container.Summary) bool {
			return s.State == container.StateRunning
		})
		imagesErr := c.protectLoadedImagesFromPrune(ctx, h, running, sleep)
		contentErrs := parallel.Map(h.objectsPerHolder(all),
			maxParallelHolderOperations, func(content pruneProtectedObjects) error {
				return c.do(ctx, "start a holder for "+holderOwnerName(h.Owner), func(ctx context.Context) error {
					return c.startHolderIfUnprotected(ctx, h.Owner, content, running, sleep)
				})
			})
		err := errors.Join(imagesErr, errors.Join(contentErrs...))
		runsHere := slices.ContainsFunc(all, func(s container.Summary) bool { return h.covers(s) && !hasEnded(s) })
		if err != nil && runsHere && ctx.Err() == nil && !errors.Is(err, ErrUnreachable) {
			return &noHolderError{err}
		}
		return err
	})...)
}

// noHolderError marks an error as ErrNoHolder without changing its text.
type noHolderError struct{ error }

func (e *noHolderError) Unwrap() []error { return []error{ErrNoHolder, e.error} }

// objectsPerHolder returns the image and volumes of each holder container that the protection needs. all lists the
// Docker daemon's containers, newest first.
func (h PruneProtection) objectsPerHolder(all []container.Summary) []pruneProtectedObjects {
	if service := h.Owner.TemporarilyStoppedService; service != "" {
		tasks := containersWithLabel(all, labelServiceName, service)
		if len(tasks) == 0 {
			return nil
		}
		keepers := containersWithLabel(all, state.HolderLabel, volumeKeeperLabelPrefix+service)
		content := firstImageAndAllVolumes(append(tasks, keepers...))
		return []pruneProtectedObjects{content}
	}
	if service := h.Owner.PermanentlyStoppedService; service != "" {
		return []pruneProtectedObjects{{volumes: volumeNamesOfService(all, service, h.Volumes)}}
	}
	users := lists.Filter(all, h.covers)
	if h.IncludesContainerImages {
		return lists.Map(words.GroupBy(users, func(s container.Summary) string { return s.ImageID }), firstImageAndAllVolumes)
	}
	return []pruneProtectedObjects{{volumes: lists.AppendIfAbsent(volumesMountedBy(users), h.Volumes...)}}
}

// volumeNamesOfService returns the volumes that a service's task containers and holder containers mount, and the volumes of
// any other container that match sources, the sources of the service's mounts.
func volumeNamesOfService(all []container.Summary, service string, sources []string) []string {
	own := slices.Concat(
		containersWithLabel(all, labelServiceName, service),
		containersWithLabel(all, state.HolderLabel, volumeKeeperLabelPrefix+service),
		containersWithLabel(all, state.HolderLabel, serviceHolderLabelPrefix+service),
	)
	named := lists.Filter(volumesMountedBy(all), func(volume string) bool {
		return slices.ContainsFunc(sources, func(source string) bool { return state.MountSourceMatches(source, volume) })
	})
	return lists.AppendIfAbsent(volumesMountedBy(own), named...)
}

// firstImageAndAllVolumes returns the content for one holder container: the image of the first of the given containers, and
// the volumes of all of them.
func firstImageAndAllVolumes(users []container.Summary) pruneProtectedObjects {
	return pruneProtectedObjects{image: users[0].Image, imageID: users[0].ImageID, volumes: volumesMountedBy(users)}
}

func volumesMountedBy(list []container.Summary) (names []string) {
	for _, s := range list {
		names = lists.AppendIfAbsent(names, volumesOf(s.Mounts)...)
	}
	return names
}

// startHolderIfUnprotected starts a holder container for the image and volumes in content that none of the running
// holders protects yet. It does nothing if all are protected. Once it has succeeded, no prune removes the holder.
func (c *Client) startHolderIfUnprotected(
	ctx context.Context, owner state.PlaceholderContainerOwner, content pruneProtectedObjects, running []container.Summary,
	sleep SleepProgramFinder,
) error {
	for pruned, failed := 0, 0; ; {
		err := c.tryHolder(ctx, owner, content, running, sleep)
		if errdefs.IsNotFound(err) || errdefs.IsConflict(err) { // A conflict means that the removal is under way.
			pruned++
		} else {
			failed++
		}
		if err == nil || ctx.Err() != nil || pruned == maxPrunedHolders || failed == maxFailedHolders {
			return err
		}
	}
}

func (c *Client) tryHolder(
	ctx context.Context, owner state.PlaceholderContainerOwner, content pruneProtectedObjects, running []container.Summary,
	sleep SleepProgramFinder,
) error {
	held := volumesMountedBy(running)
	unheld := lists.Filter(content.volumes, func(name string) bool { return !slices.Contains(held, name) })
	volumes, err := c.prunableVolumes(ctx, unheld)
	if err != nil {
		return err
	}
	isImageHeld := slices.ContainsFunc(running, func(s container.Summary) bool { return s.ImageID == content.imageID })
	needsImageHeld := content.imageID != "" && !isImageHeld
	if len(volumes) == 0 && !needsImageHeld {
		return nil
	}
	program, err := sleep()
	if err != nil {
		return err
	}
	content.volumes = volumes
	return c.createAndStartHolder(ctx, owner, content, program)
}

// prunableVolumes returns the named volumes that exist and that a prune would delete. A prune spares volumes with
// options or with a driver other than "local". Mounting those anyway could keep a disk attached to this node, or block
// on a server.
func (c *Client) prunableVolumes(ctx context.Context, names []string) (prunable []string, _ error) {
	_, err := keepalive.Map(ctx, names, func(ctx context.Context, name string) (struct{}, error) {
		v, err := c.api.VolumeInspect(ctx, name)
		if errdefs.IsNotFound(err) {
			return struct{}{}, nil
		}
		if err == nil && v.Driver == "local" && len(v.Options) == 0 {
			prunable = append(prunable, name)
		}
		return struct{}{}, err
	})
	return prunable, err
}

func (c *Client) createAndStartHolder(
	ctx context.Context, owner state.PlaceholderContainerOwner, content pruneProtectedObjects, sleep state.Program,
) error {
	suffix := strings.ToLower(rand.Text()[:8])
	name := "requeen-holder-" + holderOwnerName(owner) + "-" + suffix
	reference, imageVolumes, err := c.ensureHolderImage(ctx, content, emptyImageTagPrefix+suffix)
	if err != nil {
		return err
	}
	config, host := idleHolderContainerConfig(holderLabelValue(owner), reference, sleep, strconv.Itoa(math.MaxInt32))
	host.AutoRemove = false
	host.RestartPolicy = container.RestartPolicy{Name: container.RestartPolicyAlways}
	for _, target := range imageVolumes { // Without a mount, Docker would create an anonymous volume at the path.
		host.Mounts = append(host.Mounts, mount.Mount{Type: mount.TypeTmpfs, Target: target})
	}
	for _, volume := range content.volumes {
		host.Mounts = append(host.Mounts, existingVolumeMount(volume))
	}
	made, err := c.api.ContainerCreate(ctx, config, host, nil, nil, name)
	if err == nil {
		err = c.startAndVerifyHolder(ctx, made.ID)
	}
	if err != nil {
		return errors.Join(err, c.removeHolderAndItsEmptyImage(context.WithoutCancel(ctx), cmp.Or(made.ID, name), reference))
	}
	return nil
}

// existingVolumeMount returns a read-only mount that neither creates the volume nor copies files into it. Docker
// ignores the options of a volume that exists, and refuses to create a volume with an unknown option.
func existingVolumeMount(name string) mount.Mount {
	mustExist := &mount.Driver{Name: "local", Options: map[string]string{"requeen-must-exist": "true"}}
	return mount.Mount{Type: mount.TypeVolume, Source: name, Target: path.Join(holderVolumesMountPath, name),
		ReadOnly: true, VolumeOptions: &mount.VolumeOptions{NoCopy: true, DriverConfig: mustExist}}
}

// ensureHolderImage returns the image from which to create a holder container, and the paths that this image declares
// as volumes. If the content's image does not exist, it imports an empty image under emptyTag.
func (c *Client) ensureHolderImage(
	ctx context.Context, content pruneProtectedObjects, emptyTag string,
) (reference string, volumes []string, _ error) {
	// The tag is tried first, because the containerd store keeps only the tags that containers were created with.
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
				volumes = lists.AppendIfAbsent(volumes, path.Join("/", target))
			}
		}
		return reference, volumes, nil
	}
	return emptyTag, nil, c.importEmptyImage(ctx, emptyTag)
}

func (c *Client) startAndVerifyHolder(ctx context.Context, id string) error {
	if err := c.api.ContainerStart(ctx, id, container.StartOptions{}); err != nil {
		return err
	}
	found, err := c.api.ContainerInspect(ctx, id)
	if err == nil && (!found.State.Running || found.State.Restarting) {
		return fmt.Errorf("the container %s exited immediately", strings.TrimPrefix(found.Name, "/"))
	}
	return err
}

// removeHolderAndItsEmptyImage removes a holder container, and also its image if that is an empty image that was imported for
// it.
func (c *Client) removeHolderAndItsEmptyImage(ctx context.Context, holder, reference string) error {
	if err := c.removeHolderContainer(ctx, holder); err != nil || !strings.HasPrefix(reference, emptyImageTagPrefix) {
		return err
	}
	if _, err := c.api.ImageRemove(ctx, reference, image.RemoveOptions{}); !errdefs.IsNotFound(err) {
		return err
	}
	return nil
}

// PruneProtectionOwners returns the services, containers and restores for which a holder container protects volumes or
// images on this Docker daemon.
func (c *Client) PruneProtectionOwners(ctx context.Context) (owners []state.PlaceholderContainerOwner, _ error) {
	list, err := c.listHolderContainers(ctx)
	for _, s := range list {
		if owner, is := pruneProtectionOwnerOf(s); is {
			owners = lists.AppendIfAbsent(owners, owner)
		}
	}
	return owners, err
}

func (c *Client) listHolderContainers(ctx context.Context) ([]container.Summary, error) {
	labelled := filters.NewArgs(filters.Arg("label", state.HolderLabel))
	return callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true, Filters: labelled})
}

// isHolderNeeded reports whether the state of the Docker daemon's containers keeps a holder from being released.
func isHolderNeeded(holder container.Summary, owner state.PlaceholderContainerOwner, all []container.Summary) bool {
	isRunning := func(s container.Summary) bool { return !hasEnded(s) && s.State != container.StateCreated }
	running := lists.Filter(all, func(s container.Summary) bool { return isRunning(s) && !isHolderContainer(s) })
	usedVolumes := volumesMountedBy(running)
	volumes := volumesOf(holder.Mounts)
	hasUnusedVolume := slices.ContainsFunc(volumes, func(name string) bool { return !slices.Contains(usedVolumes, name) })
	switch {
	case owner.PermanentlyStoppedContainer != "":
		return slices.ContainsFunc(all, func(s container.Summary) bool {
			return nameOf(s) == owner.PermanentlyStoppedContainer && !isRunning(s)
		})
	case owner.InterruptedContainer != "":
		name := owner.InterruptedContainer
		stoppedLabel := holderLabelValue(state.PlaceholderContainerOwner{PermanentlyStoppedContainer: name})
		isLeftStopped := len(containersWithLabel(all, state.HolderLabel, stoppedLabel)) > 0
		if isLeftStopped || slices.Contains(lists.Map(running, nameOf), name) {
			return false
		}
		isImageUsed := slices.ContainsFunc(running, func(s container.Summary) bool { return s.ImageID == holder.ImageID })
		return hasUnusedVolume || len(volumes) == 0 && !isImageUsed
	}
	// A later move to this node does not use all of the volumes again, since tasks get new anonymous ones.
	isAnyVolumeUsed := slices.ContainsFunc(volumes, func(name string) bool { return slices.Contains(usedVolumes, name) })
	return owner.AbandonedMoveID != "" && len(volumes) > 0 && !isAnyVolumeUsed
}

// ReleasePruneProtection removes the holder containers of the given owners, but not their volumes. It keeps the holder
//   - of a container that a run has left stopped, as long as that container exists and is still stopped,
//   - of an interrupted container, until a container of that name runs or others use its volumes, even if a prune has
//     removed the container,
//   - of an abandoned move, until a running container uses one of its volumes.
func (c *Client) ReleasePruneProtection(ctx context.Context, owners []state.PlaceholderContainerOwner) error {
	all, err := callWith(ctx, c, "list containers", c.api.ContainerList, container.ListOptions{All: true})
	if err != nil {
		return err
	}
	list := lists.Filter(all, func(s container.Summary) bool {
		owner, isHolder := pruneProtectionOwnerOf(s)
		return isHolder && slices.Contains(owners, owner) && !isHolderNeeded(s, owner, all)
	})
	return errors.Join(parallel.Map(list, maxParallelHolderOperations, func(s container.Summary) error {
		return c.do(ctx, "remove "+nameOf(s), func(ctx context.Context) error {
			return c.removeHolderAndItsEmptyImage(ctx, s.ID, s.Image)
		})
	})...)
}

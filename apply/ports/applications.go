package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Applications loads the images and changes the specs that services need to run after a restore. Every method is
// idempotent, even after an interruption.
type Applications interface {
	// LoadImage loads an image from a backup into one node's engine, and tags it with the state.TagForRestoredImage of its
	// reference. It may be called concurrently for several nodes.
	LoadImage(ctx context.Context, l ImageLoad, progress func(StoreProgress)) (ImageLoaded, error)
	// AdaptService changes the placement constraints, the image and the volumes of a service, and returns a description
	// of each change. It returns a *NoServiceError if the service does not exist.
	AdaptService(ctx context.Context, a Adaptation) (changes []string, err error)

	// StageImage transfers an image without tagging it, so that a later LoadImage only has to set the tag.
	StageImage(ctx context.Context, l ImageLoad, progress func(StoreProgress)) (ImageLoaded, error)
	// PullImage pulls an image unless the node has it. It moves no tag.
	PullImage(ctx context.Context, image RegistryImage) error
	// Storage lists the containers and images of a node.
	Storage(ctx context.Context, node string) (state.Storage, error)

	// SendHelper uploads requeen's helper program to a node's host.
	SendHelper(ctx context.Context, node string) error
	// StageImages transfers the images of a later LoadImages without tagging them, and without delaying other calls to
	// the node. LoadImages and LoadImage send again whatever has failed.
	StageImages(ctx context.Context, loads []ImageLoad, progress func(int, StoreProgress)) error
	// LoadImages is like LoadImage for several images of one node and one repository, none of which replaces an
	// existing image. After an error it returns the results of the loads that have finished. progress gets the index of
	// the current load.
	LoadImages(ctx context.Context, loads []ImageLoad, progress func(int, StoreProgress)) ([]ImageLoaded, error)

	// Connect attaches a service or a container to a network, unless it is already attached. For a container, s names
	// its node.
	Connect(ctx context.Context, s Shape, a state.Attachment) error

	// DetachedTasks returns the names of a node's running containers that have lost all their networks, by service
	// name.
	DetachedTasks(ctx context.Context, node string) (map[string][]string, error)
	// StopTasks stops the named task containers on the node that s names.
	StopTasks(ctx context.Context, s Shape, names []string) error

	// LiveMounts returns the mounts of a node's running containers that isWanted selects, as the containers see them.
	LiveMounts(ctx context.Context, node, machineID string, isWanted func(state.LiveMount) bool) ([]state.LiveMount, error)
}

// ImageLoad is a request to load an image from a backup on a node.
type ImageLoad struct {
	// Shape names the node, its host as last seen, the cluster and the run's token.
	Shape
	RestoreID    string
	Repository   string
	Backup       string // Backup is the backup's ID.
	Name         string // Name is the image's source name in the backup.
	ObjectSHA256 string // ObjectSHA256 is the checksum of the stored archive.
	// Replace moves the tag if it points to another image, which keeps a tag with the restore's ID. Without Replace,
	// nothing is loaded if the engine can resolve the reference.
	Replace bool
	// Tag, if set, is the tag that the image gets instead of its state.TagForRestoredImage.
	Tag string
}

// ImageLoaded is the outcome of LoadImage.
type ImageLoaded struct {
	Present bool   // Present is set if the engine already had the image, and nothing was loaded.
	Aside   string // Aside is the new tag of the image that had the tag before, or "".
	ID      string // ID is the image's ID on that engine. It is empty if Present is set.
}

// Adaptation describes changes to the service that Shape.Service names.
type Adaptation struct {
	Shape
	// Successors replace lost nodes in the service's placement constraints.
	Successors []state.Succession
	// Image is the reference that replaces FormerImage in the service's spec. "" leaves the image unchanged.
	Image, FormerImage string
	// Dropped lists the placement constraints to remove from the service.
	Dropped []string
	// Volumes lists the paths at which the service gets a named volume.
	Volumes []state.ServiceVolume
	// Stop removes the service's tasks permanently, even after the end of a restore that the service waits for.
	Stop bool
	// Tie constrains the service's next tasks to one node. A pointer to "" removes that constraint, and nil leaves it
	// unchanged.
	Tie *state.Home
	// Restart forces the replacement of the service's tasks.
	Restart bool
}

// RegistryImage is a request to pull an image from its registry on a node.
type RegistryImage struct {
	Node, Reference string
	// Service, Repository and Backup identify the backed-up service spec whose registry login is used.
	Service, Repository, Backup string
}

// Objects restores individual swarm objects, such as services and networks, from a backup into a running swarm.
type Objects interface {
	// BringBack creates the objects that the swarm lacks, and updates the service of an update-service step. It leaves
	// identical objects alone, so it can be repeated after an interruption. told is called with the number of objects
	// done. BringBack returns a *NameTakenError if a different object has taken a name, and ErrNoManager if no manager
	// answers.
	BringBack(ctx context.Context, o ObjectsBack, told func(done int)) error
}

// ObjectsBack is a request to restore swarm objects. It holds no values of secrets or specs: the port reads those from
// the backup.
type ObjectsBack struct {
	Shape
	Repository string
	document.ObjectsBack
}

// NameTakenError reports that a different object has taken a name since the plan was made.
type NameTakenError struct{ Text string }

func (e *NameTakenError) Error() string { return e.Text }

// Drill controls the sandbox of a test restore, whose databases are compared with the backup before their clients
// start.
type Drill interface {
	HoldClients(ctx context.Context) error
	// CheckRows waits for the databases and compares them with the backup. The drill itself evaluates the result.
	CheckRows(ctx context.Context)
	StartClients(ctx context.Context) error
}

// Containers acts on a node's standalone containers. Every method is idempotent, even after an interruption. A returned
// error concerns the host, the engine or the repository, rather than a single container.
type Containers interface {
	// StopContainers stops the named containers. A container that no longer exists is not an error.
	StopContainers(ctx context.Context, s Shape, names []string) error
	// ReadyContainers pulls the images that MakeContainers would pull. It returns, by container name, why an image is
	// missing.
	ReadyContainers(ctx context.Context, r ContainerRestore) (problems map[string]string, err error)
	// MakeContainers creates containers from backups, unless the engine already has them, and starts none. It returns
	// one outcome for each container.
	MakeContainers(ctx context.Context, r ContainerRestore) ([]ContainerMade, error)
	// StartContainers starts containers in Compose's dependency order, and returns, by name, why a container did not
	// start. It first recreates a container that was removed since StopContainers or MakeContainers.
	StartContainers(ctx context.Context, s Shape, names []string) (problems map[string]string, err error)
	// ContainerStates returns the states of the named containers, by name.
	ContainerStates(ctx context.Context, node string, names []string) (map[string]state.ContainerState, error)
}

// ContainerRestore is a request to recreate standalone containers on a node.
type ContainerRestore struct {
	Shape
	RestoreID, Repository string
	List                  []ContainerWork
}

// ContainerWork describes one standalone container that a step stops or recreates.
type ContainerWork = document.ContainerWork

// ContainerMade is the outcome of recreating one container.
type ContainerMade struct {
	Aside   string // Aside is the new name of a different container that had the same name, or "".
	Problem string // Problem is a clause that explains why the container was not created, or "".
}

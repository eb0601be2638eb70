package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Applications gives services what they need to run after a restore, beside their data. Every method
// may be called again for the same thing, also after an interruption, and then ends the same.
type Applications interface {
	// LoadImage loads an image of a backup into one node's engine, and gives it state.LocalTag of its
	// reference. It may be called for several nodes at once.
	LoadImage(ctx context.Context, l ImageLoad, progress func(StoreProgress)) (ImageLoaded, error)
	// AdaptService changes the placement constraints, the image and the volumes of a service. A service that the
	// swarm does not have is a *NoServiceError. changes say in words what was changed.
	AdaptService(ctx context.Context, a Adaptation) (changes []string, err error)
}

// ImageLoad is an image to be loaded on a node.
type ImageLoad struct {
	// Shape names the node, its host as last seen, the cluster and the run's token.
	Shape
	RestoreID    string
	Repository   string
	Backup       string // the backup's ID
	Name         string // the source's name in the backup
	ObjectSHA256 string // of the stored archive
	// Replace moves the tag where the engine has another image under it. That image keeps a tag with
	// the restore's ID. Without Replace nothing is loaded where the reference resolves.
	Replace bool
	// Tag is given in place of state.LocalTag, unless it is empty.
	Tag string
}

// ImageLoaded is the outcome of LoadImage.
type ImageLoaded struct {
	Present bool   // the engine had it, and nothing was loaded
	Aside   string // the tag under which the image stays that had its tag
	ID      string // of the image on that engine; empty where it was Present
}

// Adaptation is a change of one service, which Shape.Service names.
type Adaptation struct {
	Shape
	// Successors take the place of lost nodes in its placement constraints.
	Successors []state.Succession
	// Image is the reference that it gets in place of FormerImage; "" leaves its image as it is.
	Image, FormerImage string
	// Dropped are the placement constraints that it loses.
	Dropped []string
	// Volumes are the paths at which it gets a named volume.
	Volumes []state.ServiceVolume
	// Stop takes its tasks away for good, also beyond the end of a restore that it waits for.
	Stop bool
	// Tie is the node on which alone its next tasks start, "" for any; nil leaves that as it is.
	Tie *state.Home
	// Restart replaces its tasks.
	Restart bool
}

// ImageStager is an Applications that can bring images to nodes while their applications run. No method moves a tag.
type ImageStager interface {
	// StageImage does the transfer of LoadImage, which then only has to give the tag.
	StageImage(ctx context.Context, l ImageLoad, progress func(StoreProgress)) (ImageLoaded, error)
	// PullImage pulls an image unless the node has it.
	PullImage(ctx context.Context, image RegistryImage) error
	// Storage lists the containers and images of a node.
	Storage(ctx context.Context, node string) (state.Storage, error)
}

// RegistryImage is an image that a node asks its registry for.
type RegistryImage struct {
	Node, Reference string
	// The login is the one that Service has in Backup.
	Service, Repository, Backup string
}

// Prefetcher is an Applications that can do transfers ahead of their steps. After an error the steps do them.
type Prefetcher interface {
	// SendHelper puts requeen's program on a node's host.
	SendHelper(ctx context.Context, node string) error
	// LoadImages is LoadImage for images of one node and one repository, of which none replaces another. It returns the
	// results of the first loads, as far as it has come. progress gets the index of a load.
	LoadImages(ctx context.Context, loads []ImageLoad, progress func(int, StoreProgress)) ([]ImageLoaded, error)
}

// Connector is an optional part of Applications.
type Connector interface {
	// Connect puts a service or a container on a network, unless it is there. For a container the Shape names its node.
	Connect(ctx context.Context, s Shape, a state.Attachment) error
}

// TaskInspector is an optional part of Applications.
type TaskInspector interface {
	// DetachedTasks returns the names of a node's running containers that have lost all their networks, by their services.
	DetachedTasks(ctx context.Context, node string) (map[string][]string, error)
	// StopTasks stops such containers on the Shape's node.
	StopTasks(ctx context.Context, s Shape, names []string) error
}

// MountInspector is an optional part of Applications.
type MountInspector interface {
	// LiveMounts returns some mounts of a node's running containers, as those see them.
	LiveMounts(ctx context.Context, node, machineID string, isWanted func(state.LiveMount) bool) ([]state.LiveMount, error)
}

// MountMaker is a DataRestorer that can make what applications mount, without data. What is there stays as it is.
type MountMaker interface {
	// MakeDirectory makes an empty directory with its owner and mode, and the links that led to it.
	MakeDirectory(ctx context.Context, d DataRestore, e state.ExcludedPath) error
	// MakeVolume makes the volume of d's source with its driver, options and labels.
	MakeVolume(ctx context.Context, d DataRestore) error
}

// Objects brings single objects of a backup back into a swarm that lives.
type Objects interface {
	// BringBack makes what the swarm lacks, and updates the service that an update-service step
	// names. What is there with the same content is left alone, so that it may be called again after
	// a cut anywhere. told is called with how many are there. The error of a name that something
	// else has by now is a *NameTakenError; where no manager answers it is ErrNoManager.
	BringBack(ctx context.Context, o ObjectsBack, told func(done int)) error
}

// ObjectsBack is what a port is told of a step that brings objects back. The values stay in the
// backup, which the port opens.
type ObjectsBack struct {
	Shape
	Repository string
	document.ObjectsBack
}

// NameTakenError says that a name is taken by something else since the plan was made.
type NameTakenError struct{ Text string }

func (e *NameTakenError) Error() string { return e.Text }

// Drill is the sandbox of a drill, whose databases are compared with the backup before their clients start.
type Drill interface {
	HoldClients(ctx context.Context) error
	// CheckRows waits for the databases and compares them. The drill judges the result.
	CheckRows(ctx context.Context)
	StartClients(ctx context.Context) error
}

// Containers acts on a node's containers outside the swarm. Every method may be called again for the same thing, also
// after an interruption, and then ends the same. An error is one of the host, the engine or the repository.
type Containers interface {
	// StopContainers stops containers. One that is gone is no error.
	StopContainers(ctx context.Context, s Shape, names []string) error
	// ReadyContainers pulls the images that MakeContainers would pull. It returns why a container lacks its image, by its name.
	ReadyContainers(ctx context.Context, r ContainerRestore) (problems map[string]string, err error)
	// MakeContainers makes containers of backups, unless the engine has them, and starts none. It returns an outcome for each.
	MakeContainers(ctx context.Context, r ContainerRestore) ([]ContainerMade, error)
	// StartContainers starts containers in Compose's order. It returns why one did not start, by its name. One that was
	// removed since StopContainers or MakeContainers is made again first.
	StartContainers(ctx context.Context, s Shape, names []string) (problems map[string]string, err error)
	// ContainerStates returns how containers stand, by their names.
	ContainerStates(ctx context.Context, node string, names []string) (map[string]state.ContainerState, error)
}

// ContainerRestore is containers that are to be made on a node.
type ContainerRestore struct {
	Shape
	RestoreID, Repository string
	List                  []ContainerWork
}

// ContainerWork is one container of a step.
type ContainerWork = document.ContainerWork

// ContainerMade is the outcome for one container.
type ContainerMade struct {
	Aside   string // the name under which another container of its name stays
	Problem string // why it was not made, as a clause
}

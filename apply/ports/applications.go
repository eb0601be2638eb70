package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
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

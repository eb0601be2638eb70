package restore

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/imagetar"
)

// nodeImageLoads tracks the images and layers that a run has sent to one node's engine. Images are loaded on a node one
// at a time, so that each load can omit the layers that earlier loads have sent.
type nodeImageLoads struct {
	loadLock              chan struct{}   // holds an element while a load is running
	sentLayerNames        map[string]bool // the layers sent so far, by their names in archives; only the running load uses it
	progressCounter       atomic.Int64    // increases while any load makes progress
	loadedIDsByBackedUpID sync.Map        // the IDs of loaded images on the node, by their IDs in the backup
	// loadErrorsByImageID holds the errors of LoadImages, by the image's ID in the backup. The engine may list such an image
	// although its load has failed.
	loadErrorsByImageID sync.Map
	// failedStagings has the backup's IDs of the images for which StageImages has failed. They are sent again, even if the
	// engine lists them.
	failedStagings sync.Map
	// syncFailure holds the error of a failed disk sync, which fails all later loads.
	syncFailure atomic.Pointer[error]

	// incompleteImageIDs caches the IDs of the images that may be incomplete on disk. It is nil until the host has been
	// asked.
	incompleteImageIDs atomic.Pointer[[]string]
}

// imageIDOnNode maps an image's ID in the backup to the ID that the image got when this run loaded it on the node. It
// returns the ID unchanged if the run has not loaded the image.
func (n *nodeImageLoads) imageIDOnNode(idInBackup string) string {
	if id, isLoaded := n.loadedIDsByBackedUpID.Load(idInBackup); isLoaded {
		return id.(string)
	}
	return idInBackup
}

func (n *nodeImageLoads) isLoaded(idInBackup string) bool {
	_, is := n.loadedIDsByBackedUpID.Load(idInBackup)
	return is
}

func (n *nodeImageLoads) mustSendAgain(idInBackup string) bool {
	_, hasFailed := n.failedStagings.Load(idInBackup)
	return hasFailed && !n.isLoaded(idInBackup)
}

// recordSyncFailure remembers err if it is a failed disk sync. All later loads of the run on this node then fail too,
// because they would reuse layers that may be lost.
func (n *nodeImageLoads) recordSyncFailure(err error) {
	if errors.Is(err, host.ErrDiskSyncFailed) {
		n.syncFailure.Store(&err)
	}
}

func (n *nodeImageLoads) earlierFailure(idInBackup string) error {
	if err := n.syncFailure.Load(); err != nil {
		return *err
	}
	if err, hasFailed := n.loadErrorsByImageID.Load(idInBackup); hasFailed {
		return err.(error)
	}
	return nil
}

// imageLoadsByNode holds the state of the image loads on each node. The zero value is ready to use.
type imageLoadsByNode struct {
	mu    sync.Mutex
	nodes map[string]*nodeImageLoads
}

func (l *imageLoadsByNode) forNode(node string) *nodeImageLoads {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.nodes == nil {
		l.nodes = map[string]*nodeImageLoads{}
	}
	if l.nodes[node] == nil {
		l.nodes[node] = &nodeImageLoads{loadLock: make(chan struct{}, 1), sentLayerNames: map[string]bool{}}
	}
	return l.nodes[node]
}

// acquireLoadLock waits until no other image is being loaded on the node, and returns the function that lets the next
// load begin. While the other loads make progress it calls onProgress, so that the waiting load does not count as
// stalled.
func (n *nodeImageLoads) acquireLoadLock(ctx context.Context, onProgress func()) (release func(), _ error) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for seen := n.progressCounter.Load(); ; {
		select {
		case n.loadLock <- struct{}{}:
			return func() { <-n.loadLock }, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-tick.C:
			if now := n.progressCounter.Load(); now != seen {
				seen = now
				onProgress()
			}
		}
	}
}

// loadWithoutSentLayers passes an image archive to load, without the layers that this run has already sent to the node.
// After a success it records the archive's layers as sent.
func (n *nodeImageLoads) loadWithoutSentLayers(archive io.Reader, load func(io.Reader) (string, error)) (string, error) {
	lacking, sending := io.Pipe()
	sent := make(chan []string, 1)
	go func() {
		layers, err := imagetar.OmitLoadedLayers(sending, archive, n.sentLayerNames)
		_ = sending.CloseWithError(err)
		sent <- layers
	}()
	id, err := loadAndDrainArchive(lacking, load)
	_ = lacking.Close()
	if layers := <-sent; err == nil {
		for _, name := range layers {
			n.sentLayerNames[name] = true
		}
	}
	return id, err
}

// CopyImageToSandbox copies an image from a node's engine into the drill's sandbox on that node. A restore in the sandbox then
// only has to tag the image.
func (e *Effects) CopyImageToSandbox(ctx context.Context, node, id string, sandbox *Effects) error {
	return e.Reach.OnEngineFor(ctx, node, time.Hour, func(ctx context.Context, from *engine.Client) error {
		archive, err := from.SaveImage(ctx, id)
		if err != nil {
			return err
		}
		defer func() { _ = archive.Close() }()
		return sandbox.Reach.OnEngineFor(ctx, node, time.Hour, func(ctx context.Context, to *engine.Client) error {
			_, err := to.LoadImage(ctx, archive)
			return err
		})
	})
}

const (
	// totalRegistryQueryTimeout is how long planning waits in total for the responses of image registries.
	totalRegistryQueryTimeout    = 10 * time.Second
	maxConcurrentRegistryQueries = 8
	pullTimeout                  = time.Hour
)

// QueryRegistries looks up each image in its registry, through the engine of the image's node, and returns the answers in
// the same order. The answer of a failed lookup is unknown.
func (e *Effects) QueryRegistries(ctx context.Context, images []ports.RegistryImage) []state.RegistryAnswer {
	logins := lists.Map(images, func(image ports.RegistryImage) string { return e.registryAuthFromBackup(ctx, image) })
	ctx, cancel := context.WithTimeout(ctx, totalRegistryQueryTimeout)
	defer cancel()
	answers := make([]state.RegistryAnswer, len(images))
	parallel.EachIndex(len(images), maxConcurrentRegistryQueries, func(i int) {
		_ = e.Reach.OnEngineFor(ctx, images[i].Node, totalRegistryQueryTimeout,
			func(ctx context.Context, c *engine.Client) (err error) {
				answers[i], err = c.LookUpImageInRegistry(ctx, images[i].Reference, logins[i])
				return err
			})
	})
	return answers
}

// ContainersWithoutImages returns the containers whose image is known to be neither on their node nor in its registry.
// A container whose check fails is omitted, and the restore itself finds out.
func (e *Effects) ContainersWithoutImages(
	ctx context.Context, restores []ports.ContainerRestore,
) []ports.ContainerWork {
	type question struct {
		node       string
		work       ports.ContainerWork
		recreation engine.ContainerRecreation
		isGone     bool
	}
	var questions []question
	for _, r := range restores {
		list, _ := e.readBackedUpDefinitions(ctx, r)
		for i := range list {
			questions = append(questions, question{node: r.Node, work: r.List[i], recreation: list[i]})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, totalRegistryQueryTimeout)
	defer cancel()
	parallel.EachIndex(len(questions), maxConcurrentRegistryQueries, func(i int) {
		_ = e.Reach.OnEngineFor(ctx, questions[i].node, totalRegistryQueryTimeout,
			func(ctx context.Context, c *engine.Client) (err error) {
				questions[i].isGone, err = c.IsImageGone(ctx, questions[i].recreation)
				return err
			})
	})
	gone := lists.Filter(questions, func(q question) bool { return q.isGone })
	return lists.Map(gone, func(q question) ports.ContainerWork { return q.work })
}

// PullImage pulls an image onto a node with the registry credentials from the backup, unless the node has the image.
func (e *Effects) PullImage(ctx context.Context, image ports.RegistryImage) error {
	login := e.registryAuthFromBackup(ctx, image)
	return e.Reach.OnEngineFor(ctx, image.Node, pullTimeout, func(ctx context.Context, c *engine.Client) error {
		return c.PullImageIfMissing(ctx, image.Reference, login)
	})
}

// registryAuthFromBackup returns the registry credentials that the backup holds for the image's service, or "". They
// are returned only if the service used the same image repository, so that they reach no other registry.
func (e *Effects) registryAuthFromBackup(ctx context.Context, image ports.RegistryImage) string {
	held, err := e.Contents.ObjectsOf(ctx, image.Repository, image.Backup)
	if err != nil {
		return ""
	}
	for _, s := range held.Services {
		c := s.Spec.TaskTemplate.ContainerSpec
		if s.Spec.Name != image.Service || c == nil {
			continue
		}
		if state.ImageRepository(c.Image) == state.ImageRepository(image.Reference) {
			return held.RegistryAuth[s.ID]
		}
	}
	return ""
}

// Storage lists the containers and images of a node.
func (e *Effects) Storage(ctx context.Context, node string) (storage state.Storage, err error) {
	return reach.QueryEngine(ctx, e.Reach, node, reach.EngineCallTimeout, (*engine.Client).ListStorage)
}

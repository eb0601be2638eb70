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

// nodeLayers tracks the images and layers that a run has sent to one node's engine. Images are loaded on a node one at
// a time, so that each load can omit the layers that earlier loads have sent.
type nodeLayers struct {
	turn   chan struct{}   // holds an element while a load is running
	loaded map[string]bool // the layers sent so far, by their names in archives; only the running load uses it
	moved  atomic.Int64    // increases while any load makes progress
	ids    sync.Map        // the IDs of loaded images on the node, by their IDs in the backup
	// failures holds the errors of LoadImages, by the image's ID in the backup. The engine may list such an image
	// although its load has failed.
	failures sync.Map
	// unsynced holds the error of a failed disk sync, which fails all later loads.
	unsynced atomic.Pointer[error]

	// torn caches the IDs of the images that may be incomplete on disk. It is nil until the host has been asked.
	torn atomic.Pointer[[]string]
}

// idOf maps an image's ID in the backup to the ID that the image got when this run loaded it on the node. It returns
// the ID unchanged if the run has not loaded the image.
func (n *nodeLayers) idOf(stored string) string {
	if id, isLoaded := n.ids.Load(stored); isLoaded {
		return id.(string)
	}
	return stored
}

// noteSync remembers err if it is a failed disk sync. All later loads of the run on this node then fail too, because
// they would reuse layers that may be lost.
func (n *nodeLayers) noteSync(err error) {
	if errors.Is(err, host.ErrNotSynced) {
		n.unsynced.Store(&err)
	}
}

func (n *nodeLayers) failure(stored string) error {
	if err := n.unsynced.Load(); err != nil {
		return *err
	}
	if err, hasFailed := n.failures.Load(stored); hasFailed {
		return err.(error)
	}
	return nil
}

// imageLayers holds the state of the image loads on each node. The zero value is ready to use.
type imageLayers struct {
	mu    sync.Mutex
	nodes map[string]*nodeLayers
}

func (l *imageLayers) of(node string) *nodeLayers {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.nodes == nil {
		l.nodes = map[string]*nodeLayers{}
	}
	if l.nodes[node] == nil {
		l.nodes[node] = &nodeLayers{turn: make(chan struct{}, 1), loaded: map[string]bool{}}
	}
	return l.nodes[node]
}

// take waits until no other image is being loaded on the node, and returns the function that lets the next load begin.
// While the other loads make progress it calls onProgress, so that the waiting load does not count as stalled.
func (n *nodeLayers) take(ctx context.Context, moves func()) (release func(), _ error) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for seen := n.moved.Load(); ; {
		select {
		case n.turn <- struct{}{}:
			return func() { <-n.turn }, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-tick.C:
			if now := n.moved.Load(); now != seen {
				seen = now
				moves()
			}
		}
	}
}

// loadLacking passes an image archive to load, without the layers that this run has already sent to the node. After a
// success it records the archive's layers as sent.
func (n *nodeLayers) loadLacking(archive io.Reader, load func(io.Reader) (string, error)) (string, error) {
	lacking, sending := io.Pipe()
	sent := make(chan []string, 1)
	go func() {
		layers, err := imagetar.Omit(sending, archive, n.loaded)
		_ = sending.CloseWithError(err)
		sent <- layers
	}()
	id, err := loadWhole(lacking, load)
	_ = lacking.Close()
	if layers := <-sent; err == nil {
		for _, name := range layers {
			n.loaded[name] = true
		}
	}
	return id, err
}

// LendImage copies an image from a node's engine into the drill's sandbox on that node. A restore in the sandbox then
// only has to tag the image.
func (room *Effects) LendImage(ctx context.Context, node, id string, sandbox *Effects) error {
	return room.Reach.OnEngineFor(ctx, node, time.Hour, func(ctx context.Context, from *engine.Client) error {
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
	// registryTimeout is how long planning waits in total for the responses of image registries.
	registryTimeout = 10 * time.Second
	questionsAtOnce = 8
	pullTimeout     = time.Hour
)

// AskRegistries looks up each image in its registry, through the engine of the image's node, and returns the answers in
// the same order. The answer of a failed lookup is unknown.
func (room *Effects) AskRegistries(ctx context.Context, images []ports.RegistryImage) []state.RegistryAnswer {
	logins := lists.Map(images, func(image ports.RegistryImage) string { return room.loginOf(ctx, image) })
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	answers := make([]state.RegistryAnswer, len(images))
	parallel.Indexes(len(images), questionsAtOnce, func(i int) {
		_ = room.Reach.OnEngineFor(ctx, images[i].Node, registryTimeout,
			func(ctx context.Context, c *engine.Client) (err error) {
				answers[i], err = c.AskRegistry(ctx, images[i].Reference, logins[i])
				return err
			})
	})
	return answers
}

// ContainersWithoutImages returns the containers whose image is known to be neither on their node nor in its registry.
// A container whose check fails is omitted, and the restore itself finds out.
func (room *Effects) ContainersWithoutImages(
	ctx context.Context, restores []ports.ContainerRestore,
) []ports.ContainerWork {
	type question struct {
		node       string
		work       ports.ContainerWork
		recreation engine.Recreation
		isGone     bool
	}
	var questions []question
	for _, r := range restores {
		list, _ := room.recreations(ctx, r)
		for i := range list {
			questions = append(questions, question{node: r.Node, work: r.List[i], recreation: list[i]})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	parallel.Indexes(len(questions), questionsAtOnce, func(i int) {
		_ = room.Reach.OnEngineFor(ctx, questions[i].node, registryTimeout,
			func(ctx context.Context, c *engine.Client) (err error) {
				questions[i].isGone, err = c.IsImageGone(ctx, questions[i].recreation)
				return err
			})
	})
	gone := lists.Filter(questions, func(q question) bool { return q.isGone })
	return lists.Map(gone, func(q question) ports.ContainerWork { return q.work })
}

// PullImage pulls an image onto a node with the registry credentials from the backup, unless the node has the image.
func (room *Effects) PullImage(ctx context.Context, image ports.RegistryImage) error {
	login := room.loginOf(ctx, image)
	return room.Reach.OnEngineFor(ctx, image.Node, pullTimeout, func(ctx context.Context, c *engine.Client) error {
		return c.PullMissing(ctx, image.Reference, login)
	})
}

// loginOf returns the registry credentials that the backup holds for the image's service, or "". They are returned only
// if the service used the same image repository, so that they reach no other registry.
func (room *Effects) loginOf(ctx context.Context, image ports.RegistryImage) string {
	held, err := room.Contents.ObjectsOf(ctx, image.Repository, image.Backup)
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
func (room *Effects) Storage(ctx context.Context, node string) (storage state.Storage, err error) {
	return reach.FromEngine(ctx, room.Reach, node, reach.CallTimeout, (*engine.Client).Storage)
}

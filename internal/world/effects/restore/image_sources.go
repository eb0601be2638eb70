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

// nodeLayers is what a run has sent to the engine of one node. Images are loaded there one at a time, so that each
// can leave out the layers of those before it.
type nodeLayers struct {
	turn   chan struct{}
	loaded map[string]bool // by their names in archives; used by who has the turn
	moved  atomic.Int64    // changes while any load makes progress
	ids    sync.Map        // the IDs of loaded images on the node, by their IDs in the backup
	// failures are the errors of LoadImages, by the IDs in the backup. The engine may list such an image all the same.
	failures sync.Map
	unsynced atomic.Pointer[error]

	torn atomic.Pointer[[]string] // the result of tornImages; nil while it is unknown
}

// idOf returns the ID that an image of a backup has on the node, if the node has it.
func (n *nodeLayers) idOf(stored string) string {
	if id, isLoaded := n.ids.Load(stored); isLoaded {
		return id.(string)
	}
	return stored
}

// noteSync lets a failed sync fail all later loads of the run: they would reuse the layers that may be lost.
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

// imageLayers has the nodeLayers of each node. The zero value is ready.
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

// take waits for the turn. It calls moves while other loads make progress, so that the waiting one does not count as stalled.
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

// loadLacking is loadWhole of an archive without the layers that the node has got before.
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

// LendImage copies an image from a node's engine into the sandbox on that node. A restore there then only tags it.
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
	// registryTimeout is how long a plan waits for the answers of all registries.
	registryTimeout = 10 * time.Second
	questionsAtOnce = 8
	pullTimeout     = time.Hour
)

// AskRegistries asks for images through the engines of their nodes, and returns the answers in the same order.
func (room *Effects) AskRegistries(ctx context.Context, images []ports.RegistryImage) []state.RegistryAnswer {
	logins := lists.Map(images, func(image ports.RegistryImage) string { return room.loginOf(ctx, image) })
	ctx, cancel := context.WithTimeout(ctx, registryTimeout)
	defer cancel()
	answers := make([]state.RegistryAnswer, len(images))
	parallel.Indexes(len(images), questionsAtOnce, func(i int) { // after a failure the answer stays unknown
		_ = room.Reach.OnEngineFor(ctx, images[i].Node, registryTimeout, func(ctx context.Context, c *engine.Client) (err error) {
			answers[i], err = c.AskRegistry(ctx, images[i].Reference, logins[i])
			return err
		})
	})
	return answers
}

// ContainersWithoutImages returns the containers whose images their nodes and registries are known to lack.
// A failure leaves the question to the restore.
func (room *Effects) ContainersWithoutImages(ctx context.Context, restores []ports.ContainerRestore) []ports.ContainerWork {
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
		_ = room.Reach.OnEngineFor(ctx, questions[i].node, registryTimeout, func(ctx context.Context, c *engine.Client) (err error) {
			questions[i].isGone, err = c.IsImageGone(ctx, questions[i].recreation)
			return err
		})
	})
	return lists.Map(lists.Filter(questions, func(q question) bool { return q.isGone }), func(q question) ports.ContainerWork { return q.work })
}

// PullImage pulls an image unless the node has it.
func (room *Effects) PullImage(ctx context.Context, image ports.RegistryImage) error {
	login := room.loginOf(ctx, image)
	return room.Reach.OnEngineFor(ctx, image.Node, pullTimeout, func(ctx context.Context, c *engine.Client) error {
		return c.PullMissing(ctx, image.Reference, login)
	})
}

// loginOf returns the login of a service in a backup, or "". It is only given to the repository that it was for.
func (room *Effects) loginOf(ctx context.Context, image ports.RegistryImage) string {
	held, err := room.Contents.ObjectsOf(ctx, image.Repository, image.Backup)
	if err != nil {
		return ""
	}
	for _, s := range held.Services {
		c := s.Spec.TaskTemplate.ContainerSpec
		if s.Spec.Name == image.Service && c != nil && state.ImageRepository(c.Image) == state.ImageRepository(image.Reference) {
			return held.RegistryAuth[s.ID]
		}
	}
	return ""
}

// Storage lists the containers and images of a node.
func (room *Effects) Storage(ctx context.Context, node string) (storage state.Storage, err error) {
	return reach.FromEngine(ctx, room.Reach, node, reach.CallTimeout, (*engine.Client).Storage)
}

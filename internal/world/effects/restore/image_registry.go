package restore

import (
	"context"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

const (
	// registryTimeout is how long a plan waits for the answers of all registries.
	registryTimeout = 10 * time.Second
	questionsAtOnce = 8
	pullTimeout     = time.Hour
)

// AskRegistries asks for images through the engines of their nodes, and returns the answers in the same order.
func (room *Room) AskRegistries(ctx context.Context, images []ports.RegistryImage) []state.RegistryAnswer {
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
func (room *Room) ContainersWithoutImages(ctx context.Context, restores []ports.ContainerRestore) []ports.ContainerWork {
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
func (room *Room) PullImage(ctx context.Context, image ports.RegistryImage) error {
	login := room.loginOf(ctx, image)
	return room.Reach.OnEngineFor(ctx, image.Node, pullTimeout, func(ctx context.Context, c *engine.Client) error {
		return c.PullMissing(ctx, image.Reference, login)
	})
}

// loginOf returns the login of a service in a backup, or "". It is only given to the repository that it was for.
func (room *Room) loginOf(ctx context.Context, image ports.RegistryImage) string {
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
func (room *Room) Storage(ctx context.Context, node string) (storage state.Storage, err error) {
	return reach.FromEngine(ctx, room.Reach, node, reach.CallTimeout, (*engine.Client).Storage)
}

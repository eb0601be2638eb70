package backup

import (
	"context"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/raftdir"
)

const (
	totalRegistryQueryTimeout    = 30 * time.Second
	maxConcurrentRegistryQueries = 8
	// scheduledRegistryQueryInterval is how long a scheduled run reuses a confirmation, because registries count each
	// query against their limit of pulls.
	scheduledRegistryQueryInterval = 20 * time.Hour
	// confirmationLifetime is how long a confirmation stays valid while the registry does not answer.
	confirmationLifetime = 3 * 24 * time.Hour
)

// confirmUnstoredImages returns the images with the times at which their registries have last confirmed them. It never
// fails the backup. copied is the backup's copy of the swarm, whose services have the registries' logins.
func (room *Effects) confirmUnstoredImages(
	ctx context.Context, images []state.UnstoredImage, copied swarmcopy.SwarmDirectoryCopy, unlockKey []byte,
	earlier []state.Backup,
) []state.UnstoredImage {
	if len(images) == 0 {
		return nil
	}
	logins := serviceLoginsByImageRepository(ctx, copied, unlockKey)
	ctx, cancel := context.WithTimeout(ctx, totalRegistryQueryTimeout)
	defer cancel()
	confirmer := imageConfirmer{
		now: room.Reach.Now().UTC(), isScheduled: room.Reach.ScheduleNodeName != "", earlier: earlier,
		ask: func(image state.UnstoredImage) state.Presence {
			return room.askRegistry(ctx, image, logins[state.ImageRepository(image.Reference)])
		},
	}
	return parallel.Map(images, maxConcurrentRegistryQueries, confirmer.confirm)
}

// imageConfirmer decides when a registry is asked for an image, and how long an earlier confirmation counts.
type imageConfirmer struct {
	now         time.Time
	isScheduled bool
	earlier     []state.Backup
	ask         func(state.UnstoredImage) state.Presence
}

func (c imageConfirmer) confirm(image state.UnstoredImage) state.UnstoredImage {
	if image.Reference == "" {
		return image
	}
	last := c.lastConfirmation(image.Reference)
	if c.isScheduled && c.now.Sub(last) < scheduledRegistryQueryInterval {
		image.ConfirmedAt = last
		return image
	}
	switch has := c.ask(image); {
	case has == state.Present:
		image.ConfirmedAt = c.now
	case has == state.Unknown && c.now.Sub(last) < confirmationLifetime:
		image.ConfirmedAt = last
	}
	return image
}

// lastConfirmation returns the ConfirmedAt of an image in the newest earlier backup that lists it.
func (c imageConfirmer) lastConfirmation(reference string) (at time.Time) {
	var newest time.Time
	for _, b := range c.earlier {
		for _, image := range b.UnstoredImages {
			if image.Reference == reference && b.TakenAt.After(newest) && !image.ConfirmedAt.After(c.now) {
				newest, at = b.TakenAt, image.ConfirmedAt
			}
		}
	}
	return at
}

// askRegistry asks an image's registry with the login of its service, and then with that of its host. The result is
// Unknown if the registry does not answer, or accepts neither.
func (room *Effects) askRegistry(ctx context.Context, image state.UnstoredImage, serviceLogin string) state.Presence {
	has := state.Unknown
	ask := func(login string) {
		_ = room.Reach.OnEngineFor(ctx, image.Node, totalRegistryQueryTimeout, func(ctx context.Context, c *engine.Client) error {
			answer, err := c.LookUpImageInRegistry(ctx, image.Reference, login)
			if err == nil {
				has = answer.Has
			}
			return err
		})
	}
	if serviceLogin != "" {
		ask(serviceLogin)
	}
	if h, err := room.Reach.Host(image.Node); err == nil && has == state.Unknown {
		ask(h.RegistryLogin(ctx, image.Reference))
	}
	return has
}

// serviceLoginsByImageRepository returns the registry logins that services were deployed with.
func serviceLoginsByImageRepository(
	ctx context.Context, copied swarmcopy.SwarmDirectoryCopy, unlockKey []byte,
) map[string]string {
	logins := map[string]string{}
	held, err := raftdir.Objects(ctx, filepath.Join(copied.ExtractedDir, "swarm"), unlockKey)
	if err != nil {
		return logins
	}
	for _, s := range held.Services {
		if c := s.Spec.TaskTemplate.ContainerSpec; c != nil && held.RegistryAuth[s.ID] != "" {
			logins[state.ImageRepository(c.Image)] = held.RegistryAuth[s.ID]
		}
	}
	return logins
}

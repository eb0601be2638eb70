package maintenance

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
)

// checkContainerMounts fails if a container does not see a disk or share that its host has mounted again. Docker starts
// containers with a restart policy, and the tasks of a single server, without waiting for mounts.
func (t *task) checkContainerMounts(ctx context.Context) error {
	if len(t.runner.record.Current.Mounts) == 0 {
		return nil
	}
	return t.Poll(ctx, "the containers on "+t.Step.Node+" see their mounts", func(ctx context.Context) (bool, error) {
		suspects, err := t.findSuspectMounts(ctx)
		if err != nil {
			return false, err
		}
		early := lists.Filter(suspects, func(m state.LiveMount) bool { return m.MayBeBelowMount })
		if len(early) > 0 {
			return false, step.NonRetryable(t.startedEarlyFailure(early))
		}
		for _, m := range suspects { // The container may be exiting.
			t.LastPollDescription = "the mount " + m.Target + " of " + m.Container + " can't be read"
		}
		return len(suspects) == 0, nil
	})
}

// findSuspectMounts returns the containers' mounts that lie on a recorded mount of the host, and that are unreadable or
// may show what lies below it.
func (t *task) findSuspectMounts(ctx context.Context) (suspects []state.LiveMount, err error) {
	h := t.LastObservedHost(t.Step.Node)
	mounts, err := t.runner.Restores.Applications.LiveMounts(ctx, t.Step.Node, h.MachineID, func(state.LiveMount) bool { return true })
	if err != nil {
		return nil, err
	}
	isRecorded := func(point string) bool { return slices.Contains(t.runner.record.Current.Mounts, point) }
	for _, m := range lists.Filter(mounts, func(m state.LiveMount) bool { return m.MayBeBelowMount || m.IsUnreadable }) {
		call, cancel := withCallTimeout(ctx)
		points, err := t.runner.Maintainer.MountPoints(call, h, []string{m.Path})
		cancel()
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(points, isRecorded) {
			suspects = append(suspects, m)
		}
	}
	return suspects, nil
}

func (t *task) startedEarlyFailure(early []state.LiveMount) error {
	var details, restarts []string
	for _, m := range early {
		name, restart := m.Container, "docker restart "+m.Container
		if m.Service != "" {
			name, restart = m.Service, health.SafeRestartCommand(t.LatestObservation.Swarm, m.Service)
		}
		details = lists.AppendIfAbsent(details, fmt.Sprintf("%s has the directory below the mount at %s.", name, m.Path))
		restarts = lists.AppendIfAbsent(restarts, restart)
	}
	return t.failure("Docker on "+t.Step.Node+" has started applications before their data was mounted",
		strings.Join(details, " ")+" What they have written since is hidden below the mount.",
		"Add RequiresMountsFor= to Docker's unit for later boots, and restart them ("+strings.Join(restarts, "; ")+").", nil)
}

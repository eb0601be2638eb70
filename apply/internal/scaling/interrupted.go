package scaling

import (
	"context"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// A standalone container without a restart policy has exited when its Docker daemon comes back. Until its host starts
// it again, a prune can remove it. Its holder then stays, and the run reports the container.

// rememberEarlierHolders must be called before the run holds the containers of a node. A holder that is there already
// may belong to a container whose loss has been reported and accepted.
func (r *ServiceScaler) rememberEarlierHolders(ctx context.Context, node string) {
	if _, isKnown := r.protection.earlierHolders[node]; isKnown {
		return
	}
	if r.protection.earlierHolders == nil {
		r.protection.earlierHolders = map[string][]state.PlaceholderContainerOwner{}
	}
	r.protection.earlierHolders[node], _ = r.Stopper.ListHolders(ctx, node) // after a failure all count as this run's
}

// checksForContainersNotBack returns a pending check for each container that this run has interrupted on a node, and
// whose holder is still there although it has been released. A container that a step names has that step's checks.
func (r *ServiceScaler) checksForContainersNotBack(
	ctx context.Context, node string, released []state.PlaceholderContainerOwner,
) ([]state.Debt, error) {
	earlier, hasInterrupted := r.protection.earlierHolders[node]
	interrupted := lists.Filter(released, func(h state.PlaceholderContainerOwner) bool {
		return hasInterrupted && h.InterruptedContainer != "" && !slices.Contains(earlier, h) &&
			!r.hasStepForContainer(node, h.InterruptedContainer)
	})
	if len(interrupted) == 0 {
		return nil, nil
	}
	left, err := r.Stopper.ListHolders(ctx, node)
	var debts []state.Debt
	for _, h := range interrupted {
		if slices.Contains(left, h) {
			debts = append(debts,
				state.Debt{Name: h.InterruptedContainer, Node: node, Action: state.ActionRestarted, MayBeUnhealthy: true})
		}
	}
	return debts, err
}

func (r *ServiceScaler) hasStepForContainer(node, name string) bool {
	return slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return s.Node == node && slices.ContainsFunc(s.Containers, func(c document.ContainerWork) bool { return c.Name == name })
	})
}

package applytest

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// These calls go to all nodes at once, so they are no points of the hook.

func serviceHolders(services []string) []state.PlaceholderContainerOwner {
	return lists.Map(services, func(name string) state.PlaceholderContainerOwner {
		return state.PlaceholderContainerOwner{TemporarilyStoppedService: name}
	})
}

func (p *Process) addHolders(node string, owners ...state.PlaceholderContainerOwner) error {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.w.holders[node] = lists.AppendIfAbsent(p.w.holders[node], owners...)
	return nil
}

// HoldImages is ports.ImageHolders'.
func (p *Process) HoldImages(_ context.Context, node string, services []string) error {
	return p.addHolders(node, serviceHolders(services)...)
}

// HeldImages is ports.ImageHolders'.
func (p *Process) HeldImages(ctx context.Context, node string) ([]string, error) {
	owners, err := p.ListHolders(ctx, node)
	owners = lists.Filter(owners, func(h state.PlaceholderContainerOwner) bool { return h.TemporarilyStoppedService != "" })
	return lists.Map(owners, func(h state.PlaceholderContainerOwner) string { return h.TemporarilyStoppedService }), err
}

// ReleaseImages is ports.ImageHolders'.
func (p *Process) ReleaseImages(ctx context.Context, node string, services []string) error {
	return p.ReleaseHolders(ctx, node, serviceHolders(services))
}

// StartHolders is ports.PlaceholderContainers'.
func (p *Process) StartHolders(_ context.Context, node string, h ports.PruneProtectionRequest) error {
	return p.addHolders(node, h.Owner())
}

// ListHolders is ports.PlaceholderContainers'.
func (p *Process) ListHolders(_ context.Context, node string) ([]state.PlaceholderContainerOwner, error) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return slices.Clone(p.w.holders[node]), nil
}

// ReleaseHolders is ports.PlaceholderContainers'.
func (p *Process) ReleaseHolders(_ context.Context, node string, owners []state.PlaceholderContainerOwner) error {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.w.holders[node] = slices.DeleteFunc(p.w.holders[node], func(h state.PlaceholderContainerOwner) bool { return slices.Contains(owners, h) })
	return nil
}

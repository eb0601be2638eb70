package applytest

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// These calls go to all nodes at once, so they are no points of the hook.

// Stop is ports.Stopper's. It takes the last of several services for the database of all other workloads.
func (p *Process) Stop(ctx context.Context, s ports.Stop) error {
	for _, node := range s.Nodes {
		for _, h := range s.HoldsOn(node) {
			if err := p.StartHolders(ctx, node, h); err != nil {
				return err
			}
		}
	}
	if n := len(s.Services); n > 1 {
		if err := s.Halt(ctx, ports.Workloads{Services: s.Services[:n-1], Containers: s.Containers}); err != nil {
			return err
		}
	}
	return s.Halt(ctx, s.Workloads)
}

// StartHolders is ports.Stopper's. The world does not know which workloads run on a node, so it holds only named ones.
func (p *Process) StartHolders(_ context.Context, node string, h ports.PruneProtectionRequest) error {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	if !h.EachService && !h.EachContainer {
		p.w.holders[node] = lists.AppendIfAbsent(p.w.holders[node], h.Owner())
	}
	return nil
}

// ListHolders is ports.Stopper's.
func (p *Process) ListHolders(_ context.Context, node string) ([]state.PlaceholderContainerOwner, error) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	return slices.Clone(p.w.holders[node]), nil
}

// ReleaseHolders is ports.Stopper's.
func (p *Process) ReleaseHolders(_ context.Context, node string, owners []state.PlaceholderContainerOwner) error {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	p.w.holders[node] = slices.DeleteFunc(p.w.holders[node], func(h state.PlaceholderContainerOwner) bool { return slices.Contains(owners, h) })
	return nil
}

package applytest

import (
	"context"
	"errors"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// StageImage fails for a damaged image, and gives no tag.
func (p *Process) StageImage(_ context.Context, l ports.ImageLoad, _ func(ports.StoreProgress)) (ports.ImageLoaded, error) {
	return ports.ImageLoaded{}, p.w.call("StageImage", l.Node, func() error {
		if p.w.Damaged == l.Name {
			return errDamaged
		}
		return nil
	})
}

// PullImage succeeds only on a host that has the image: the world has no registry.
func (p *Process) PullImage(_ context.Context, image ports.RegistryImage) error {
	return p.w.call("PullImage", image.Node, func() error {
		if !slices.Contains(p.w.Images[image.Node], image.Reference) {
			return errors.New("manifest unknown")
		}
		return nil
	})
}

// Storage lists the containers and images of a host.
func (p *Process) Storage(_ context.Context, node string) (state.Storage, error) {
	if h := p.w.State().Host(node); h != nil && h.Storage != nil {
		return *h.Storage, nil
	}
	return state.Storage{}, nil
}

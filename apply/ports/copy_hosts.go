package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// CopyHosts changes the hosts of a copy. Every method may be repeated.
type CopyHosts interface {
	// Seal installs the packet filter with the allowed destinations, tests it if the host's engine runs, and returns its state.
	Seal(ctx context.Context, at Shape, allowed []string) (state.Seal, error)
	// DeleteSetAside deletes data that a restore has set aside.
	DeleteSetAside(ctx context.Context, at Shape, aside state.SetAside) error
}

package applytest

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// LiveMounts is ports.MountInspector's. The world's tasks have no processes, and so no mount to examine.
func (p *Process) LiveMounts(context.Context, string, string, func(state.LiveMount) bool) ([]state.LiveMount, error) {
	return nil, nil
}

// RefillStandby is ports.StandbyKeeper's. No server of the world is a standby, so the call is only a point of its hook.
func (p *Process) RefillStandby(_ context.Context, d ports.DataRestore, _ string) error {
	return p.atHost("RefillStandby", d.Shape, noEffectOnHost)
}

// CheckStandby is ports.StandbyKeeper's.
func (p *Process) CheckStandby(context.Context, string, string) error { return nil }

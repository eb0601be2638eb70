package applytest

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// Connect is ports.Connector's. The world has no networks, so the call is only a point of its hook.
func (p *Process) Connect(_ context.Context, s ports.Shape, _ state.Attachment) error {
	return p.atHost("Connect", s, noEffectOnHost)
}

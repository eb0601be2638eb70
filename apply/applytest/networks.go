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

// DetachedTasks is ports.TaskInspector's. No task of the world loses a network.
func (p *Process) DetachedTasks(context.Context, string) (map[string][]string, error) {
	return nil, nil
}

// StopTasks is ports.TaskInspector's.
func (p *Process) StopTasks(_ context.Context, s ports.Shape, _ []string) error {
	return p.atHost("StopTasks", s, noEffectOnHost)
}

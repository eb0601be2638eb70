package simcluster

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/egress"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// packetFilter is the seal of a host.
type packetFilter struct {
	state.Seal
	// isOverridden is set if another rule lets all packets pass.
	isOverridden bool
	// unsealedStarts names the services that have started while the filter was not loaded.
	unsealedStarts []string
}

func (l *login) InstallSeal(ctx context.Context, g host.Guard, _ string, allowed []string) error {
	return l.change(ctx, "InstallSeal", g.MachineID, g.Token, func(m *machine) {
		if m.filter.Seal = (state.Seal{}); !slices.Contains(allowed, egress.Everything) {
			m.filter.Seal = state.Seal{IsInstalled: true, IsIntact: true, Allowed: allowed}
		}
	})
}

func (l *login) ReadSeal(ctx context.Context, _ string) (seal state.Seal, err error) {
	err = l.do(ctx, "ReadSeal", func(m *machine) error {
		seal = m.filter.Seal
		return nil
	})
	return seal, err
}

func (o *container) testsSeal() bool { return strings.Contains(o.image, "requeen-seal-test") }

// sealTestOutput is what the container prints that tries to reach its host.
func (m *machine) sealTestOutput() string {
	if m.isListening && (!m.filter.IsIntact || m.filter.isOverridden) {
		return "connected\n"
	}
	return "blocked\n"
}

// RemoveSeal leaves a host as an earlier release has left that of a copy.
func (c *Cluster) RemoveSeal(name string) {
	defer c.lock()()
	c.host(name).filter.Seal = state.Seal{}
}

// OverrideSeal adds or removes a rule that lets all packets pass, and that only a test can find.
func (c *Cluster) OverrideSeal(name string, isOverridden bool) {
	defer c.lock()()
	c.host(name).filter.isOverridden = isOverridden
}

// UnsealedStarts names the services that have started on a host while no seal held them.
func (c *Cluster) UnsealedStarts(name string) []string {
	defer c.lock()()
	return c.host(name).filter.unsealedStarts
}

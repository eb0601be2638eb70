// Package copyof seals the hosts of a copy, tests their seals, and deletes the data that a refresh has replaced.
package copyof

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/restore"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// observationTimeout limits the reading and the test of one host's seal.
const observationTimeout = time.Minute

// Effects implements ports.CopyHosts.
type Effects struct {
	Reach    *reach.Reach
	Restores *restore.Effects
}

// Seal implements ports.CopyHosts.
func (e *Effects) Seal(ctx context.Context, at ports.Shape, allowed []string) (state.Seal, error) {
	h, err := e.Reach.Host(at.Node)
	if err != nil {
		return state.Seal{}, err
	}
	guard := host.Guard{Cluster: at.Cluster, Token: at.Token, MachineID: at.Host.MachineID}
	if err := h.InstallSeal(ctx, guard, at.Host.Service.Unit, allowed); err != nil {
		return state.Seal{}, err
	}
	return e.readSeal(ctx, at.Host, true)
}

// ObserveSeals sets the Seal of each host that answers. With tests, it also tries the installed seals.
func (e *Effects) ObserveSeals(ctx context.Context, hosts []state.Host, tests bool) {
	ctx, cancel := context.WithTimeout(ctx, observationTimeout)
	defer cancel()
	var running sync.WaitGroup
	for i := range hosts {
		if h := &hosts[i]; h.Looked == state.Present {
			running.Go(func() {
				if seal, err := e.readSeal(ctx, *h, tests); err == nil {
					h.Seal = &seal
				}
			})
		}
	}
	running.Wait()
}

func (e *Effects) readSeal(ctx context.Context, seen state.Host, tests bool) (state.Seal, error) {
	h, err := e.Reach.Host(seen.Name)
	if err != nil {
		return state.Seal{}, err
	}
	seal, err := h.ReadSeal(ctx, seen.Service.Unit)
	if canTest := seal.IsInstalled && seen.Engine.Answered == state.Present; err == nil && tests && canTest {
		seal.Test = e.testSeal(ctx, seen.Name, h)
	}
	return seal, err
}

func (e *Effects) testSeal(ctx context.Context, node string, h host.Machine) *state.SealTest {
	test, port := &state.SealTest{}, host.SealTestPort()
	var engineErr error
	listenErr := h.WhileListening(ctx, port, func() {
		engineErr = e.Reach.OnEngineFor(ctx, node, observationTimeout, func(ctx context.Context, c *engine.Client) (err error) {
			if test.HasConnected, err = c.ConnectsToHost(ctx, port); err == nil {
				test.Bypasses, err = c.RunningBypasses(ctx)
			}
			return err
		})
	})
	if err := errors.Join(listenErr, engineErr); err != nil {
		test.Failure = err.Error()
	}
	return test
}

// DeleteSetAside implements ports.CopyHosts.
func (e *Effects) DeleteSetAside(ctx context.Context, at ports.Shape, aside state.SetAside) error {
	return e.Restores.RemoveAside(ctx, restore.Aside{Cluster: at.Cluster, Token: at.Token, Node: at.Node, Host: at.Host,
		Path: aside.Path, Restore: aside.Restore, Place: aside.DataOf})
}

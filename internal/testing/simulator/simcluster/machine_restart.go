package simcluster

import (
	"context"
	"strings"
	"time"

	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/world/host"
)

const (
	bootTime    = 40 * time.Second
	installTime = 20 * time.Second
)

// restarts holds a host's state for reboots and installations.
type restarts struct {
	simulator.RestartCounts
	engineVersion   string
	isHalfInstalled bool
	install         state.RestartStatus
	// mishap is what goes wrong at the next reboot or installation, or "".
	mishap simulator.Mishap
}

// suffers reports whether a mishap was due, and ends it.
func (r *restarts) suffers(mishap simulator.Mishap) bool {
	if r.mishap != mishap {
		return false
	}
	r.mishap = ""
	return true
}

func (l *login) Reboot(ctx context.Context, r host.Restart, bootID string) error {
	if err := confirm(ctx, r.Confirm); err != nil {
		return err
	}
	return l.change(ctx, "Reboot", r.MachineID, r.Token, func(m *machine) {
		if m.bootID != bootID {
			return
		}
		m.restarts.Reboots++
		m.stopEngineGracefully()
		m.isUp, m.records.IsRebootRequired = false, false
		m.hasShare = m.hasShare && !m.restarts.suffers(simulator.LosesShare)
		if !m.restarts.suffers(simulator.StaysOff) {
			m.after(bootTime, m.boot)
		}
	})
}

func (l *login) BeginInstall(ctx context.Context, r host.Restart, i host.Installation) error {
	if err := confirm(ctx, r.Confirm); err != nil {
		return err
	}
	return l.change(ctx, "BeginInstall", r.MachineID, r.Token, func(m *machine) {
		status := &m.restarts.install
		if status.Install == state.InstallRunning || status.Attempt == i.Attempt {
			return
		}
		*status = state.RestartStatus{Install: state.InstallRunning, Attempt: i.Attempt, Version: i.Version}
		m.stopEngineGracefully()
		m.after(installTime, func() {
			if m.restarts.suffers(simulator.FailsToInstall) { // The old package is stopped, and the new one is missing.
				status.Install, status.Output = state.InstallFailed, "Its exit status is 100."
				return
			}
			if m.restarts.isHalfInstalled = m.restarts.suffers(simulator.HalfInstalls); m.restarts.isHalfInstalled {
				status.Install, status.Output = state.InstallFailed, "Its exit status is 100."
				m.isEngineUp = m.isUp && !m.isHeld() // in the old version
				return
			}
			m.restarts.Installs++
			status.Install, m.restarts.engineVersion, m.isEngineUp = state.InstallSucceeded, i.Version, m.isUp && !m.isHeld()
		})
	})
}

func (l *login) FinishRestart(ctx context.Context, r host.Restart) error {
	return l.change(ctx, "FinishRestart", r.MachineID, r.Token, func(m *machine) { m.restarts.install = state.RestartStatus{} })
}

func (l *login) RestartStatus(ctx context.Context) (state.RestartStatus, error) {
	return ask(ctx, l, "RestartStatus", func(m *machine) state.RestartStatus {
		status := m.restarts.install
		status.BootID = m.bootID
		return status
	})
}

// stopEngineGracefully stops the containers and then the engine, and notes whether that costs the swarm its leader.
func (m *machine) stopEngineGracefully() {
	s := m.node.swarm
	hadLeader := s != nil && s.leader() != nil
	for _, o := range m.containers {
		if !o.restartsWithEngine {
			m.stopContainer(o)
		}
	}
	if m.stopEngine(); hadLeader && s.leader() == nil {
		m.restarts.LostQuorums++
	}
}

func (m *machine) boot() {
	m.isUp, m.bootID = true, m.cluster.newID()[:32]
	m.isEngineUp = !m.isHeld()
}

// after calls f with the cluster's lock after a delay, unless the host has booted or was reinstalled meanwhile.
func (m *machine) after(delay time.Duration, f func()) {
	bootID := m.bootID
	time.AfterFunc(delay, func() {
		defer m.cluster.lock()()
		if m.bootID == bootID {
			f()
		}
	})
}

// RequireReboot creates /run/reboot-required on a host.
func (c *Cluster) RequireReboot(name string) {
	defer c.lock()()
	c.host(name).records.IsRebootRequired = true
}

// PrepareMishap makes a host's next reboot or installation go wrong. An empty mishap ends that.
func (c *Cluster) PrepareMishap(name string, mishap simulator.Mishap) {
	defer c.lock()()
	c.host(name).restarts.mishap = mishap
}

// Restarts returns what requeen's reboots and installations have done to a host.
func (c *Cluster) Restarts(name string) simulator.HostRestarts {
	defer c.lock()()
	m := c.host(name)
	h := simulator.HostRestarts{RestartCounts: m.restarts.RestartCounts, EngineVersion: m.restarts.engineVersion,
		Mishap: m.restarts.mishap, IsRebootRequired: m.records.IsRebootRequired,
		IsHalfInstalled: m.restarts.isHalfInstalled}
	if s := m.node.swarm; s != nil && s.leader() != nil {
		h.HasRecord = strings.Contains(s.record().Spec.Annotations.Labels["io.requeen.state"], `"maintenance"`)
	}
	return h
}

// Placement returns the availability of each node and the constraints of each service, as one manager sees them.
func (c *Cluster) Placement(manager string) map[string]string {
	defer c.lock()()
	placement := map[string]string{}
	mustGet(c.host(manager).managedSwarm()).Store.View(func(tx store.ReadTx) {
		for _, n := range mustGet(store.FindNodes(tx, store.All)) {
			placement["node "+n.ID] = n.Spec.Availability.String()
		}
		for _, s := range mustGet(store.FindServices(tx, store.All)) {
			if p := s.Spec.Task.Placement; p != nil && len(p.Constraints) > 0 {
				placement["service "+s.Spec.Annotations.Name] = strings.Join(p.Constraints, " ")
			}
		}
	})
	return placement
}

package simcluster

import (
	"context"
	"errors"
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
	// isPrepared reports that maintenance.prepare has succeeded since the last installation.
	isPrepared bool
	// needsReboot reports that updates wait for a reboot, and distribution how the host shows that.
	needsReboot  bool
	distribution simulator.Distribution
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

// describe adds to a host's probe what its files show of reboots and installations.
func (r *restarts) describe(h *state.Host) {
	h.IsRebootNeedUnknown = r.distribution != ""
	h.IsRebootRequired = r.needsReboot && !h.IsRebootNeedUnknown
	h.HasUnfinishedInstall = r.install.Install == state.InstallRunning || r.install.Install == state.InstallFailed
}

func (l *login) NeedsReboot(ctx context.Context) (needsReboot bool, err error) {
	err = l.do(ctx, "NeedsReboot", func(m *machine) error {
		if m.restarts.distribution != simulator.RedHat {
			return errors.New("needs-restarting is missing or has failed")
		}
		needsReboot = m.restarts.needsReboot
		return nil
	})
	return needsReboot, err
}

func (l *login) CheckInstallCommand(ctx context.Context, r host.Restart, command string) (problem string, err error) {
	err = l.change(ctx, "CheckInstallCommand", r.MachineID, r.Token, func(m *machine) {
		if m.restarts.suffers(simulator.LacksInstaller) {
			problem = "the program " + command + " is not found"
		}
	})
	return problem, err
}

func (l *login) PrepareInstall(ctx context.Context, r host.Restart, _ host.InstallPreparation) (state.RestartStatus, error) {
	status := state.RestartStatus{Install: state.InstallSucceeded}
	err := l.change(ctx, "PrepareInstall", r.MachineID, r.Token, func(m *machine) {
		if m.restarts.isPrepared = !m.restarts.suffers(simulator.FailsToPrepare); !m.restarts.isPrepared {
			status.Install, status.Output = state.InstallFailed, "Its exit status is 100."
		}
	})
	return status, err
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
		m.isUp, m.restarts.needsReboot = false, false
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
			// The old package is stopped, and the new one is missing.
			lacksPackage := !m.restarts.isPrepared || m.restarts.suffers(simulator.LacksInstaller)
			if lacksPackage || m.restarts.suffers(simulator.FailsToInstall) {
				status.Install, status.Output = state.InstallFailed, "Its exit status is 100."
				return
			}
			failsLate := m.restarts.suffers(simulator.FailsAfterUpgrade)
			if failsLate {
				m.restarts.engineVersion = i.Version
			}
			if m.restarts.isHalfInstalled = failsLate || m.restarts.suffers(simulator.HalfInstalls); m.restarts.isHalfInstalled {
				status.Install, status.Output = state.InstallFailed, "Its exit status is 100."
				m.isEngineUp = m.isUp && !m.isHeld()
				return
			}
			m.restarts.Installs++
			m.restarts.isPrepared = false
			status.Install, m.restarts.engineVersion, m.isEngineUp = state.InstallSucceeded, i.Version, m.isUp && !m.isHeld()
		})
	})
}

func (l *login) FinishRestart(ctx context.Context, r host.Restart) error {
	return l.change(ctx, "FinishRestart", r.MachineID, r.Token, func(m *machine) {
		if m.restarts.install.Install != state.InstallFailed {
			m.restarts.install = state.RestartStatus{}
		}
	})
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

// RequireReboot gives a host updates that need a reboot.
func (c *Cluster) RequireReboot(name string) {
	defer c.lock()()
	c.host(name).restarts.needsReboot = true
}

// SetDistribution chooses how a host shows that it needs a reboot.
func (c *Cluster) SetDistribution(name string, d simulator.Distribution) {
	defer c.lock()()
	c.host(name).restarts.distribution = d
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
		Mishap: m.restarts.mishap, IsRebootRequired: m.restarts.needsReboot,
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

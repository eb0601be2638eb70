package simcluster

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

func (l *login) SwarmFiles(ctx context.Context, _ string) ([]string, error) {
	return ask(ctx, l, "SwarmFiles", func(m *machine) []string {
		names := lists.Map(m.node.certificates.fileNames(), func(name string) string { return "certificates/" + name })
		if m.node.log != nil {
			names = append(names, "raft")
		}
		if m.node.isActive {
			names = append(names, "docker-state.json")
		}
		return names
	})
}

func (l *login) NodeKey(ctx context.Context, _ string, _ bool) (string, error) {
	return ask(ctx, l, "NodeKey", func(m *machine) string { return m.node.certificates.read("swarm-node.key") })
}

func (l *login) OpenLive(ctx context.Context, _ string) (io.ReadCloser, error) {
	return ask(ctx, l, "OpenLive", func(m *machine) io.ReadCloser { return io.NopCloser(m.swarmDirectory().pack("swarm/", nil)) })
}

func (l *login) OpenHeld(ctx context.Context, s host.Surgery) (io.ReadCloser, error) {
	return l.OpenLive(ctx, s.SwarmDir)
}

func confirm(ctx context.Context, f func(context.Context) error) error {
	if f == nil {
		return nil
	}
	return f(ctx)
}

// BeginBackup does the whole detached run at once.
func (l *login) BeginBackup(ctx context.Context, b host.BackupRun) error {
	if err := confirm(ctx, b.Confirm); err != nil {
		return err
	}
	return l.change(ctx, "BeginBackup", b.MachineID, b.Token, func(m *machine) {
		if m.staged[b.ID] != nil {
			return
		}
		run := state.HostRun{ID: b.ID, Cluster: b.Cluster, Backup: b.Backup, Repository: b.Repository, SwarmID: b.SwarmID, NodeID: b.NodeID,
			Phase: state.PhaseCopied, CopyBytes: 1 << 20, CopyIntact: true, Live: b.Live, CopyBegan: time.Now()}
		if !b.Live {
			m.stopEngine()
			m.isEngineUp = true
			run.Phase, run.StoppedAt, run.StartedAt = state.PhaseStarted, time.Now(), time.Now()
		}
		m.staged[b.ID], m.records.Runs = m.swarmDirectory(), append(m.records.Runs, run)
	})
}

func (l *login) BackupStatus(ctx context.Context, id string) (state.HostRun, bool, error) {
	time.Sleep(time.Second) // so that two backups never have the same time
	run, err := ask(ctx, l, "BackupStatus", func(m *machine) state.HostRun {
		return lists.Find(m.records.Runs, func(r state.HostRun) bool { return r.ID == id })
	})
	return run, run.ID != "", err
}

func (l *login) OpenCopy(ctx context.Context, id string) (io.ReadCloser, error) {
	return ask(ctx, l, "OpenCopy", func(m *machine) io.ReadCloser { return io.NopCloser(m.staged[id].pack("swarm/", nil)) })
}

func (l *login) RemoveRun(ctx context.Context, id string, _ uint64) error {
	return l.do(ctx, "RemoveRun", func(m *machine) error {
		delete(m.staged, id)
		m.records.Runs = slices.DeleteFunc(m.records.Runs, func(r state.HostRun) bool { return r.ID == id })
		return nil
	})
}

func (l *login) NoteDisk(ctx context.Context, _ string) error { return l.ping(ctx, "NoteDisk") }

func (l *login) StartEngine(ctx context.Context, e host.EngineStart) error {
	return l.change(ctx, "StartEngine", e.MachineID, e.Token, func(m *machine) {
		if e.Restart {
			m.stopEngine()
		}
		m.isEngineUp = !m.isHeld()
	})
}

func (m *machine) isHeld() bool {
	return slices.ContainsFunc(m.records.Recoveries, func(r state.HostRecovery) bool { return r.Held })
}

// RemoveHolds deletes the files by which recoveries keep a host's engine from starting.
func (c *Cluster) RemoveHolds(name string) {
	defer c.lock()()
	for i := range c.host(name).records.Recoveries {
		c.host(name).records.Recoveries[i].Held = false
	}
}

// recover is one step of a recovery, with the host's record of that recovery.
func (l *login) recover(ctx context.Context, call string, s host.Surgery, f func(*machine, *state.HostRecovery)) error {
	return l.change(ctx, call, s.MachineID, s.Token, func(m *machine) {
		isOwn := func(r *state.HostRecovery) bool { return r.ID == s.ID }
		if lists.FindPointer(m.records.Recoveries, isOwn) == nil {
			m.records.Recoveries = append(m.records.Recoveries, state.HostRecovery{ID: s.ID, Cluster: s.Cluster, Phase: state.RecoveryBegun})
		}
		f(m, lists.FindPointer(m.records.Recoveries, isOwn))
	})
}

// hold stops the engine, unless the host has no swarm state.
func (m *machine) hold(r *state.HostRecovery) {
	if m.node.id != "" {
		m.stopEngine()
	}
	if r.Held = true; r.Phase == state.RecoveryBegun || r.Phase == state.RecoveryLifted {
		r.Phase = state.RecoveryHeld
	}
}

func (m *machine) setSwarmAside(r *state.HostRecovery) {
	if r.Aside == "" && m.node.id != "" {
		r.Aside = swarmPath + ".requeen-" + r.ID
		m.makeDirectory(r.Aside)
		m.records.SetAsides = append(m.records.SetAsides, state.SetAside{Path: r.Aside, ChangedAt: time.Now(), HasRaft: m.node.log != nil})
	}
}

func (l *login) Hold(ctx context.Context, s host.Surgery) error {
	if err := confirm(ctx, s.Confirm); err != nil {
		return err
	}
	return l.recover(ctx, "Hold", s, (*machine).hold)
}

func (l *login) Fence(ctx context.Context, s host.Surgery) (aside string, err error) {
	if err := confirm(ctx, s.Confirm); err != nil {
		return "", err
	}
	err = l.recover(ctx, "Fence", s, func(m *machine, r *state.HostRecovery) {
		m.hold(r)
		m.setSwarmAside(r)
		m.node.isActive, m.node.swarm, m.node.log = false, nil, nil
		r.Phase, aside = state.RecoveryFenced, r.Aside
	})
	return aside, err
}

func (l *login) Stage(ctx context.Context, s host.Surgery, _ int64, archive io.Reader) error {
	dir, err := unpack(archive)
	if err != nil {
		return err
	}
	return l.recover(ctx, "Stage", s, func(m *machine, r *state.HostRecovery) {
		if r.Phase != state.RecoverySwapped {
			m.staged[s.ID], r.Phase, r.Staged = dir.find("swarm"), state.RecoveryStaged, swarmPath+".requeen-"+s.ID+".new"
		}
	})
}

func (l *login) Swap(ctx context.Context, s host.Surgery) (aside string, err error) {
	err = l.recover(ctx, "Swap", s, func(m *machine, r *state.HostRecovery) {
		if r.Staged != "" {
			m.setSwarmAside(r)
			m.node, r.Phase, r.Staged = m.cluster.readPrepared(m.staged[s.ID]), state.RecoverySwapped, ""
		}
		aside = r.Aside
	})
	return aside, err
}

func (l *login) Lift(ctx context.Context, s host.Surgery) error {
	return l.recover(ctx, "Lift", s, func(m *machine, r *state.HostRecovery) {
		r.Held, r.Phase = false, state.RecoveryLifted
		m.isEngineUp = !m.isHeld()
	})
}

func (l *login) GiveUp(ctx context.Context, s host.Surgery) error {
	return l.change(ctx, "GiveUp", s.MachineID, s.Token, func(m *machine) {
		m.records.Recoveries = slices.DeleteFunc(m.records.Recoveries, func(r state.HostRecovery) bool { return r.ID == s.ID && r.Aside == "" })
		m.isEngineUp = !m.isHeld()
	})
}

func (l *login) SetCertificatesAside(ctx context.Context, s host.Surgery) error {
	return l.recover(ctx, "SetCertificatesAside", s, func(m *machine, _ *state.HostRecovery) { m.node = nodeState{} })
}

func (l *login) RemoveAside(ctx context.Context, r host.AsideRemoval) error {
	return l.change(ctx, "RemoveAside", r.MachineID, r.Token, func(m *machine) { m.remove(r.Path) })
}

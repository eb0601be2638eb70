package plantest

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// backup does what a step of a backup, or of what a cut run left, does on a host.
func (d *Disaster) backup(p *document.Plan, s document.Step, i int) {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	if s.Kind == document.Stop {
		if !k.Up {
			d.complain("step %d stops %s, which is down", s.ID, s.Node)
		}
		h.Runs = append(h.Runs, state.HostRun{ID: fmt.Sprintf("%s-%06x", d.Now.Format("20060102T150405Z"), s.ID), Cluster: p.Cluster, Backup: s.Backup,
			Repository: s.Repository, SwarmID: p.SwarmID, NodeID: h.SwarmDir.NodeID, Phase: state.PhaseStopped, StoppedAt: d.Now})
		k.Up, k.sealed = false, false
		return
	}
	j := len(h.Runs) - 1
	if s.Run != "" {
		j = slices.IndexFunc(h.Runs, func(r state.HostRun) bool { return r.ID == s.Run })
	}
	if j < 0 {
		d.complain("step %d (%s %s) is of a run that is not there", s.ID, s.Kind, s.Node)
		return
	}
	r := &h.Runs[j]
	switch s.Kind {
	case document.Archive:
		if k.Up {
			d.complain("step %d copies %s while it runs", s.ID, s.Node)
		}
		r.Phase, r.CopyIntact = state.PhaseCopied, true
	case document.Start:
		k.Up, k.sealed, r.StartedAt = true, h.SwarmDir.Locked, d.Now
		if r.Phase == state.PhaseCopied {
			r.Phase = state.PhaseStarted
		}
	case document.Unlock:
		k.sealed, r.UnlockedAt = false, d.Now
		if len(d.Live()) == 0 {
			d.complain("step %d unlocks without a quorum: the engine hangs", s.ID)
		}
	case document.Verify:
		if !r.CopyIntact {
			d.complain("step %d verifies a torn copy", s.ID)
		}
		b := Aged(0)
		b.ID, b.Backup, b.Node, b.NodeID, b.Address, b.TakenAt, b.UploadedAt, b.VerifiedAt = r.ID, s.Backup, s.Node, r.NodeID, h.Address, r.StoppedAt, d.Now, d.Now
		b.Epoch, b.ParentEpoch, b.Autolocked = k.Log.Epoch, d.swarm(k.Log.Epoch).parent, h.SwarmDir.Locked
		b.Raft = state.RaftReport{Term: 7, Index: k.Log.Index}
		d.store(s.Repository, b, d.swarm(k.Log.Epoch).Nodes)
		h.Runs = slices.Delete(h.Runs, j, j+1)
	case document.CleanUp:
		h.Runs = slices.Delete(h.Runs, j, j+1)
	}
}

// unfinished tells whether a cut backup is left on a host.
func (d *Disaster) unfinished() bool {
	return slices.ContainsFunc(d.St.Hosts, func(h state.Host) bool { return len(h.Runs) > 0 })
}

// Alone lets the hosts finish by themselves what cut backups have stopped: with their
// run, which was handed the unlock key, or where that was killed with their timer. A
// copy that was not whole by then never will be. It is false where there was nothing
// to start.
func (d *Disaster) Alone(run bool) bool {
	any := false
	for i := range d.St.Hosts {
		h, k := &d.St.Hosts[i], &d.Disks[i]
		for j := range h.Runs {
			r := &h.Runs[j]
			if k.Off || r.Phase == state.PhaseFailed || !r.UnlockedAt.IsZero() || !r.StartedAt.IsZero() && (!k.sealed || !run) {
				continue
			}
			any = true
			k.Up, k.sealed, r.StartedAt = true, h.SwarmDir.Locked && !run, d.Now
			switch {
			case run && h.SwarmDir.Locked:
				r.Phase, r.UnlockedAt, r.CopyIntact = state.PhaseUnlocked, d.Now, true
			case run:
				r.Phase, r.CopyIntact = state.PhaseStarted, true
			case r.Phase == state.PhaseStopped:
				r.Phase = state.PhaseFailed
			}
		}
	}
	return any
}

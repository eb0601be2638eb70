package applytest

import (
	"fmt"
	"sort"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// disk is what a disaster and a recovery change on a host.
type disk struct {
	off   bool // the machine is down
	epoch string
	held  string // the recovery that holds the engine

	forgot                        bool // the engine, as it runs, knows no swarm
	certificates, raft, stateFile bool

	staged     string          // the recovery whose prepared directory is beside the one in use
	stagedID   string          // the node ID in it, "" of a survivor's own
	prepared   map[string]*App // what that holds of services, nil of a survivor's own
	apps       map[string]*App // the same, once it is in its place and no cluster made of it
	recoveries []state.HostRecovery
	kept       kept
}

// Crash turns a manager's machine off.
func (w *World) Crash(name string) {
	h := w.host(name)
	h.off, h.up, h.downAt = true, false, w.Clock.Now()
}

// Boot turns a machine on again: its engine starts unless a recovery holds it, and what
// ran there as a unit of a backup does not come back.
func (w *World) Boot(name string) {
	h := w.host(name)
	h.off = false
	for _, r := range h.runs {
		r.UnitActive, r.TimerArmed = false, false
	}
	if h.held == "" {
		w.startHost(h, w.Clock.Now())
	}
}

// Orphan lets a manager's engine lose docker-state.json, so that it knows no swarm.
func (w *World) Orphan(name string) { w.host(name).stateFile = false }

// Forgets lets a manager's engine run without its swarm until it is started again.
func (w *World) Forgets(name string) { w.host(name).forgot = true }

// Wipe takes a manager's swarm directory away; its engine is in no swarm.
func (w *World) Wipe(name string) {
	h := w.host(name)
	h.disk, h.nodeID, h.locked = disk{}, "", false
}

// JoinByHand has somebody join a host to the swarm that answers: its engine runs, though a recovery may hold it.
func (w *World) JoinByHand(name string) {
	h := w.host(name)
	epoch, _, live := w.live()
	if !live || !h.up {
		w.violate("%s can't be joined by hand", name)
		return
	}
	h.nodeID = "byhand" + name
	h.certificates, h.raft, h.stateFile, h.epoch, h.seenAt = true, true, true, epoch, w.Clock.Now()
	w.epochs[epoch] = append(w.epochs[epoch], h.nodeID)
}

// RemoveHold has somebody let a host's engine start by hand, as a plan may say.
func (w *World) RemoveHold(name string) {
	h := w.host(name)
	h.held = ""
	for i := range h.recoveries {
		h.recoveries[i].Held = false
	}
}

// Epoch is that of the swarm whose state a manager holds.
func (w *World) Epoch(name string) string { return w.host(name).epoch }

// live finds the swarm that has a quorum; two are a broken rule.
func (w *World) live() (epoch, from string, ok bool) {
	now := w.Clock.Now()
	if now.Before(w.electingUntil) {
		return "", "", false
	}
	var names []string
	for e := range w.epochs {
		names = append(names, e)
	}
	sort.Strings(names)
	for _, e := range names {
		up, first := 0, ""
		for _, h := range w.hosts {
			if h.epoch != e || !h.reachable(now) {
				continue
			}
			up++
			if first == "" {
				first = h.name
			}
		}
		if up == 0 || up < len(w.epochs[e])/2+1 {
			continue
		}
		if ok {
			w.violate("two swarms live: of the epochs %q and %q", epoch, e)
		}
		epoch, from, ok = e, first, true
	}
	return epoch, from, ok
}

// diskState puts what a look at the host's disk shows into its state.
func (w *World) diskState(h *host, s *state.Host) {
	d := &s.SwarmDir
	d.HasRaft, d.HasStateFile = h.raft, h.stateFile
	if h.epoch != "" && h.raft && !h.stateFile { // a prepared directory has the node key in clear
		d.Locked = false
	}
	if !h.certificates {
		*d = state.SwarmDir{Presence: state.Absent, FreeBytes: 10 << 30, FreeInode: 1 << 20}
	}
	if h.held != "" {
		s.Service.Holds = []string{"/var/lib/requeen/recoveries/" + h.held + "/hold"}
	}
	s.Recoveries = append(s.Recoveries, h.recoveries...)
	inSwarm := h.raft && h.stateFile || h.worker && h.certificates
	if h.worker {
		d.Role = "worker"
	}
	if h.advertised != "" {
		d.AdvertiseAddr = h.advertised + ":2377"
	}
	_, _, live := w.live()
	switch {
	case h.up && !h.locked && (!inSwarm || h.forgot):
		s.Engine = state.Engine{Answered: state.Present, Version: "28.5.2", DataRoot: "/var/lib/docker", LocalNodeState: "inactive"}
	case h.up && !h.locked && !live:
		s.Engine.SwarmError = "rpc error: code = Unknown desc = The swarm does not have a leader."
	}
	if h.raft && !live {
		d.Raft = w.log(h)
	}
}

func (w *World) log(h *host) *state.RaftReport {
	r := &state.RaftReport{Term: 7, Index: w.Index - w.Faults.Behind[h.name], Commit: w.Index - w.Faults.Behind[h.name], RaftID: "f" + h.nodeID, ClusterID: SwarmID, Epoch: h.epoch, NodeID: h.nodeID, Role: "manager", Autolock: w.Autolock}
	members := w.epochs[h.epoch]
	if h.epoch != "" {
		r.Term = 1007
	}
	if len(members) == 0 {
		members = []string{h.nodeID}
	}
	for _, id := range members {
		r.Members = append(r.Members, state.Member{RaftID: "f" + id, NodeID: id, Addr: "10.0.0.1" + id[len(id)-1:] + ":2377"})
	}
	r.ManagerNodes = w.epochs[""]
	return r
}

// kept is what a recovery has set aside of a host's certificates.
type kept struct {
	by          string // the recovery
	certificate string // "" where there was none
	replaced    bool   // a prepared directory is in the place of the one with them
}

// keep sets certificates aside, once: what is there already is the older one.
func (h *host) keep(op ports.Operation) {
	if h.kept.by != op.ID {
		h.kept = kept{by: op.ID, certificate: h.certificate()}
	}
}

// certificate is what tells a host's certificate from others, "" where it has none.
func (h *host) certificate() string {
	if !h.certificates {
		return ""
	}
	return "certificate of " + h.nodeID
}

// guardCertificate refuses a host whose certificate is another one than the run has seen there. One that the
// recovery has set aside is known, too.
func (h *host) guardCertificate(op ports.Operation) error {
	seen, have := op.Host.SwarmDir.CertificateSHA256, h.certificate()
	known := have == seen
	if h.kept.by == op.ID {
		known = known || seen == "" && h.kept.replaced || seen != "" && seen == h.kept.certificate
	}
	if known {
		return nil
	}
	return fmt.Errorf("%s: it has %q, and not %q", h.name, have, seen)
}

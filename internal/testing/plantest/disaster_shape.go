package plantest

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// shape does what a step that changes the swarm's shape does. What it changes of
// labels, settings and services is not modelled.
func (d *Disaster) shape(s document.Step) {
	l := d.led(s)
	if l == nil {
		return
	}
	i := d.at(s.Node)
	id := s.Entry
	if id == "" {
		id = s.NodeID
	}
	if id == "" && i >= 0 {
		id = d.St.Hosts[i].SwarmDir.NodeID
	}
	switch s.Kind {
	case document.Join:
		d.join(s, i)
	case document.Promote, document.Demote:
		d.turn(s, l, id)
	case document.Start, document.Unlock:
		d.comeBack(s, l, i)
	case document.Leave:
		h, k := &d.St.Hosts[i], &d.Disks[i]
		if slices.Contains(l.Members, h.SwarmDir.NodeID) {
			d.complain("step %d lets %s leave, which is a member", s.ID, s.Node)
		}
		h.SwarmDir = state.SwarmDir{Presence: state.Absent, Path: h.SwarmDir.Path, FreeBytes: h.SwarmDir.FreeBytes, FreeInode: h.SwarmDir.FreeInode}
		k.Log = Content{}
	case document.RemoveNode:
		if slices.Contains(l.Members, id) {
			d.complain("step %d removes the entry %s, which is a member's", s.ID, id)
		}
		l.Nodes = slices.DeleteFunc(slices.Clone(l.Nodes), func(n state.SwarmNode) bool { return n.ID == id })
	}
}

// turn makes a node of the swarm a manager or a worker.
func (d *Disaster) turn(s document.Step, l *Lineage, id string) {
	n := l.node(id)
	if n == nil {
		d.complain("step %d (%s %s) is for the entry %s, which is not listed", s.ID, s.Kind, s.Node, id)
		return
	}
	up := d.running(l.Epoch)
	j := slices.IndexFunc(d.St.Hosts, func(h state.Host) bool { return h.SwarmDir.NodeID == id })
	if s.Kind == document.Promote {
		if j < 0 || !d.works(j, l) {
			d.complain("step %d promotes %s, which does not answer", s.ID, s.Node)
			return
		}
		n.Role, l.Members = schema.RoleManager, append(l.Members, id)
		h, k := &d.St.Hosts[j], &d.Disks[j]
		h.SwarmDir.Role, h.SwarmDir.HasRaft, h.SwarmDir.Locked = schema.RoleManager, true, d.account(l).Autolock
		k.Log = Content{l.Epoch, d.Disks[up[0]].Log.Index}
		return
	}
	n.Role = schema.RoleWorker
	l.Members = slices.DeleteFunc(slices.Clone(l.Members), func(m string) bool { return m == id })
	if j >= 0 {
		h := &d.St.Hosts[j]
		h.SwarmDir.Role, h.SwarmDir.HasRaft, h.SwarmDir.Locked = schema.RoleWorker, false, false
		d.Disks[j].Log = Content{}
	}
}

// comeBack starts the engine of a node that the swarm lists, or unlocks it.
func (d *Disaster) comeBack(s document.Step, l *Lineage, i int) {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	for _, r := range h.Recoveries {
		if r.Held {
			d.complain("step %d starts %s, which recovery %s holds", s.ID, s.Node, r.ID)
		}
	}
	switch {
	case s.Kind == document.Unlock && (!k.Up || !k.sealed):
		d.complain("step %d unlocks %s, which does not wait for a key", s.ID, s.Node)
	case s.Kind == document.Start && k.Up && !k.Forgot:
		d.complain("step %d starts %s, whose engine runs", s.ID, s.Node)
	case l.node(h.SwarmDir.NodeID) == nil, h.SwarmDir.HasRaft && (k.Log.Epoch != l.Epoch || !slices.Contains(l.Members, h.SwarmDir.NodeID)):
		d.complain("step %d starts %s, which the swarm does not know as what it holds", s.ID, s.Node)
	case !h.SwarmDir.HasStateFile:
		d.complain("step %d starts %s, which does not know its swarm", s.ID, s.Node)
	}
	k.Up, k.Forgot, k.sealed = true, false, s.Kind == document.Start && h.SwarmDir.HasRaft && h.SwarmDir.Locked
}

package plantest

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// step does what a step does on real hosts, and complains where they would refuse.
func (d *Disaster) step(p *document.Plan, s document.Step) {
	switch i := d.at(s.Node); {
	case i < 0:
		d.shape(s)
		return
	case d.Disks[i].Off && !onEntry(s.Kind):
		d.complain("step %d is for %s, which can't be reached", s.ID, s.Node)
		return
	case s.Shapes():
		d.shape(s)
		return
	case s.Kind == document.Adapt:
		d.led(s)
		return
	case s.Recovery == "":
		d.backup(p, s, i)
		return
	}
	i := d.at(s.Node)
	h := &d.St.Hosts[i]
	switch s.Kind {
	case document.Start:
		d.start(p, s)
	case document.Unlock:
		d.unlock(s)
	case document.Hold:
		d.hold(i, s, state.RecoveryHeld)
	case document.Save:
		d.save(s, i)
	case document.Prepare:
		d.prepare(p, s, i)
	case document.Fence:
		d.hold(i, s, state.RecoveryFenced)
		d.setAside(i, s)
		h.SwarmDir.HasRaft, h.SwarmDir.HasStateFile = false, false
	case document.Restore:
		d.swap(p, s, i)
	case document.Init:
		d.force(p, s, i)
	case document.Join:
		d.join(s, i)
	case document.UpdateNode, document.RemoveNode:
		d.entry(s, i)
	case document.AwaitServices:
		d.led(s)
	case document.RotateUnlockKey, document.Check:
		d.finish(p, s)
	}
}

// onEntry tells whether a step asks the swarm, and not the node's own host.
func onEntry(k document.Kind) bool {
	switch k {
	case document.UpdateNode, document.RemoveNode, document.Promote, document.Demote, document.UpdateSwarm, document.Rebalance, document.Check:
		return true
	}
	return false
}

// finish is what asks the swarm that was brought back.
func (d *Disaster) finish(p *document.Plan, s document.Step) {
	l := d.led(s)
	if l == nil {
		return
	}
	if s.Kind == document.RotateUnlockKey && (!d.account(l).Autolock || s.KeyTo == nil) {
		d.complain("step %d makes a key anew that nothing is locked with, or for nowhere", s.ID)
	}
	for _, later := range p.Steps[s.ID:] {
		if later.Recovery != "" && later.Kind != document.Check && s.Kind == document.Check {
			d.complain("step %d checks before step %d (%s) of the recovery", s.ID, later.ID, later.Kind)
		}
		if later.Kind == document.Join && s.Kind == document.RotateUnlockKey && later.Join.Role == schema.RoleManager {
			d.complain("step %d makes the key anew before %s, whose key is sealed with the old one, joins", s.ID, later.Node)
		}
	}
}

// led is the swarm that a step asks; nil, with a complaint, where none answers.
func (d *Disaster) led(s document.Step) *Lineage {
	live := d.Live()
	if len(live) != 1 {
		d.complain("step %d (%s %s) asks a swarm, and %d live", s.ID, s.Kind, s.Node, len(live))
		return nil
	}
	return d.swarm(live[0])
}

func (d *Disaster) recovery(h *state.Host, id string) *state.HostRecovery {
	for i := range h.Recoveries {
		if h.Recoveries[i].ID == id {
			return &h.Recoveries[i]
		}
	}
	return nil
}

// open begins a recovery on a host; one that let the host go is over there, and
// two never hold it.
func (d *Disaster) open(h *state.Host, s document.Step) *state.HostRecovery {
	for _, r := range h.Recoveries {
		if r.Held && r.ID != s.Recovery {
			d.complain("step %d (%s %s): recovery %s holds the host", s.ID, s.Kind, h.Name, r.ID)
		}
	}
	if d.recovery(h, s.Recovery) == nil {
		h.Recoveries = slices.DeleteFunc(h.Recoveries, state.HostRecovery.Idle)
		h.Recoveries = append(h.Recoveries, state.HostRecovery{ID: s.Recovery, Cluster: "prod", Phase: state.RecoveryBegun})
		slices.SortFunc(h.Recoveries, func(a, b state.HostRecovery) int {
			if a.ID < b.ID {
				return -1
			}
			return 1
		})
	}
	r := d.recovery(h, s.Recovery)
	if r.Phase == state.RecoveryLifted {
		d.complain("step %d (%s %s): the recovery has let the host go", s.ID, s.Kind, h.Name)
	}
	return r
}

func (d *Disaster) hold(i int, s document.Step, phase state.RecoveryPhase) {
	r := d.open(&d.St.Hosts[i], s)
	r.Held = true
	switch r.Phase {
	case state.RecoveryBegun, state.RecoveryHeld, state.RecoveryStaged:
		if r.Phase != state.RecoveryStaged || phase == state.RecoveryFenced {
			r.Phase = phase
		}
	}
	h := d.St.Hosts[i]
	runsOn := d.Disks[i].Up && !h.SwarmDir.HasRaft && !h.SwarmDir.HasStateFile && h.NodeID() == "" // it has nothing of a swarm
	d.Disks[i].Up, d.Disks[i].sealed = runsOn, false
}

// setAside moves what a swarm directory holds beside it.
func (d *Disaster) setAside(i int, s document.Step) {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	if h.SwarmDir.HasRaft {
		k.Aside = append(slices.Clone(k.Aside), k.Log)
	}
	if h.SwarmDir.HasRaft || h.SwarmDir.NodeID != "" {
		d.recovery(h, s.Recovery).Aside = "/var/lib/docker/swarm.requeen-" + s.Recovery
	}
}

// lift lets a host's engine start.
func (d *Disaster) lift(i int, s document.Step) {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	r := d.recovery(h, s.Recovery)
	if r == nil {
		d.complain("step %d (%s %s): the recovery has not begun on the host", s.ID, s.Kind, h.Name)
		return
	}
	for _, o := range h.Recoveries {
		if o.Held && o.ID != r.ID {
			d.complain("step %d (%s %s): recovery %s holds the host", s.ID, s.Kind, h.Name, o.ID)
		}
	}
	r.Held, r.Phase = false, state.RecoveryLifted
	k.Up, k.Forgot = true, false
	k.sealed = h.SwarmDir.Locked && h.SwarmDir.HasStateFile && h.SwarmDir.HasRaft
}

// start starts engines, or lets one go.
func (d *Disaster) start(p *document.Plan, s document.Step) {
	if p.Recovery.Rung != document.RungStart {
		d.lift(d.at(s.Node), s)
		return
	}
	for _, name := range append([]string{s.Node}, s.With...) {
		i := d.at(name)
		h, k := &d.St.Hosts[i], &d.Disks[i]
		for j := range h.Recoveries {
			if r := &h.Recoveries[j]; r.Held {
				if r.ID != s.Recovery {
					d.complain("step %d starts %s, which recovery %s holds", s.ID, name, r.ID)
				}
				r.Held, r.Phase = false, state.RecoveryLifted
			}
		}
		if !h.SwarmDir.Complete() {
			d.complain("step %d starts %s, whose directory is not whole", s.ID, name)
		}
		k.Up, k.sealed, k.Forgot = true, h.SwarmDir.Locked, false
	}
}

// unlock gives the key to all at once; without a quorum the engines hang.
func (d *Disaster) unlock(s document.Step) {
	for _, name := range append([]string{s.Node}, s.With...) {
		k := d.disk(name)
		if !k.Up {
			d.complain("step %d unlocks %s, which is down", s.ID, name)
		}
		k.sealed = false
	}
	if len(d.Live()) == 0 {
		d.complain("step %d unlocks without a quorum: the engines hang", s.ID)
	}
}

// save stores what a held host holds. What was saved before of the same state is
// not told apart from it.
func (d *Disaster) save(s document.Step, i int) {
	h, k := &d.St.Hosts[i], d.Disks[i]
	if r := d.recovery(h, s.Recovery); r == nil || !r.Held {
		d.complain("step %d copies %s, which is not held", s.ID, s.Node)
	}
	b := Aged(0)
	b.ID, b.Kind, b.Backup, b.Node, b.NodeID, b.TakenAt = d.Now.Format("20060102T150405Z")+"-5afe00", state.KindSafety, "", s.Node, s.NodeID, d.Now
	b.Epoch, b.ParentEpoch = k.Log.Epoch, d.swarm(k.Log.Epoch).parent
	b.Raft = state.RaftReport{Term: 7, Index: k.Log.Index, Members: []state.Member{{NodeID: s.NodeID, RaftID: "f" + s.NodeID}}}
	d.store(s.Repository, b, d.swarm(k.Log.Epoch).Nodes)
}

// store puts a backup in front of a repository's list.
func (d *Disaster) store(repository string, b state.Backup, nodes []state.SwarmNode) {
	repo := d.St.Repository(repository)
	repo.Backups = append([]state.Backup{b}, repo.Backups...)
	listed := map[string][]state.SwarmNode{b.ID: slices.Clone(nodes)}
	for id, list := range d.listed {
		listed[id] = list
	}
	d.listed = listed
}

func (d *Disaster) prepare(p *document.Plan, s document.Step, i int) {
	h := &d.St.Hosts[i]
	r := d.open(h, s)
	if p.Recovery.Rung == document.RungForce && !r.Held {
		d.complain("step %d reads %s before it is held", s.ID, s.Node)
	}
	if p.Recovery.Rung == document.RungForce {
		d.furthest(s, i)
	}
	r.Staged = h.SwarmDir.Path + ".requeen-" + s.Recovery + ".new"
	if r.Phase != state.RecoverySwapped {
		r.Phase = state.RecoveryStaged
	}
}

// swap puts the prepared directory in its place.
func (d *Disaster) swap(p *document.Plan, s document.Step, i int) {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	r := d.recovery(h, s.Recovery)
	if r == nil || !r.Held || r.Staged == "" {
		d.complain("step %d swaps on %s, which is not held or has nothing staged", s.ID, s.Node)
		return
	}
	d.setAside(i, s)
	r.Staged, r.Phase = "", state.RecoverySwapped
	made := Lineage{Epoch: s.Recovery, parent: k.Log.Epoch, Members: []string{h.SwarmDir.NodeID}}
	for _, l := range d.Swarms {
		made.Term = max(made.Term, l.Term+1000)
	}
	if b := d.restored(p); b != nil {
		made.Members, made.parent, made.Nodes = []string{b.NodeID}, b.Epoch, slices.Clone(d.listed[b.ID])
	} else {
		made.Nodes = slices.Clone(d.swarm(k.Log.Epoch).Nodes)
	}
	id := made.Members[0]
	if p.Recovery.FreshIdentity {
		d.news++
		id = fmt.Sprintf("new%d%s00000000000000", d.news, s.Node)
		made.Members = []string{id}
		made.list(state.SwarmNode{ID: id, Hostname: s.Node, Role: schema.RoleManager, Availability: "active", Addr: h.Address, EngineVersion: "28.5.2"})
	}
	made.Leads = id
	for j, other := range d.Disks { // one that was prepared only, and lost, is made anew
		if other.Log.Epoch == s.Recovery && j != i && d.St.Hosts[j].SwarmDir.HasStateFile {
			d.complain("step %d opens the epoch %s, of which %s is a manager", s.ID, s.Recovery, d.St.Hosts[j].Name)
		}
	}
	d.Swarms = slices.DeleteFunc(slices.Clone(d.Swarms), func(l Lineage) bool { return l.Epoch == s.Recovery })
	d.Swarms = append(d.Swarms, made)
	h.SwarmDir = Host(s.Node, h.Address, "manager").SwarmDir
	h.SwarmDir.NodeID, h.SwarmDir.HasStateFile, h.SwarmDir.CertificateSHA256 = id, false, "certificate-of-"+id
	k.Log, k.Forgot = Content{s.Recovery, LogEnds + 1}, false
}

// restored is the backup that a plan restores, nil where it forces a survivor.
func (d *Disaster) restored(p *document.Plan) *state.Backup {
	if p.Recovery.Backup == "" {
		return nil
	}
	for _, b := range d.St.Repository(p.Recovery.Repository).Backups {
		if b.ID == p.Recovery.Backup {
			return &b
		}
	}
	d.complain("the plan restores %s, which is not there", p.Recovery.Backup)
	return nil
}

// force makes a swarm out of a prepared directory. Old managers that it meets it
// evicts, so that none may run.
func (d *Disaster) force(p *document.Plan, s document.Step, i int) {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	if !k.Up || h.SwarmDir.HasStateFile || k.Log.Epoch != s.Recovery {
		d.complain("step %d forces %s, which is not ready for it", s.ID, s.Node)
		return
	}
	for j := range d.Disks {
		if j != i && d.takesPart(j) {
			d.complain("step %d forces %s while %s runs in an old swarm", s.ID, s.Node, d.St.Hosts[j].Name)
		}
		if j != i {
			d.mayReturn(p, s, j)
		}
	}
	h.SwarmDir.HasStateFile, h.SwarmDir.Locked = true, p.Recovery.Autolock
}

func (d *Disaster) join(s document.Step, i int) {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	l := d.led(s)
	if l == nil {
		return
	}
	if h.SwarmDir.HasRaft || h.SwarmDir.HasStateFile {
		d.complain("step %d joins %s, which still holds raft state", s.ID, s.Node)
	}
	if s.Recovery != "" {
		d.lift(i, s)
	}
	id := h.SwarmDir.NodeID
	n := l.node(id)
	if s.Join.Keep && (n == nil || n.Role != s.Join.Role) {
		d.complain("step %d joins %s with certificates that the swarm does not know", s.ID, s.Node)
	}
	if !s.Join.Keep {
		d.news++
		id = fmt.Sprintf("new%d%s00000000000000", d.news, s.Node)
	}
	manager := s.Join.Role == schema.RoleManager
	sealed := manager && d.account(l).Autolock
	h.SwarmDir = Host(s.Node, h.Address, s.Join.Role).SwarmDir
	h.SwarmDir.NodeID, h.SwarmDir.CertificateSHA256, h.SwarmDir.Locked = id, "certificate-of-"+id, sealed
	k.Up, k.sealed, k.Forgot = true, false, false
	l.list(state.SwarmNode{ID: id, Hostname: s.Node, Role: s.Join.Role, Availability: "active", Addr: h.Address, EngineVersion: "28.5.2"})
	if manager {
		k.Log = Content{l.Epoch, d.Disks[d.running(l.Epoch)[0]].Log.Index}
		if !slices.Contains(l.Members, id) {
			l.Members = append(l.Members, id)
		}
	}
}

func (d *Disaster) entry(s document.Step, i int) {
	l := d.led(s)
	if l == nil || s.Kind == document.UpdateNode {
		return
	}
	if slices.Contains(l.Members, s.Entry) || s.Entry == d.St.Hosts[i].SwarmDir.NodeID {
		d.complain("step %d removes the entry %s, which is a member's", s.ID, s.Entry)
	}
	l.Nodes = slices.DeleteFunc(slices.Clone(l.Nodes), func(n state.SwarmNode) bool { return n.ID == s.Entry })
}

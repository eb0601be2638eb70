package plantest

import (
	"encoding/json"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Disaster is a small world in which plans run: what is on every disk, which
// engines run, and every swarm that was ever made, one for each epoch. A swarm
// answers where a majority of its members runs.
type Disaster struct {
	Cfg    *schema.Config
	St     state.State // hosts and repositories as they are, looked at or not
	Disks  []disk      // as st.Hosts are ordered
	Swarms []Lineage   // oldest first; the first is of the epoch ""
	listed map[string][]state.SwarmNode
	Now    time.Time
	Ask    string   // -restore of the next plan
	noLock bool     // -lock=false of every plan
	Broken []string // what a step did that a real host would refuse, or that destroys
	news   int
}

// disk is what a host's hardware and swarm directory are, looked at or not.
type disk struct {
	Off    bool // it can't be reached, and nothing runs there
	hidden bool // it runs, and nobody looks at it
	Up     bool // the engine runs
	sealed bool // it waits for the key
	Forgot bool // the engine, as it runs now, has forgotten its swarm
	Log    Content
	Aside  []Content // what lies beside the swarm directory
}

// Content is how far a copy of the state reaches, wherever it lies.
type Content struct {
	Epoch string
	Index uint64
}

// Lineage is one swarm: who votes in it, and whom it lists.
type Lineage struct {
	Epoch   string
	parent  string            // the epoch that it was opened after
	Members []string          // node IDs
	Nodes   []state.SwarmNode // sorted by ID
	Term    uint64
	Leads   string // the node ID that leads where it runs, else the first
}

// where the logs of the first epoch end: of most, and of one that is behind.
const (
	LogEnds   = 960
	logBehind = 955
)

// copy is the same world, to be gone on with elsewhere.
func (d *Disaster) copy() *Disaster {
	c := *d
	c.St.Hosts = slices.Clone(d.St.Hosts)
	for i := range c.St.Hosts {
		h := &c.St.Hosts[i]
		h.Recoveries, h.Runs = slices.Clone(h.Recoveries), slices.Clone(h.Runs)
	}
	c.St.Repositories = slices.Clone(d.St.Repositories) // lists of backups are only ever replaced
	c.Disks = slices.Clone(d.Disks)
	c.Swarms = slices.Clone(d.Swarms)
	for i := range c.Swarms {
		l := &c.Swarms[i]
		l.Members, l.Nodes = slices.Clone(l.Members), slices.Clone(l.Nodes)
	}
	c.Broken = nil
	return &c
}

func (d *Disaster) complain(format string, args ...any) {
	d.Broken = append(d.Broken, fmt.Sprintf(format, args...))
}

func (d *Disaster) at(name string) int {
	for i := range d.St.Hosts {
		if d.St.Hosts[i].Name == name {
			return i
		}
	}
	return -1
}

func (d *Disaster) disk(name string) *disk { return &d.Disks[d.at(name)] }

func (d *Disaster) swarm(epoch string) *Lineage {
	for i := range d.Swarms {
		if d.Swarms[i].Epoch == epoch {
			return &d.Swarms[i]
		}
	}
	return nil
}

func (l *Lineage) node(id string) *state.SwarmNode {
	for i := range l.Nodes {
		if l.Nodes[i].ID == id {
			return &l.Nodes[i]
		}
	}
	return nil
}

func (l *Lineage) list(n state.SwarmNode) {
	l.Nodes = slices.DeleteFunc(l.Nodes, func(o state.SwarmNode) bool { return o.ID == n.ID })
	l.Nodes = append(l.Nodes, n)
	sort.Slice(l.Nodes, func(i, j int) bool { return l.Nodes[i].ID < l.Nodes[j].ID })
}

// takesPart tells whether a host runs as a member of the swarm of its log.
func (d *Disaster) takesPart(i int) bool {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	if k.Off || !k.Up || k.sealed || k.Forgot || !h.SwarmDir.Complete() || !h.SwarmDir.HasStateFile {
		return false
	}
	return slices.Contains(d.swarm(k.Log.Epoch).Members, h.SwarmDir.NodeID)
}

// running are the members of an epoch's swarm that take part in it, by place.
func (d *Disaster) running(epoch string) []int {
	var list []int
	for i := range d.Disks {
		if d.Disks[i].Log.Epoch == epoch && d.takesPart(i) {
			list = append(list, i)
		}
	}
	return list
}

// Live are the epochs whose swarm has a quorum.
func (d *Disaster) Live() []string {
	var list []string
	for i := range d.Swarms {
		l := &d.Swarms[i]
		if up := len(d.running(l.Epoch)); up > 0 && up >= len(l.Members)/2+1 {
			list = append(list, l.Epoch)
		}
	}
	return list
}

// works tells whether a worker is a node of the swarm that answers: it knows the
// addresses of the managers that there were, and one of them answers.
func (d *Disaster) works(i int, l *Lineage) bool {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	n := l.node(h.SwarmDir.NodeID)
	return !k.Off && k.Up && h.SwarmDir.HasStateFile && n != nil && n.Role == schema.RoleWorker
}

// Observe is what a look at the world gives, long after it began.
func (d *Disaster) Observe() *state.State {
	st := d.St
	st.Hosts = slices.Clone(d.St.Hosts)
	st.ObservedAt, st.FirstLookedAt = d.Now, d.Now.Add(-10*time.Minute)
	var led *Lineage
	if live := d.Live(); len(live) > 0 {
		led = d.swarm(live[0])
		st.Swarm = d.account(led)
	} else {
		st.SwarmProblem = &state.Problem{Text: "no manager answers"}
	}
	for i := range st.Hosts {
		d.look(&st.Hosts[i], i, led)
	}
	return &st
}

// look fills what a host tells; led is the swarm that answers, nil where none does.
func (d *Disaster) look(h *state.Host, i int, led *Lineage) {
	k := &d.Disks[i]
	switch {
	case k.Off:
		*h = state.Host{Name: h.Name, Address: h.Address, Target: h.Target, Looked: state.Absent, Problem: &state.Problem{Code: "RQ301", Text: "no route to host"}}
		return
	case k.hidden:
		*h = state.Host{Name: h.Name, Address: h.Address, Target: "none"}
		return
	}
	h.Engine = state.Engine{Answered: state.Absent, Problem: &state.Problem{Code: "RQ305", Text: "the socket refused the connection"}}
	h.Service.ActiveState, h.Service.Holds = "inactive", nil
	for _, r := range h.Recoveries {
		if r.Held {
			h.Service.Holds = append(h.Service.Holds, "/var/lib/requeen/recoveries/"+r.ID+"/hold")
		}
	}
	if !k.Up {
		h.Service.ExitedAt = d.Now.Add(-10 * time.Minute)
	} else {
		h.Service.ActiveState = "active"
		h.Engine = state.Engine{Answered: state.Present, Version: "28.5.2", DataRoot: "/var/lib/docker", LocalNodeState: "inactive"}
		if h.SwarmDir.Role == schema.RoleWorker {
			d.lookWorker(h, i, led)
		} else {
			d.lookManager(h, i, led)
		}
	}
	if h.SwarmDir.HasRaft && led == nil {
		if h.SwarmDir.Raft = d.report(i); len(h.SwarmDir.Raft.Members) == 1 {
			h.SwarmDir.Store = d.content(i)
		}
	}
}

func (d *Disaster) lookManager(h *state.Host, i int, led *Lineage) {
	k := &d.Disks[i]
	switch {
	case k.sealed:
		h.Engine.LocalNodeState = "locked"
	case d.takesPart(i):
		h.Engine.LocalNodeState, h.Engine.ControlAvailable, h.Engine.NodeID, h.Engine.ClusterID = "active", true, h.SwarmDir.NodeID, SwarmID
		if led == nil || led.Epoch != k.Log.Epoch {
			h.Engine.SwarmError = "rpc error: code = Unknown desc = The swarm does not have a leader."
		}
	case !k.Forgot && h.SwarmDir.HasStateFile:
		h.Engine.LocalNodeState = "pending"
	}
}

// lookWorker fills what a worker's engine says: one that the swarm does not know is
// refused, and says that it is active all the same.
func (d *Disaster) lookWorker(h *state.Host, i int, led *Lineage) {
	if !h.SwarmDir.HasStateFile {
		return
	}
	h.Engine.LocalNodeState, h.Engine.NodeID, h.Engine.NodeAddr = "active", h.SwarmDir.NodeID, h.Address
	if led == nil || !d.works(i, led) {
		h.Engine.SwarmError = "rpc error: code = Unavailable desc = no manager answers"
	}
}

// report is what a survey of the host's log tells; a sealed one only what is in
// clear where the key is not configured.
func (d *Disaster) report(i int) *state.RaftReport {
	h, k := &d.St.Hosts[i], &d.Disks[i]
	l := d.swarm(k.Log.Epoch)
	// What one log alone has was never committed.
	r := &state.RaftReport{Term: l.Term, Index: k.Log.Index, Commit: min(k.Log.Index, logBehind), RaftID: "f" + h.SwarmDir.NodeID, NodeID: h.SwarmDir.NodeID,
		Role: "manager", VotedTerm: l.Term, ClusterID: SwarmID}
	if h.SwarmDir.Locked && !d.Cfg.Cluster.UnlockKey.Set() {
		r.Autolock = true
		return r
	}
	r.Epoch, r.ParentEpoch = l.Epoch, l.parent
	for _, id := range l.Members {
		m := state.Member{RaftID: "f" + id, NodeID: id}
		if n := l.node(id); n != nil {
			m.Addr = n.Addr + ":2377"
		}
		r.Members, r.EverSeen = append(r.Members, m), append(r.EverSeen, "f"+id)
	}
	for _, n := range l.Nodes {
		if n.Role == schema.RoleManager {
			r.ManagerNodes = append(r.ManagerNodes, n.ID)
		}
	}
	return r
}

// content is what a log that is open says of the nodes.
func (d *Disaster) content(i int) *state.Store {
	s := &state.Store{Nodes: map[string]state.StoreNode{}}
	for _, n := range d.swarm(d.Disks[i].Log.Epoch).Nodes {
		s.Nodes[n.ID] = state.StoreNode{Hostname: n.Hostname, Addr: n.Addr}
	}
	return s
}

// account is what a swarm that answers tells of itself.
func (d *Disaster) account(l *Lineage) *state.Swarm {
	up := d.running(l.Epoch)
	leads := l.leader(d, up)
	s := &state.Swarm{ID: SwarmID, CreatedAt: ObservedAt.Add(-1000 * time.Hour), Epoch: l.Epoch,
		ParentEpoch: l.parent, SeenFrom: d.St.Hosts[up[0]].Name, VersionIndex: LogEnds,
		Nodes: slices.Clone(l.Nodes)}
	for _, i := range up {
		s.Autolock = s.Autolock || d.St.Hosts[i].SwarmDir.Locked
	}
	s.UnlockKeyKnown = s.Autolock
	for j := range s.Nodes {
		n := &s.Nodes[j]
		n.Leader, n.Reachability, n.ManagerAddr, n.Status = false, "", "", "down"
		if slices.Contains(l.Members, n.ID) {
			n.Reachability, n.ManagerAddr = "unreachable", n.Addr+":2377"
		}
		for i := range d.Disks {
			switch {
			case d.St.Hosts[i].SwarmDir.NodeID != n.ID:
			case slices.Contains(up, i):
				n.Reachability, n.Status, n.Leader = "reachable", "ready", n.ID == leads
			case n.Role == schema.RoleWorker && d.works(i, l):
				n.Status = "ready"
			}
		}
	}
	return s
}

// leader is the node ID that leads a swarm whose members run at those places.
func (l *Lineage) leader(d *Disaster, up []int) string {
	for _, i := range up {
		if d.St.Hosts[i].SwarmDir.NodeID == l.Leads {
			return l.Leads
		}
	}
	return d.St.Hosts[up[0]].SwarmDir.NodeID
}

// Plan builds from a look.
func (d *Disaster) Plan(t Fataler) *document.Plan {
	t.Helper()
	st := d.Observe()
	p, err := plan.Build(plan.Input{Config: d.Cfg, State: st, Now: d.Now, ToolVersion: "test", Restore: d.Ask, NoLock: d.noLock})
	if err != nil {
		t.Fatalf("%v\n%s", err, Must(json.MarshalIndent(st, "", " ")))
	}
	return p
}

// Run does the first n steps of a plan, all where n is negative.
func (d *Disaster) Run(p *document.Plan, n int) {
	facts := d.facts()
	for i, s := range p.Steps {
		if i == n {
			break
		}
		facts = d.do(p, s, facts)
	}
}

// End tells how the world is once nothing is left to do: which managers are in the
// swarm that answers, and with which node IDs, which workers, and who is held.
func (d *Disaster) End() string {
	live := d.Live()
	if len(live) == 0 {
		return "no swarm"
	}
	l, text := d.swarm(live[0]), ""
	for i, h := range d.St.Hosts {
		id := h.SwarmDir.NodeID
		if strings.HasPrefix(id, "new") {
			id = "a new ID"
		}
		if d.Disks[i].Log.Epoch == l.Epoch && d.takesPart(i) || d.works(i, l) {
			text += h.Name + " as " + id + ", "
		}
	}
	text = strings.TrimSuffix(text, ", ")
	if l.Epoch != "" {
		text += "; in a new epoch"
	}
	text += fmt.Sprintf("; %d nodes are listed, %d vote", len(l.Nodes), len(l.Members))
	for _, h := range d.St.Hosts {
		for _, r := range h.Recoveries {
			if r.Held {
				text += "; " + h.Name + " is held"
			}
		}
	}
	return text
}

package plantest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Emergency is one state of a cluster before a plan, with what the configuration
// allows.
type Emergency struct {
	Managers, Workers []string
	Leads             int // the place of the manager that leads where it runs
	Ahead             int // the place of the only manager whose log is not behind, -1 where none is
	Terms
}

// Terms are what emergencies have in common between whose worlds plans can lead.
type Terms struct {
	Autolock, Key bool
	Backup        string // "", stale, fresh: of m1
	Allow         []string
	Dead          bool // those that can't be reached are assumed dead
}

func (e Emergency) String() string {
	text := strings.Join(append(slices.Clone(e.Managers), e.Workers...), " ")
	return fmt.Sprintf("%s, leads=%d, ahead=%d, autolock=%v, key=%v, backup=%q, dead=%v, allow=%s", text, e.Leads, e.Ahead, e.Autolock, e.Key, e.Backup, e.Dead, strings.Join(e.Allow, "+"))
}

func (e Emergency) Config() *schema.Config {
	cfg := Literal(len(e.Managers), "state")
	cfg.Nodes = cfg.Nodes[:len(e.Managers)]
	for i, what := range e.Workers {
		cfg.Nodes = append(cfg.Nodes, schema.Node{Name: fmt.Sprintf("w%d", i+1), Address: fmt.Sprintf("10.0.0.2%d", i+1), Role: schema.RoleWorker,
			Connection: schema.Connection{None: what == "unknown"}})
	}
	cfg.Repositories[0].Identity = "/root/identity.txt"
	rotate := true
	cfg.Recovery = &schema.Recovery{Allow: e.Allow, Verify: []string{"true"}, RotateUnlockKey: &rotate, UnlockKeyTo: schema.UnlockKeyTo{Command: "cat >/dev/null"}}
	if e.Key {
		cfg.Cluster.UnlockKey = schema.NewSecret("SWMKEY")
	}
	for i, what := range e.Managers {
		if what == "unreachable" && e.Dead {
			cfg.Recovery.AssumeDead = append(cfg.Recovery.AssumeDead, fmt.Sprintf("m%d", i+1))
		}
	}
	return cfg
}

// wells are swarms that are well, by how many managers and workers they have.
var wells sync.Map

func Well(managers, workers int) *Disaster {
	size := [2]int{managers, workers}
	if d, made := wells.Load(size); made {
		return d.(*Disaster).copy()
	}
	st := Observed(managers)
	st.Hosts, st.Swarm.Nodes = st.Hosts[:managers], st.Swarm.Nodes[:managers]
	for i := 1; i <= workers; i++ {
		name, address := fmt.Sprintf("w%d", i), fmt.Sprintf("10.0.0.2%d", i)
		st.Hosts = append(st.Hosts, Host(name, address, "worker"))
		st.Swarm.Nodes = append(st.Swarm.Nodes, state.SwarmNode{ID: IDOf(name), Hostname: name, Role: "worker", Availability: "active", Addr: address, EngineVersion: "28.5.2"})
	}
	first := Lineage{Term: 7, Nodes: st.Swarm.Nodes}
	d := &Disaster{St: *st, Disks: make([]disk, len(st.Hosts)), Now: ObservedAt}
	d.St.Swarm = nil
	for i := range d.Disks {
		d.Disks[i].Up = true
		if i < managers {
			d.Disks[i].Log.Index = LogEnds
			first.Members = append(first.Members, IDOf(d.St.Hosts[i].Name))
		}
	}
	d.Swarms = []Lineage{first}
	wells.Store(size, d)
	return d.copy()
}

func (e Emergency) World() *Disaster {
	d := Well(len(e.Managers), len(e.Workers))
	d.Cfg = e.Config()
	d.Swarms[0].Leads = IDOf(fmt.Sprintf("m%d", e.Leads+1))
	for i, what := range e.Managers {
		h, k := &d.St.Hosts[i], &d.Disks[i]
		h.SwarmDir.Locked = e.Autolock
		if e.Ahead >= 0 && i != e.Ahead {
			k.Log.Index = logBehind
		}
		switch what {
		case "stopped":
			k.Up = false
		case "locked":
			k.sealed = true
		case "empty":
			h.SwarmDir = state.SwarmDir{Presence: state.Absent, FreeBytes: 20_000_000_000, FreeInode: 1_000_000}
			k.Log = Content{}
		case "unreachable":
			k.Off = true
		case "orphaned":
			k.Forgot = true // until it is restarted
		case "forgot":
			h.SwarmDir.HasStateFile = false
		}
	}
	for i, what := range e.Workers {
		k := &d.Disks[len(e.Managers)+i]
		k.Up, k.Off, k.hidden = what != "stopped", what == "unreachable", what == "unknown"
	}
	if e.Backup != "" {
		d.keep(e)
	}
	return d
}

// keep puts a backup of m1 into the repository. A stale one does not know the last
// worker, which joined since.
func (d *Disaster) keep(e Emergency) {
	age, nodes := time.Hour, d.Swarms[0].Nodes
	if e.Backup == "stale" {
		age = 30 * time.Hour
		if len(e.Workers) > 0 {
			nodes = nodes[:len(nodes)-1]
		}
	}
	b := Aged(age)
	b.Node, b.NodeID, b.Address, b.Autolocked, b.OpenedAt = "m1", IDOf("m1"), "10.0.0.11", e.Autolock, ObservedAt
	b.Raft = state.RaftReport{Term: 7, Index: 900, Commit: 900, RaftID: "f" + IDOf("m1"), NodeID: IDOf("m1"), Role: "manager", VotedTerm: 7, ClusterID: SwarmID}
	for _, id := range d.Swarms[0].Members {
		b.Raft.Members = append(b.Raft.Members, state.Member{RaftID: "f" + id, NodeID: id, Addr: d.Swarms[0].node(id).Addr + ":2377"})
		b.Raft.EverSeen = append(b.Raft.EverSeen, "f"+id)
		b.Raft.ManagerNodes = append(b.Raft.ManagerNodes, id)
	}
	d.store("local", b, nodes)
}

// Allowances are all that recovery.allow can have.
func Allowances() [][]string {
	words := []string{schema.AllowStart, schema.AllowUnlock, schema.AllowForceNewCluster, schema.AllowRestore}
	var list [][]string
	for set := range 1 << len(words) {
		allow := []string{}
		for i, w := range words {
			if set&(1<<i) != 0 {
				allow = append(allow, w)
			}
		}
		list = append(list, allow)
	}
	return list
}

// Lots are the lists of n words in the order of words.
func Lots(words []string, n int) [][]string {
	if n == 0 {
		return [][]string{{}}
	}
	var list [][]string
	for i, w := range words {
		for _, rest := range Lots(words[i:], n-1) {
			list = append(list, append([]string{w}, rest...))
		}
	}
	return list
}

// count is what the ladder goes by.
type count struct{ Quorum, Running, Startable, down, sealed, Logs int }

func (e Emergency) Count() count {
	c := count{Quorum: len(e.Managers)/2 + 1}
	for _, s := range e.Managers {
		if s != "empty" && s != "unreachable" {
			c.Logs++
		}
		switch s {
		case "active":
			c.Running++
		case "stopped", "orphaned":
			c.Startable++
			c.down++
			if e.Autolock {
				c.sealed++
			}
		case "locked":
			c.Startable++
			c.sealed++
		}
	}
	return c
}

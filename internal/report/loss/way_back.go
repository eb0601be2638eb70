package loss

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// withWayBack asks the planner for the way back onto new hosts, and for the restore of the services that start empty.
func (s *survey) withWayBack(l scenario) document.Loss {
	in := s.afterLoss(l)
	l.follow(in, func(p *plan.Plan) bool {
		isLeftOut := func(name string) bool {
			return !slices.ContainsFunc(p.Steps, func(step plan.Step) bool { return step.Kind == plan.Join && step.Node == name })
		}
		return p.Recovery.MakesCluster() || l.Swarm == document.SwarmWorks && !slices.ContainsFunc(l.Nodes, isLeftOut)
	})
	copies := map[string][]string{}
	for _, r := range lists.Filter(l.results, func(r forecast.Result) bool { return r.Outcome == document.WithoutData && r.Backup != "" }) {
		copies[r.Backup] = lists.AppendNew(copies[r.Backup], r.Copies...)
	}
	for _, in.Restore = range slices.Sorted(maps.Keys(copies)) {
		if in.Only = copies[in.Restore]; !l.Refused {
			l.follow(in, func(p *plan.Plan) bool { return len(p.Steps) > 0 })
		}
	}
	l.Obstacle = withoutInventedHosts(l.Obstacle, l.Nodes)
	return l.Loss
}

// newHostPrefix begins the hostnames that are invented for the successors of lost nodes.
const newHostPrefix = "new-"

// withoutInventedHosts returns an obstacle that names each successor by its block, and has no command for its hostname.
func withoutInventedHosts(u *plan.Unmet, nodes []string) *plan.Unmet {
	if u == nil {
		return nil
	}
	worded := *u
	for _, name := range nodes {
		worded.Reason = strings.ReplaceAll(worded.Reason, newHostPrefix+name, "the new host of "+name)
		if strings.Contains(u.Remedy, newHostPrefix+name) {
			worded.Remedy = diag.Remedy(u.Code)
		}
	}
	return &worded
}

// follow makes one plan of the way back, and notes what it refuses, lacks and restores.
func (l *scenario) follow(in plan.Input, isPlanned func(*plan.Plan) bool) {
	p, err := plan.Build(in)
	if err != nil {
		p = &plan.Plan{Unmet: []plan.Unmet{{Reason: err.Error()}}}
	}
	// The data of a service that has started empty come with the next plan.
	failure := lists.Pointer(p.Unmet, func(u *plan.Unmet) bool { return u.Fails && (u.Code != diag.DataLeftBehind || len(p.Steps) == 0) })
	if !isPlanned(p) {
		cause := lists.Pointer(p.Unmet, func(u *plan.Unmet) bool { return u.About.Aspect != cluster.Stored && u.About.Aspect != cluster.Read })
		l.Refused, l.Obstacle = true, cmp.Or(failure, cause, &plan.Unmet{Reason: p.Summary})
		return
	}
	if h := lists.Find(p.Hazards, func(h plan.Hazard) bool { return h.Code == diag.DataNotHeld }); h.Code != "" && failure == nil {
		failure = &plan.Unmet{Code: h.Code, Reason: h.Text, Remedy: h.Remedy}
	}
	l.Obstacle = cmp.Or(l.Obstacle, failure)
	for _, step := range p.Steps {
		if step.Kind == plan.RestoreVolume && step.Origin != nil {
			goesBack(&l.Loss, step.Origin.TakenAt)
		}
	}
}

// afterLoss returns the input of a plan some time after a loss, when the blocks of the lost nodes name empty hosts.
func (s *survey) afterLoss(l scenario) plan.Input {
	in, cfg, st := s.in, *s.in.Config, s.withoutRepositories(l.Nodes)
	in.Config, in.State, cfg.Nodes, st.Hosts = &cfg, st, slices.Clone(cfg.Nodes), slices.Clone(st.Hosts)
	cfg.Repositories = lists.Map(cfg.Repositories, func(r schema.Repository) schema.Repository {
		if r.IsIdentityUnset { // whoever recovers has it
			r.Identity = "elsewhere"
		}
		return r
	})
	for i := range st.Hosts {
		st.Hosts[i].Runs = nil
	}
	for i, entry := range s.in.State.Swarm.Nodes {
		d := s.cluster.Membership.NodeByEntryID(entry.ID)
		if isReplaced := slices.Contains(l.ids, entry.ID) || entry.Down() && d != nil && l.Swarm != document.SwarmWorks; !isReplaced {
			continue
		}
		block := schema.Node{Name: s.nameOf(entry), Role: entry.Role}
		like := s.cluster.Quorum.PreferredManager()
		if d != nil {
			block = d.Declared
			if d.Host.Engine.Answered == state.Present {
				like = d
			}
		}
		if block.Labels == nil {
			block.Labels = cluster.Unmarked(entry.Labels)
		}
		block.Address, block.Connection.None = fmt.Sprintf("198.18.%d.%d", i/250, i%250+1), false // of the range for benchmarks
		cfg.Nodes = append(slices.DeleteFunc(cfg.Nodes, func(n schema.Node) bool { return n.Name == block.Name }), block)
		st.Hosts = append(slices.DeleteFunc(st.Hosts, func(h state.Host) bool { return h.Name == block.Name }), emptyHost(block, cmp.Or(like, &cluster.Node{}).Host))
	}
	if st.Swarm = l.world.Swarm(); l.Swarm != document.SwarmWorks {
		s.loseQuorum(st)
	}
	return in
}

// emptyHost returns a new host for a block, with the programs, settings, shares and disk size of another.
func emptyHost(block schema.Node, like state.Host) state.Host {
	h := state.Host{Name: block.Name, Address: block.Address, Looked: state.Present, MachineID: newHostPrefix + block.Name, Hostname: newHostPrefix + block.Name,
		System: like.System, Restic: like.Restic, IDRanges: like.IDRanges, Service: like.Service, Storage: &state.Storage{}, ContainersLooked: state.Present,
		Engine: state.Engine{Answered: state.Present, Version: like.Engine.Version, DataRoot: like.Engine.DataRoot, LocalNodeState: "inactive",
			AddressPools: like.Engine.AddressPools, ContainerdImages: like.Engine.ContainerdImages}}
	d := like.SwarmDir
	h.SwarmDir = state.SwarmDir{Presence: state.Absent, Path: d.Path, TotalBytes: d.TotalBytes, FreeBytes: max(d.TotalBytes, d.FreeBytes), FreeInode: d.FreeInode,
		RootTotalBytes: d.RootTotalBytes, RootFreeBytes: d.RootTotalBytes, RootTotalInodes: d.RootTotalInodes, RootFreeInodes: d.RootTotalInodes}
	h.Storage.Paths = lists.Map(cmp.Or(like.Storage, h.Storage).Paths, func(p state.LocalPath) state.LocalPath {
		if p.Server == "" && p.Kind != state.PathSpecial && applications.IsData(p.Path, "") {
			p.Kind, p.Bytes = state.PathMissing, 0
		}
		return p
	})
	return h
}

// loseQuorum takes the swarm out of an observation, and gives the remaining managers the log that they have now.
func (s *survey) loseQuorum(st *state.State) {
	swarm := s.in.State.Swarm
	store := &state.Store{Nodes: map[string]state.StoreNode{}, NodeLabels: map[string]map[string]string{}, Applications: swarm.Applications}
	log := state.RaftReport{Index: swarm.VersionIndex + 1, ClusterID: swarm.ID, ClusterCreated: swarm.CreatedAt, Epoch: swarm.Epoch, ParentEpoch: swarm.ParentEpoch,
		Role: state.RoleManager, RootCASHA256: swarm.RootCASHA256, Autolock: swarm.Autolock}
	for _, n := range swarm.Nodes {
		store.Nodes[n.ID], store.NodeLabels[n.ID] = state.StoreNode{Hostname: n.Hostname, Addr: n.Addr}, n.Labels
		if n.Votes() {
			log.Members, log.ManagerNodes = append(log.Members, state.Member{RaftID: n.ID, NodeID: n.ID, Addr: n.ManagerAddr}), append(log.ManagerNodes, n.ID)
		}
	}
	for i := range st.Hosts {
		h, own := &st.Hosts[i], log
		if h.ContainersLooked = h.Looked; h.SwarmDir.HasRaft {
			own.NodeID, own.RaftID = h.NodeID(), h.NodeID()
			h.SwarmDir.Raft, h.SwarmDir.Store, h.Engine.LocalNodeState, h.Storage = &own, store, "pending", nil
		}
	}
	st.Swarm, st.FirstLookedAt = nil, s.in.Now.Add(-time.Hour)
}

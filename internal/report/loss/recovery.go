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

// planRecovery plans the recovery from a loss onto new hosts, and the restores for services that would start empty. It
// returns the loss, completed with any obstacle that the planner found.
func (s *lossPredictor) planRecovery(l hostLossScenario) document.Loss {
	in := s.planInputAfterLoss(l)
	l.planAndRecordOutcome(in, func(p *document.Plan) bool {
		isLeftOut := func(name string) bool {
			return !slices.ContainsFunc(p.Steps, func(step document.Step) bool {
				return step.Kind == document.Join && step.Node == name
			})
		}
		return p.Recovery.MakesCluster() || l.Swarm == document.SwarmWorks && !slices.ContainsFunc(l.Nodes, isLeftOut)
	})
	copies := map[string][]string{}
	needsRestore := func(r forecast.Result) bool { return r.Outcome == document.WithoutData && r.NewestBackupID != "" }
	for _, r := range lists.Filter(l.results, needsRestore) {
		copies[r.NewestBackupID] = lists.AppendIfAbsent(copies[r.NewestBackupID], r.SourceIDsInBackup...)
	}
	for _, in.Restore = range slices.Sorted(maps.Keys(copies)) {
		if in.Only = copies[in.Restore]; !l.Refused {
			l.planAndRecordOutcome(in, func(p *document.Plan) bool { return len(p.Steps) > 0 })
		}
	}
	l.Obstacle = withoutSimulatedHostnames(l.Obstacle, l.Nodes)
	keyless := lists.Find(in.State.Repositories, func(r state.Repository) bool { return r.Problem == identityLostWithHost })
	if keyless.Name != "" && (l.Refused || len(l.Unsaved) > 0) {
		l.Obstacle = &cluster.Unmet{Code: diag.IdentityOnNode, Fails: true, Remedy: cluster.CopyIdentityRemedy(keyless.Name),
			Reason: fmt.Sprintf("The only known key to repository %q is lost too, so no backup in it can be decrypted.", keyless.Name)}
	}
	return l.Loss
}

// simulatedHostnamePrefix starts the hostnames of the simulated hosts that replace lost nodes.
const simulatedHostnamePrefix = "new-"

// withoutSimulatedHostnames returns a copy of u that does not mention simulated hostnames. The reason names the replaced
// node instead, and a remedy with such a hostname gives way to the code's general remedy.
func withoutSimulatedHostnames(u *cluster.Unmet, nodes []string) *cluster.Unmet {
	if u == nil {
		return nil
	}
	worded := *u
	for _, name := range nodes {
		worded.Reason = strings.ReplaceAll(worded.Reason, simulatedHostnamePrefix+name, "the new host of "+name)
		if strings.Contains(u.Remedy, simulatedHostnamePrefix+name) {
			worded.Remedy = diag.Remedy(u.Code)
		}
	}
	return &worded
}

// planAndRecordOutcome builds one plan of the recovery, and records in l its obstacle and the age of the data that it
// restores. isPlanned reports whether the plan does its job; otherwise the recovery counts as refused.
func (l *hostLossScenario) planAndRecordOutcome(in plan.Input, isPlanned func(*document.Plan) bool) {
	p, err := plan.Build(in)
	if err != nil {
		p = &document.Plan{Unmet: []cluster.Unmet{{Reason: err.Error()}}}
	}
	// A service that has started empty gets its data from the next plan, so that is no failure.
	failure := lists.FindPointer(p.Unmet, func(u *cluster.Unmet) bool {
		return u.Fails && (u.Code != diag.DataLeftBehind || len(p.Steps) == 0)
	})
	if !isPlanned(p) {
		cause := lists.FindPointer(p.Unmet, func(u *cluster.Unmet) bool {
			return u.About.Aspect != cluster.Stored && u.About.Aspect != cluster.Read
		})
		l.Refused = true
		l.Obstacle = cmp.Or(failure, cause, &cluster.Unmet{Reason: p.Summary})
		return
	}
	h := lists.Find(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.DataNotHeld })
	if h.Code != "" && failure == nil {
		failure = &cluster.Unmet{Code: h.Code, Reason: h.Text, Remedy: h.Remedy}
	}
	l.Obstacle = cmp.Or(l.Obstacle, failure)
	for _, step := range p.Steps {
		if step.Kind == document.RestoreVolume && step.Origin != nil {
			lowerDataAsOf(&l.Loss, step.Origin.TakenAt)
		}
	}
}

// planInputAfterLoss returns the planner's input as it would be some time after a loss, once the lost nodes' blocks
// point to new, empty hosts.
func (s *lossPredictor) planInputAfterLoss(l hostLossScenario) plan.Input {
	in, cfg := s.in, *s.in.Config
	st := s.stateWithoutRepositoriesOn(l.Nodes)
	in.Config, in.State = &cfg, st
	cfg.Nodes, st.Hosts = slices.Clone(cfg.Nodes), slices.Clone(st.Hosts)
	cfg.Repositories = lists.Map(cfg.Repositories, func(r schema.Repository) schema.Repository {
		if r.IsIdentityUnset { // the person who recovers is assumed to have the identity
			r.Identity = "elsewhere"
		}
		return r
	})
	for i := range st.Hosts {
		st.Hosts[i].Runs = nil
	}
	for i, entry := range s.in.State.Swarm.Nodes {
		d := s.cluster.Membership.NodeByEntryID(entry.ID)
		isLost := slices.Contains(l.lostNodeIDs, entry.ID)
		isDownInBrokenSwarm := entry.Down() && d != nil && l.Swarm != document.SwarmWorks
		if !isLost && !isDownInBrokenSwarm {
			continue
		}
		block := schema.Node{Name: s.nodeName(entry), Role: entry.Role}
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
		block.Address = fmt.Sprintf("198.18.%d.%d", i/250, i%250+1) // this range is reserved for benchmarks
		block.Connection.None = false
		cfg.Nodes = append(slices.DeleteFunc(cfg.Nodes, func(n schema.Node) bool { return n.Name == block.Name }), block)
		st.Hosts = slices.DeleteFunc(st.Hosts, func(h state.Host) bool { return h.Name == block.Name })
		var model state.Host // If no host answers, the properties of the new one stay unknown.
		if like != nil {
			model = like.Host
		}
		st.Hosts = append(st.Hosts, simulatedEmptyHost(block, model))
	}
	if st.Swarm = l.world.SimulatedSwarm(); l.Swarm != document.SwarmWorks {
		s.simulateLostQuorum(st)
	}
	return in
}

// simulatedEmptyHost returns a simulated, freshly installed host for a node block. Its programs, settings, network
// shares and disk size are copied from like.
func simulatedEmptyHost(block schema.Node, like state.Host) state.Host {
	h := state.Host{
		Name: block.Name, Address: block.Address, Looked: state.Present,
		MachineID: simulatedHostnamePrefix + block.Name, Hostname: simulatedHostnamePrefix + block.Name,
		System: like.System, Restic: like.Restic, IDRanges: like.IDRanges, Service: like.Service,
		Storage: &state.Storage{}, ContainersLooked: state.Present,
		Engine: state.Engine{
			Answered: state.Present, Version: like.Engine.Version, DataRoot: like.Engine.DataRoot,
			LocalNodeState: "inactive",
			AddressPools:   like.Engine.AddressPools, ContainerdImages: like.Engine.ContainerdImages,
		},
	}
	d := like.SwarmDir
	h.SwarmDir = state.SwarmDir{
		Presence: state.Absent, Path: d.Path,
		TotalBytes: d.TotalBytes, FreeBytes: max(d.TotalBytes, d.FreeBytes), FreeInode: d.FreeInode,
		RootTotalBytes: d.RootTotalBytes, RootFreeBytes: d.RootTotalBytes,
		RootTotalInodes: d.RootTotalInodes, RootFreeInodes: d.RootTotalInodes,
	}
	h.Storage.Paths = lists.Map(cmp.Or(like.Storage, h.Storage).Paths, func(p state.LocalPath) state.LocalPath {
		if p.Server == "" && p.Kind != state.PathSpecial && applications.MayHoldApplicationData(p.Path, "") {
			p.Kind, p.Bytes = state.PathMissing, 0
		}
		return p
	})
	return h
}

// simulateLostQuorum changes st into the observation of a swarm without a quorum: the swarm does not answer, and the
// surviving managers have a Raft log with its current state.
func (s *lossPredictor) simulateLostQuorum(st *state.State) {
	swarm := s.in.State.Swarm
	store := &state.Store{
		Nodes: map[string]state.StoreNode{}, NodeLabels: map[string]map[string]string{},
		Applications: swarm.Applications,
	}
	log := state.RaftReport{
		Index: swarm.VersionIndex + 1, ClusterID: swarm.ID, ClusterCreated: swarm.CreatedAt,
		Epoch: swarm.Epoch, ParentEpoch: swarm.ParentEpoch,
		Role: state.RoleManager, RootCASHA256: swarm.RootCASHA256, Autolock: swarm.Autolock,
	}
	for _, n := range swarm.Nodes {
		store.Nodes[n.ID], store.NodeLabels[n.ID] = state.StoreNode{Hostname: n.Hostname, Addr: n.Addr}, n.Labels
		if n.Votes() {
			log.Members = append(log.Members, state.Member{RaftID: n.ID, NodeID: n.ID, Addr: n.ManagerAddr})
			log.ManagerNodes = append(log.ManagerNodes, n.ID)
		}
	}
	for i := range st.Hosts {
		h, own := &st.Hosts[i], log
		if h.ContainersLooked = h.Looked; h.SwarmDir.HasRaft {
			own.NodeID, own.RaftID = h.NodeID(), h.NodeID()
			h.SwarmDir.Raft, h.SwarmDir.Store = &own, store
			h.Engine.LocalNodeState = "pending"
			h.Storage = nil
		}
	}
	st.Swarm, st.FirstLookedAt = nil, s.in.Now.Add(-time.Hour)
}

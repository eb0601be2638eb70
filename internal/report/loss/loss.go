// Package loss predicts the consequences of losing each node, each zone and all hosts of a swarm. The package has no
// rules of its own: forecast predicts what happens to the services, and plan decides whether the swarm can be recovered
// without those hosts.
package loss

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"runtime"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// FormatVersion is the version of the JSON encoding of a Table.
const FormatVersion = 1

// Table lists the predicted consequences of losing each node, each zone and all hosts.
type Table struct {
	FormatVersion int             `json:"format_version"` // the version of this JSON format
	Cluster       string          `json:"cluster"`        // the label of the cluster block
	At            time.Time       `json:"at"`             // when the table was computed
	Losses        []document.Loss `json:"losses"`         // one entry for each node that is up, each zone, and all hosts
}

// ErrNoSwarm is returned if the swarm is not working, so that no loss can be predicted.
var ErrNoSwarm = errors.New("the swarm is not working now")

// lossPredictor holds an observed swarm and its backups, from which the consequences of losing hosts are predicted.
type lossPredictor struct {
	in                plan.Input
	cluster           *cluster.Cluster
	needs             []*cluster.Need
	sourceProtections []cluster.Protection
	repositoryHosts   cluster.RepositoryHosts
	// intervalSecondsByBlock maps the name of each backup block to the seconds between its scheduled runs.
	intervalSecondsByBlock map[string]int64
	// droppedSourceIDs lists the IDs of the sources that a plan removes from the backups.
	droppedSourceIDs []string
}

func newLossPredictor(in plan.Input) *lossPredictor {
	s := &lossPredictor{
		in: plan.Input{
			Config: in.Config, State: in.State, Now: in.Now,
			HelperSystems: in.HelperSystems, HelperLacks: in.HelperLacks,
		},
		cluster:                cluster.Join(in.Config, in.State),
		repositoryHosts:        cluster.FindRepositoryHosts(in.Config, in.State),
		intervalSecondsByBlock: map[string]int64{},
	}
	s.needs = s.cluster.DueBackups.Needs(in.Now, func(string) bool { return false })
	s.sourceProtections = s.cluster.Sources.Protections(s.needs)
	for _, h := range in.State.Hosts {
		for _, installed := range h.Schedules {
			if installed.Protection == nil { // The interval is unknown.
				continue
			}
			setting := installed.Protection.Setting(protection.Schedule)
			isActive := installed.Cluster == in.State.Cluster && installed.Timer == "active"
			if isActive && setting != nil && len(setting.Amounts) > 0 {
				s.intervalSecondsByBlock[installed.Backup] = -setting.Amounts[0]
			}
		}
	}
	return s
}

// Predict predicts the consequences of losing each node, each zone and all hosts of the observed swarm. The error
// is ErrNoSwarm if the swarm is not working.
func Predict(in plan.Input) (*Table, error) {
	s := newLossPredictor(in)
	if !s.cluster.Quorum.IsSwarmUsable() {
		return nil, ErrNoSwarm
	}
	losses := parallel.Map(s.simulateAllLosses(), runtime.GOMAXPROCS(0), s.planRecovery)
	return &Table{FormatVersion, in.Config.Cluster.Name, in.Now, losses}, nil
}

// hostLossScenario is one simulated loss of hosts, with the facts that are needed to plan the recovery from it.
type hostLossScenario struct {
	document.Loss
	lostNodeIDs []string // the swarm IDs of the lost nodes
	world       *forecast.World
	results     []forecast.Result
}

// simulateAllLosses simulates the loss of each node that is up, of each zone, and finally of all hosts. No recovery is
// planned yet.
func (s *lossPredictor) simulateAllLosses() (list []hostLossScenario) {
	nodes := lists.Filter(s.in.State.Swarm.Nodes, func(n state.SwarmNode) bool { return !n.Down() })
	slices.SortStableFunc(nodes, func(a, b state.SwarmNode) int { return cmp.Compare(s.nodeName(a), s.nodeName(b)) })
	zones := map[string][]state.SwarmNode{}
	for _, n := range nodes {
		list = append(list, s.simulateLoss(document.LossOfNode, s.nodeName(n), n))
		if zone := n.Labels["zone"]; zone != "" {
			zones[zone] = append(zones[zone], n)
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		list = append(list, s.simulateLoss(document.LossOfZone, zone, zones[zone]...))
	}
	return append(list, s.simulateLoss(document.LossOfAll, "", nodes...))
}

func (s *lossPredictor) nodeName(n state.SwarmNode) string {
	if d := s.cluster.Membership.NodeByEntryID(n.ID); d != nil {
		return d.Declared.Name
	}
	return cmp.Or(n.Hostname, n.ID)
}

// simulateLoss simulates the loss of the given nodes, and returns its effects on the swarm, the applications and their
// data.
func (s *lossPredictor) simulateLoss(kind document.LossKind, name string, nodes ...state.SwarmNode) hostLossScenario {
	l := hostLossScenario{
		Loss:  document.Loss{Kind: kind, Name: name, Nodes: lists.Map(nodes, s.nodeName), Swarm: document.SwarmWorks},
		world: forecast.NewObservedWorld(s.cluster),
	}
	for _, n := range nodes {
		l.lostNodeIDs = append(l.lostNodeIDs, n.ID)
		if d := s.cluster.Membership.NodeByEntryID(n.ID); d == nil || d.Host.Storage == nil {
			l.Unchecked = append(l.Unchecked, s.nodeName(n))
		}
	}
	left := cluster.Counted(s.in.State.Swarm.Nodes)
	if left.Up -= cluster.Counted(nodes).Up; left.Up == 0 {
		l.Swarm = document.SwarmGone
	} else if left.Spare() < 0 {
		l.Swarm = document.SwarmNoQuorum
	}
	l.results = l.world.SimulateNodeFailure(l.lostNodeIDs, l.Swarm == document.SwarmWorks)
	l.Applications = forecast.SortWorstOutcomeFirst(lists.Map(l.results, func(r forecast.Result) document.Forecast {
		return r.Forecast
	}))
	s.recordDataLoss(&l.Loss, s.recordReplicatedDatabases(&l.Loss))
	return l
}

// recordReplicatedDatabases updates the forecasts of the services that are members of a replicated database. It returns
// the IDs of the lost sources whose data survives on other members.
func (s *lossPredictor) recordReplicatedDatabases(l *document.Loss) (replicated []string) {
	b := s.cluster.History.NewestUsableBackup(func(b *state.Backup) bool { return !b.IsPartial() && len(b.Data) > 0 })
	if b == nil {
		return nil
	}
	for _, store := range lists.Filter(b.ReplicatedStores(), state.ReplicatedStore.IsShown) {
		staying := state.ReplicatedStore(lists.Filter(store, func(d *state.BackupData) bool {
			n := s.cluster.Membership.Successor(d.Node, d.NodeID)
			return n != nil && n.Entry != nil && !n.Entry.Down() && !slices.Contains(l.Nodes, n.Declared.Name)
		}))
		lost := lists.Filter(store, func(d *state.BackupData) bool { return !staying.Has(d.ID()) })
		survives := store.SurvivesWith(staying)
		for _, d := range lost {
			f := lists.FindPointer(l.Applications, func(f *document.Forecast) bool { return f.Name == d.AsMember().Service })
			// a member that starts empty may make the others lose their data
			if f == nil || f.Outcome == document.WithoutData {
				continue
			}
			if !survives {
				if store.IsSharded() {
					f.Text += fmt.Sprintf(" It holds a shard of %s, so the whole cluster may stop serving.", store.Words())
				}
				continue
			}
			f.Members = &document.Replicas{Wanted: store.Size(), Least: staying.Size(), Most: staying.Size()}
			replicated = append(replicated, d.ID())
			f.Text = fmt.Sprintf("is a member of %s, which loses %d of %d members.",
				store.Words(), store.Size()-staying.Size(), store.Size())
		}
	}
	return replicated
}

// recordDataLoss records in l which data of the lost nodes has no backup, and how old the backups of the rest are. The
// swarm's own state counts as data if no manager survives. The sources in replicated are skipped.
func (s *lossPredictor) recordDataLoss(l *document.Loss, replicated []string) {
	sources, needs := s.sourceProtections, s.needs
	st := s.stateWithoutRepositoriesOn(l.Nodes)
	isLost := func(r state.Repository) bool {
		return r.Problem == repositoryLostWithHost || r.Problem == identityLostWithHost
	}
	if slices.ContainsFunc(st.Repositories, isLost) {
		without := newLossPredictor(plan.Input{Config: s.in.Config, State: st, Now: s.in.Now})
		sources, needs = without.sourceProtections, without.needs
	}
	note := func(b *state.Backup) {
		lowerDataAsOf(l, b.TakenAt)
		l.IntervalSeconds = max(l.IntervalSeconds, cmp.Or(s.intervalSecondsByBlock[b.Backup], math.MaxInt64))
	}
	for _, p := range sources {
		switch {
		case !slices.Contains(l.Nodes, p.ReadFromNodeName), p.IsOnNetworkShare, p.Kind == state.DataImage,
			slices.Contains(replicated, p.ID()):
		case slices.Contains(s.droppedSourceIDs, p.ID()), p.NewestBackup == nil && !p.IsExcludedOnPurpose:
			l.Unsaved = append(l.Unsaved, p.ID())
		case p.NewestBackup != nil:
			note(p.NewestBackup)
		}
	}
	made := lists.Filter(needs, func(n *cluster.Need) bool { return n.Newest != nil })
	if l.Swarm == document.SwarmGone && len(made) > 0 {
		byAge := func(a, b *cluster.Need) int { return a.Newest.TakenAt.Compare(b.Newest.TakenAt) }
		note(slices.MaxFunc(made, byAge).Newest)
	}
	if l.IntervalSeconds == math.MaxInt64 {
		l.IntervalSeconds = 0
	}
}

// lowerDataAsOf sets l.DataAsOf to the given time, unless DataAsOf is already earlier.
func lowerDataAsOf(l *document.Loss, to time.Time) {
	if l.DataAsOf.IsZero() || to.Before(l.DataAsOf) {
		l.DataAsOf = to
	}
}

var (
	repositoryLostWithHost = &state.Problem{Text: "it is stored on a lost host"}
	identityLostWithHost   = &state.Problem{Text: "the only known key to it is on a lost host"}
)

// stateWithoutRepositoriesOn returns a copy of the observation in which a repository is unreadable if the named nodes
// have its files or its only identity.
func (s *lossPredictor) stateWithoutRepositoriesOn(nodes []string) *state.State {
	st := *s.in.State
	st.Repositories = lists.Map(st.Repositories, func(r state.Repository) state.Repository {
		isLostWith := func(node string) bool { return s.repositoryHosts.IsLostWith(r.Name, node) }
		if r.Lock = nil; slices.ContainsFunc(nodes, isLostWith) {
			return state.Repository{Name: r.Name, URL: r.URL, Looked: state.Absent, Problem: repositoryLostWithHost}
		}
		if cluster.IsIdentityLostWith(s.in.Config, s.in.State, r.Name, nodes...) {
			return state.Repository{Name: r.Name, URL: r.URL, Looked: state.Absent, Problem: identityLostWithHost}
		}
		return r
	})
	return &st
}

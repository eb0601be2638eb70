// Package loss works out what the loss of each node, each zone and all hosts would cost. It has no rules of its own:
// package forecast says what happens, and package plan whether an observation without those hosts has a way back.
package loss

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// FormatVersion is the version of a Table.
const FormatVersion = 1

// Table is what each loss would cost.
type Table struct {
	FormatVersion int             `json:"format_version"` // of this document
	Cluster       string          `json:"cluster"`        // the cluster block's label
	At            time.Time       `json:"at"`             // when it was worked out
	Losses        []document.Loss `json:"losses"`         // each living node, each zone, and all hosts
}

// ErrNoSwarm is returned where there is no working swarm to lose anything.
var ErrNoSwarm = errors.New("the swarm does not work now")

// survey is a swarm whose losses are judged.
type survey struct {
	in      plan.Input
	here    string // the node on which requeen runs, or ""
	cluster *cluster.Cluster
	needs   []*cluster.Need
	sources []cluster.Protection
	// intervals are the seconds between scheduled backups, by block. dropped are the sources that backups no longer take.
	intervals map[string]int64
	dropped   []string
}

func newSurvey(in plan.Input, here string) *survey {
	s := &survey{in: plan.Input{Config: in.Config, State: in.State, Now: in.Now, HelperSystems: in.HelperSystems, HelperLacks: in.HelperLacks},
		here: here, cluster: cluster.Join(in.Config, in.State), intervals: map[string]int64{}}
	s.needs = s.cluster.DueBackups.Needs(in.Now, func(string) bool { return false })
	s.sources = s.cluster.Sources.Protections(s.needs)
	for _, h := range in.State.Hosts {
		for _, installed := range h.Schedules {
			setting := cmp.Or(installed.Protection, &state.Protection{}).Setting(protection.Schedule)
			if installed.Cluster == in.State.Cluster && installed.Timer == "active" && setting != nil && len(setting.Amounts) > 0 {
				s.intervals[installed.Backup] = -setting.Amounts[0]
			}
		}
	}
	return s
}

// Of returns the table of an observation. here is the node on which requeen runs, or "".
func Of(in plan.Input, here string) (*Table, error) {
	s := newSurvey(in, here)
	if !s.cluster.Quorum.IsSwarmUsable() {
		return nil, ErrNoSwarm
	}
	return &Table{FormatVersion, in.Config.Cluster.Name, in.Now, parallel.Map(s.losses(), runtime.GOMAXPROCS(0), s.withWayBack)}, nil
}

// scenario is a loss with the facts that its way back is planned from.
type scenario struct {
	document.Loss
	ids     []string // of the lost nodes
	world   *forecast.World
	results []forecast.Result
}

// losses returns each loss without its way back.
func (s *survey) losses() (list []scenario) {
	nodes := lists.Filter(s.in.State.Swarm.Nodes, func(n state.SwarmNode) bool { return !n.Down() })
	slices.SortStableFunc(nodes, func(a, b state.SwarmNode) int { return cmp.Compare(s.nameOf(a), s.nameOf(b)) })
	zones := map[string][]state.SwarmNode{}
	for _, n := range nodes {
		list = append(list, s.lose(document.LossOfNode, s.nameOf(n), n))
		if zone := n.Labels["zone"]; zone != "" {
			zones[zone] = append(zones[zone], n)
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		list = append(list, s.lose(document.LossOfZone, zone, zones[zone]...))
	}
	return append(list, s.lose(document.LossOfAll, "", nodes...))
}

func (s *survey) nameOf(n state.SwarmNode) string {
	if d := s.cluster.Membership.NodeByEntryID(n.ID); d != nil {
		return d.Declared.Name
	}
	return cmp.Or(n.Hostname, n.ID)
}

func (s *survey) lose(kind document.LossKind, name string, nodes ...state.SwarmNode) scenario {
	l := scenario{Loss: document.Loss{Kind: kind, Name: name, Nodes: lists.Map(nodes, s.nameOf), Swarm: document.SwarmWorks}, world: forecast.Observed(s.cluster)}
	for _, n := range nodes {
		l.ids = append(l.ids, n.ID)
		if d := s.cluster.Membership.NodeByEntryID(n.ID); d == nil || d.Host.Storage == nil {
			l.Unchecked = append(l.Unchecked, s.nameOf(n))
		}
	}
	left := cluster.Counted(s.in.State.Swarm.Nodes)
	if left.Up -= cluster.Counted(nodes).Up; left.Up == 0 {
		l.Swarm = document.SwarmGone
	} else if left.Spare() < 0 {
		l.Swarm = document.SwarmNoQuorum
	}
	l.results = l.world.Lose(l.ids, l.Swarm == document.SwarmWorks)
	l.Applications = forecast.Sorted(lists.Map(l.results, func(r forecast.Result) document.Forecast { return r.Forecast }))
	s.noteData(&l.Loss, s.noteMembers(&l.Loss))
	return l
}

// noteMembers marks the services whose stores keep members on other nodes, and returns the IDs of their lost data.
func (s *survey) noteMembers(l *document.Loss) (replicated []string) {
	b := s.cluster.History.NewestBackup(func(b *state.Backup) bool { return !b.IsPartial() && len(b.Data) > 0 })
	for _, store := range lists.Filter(cmp.Or(b, &state.Backup{}).ReplicatedStores(), state.ReplicatedStore.IsShown) {
		staying := state.ReplicatedStore(lists.Filter(store, func(d *state.BackupData) bool {
			n := s.cluster.Membership.Successor(d.Node, d.NodeID)
			return n != nil && n.Entry != nil && !n.Entry.Down() && !slices.Contains(l.Nodes, n.Declared.Name)
		}))
		lost := lists.Filter(store, func(d *state.BackupData) bool { return !staying.Has(d.ID()) })
		survives := store.SurvivesWith(staying)
		for _, d := range lost {
			f := lists.Pointer(l.Applications, func(f *document.Forecast) bool { return f.Name == d.AsMember().Service })
			if f == nil || f.Outcome == document.WithoutData { // an empty member may take the others along
				continue
			}
			if !survives {
				if store.IsSharded() {
					f.Text += fmt.Sprintf(" It holds a shard of %s, so the whole cluster may stop serving.", store.Words())
				}
				continue
			}
			f.Members, replicated = &document.Replicas{Wanted: store.Size(), Least: staying.Size(), Most: staying.Size()}, append(replicated, d.ID())
			f.Text = fmt.Sprintf("is a member of %s, which loses %d of %d members.", store.Words(), store.Size()-staying.Size(), store.Size())
		}
	}
	return replicated
}

// noteData notes how far the data of the lost nodes go back. The swarm's own state counts if no manager is left.
func (s *survey) noteData(l *document.Loss, replicated []string) {
	sources, needs := s.sources, s.needs
	if st := s.withoutRepositories(l.Nodes); slices.ContainsFunc(st.Repositories, func(r state.Repository) bool { return r.Problem == lostWithHost }) {
		without := newSurvey(plan.Input{Config: s.in.Config, State: st, Now: s.in.Now}, "")
		sources, needs = without.sources, without.needs
	}
	note := func(b *state.Backup) {
		goesBack(l, b.TakenAt)
		l.IntervalSeconds = max(l.IntervalSeconds, cmp.Or(s.intervals[b.Backup], math.MaxInt64))
	}
	for _, p := range sources {
		switch {
		case !slices.Contains(l.Nodes, p.Node) || p.Shared || p.Kind == state.DataImage || slices.Contains(replicated, p.ID()):
		case slices.Contains(s.dropped, p.ID()), p.Newest == nil && !p.LeftOut:
			l.Unsaved = append(l.Unsaved, p.ID())
		case p.Newest != nil:
			note(p.Newest)
		}
	}
	if made := lists.Filter(needs, func(n *cluster.Need) bool { return n.Newest != nil }); l.Swarm == document.SwarmGone && len(made) > 0 {
		note(slices.MaxFunc(made, func(a, b *cluster.Need) int { return a.Newest.TakenAt.Compare(b.Newest.TakenAt) }).Newest)
	}
	if l.IntervalSeconds == math.MaxInt64 {
		l.IntervalSeconds = 0
	}
}

func goesBack(l *document.Loss, to time.Time) {
	if l.DataAsOf.IsZero() || to.Before(l.DataAsOf) {
		l.DataAsOf = to
	}
}

var lostWithHost = &state.Problem{Text: "it lies on a lost host"}

// withoutRepositories returns a copy of the observation in which the repositories on some nodes can't be read.
func (s *survey) withoutRepositories(nodes []string) *state.State {
	st := *s.in.State
	st.Repositories = lists.Map(st.Repositories, func(r state.Repository) state.Repository {
		at, err := url.Parse(r.URL)
		isOn := func(name string) bool {
			h, server := cmp.Or(st.Host(name), &state.Host{}), s.serverOf(at)
			declared := lists.Find(s.in.Config.Nodes, func(n schema.Node) bool { return n.Name == name })
			isLocal := slices.Contains([]string{"", "localhost", "127.0.0.1", "::1"}, server)
			return isLocal && name == s.here || !isLocal && slices.Contains([]string{h.Address, h.Hostname, declared.Connection.SSH.Host}, server)
		}
		if r.Lock = nil; err == nil && slices.ContainsFunc(nodes, isOn) {
			return state.Repository{Name: r.Name, URL: r.URL, Looked: state.Absent, Problem: lostWithHost}
		}
		return r
	})
	return &st
}

// serverOf returns the name or address of the machine that has a repository, "" for the one that runs requeen.
func (s *survey) serverOf(repository *url.URL) string {
	switch repository.Scheme {
	case "sftp":
		return repository.Hostname()
	case "file":
		storage := cmp.Or(cmp.Or(s.in.State.Host(s.here), &state.Host{}).Storage, &state.Storage{})
		_, share, _ := strings.Cut(cmp.Or(storage.Path(repository.Path), &state.LocalPath{}).Server, " ") // KIND SERVER:PATH, or KIND //SERVER/PATH
		if end := strings.IndexAny(strings.TrimPrefix(share, "//"), ":/"); end > 0 {
			return strings.TrimPrefix(share, "//")[:end]
		}
		return share
	}
	if endpoint, err := url.Parse(repository.Query().Get("endpoint")); err == nil && endpoint.Host != "" {
		return endpoint.Hostname()
	}
	return repository.Scheme + " provider"
}

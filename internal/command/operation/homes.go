package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
)

// acceptedData returns the data that approvals name, whose services are to keep the copies that they run with.
func acceptedData(approvals []string) (ids []string) {
	for _, approval := range approvals {
		if id, isAccepted := strings.CutPrefix(approval, diag.DataLeftBehind+":"); isAccepted {
			ids = append(ids, id)
		}
	}
	return ids
}

// acceptReplacedDirectories lets the approval of a suspect copy also accept the directory that it was read from.
func (s *Session) acceptReplacedDirectories(st *state.State) {
	for _, approval := range s.promised().approvals {
		id, isOfCopy := strings.CutPrefix(approval, diag.DataShrunk+":")
		if isOfCopy && cluster.Join(s.cfg, st).Homes.IsReportedAsReplaced(id) {
			s.promised().accepted = lists.AppendNew(s.promised().accepted, id)
		}
	}
}

// markSources gives the sources of a plan's backups the present facts of their homes. The copy of a directory that was
// replaced after the plan was made would otherwise count as good, and take the place of the real data. That of a
// service that was deployed again with new data would count as suspect.
func (s *Session) markSources(ctx context.Context, p *plan.Plan) {
	reads := lists.Filter(p.Steps, func(step plan.Step) bool { return step.Kind == plan.ArchiveData && step.Data != nil })
	if len(reads) == 0 || slices.ContainsFunc(p.Steps, plan.Step.RestoresData) {
		return
	}
	st, err := s.ObserveWith(ctx, observe.Options{Storage: true})
	if s.inventoried = nil; err != nil { // an interruption, which ends the run as well
		return
	}
	c := cluster.Join(s.cfg, withAccepted(st, s.givenUp()))
	for _, step := range reads {
		for i, d := range step.Data.Sources {
			source := &cluster.Source{Block: step.Backup, Kind: d.Kind, Name: d.Name, Node: d.Node, Volume: d.Volume, Path: d.Path}
			if fault := c.Homes.DirectoryFault(source); fault.IsOtherDirectory() || fault == state.DirectoryNotMounted {
				step.Data.Sources[i].IsOtherDirectory = true
			}
			step.Data.Sources[i].IsRenewed = d.IsRenewed || c.Homes.WasRedeployedWithNewData(source)
		}
	}
}

// addEarlierTasks gives an observation the services' containers from the command's earlier ones. A container is the only
// proof that its service has written to a host's directory, and a restore or a recovery may remove it.
func (s *Session) addEarlierTasks(st *state.State) {
	if s.seenTasks == nil {
		s.seenTasks = map[string][]state.LocalContainer{}
	}
	for _, h := range st.Hosts {
		seen, now := s.seenTasks[h.Name], lists.Map(h.Containers, asLocalContainer)
		if h.Storage != nil {
			now = append(now, h.Storage.Containers...)
		}
		for _, c := range now {
			at := slices.IndexFunc(seen, func(o state.LocalContainer) bool { return o.Name == c.Name })
			if at >= 0 && !c.CreatedAt.IsZero() { // only an inventory has that time
				seen[at] = c
			} else if at < 0 && c.Service != "" {
				seen = append(seen, c)
			}
		}
		if s.seenTasks[h.Name] = seen; h.Storage != nil {
			h.Storage.EarlierTasks = slices.Clone(seen)
		}
	}
}

// asLocalContainer converts a task's container. A recovery observes those even where it takes no inventory of a host.
func asLocalContainer(c state.Container) state.LocalContainer {
	mounts := lists.Map(c.Writable, func(m state.Mount) state.DataMount { return state.DataMount{Type: m.Type, Source: m.Source} })
	return state.LocalContainer{ID: c.ID, Name: c.Name, Service: c.ServiceName, Mounts: mounts}
}

// givenUp returns the data that the command gives up, by its plan or by its approvals.
func (s *Session) givenUp() []string {
	return slices.Concat(cmp.Or(s.applying, &plan.Plan{}).GivenUp, s.promised().accepted)
}

// checkHasHome refuses an ID that names no data of a service. It refuses none while the swarm does not answer.
func (s *Session) checkHasHome(ctx context.Context, id string) error {
	if err := s.Open(); err != nil {
		return err
	}
	st, err := s.ObserveWith(ctx, observe.Options{Storage: true})
	if err != nil || st.Swarm == nil {
		return err
	}
	ids := lists.Map(cluster.Join(s.cfg, st).Homes.All(), func(h cluster.Home) string { return h.ID })
	for _, d := range cmp.Or(st.Swarm.Owed, &state.Owed{}).Debts {
		ids = append(ids, lists.Map(d.Volumes, func(v state.NodeVolume) string { return state.DataVolume + "." + v.Volume })...)
	}
	if slices.Contains(ids, id) {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NameUnmatched, Summary: fmt.Sprintf("No service has the data %q", id),
		Detail: "-approve names them. Nothing was changed.", Remedy: words.DidYouMean(id, lists.Set(ids), "copy the command from the problem: requeen status")}
}

// withOwed returns an observation as it is once the swarm has another record of what is owed.
func withOwed(st *state.State, owed state.Owed) *state.State {
	if st.Swarm == nil {
		return st
	}
	next, swarm := *st, *st.Swarm
	next.Swarm, swarm.Owed = &swarm, &owed
	return &next
}

// withAccepted returns an observation in which some data are given up.
func withAccepted(st *state.State, ids []string) *state.State {
	if len(ids) == 0 || st == nil || st.Swarm == nil {
		return st
	}
	return withOwed(st, health.Merge(st.Swarm.Owed, state.Owed{GivenUp: ids}))
}

// replaceHomes puts the homes of an observation into the record. It reports false, and changes nothing, if another run
// has recorded other homes since that observation.
func replaceHomes(record *statemgr.Record, c *cluster.Cluster) bool {
	current, next := statemgr.Record{Homes: record.Homes}, statemgr.Record{Homes: c.Homes.ToRecord()}
	if !current.Equal(statemgr.Record{Homes: c.Observed.Swarm.Homes}) {
		return current.Equal(next)
	}
	record.Homes = next.Homes
	return true
}

// RecordHomes observes the hosts' data, records their homes, and returns the observed cluster. It changes no data.
func (s *Session) RecordHomes(ctx context.Context) (*cluster.Cluster, error) {
	st, err := s.ObserveWith(ctx, observe.Options{Storage: true})
	if err != nil {
		return nil, err
	}
	c := cluster.Join(s.cfg, st)
	if !c.Quorum.IsSwarmUsable() {
		return c, nil
	}
	var isReplaced bool
	err = s.persistRecord(ctx, st, func(record *statemgr.Record) { isReplaced = replaceHomes(record, c) })
	if err == nil && !isReplaced {
		err = errors.New("another run has changed the state record meanwhile")
	}
	return c, err
}

package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/schema"
)

// resumeLeft gives services their scale back that a run was cut before it could: what
// they are to have stands in the swarm, whoever began the run and wherever its journal
// is. A run that is at work gives them back itself. Services whose data is still to be
// restored wait for that.
func (p *planner) resumeLeft() {
	names, traces := p.cluster.AtRest(), p.cluster.RestTraces()
	if len(names)+len(traces) == 0 || p.in.Restore != "" || len(names) == 0 && p.cluster.AtWork() != nil ||
		len(names) > 0 && p.upToRun(cluster.Goal{Value: "scale " + words.List(names) + " back up"}) {
		return
	}
	via := p.cluster.Node(p.cluster.Observed.Swarm.SeenFrom)
	if via == nil || via.Doubt != nil || via.Host.Looked != state.Present {
		via = p.cluster.Through()
	}
	if via == nil && len(names) == 0 {
		return
	}
	if via == nil {
		p.unmet(Unmet{Code: diag.LeftoverStuck, About: cluster.Goal{Value: "scale " + words.List(names) + " back up"},
			Reason: words.Sentence(fmt.Sprintf("An interrupted run left %s scaled to 0, and no manager can be reached to scale %s back up", words.List(names), words.Plural(len(names), "it", "them"))),
			Remedy: fmt.Sprintf("Make the host of a manager reachable, then plan again. Or type for each service, on a manager: docker service update --label-rm %s --replicas N NAME (N is the value of that label; for a global service, use --constraint-rm %s instead of --replicas)",
				state.ScaleLabel, state.ScaleConstraint)})
		return
	}
	repository := ""
	if !p.in.NoLock && p.in.AsOf == "" {
		repository = p.dataRepository()
	}
	var reasons []string
	if len(names) > 0 {
		reasons = append(reasons, words.Sentence(fmt.Sprintf("Scales %s back up: an interrupted run left %s without tasks",
			words.List(names), words.Plural(len(names), "it", "them"))))
	}
	if len(traces) > 0 {
		reasons = append(reasons, words.Sentence(fmt.Sprintf("Updates %s without touching %s tasks. Until then, docker service rollback would scale %s to 0, as the last backup did for a while",
			words.List(traces), words.Plural(len(traces), "its", "their"), words.Plural(len(traces), "it", "them"))))
	}
	p.add(via, Step{Kind: Resume, Repository: repository, Data: &DataWork{Services: append(names, traces...)}, Risk: Safe, TimeoutSeconds: seconds(data.ResumeTimeout),
		Reason: strings.Join(reasons, " ")})
}

// AtRest are the services that a run has left without tasks, and that wait for no data.
func AtRest(st *state.State) []string {
	return (&cluster.Cluster{Observed: st}).AtRest()
}

// dataRepository is the repository under whose lock services get their scale back, beside
// the cluster's: one that is locked by a run of an older release, which shows by that alone
// that it is at work; else that of the first backup with data, or of the first, that can be
// used and is free. Where there is none the cluster's lock is enough: no service stays down
// for a repository that is away, or into which a copy is being made for hours.
func (p *planner) dataRepository() string {
	var names, others []string
	for _, b := range cluster.SortedBackups(p.cluster.Declared) {
		if len(p.cluster.SourcesOf(b.Name)) > 0 {
			names = append(names, b.Places()...)
		} else {
			others = append(others, b.Places()...)
		}
	}
	for _, name := range append(slices.Clone(names), others...) {
		if r := p.cluster.Observed.Repository(name); r != nil && r.Lock != nil && !r.Lock.Cluster {
			return name
		}
	}
	if len(names) == 0 { // the lock of another's repository would keep nobody away
		names = others
	}
	for _, name := range names {
		if r := p.cluster.Observed.Repository(name); r != nil && r.Looked == state.Present && r.Lock == nil {
			return name
		}
	}
	return ""
}

// Waiting says in sentences which services have no tasks because of a run that was cut,
// wherever it was begun, and what to type.
func Waiting(cfg *schema.Config, st *state.State) (texts []string) {
	c := cluster.Join(cfg, st)
	if st.Swarm == nil {
		return nil
	}
	pending, resting := c.PendingRestores(), c.AtRest()
	if l := c.AtWork(); l != nil {
		for _, r := range pending {
			resting = append(resting, r.Waiting...)
		}
		if len(resting) == 0 {
			return nil
		}
		slices.Sort(resting)
		return []string{fmt.Sprintf("%s %s no tasks while %s is at work on the cluster (since %s). That run starts %s again. If it is dead, try again in a minute.",
			words.List(resting), words.Plural(len(resting), "has", "have"), l.Owner, words.Time(l.CreatedAt), words.Plural(len(resting), "it", "them"))}
	}
	for _, r := range pending {
		if len(r.Waiting) == 0 {
			continue
		}
		text := fmt.Sprintf("%s %s no tasks until an interrupted data restore is finished. To see how it continues: requeen plan.", words.List(r.Waiting), words.Plural(len(r.Waiting), "has", "have"))
		if len(r.Sources) > 0 {
			text += fmt.Sprintf(" To start %s with the current data instead: %s.", words.Plural(len(r.Waiting), "it", "them"), restore.KeepPlaces(r.Sources))
		}
		texts = append(texts, text)
	}
	if len(resting) > 0 {
		texts = append(texts, fmt.Sprintf("%s %s had no tasks since a data backup was interrupted. To scale %s back up: requeen apply.", words.List(resting), words.Plural(len(resting), "has", "have"), words.Plural(len(resting), "it", "them")))
	}
	return texts
}

package plan

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/schema"
)

// NewestWith is the newest backup of the same block as another one, in any repository, that
// holds a source of data; nil where none does.
func NewestWith(st *state.State, like state.Backup, id string) *state.Backup {
	in := lineage.Input{Cluster: like.Cluster, SwarmID: like.SwarmID, Now: st.ObservedAt}
	for i := range st.Repositories {
		in.Repositories = append(in.Repositories, &st.Repositories[i])
	}
	holds := func(b *state.Backup) bool { return b.Holds(id) }
	if listed := like.Source(id); listed != nil {
		holds = func(b *state.Backup) bool { return b.CopyOf(*listed) != nil }
	}
	selector := lineage.NewSelector(in, &state.Swarm{Epoch: like.Epoch, ParentEpoch: like.ParentEpoch})
	if best := selector.WithPartial().Likeliest(func(b *state.Backup) bool { return b.Backup == like.Backup && holds(b) }); best != nil {
		return best.Backup
	}
	return nil
}

// AtRest are the services that a run has left without tasks, and that wait for no data.
func AtRest(st *state.State) []string {
	return (&cluster.Cluster{Observed: st}).AtRest()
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

// strayFor is how long after its newest backup a schedule on a host that is not declared
// is told of, at least: twice the interval of a daily one.
const strayFor = 48 * time.Hour

// StraySchedules are the newest backups of schedules on hosts that no node block declares
// any more, by node and block. Such a host can't be looked at: what its runs store is all
// that can be known of it, and a schedule that was taken away there since looks the same
// until its newest backup is old.
func StraySchedules(cfg *schema.Config, st *state.State, now time.Time) []state.Backup {
	newest := map[string]state.Backup{}
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			window := strayFor
			if block := cfg.Backup(b.Backup); block != nil {
				window = max(window, block.MaxAge)
			}
			key := b.ScheduledOn + "\x00" + b.Backup
			isOfUndeclared := b.ScheduledOn != "" && cfg.Node(b.ScheduledOn) == nil && b.Cluster == cfg.Cluster.Name && b.Problem == nil
			if isOfUndeclared && now.Sub(b.TakenAt) < window && b.TakenAt.After(newest[key].TakenAt) && !isScheduleRetired(cfg, st, &b) {
				newest[key] = b
			}
		}
	}
	list := make([]state.Backup, 0, len(newest))
	for _, b := range newest {
		list = append(list, b)
	}
	slices.SortFunc(list, func(a, b state.Backup) int {
		return strings.Compare(a.ScheduledOn+"\x00"+a.Backup, b.ScheduledOn+"\x00"+b.Backup)
	})
	return list
}

// isScheduleRetired reports whether the host whose schedule made a backup was moved or lost since. It counts as lost
// once a node replaces it or the swarm is recovered, unless the swarm still sees it.
func isScheduleRetired(cfg *schema.Config, st *state.State, b *state.Backup) bool {
	isLost := slices.ContainsFunc(cfg.Nodes, func(n schema.Node) bool { return slices.Contains(n.Replaces, b.ScheduledOn) })
	if st.Swarm == nil {
		return isLost
	}
	if b.Epoch != st.Swarm.Epoch { // after the recovery, only a host that runs the old swarm can have made it
		isLost = st.Swarm.Epoch > b.ID // both begin with their time
	}
	isUp := slices.ContainsFunc(st.Swarm.Nodes, func(m state.SwarmNode) bool {
		wasItsNode := slices.ContainsFunc(b.Nodes, func(n state.BackupNode) bool { return n.Name == b.ScheduledOn && n.NodeID == m.ID })
		return wasItsNode && !m.Lost() && !slices.ContainsFunc(st.Hosts, func(h state.Host) bool { return h.NodeID() == m.ID })
	})
	return isLost && !isUp || st.Swarm.Move.HasRetired(b.ScheduledOn, b.ID)
}

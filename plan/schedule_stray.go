package plan

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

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

func (p *planner) strayScheduleHazards() {
	for _, b := range StraySchedules(p.cluster.Declared, p.cluster.Observed, p.in.Now) {
		p.hazard(diag.ScheduleStray, 0, b.ScheduledOn, "%s is not in the configuration, but a schedule there made the %q backup %s, %s ago. Its timer, its keys and an old configuration are still on that host, unless someone has removed them",
			b.ScheduledOn, b.Backup, b.ID, words.Span(p.in.Now.Sub(b.TakenAt)))
		p.plan.Hazards[len(p.plan.Hazards)-1].Remedy = state.StrayScheduleRemedy(&b)
	}
}

package cluster

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// side is what follows one leader, where more than one leads.
type side struct {
	leader   string // the name to call it by
	epoch    string
	managers []string // the declared ones that say that they follow it, sorted
}

// leaderGroups groups the managers by the leader that each one reports, because the log of a running manager is not
// read.
func (q *Quorum) leaderGroups() []side {
	by := map[string]*side{}
	for _, n := range q.membership.Managers() {
		a := n.Host.Account
		if a == nil {
			continue
		}
		if by[a.Leader] == nil {
			by[a.Leader] = &side{leader: q.voterName(a.Leader), epoch: a.Epoch}
		}
		by[a.Leader].managers = append(by[a.Leader].managers, n.Declared.Name)
	}
	var list []side
	for _, s := range by {
		list = append(list, *s)
	}
	sort.Slice(list, func(i, j int) bool { return list[i].leader < list[j].leader })
	return list
}

// voterName returns the declared name of a voter, or else its hostname or its node ID.
func (q *Quorum) voterName(id string) string {
	for _, v := range q.Voters {
		if v.ID == id {
			return v.Label()
		}
	}
	return "node " + id
}

// describeLeaderGroups returns which managers are in which epoch, or "" if no manager has reported that.
func (q *Quorum) describeLeaderGroups() string {
	var parts []string
	told := map[string]bool{}
	for _, s := range q.leaderGroups() {
		parts = append(parts, fmt.Sprintf("%s %s in %s, led by %s", words.List(s.managers), words.Plural(len(s.managers), "is", "are"), EpochName(s.epoch), s.leader))
		for _, m := range s.managers {
			told[m] = true
		}
	}
	if len(parts) == 0 {
		return ""
	}
	var silent []string
	for _, n := range q.membership.Managers() {
		if !told[n.Declared.Name] {
			silent = append(silent, n.Declared.Name)
		}
	}
	if len(silent) > 0 {
		parts = append(parts, words.List(silent)+" reported no epoch")
	}
	return strings.Join(parts, "; ")
}

// ManualRemedy returns what an operator should do about the condition. For a split, it names the managers to stop if
// the epochs show which swarm is the older one.
func (q *Quorum) ManualRemedy() string {
	if q.Condition.Name == Foreign && q.membership.Identity.old != "" {
		return q.membership.Identity.Problem.Remedy
	}
	bare := lists.Filter(q.membership.Nodes, func(n *Node) bool { return LacksDocker(&n.Host) })
	if q.Condition.Name == Unknown && slices.ContainsFunc(bare, (*Node).IsManager) {
		return fmt.Sprintf("Install Docker on %s, and don't run docker swarm init. Then plan again.", Names(bare))
	}
	hidden := lists.Filter(q.membership.Managers(), (*Node).jumpHostFails)
	if q.Condition.Name == Unknown && len(hidden) > 0 {
		return fmt.Sprintf("%s may be running. Fix the jump host, then plan again. "+
			"If the jump host is gone for good: requeen explain %s", Names(hidden), diag.JumpHostFails)
	}
	if alive := q.membership.assumedDeadThatAnswer(); q.Condition.Name == Unknown && len(alive) > 0 {
		return fmt.Sprintf("recovery { assume_dead } names %s, but an SSH server answers at that address, "+
			"so a manager may still be running. Switch the machine off, or make the login work. Then plan again.",
			words.List(alive))
	}
	if q.Condition.Name == Foreign && q.Observed.Swarm == nil && q.membership.Identity.Problem == nil {
		return byHand[Foreign] + q.foreignManagerRemedy()
	}
	if q.Condition.Name == Forked {
		return q.forkRemedy()
	}
	if q.Condition.Name != Split {
		return byHand[q.Condition.Name]
	}
	older, newer := q.leaderGroupsByEpoch()
	if len(older) == 0 {
		return byHand[Split]
	}
	return fmt.Sprintf("Two swarms run with the same ID. Stop Docker on the managers of the older one: %s. "+
		"Changes made in that swarm since the split will remain only on their disks. "+
		"Leave the newer one running: %s (%s). Then plan again, and the stopped managers join it.",
		strings.Join(older, "; "), words.List(newer.managers), EpochName(newer.epoch))
}

// LacksDocker reports whether a host has neither the docker program nor the unit of an engine.
func LacksDocker(h *state.Host) bool {
	hasUnit := h.Service.Unit != "" || h.Service.FileState == "masked"
	return h.Service.NoClient && !hasUnit && h.SwarmDir.Problem == nil
}

// foreignManagerRemedy returns the commands for a manager that is in another swarm while other managers hold the state
// of this one, or "". The commands erase nothing.
func (q *Quorum) foreignManagerRemedy() string {
	var elsewhere *Node
	holds := false
	for _, n := range q.membership.Managers() {
		if n.State.State == NodeForeign {
			elsewhere = n
		}
		holds = holds || n.ClusterID() == q.membership.Identity.ID
	}
	if elsewhere == nil || !holds {
		return ""
	}
	return " If somebody ran docker swarm init on that node by mistake: " +
		strings.ToLower(MoveAsideRemedy(elsewhere)[:1]) +
		MoveAsideRemedy(elsewhere)[1:]
}

// forkRemedy returns the choices for a swarm whose backups show a newer epoch. Only an operator knows whether that
// epoch was a trial and the running swarm is the real one.
func (q *Quorum) forkRemedy() string {
	var where []string
	lines := q.recoveries.backupsOfLaterEpochs()
	for _, newer := range lines {
		where = append(where, fmt.Sprintf("%s/%s in repository %q", q.Declared.Cluster.Name, newer.Backup.ID,
			newer.Repository))
	}
	if q.recoveries.wasSwarmCreatedAfter(lines) {
		return fmt.Sprintf("To keep the new swarm: move the old one's backups out of the repository (%s), "+
			"then plan again. To restore the old swarm and keep the current application data: %s",
			words.Some(where), cmdline.PlanRestore(cmdline.Latest, "swarm"))
	}
	return fmt.Sprintf("If that recovery was only a trial on other machines, stop nothing: "+
		"move its backups out of the repository (%s), then plan again. "+
		"If the recovered swarm is the real one, stop Docker on the hosts of the old one. "+
		"Then plan again, and those hosts join the recovered swarm.", words.Some(where))
}

// leaderGroupsByEpoch returns descriptions of the groups in older epochs, and the group in the newest one. older is
// empty if the epochs don't decide that.
func (q *Quorum) leaderGroupsByEpoch() (older []string, newer side) {
	newest := q.recoveries.Lineage().EpochsWithoutSuccessor()
	if len(newest) != 1 {
		return nil, side{}
	}
	for _, s := range q.leaderGroups() {
		switch {
		case s.epoch != newest[0]:
			older = append(older, fmt.Sprintf("%s (%s)", words.List(s.managers), EpochName(s.epoch)))
		case newer.leader != "":
			return nil, side{} // two lead in the newest epoch
		default:
			newer = s
		}
	}
	if newer.leader == "" {
		return nil, side{} // the newest is known from a backup alone
	}
	return older, newer
}

// ByHand is what people do about the cluster's condition, empty for healthy and
// degraded.
func ByHand(cfg *schema.Config, st *state.State) string { return Join(cfg, st).Quorum.ManualRemedy() }

// byHand says for each condition what people do about it: plan, where a rung of
// the ladder is for it; and by hand what comes before, where none is.
var byHand = map[ConditionName]string{
	Foreign: "Correct the address or connection of that node, or cluster.id. Then plan again.",
	Split: "Two swarms run with the same ID. Stop Docker on the managers of the one with the older epoch (requeen " +
		"status shows the epochs). If both have the same epoch, stop the one with fewer managers. Then plan again.",
	Unknown: "Don't start a new swarm while the old one may still be running. " +
		"Check that SSH reaches those hosts and that Docker answers on them, " +
		"or list the managers that are gone for good in recovery { assume_dead }. Then plan again.",
	Locked: "Set cluster.unlock_key and run requeen plan: it unlocks a majority at once. Don't run docker swarm unlock on fewer managers: " +
		"without a quorum, that command makes Docker hang.",
	Leaderless: "Run requeen plan. It waits until the loss is certain, then uses the least drastic recovery that works and that " +
		"recovery { allow } permits. Don't run docker swarm init by hand.",
	Stalled: "Fix the network connection between the managers, and the swarm continues by itself. " +
		"Or run requeen plan: it waits two minutes, then offers to recover the swarm from one manager.",
	Stopped: "Run requeen plan: it starts Docker on the managers.",
	Orphaned: "Run requeen plan. It restarts Docker on the managers if that is enough, " +
		"and otherwise creates a new cluster from the newest state. " +
		"Don't run docker swarm init by hand: it starts an empty swarm over the old state.",
	AbsentAll: "Run requeen plan: it restores the newest verified backup, if recovery { allow } permits \"restore\".",
}

package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// letGoBefore tells whether an engine has to be restarted that the recovery has let go already which holds the others:
// it can't stop that one again, and the plan is its own.
func (p *startManagersStrategy) letGoBefore(n *cluster.Node) bool {
	return n.State.State == cluster.NodeOrphaned && n.Phase(p.recoveryIDBlockingMostManagers()) == state.RecoveryLifted
}

func restartFirst(n *cluster.Node) *cluster.Unmet {
	return &cluster.Unmet{Code: diag.NodeDiffers, Node: n.Declared.Name,
		Reason: fmt.Sprintf("%[1]s's engine runs, but has lost its swarm. The state of %[1]s is complete, and the other managers can start only together with it.", n.Declared.Name),
		Remedy: fmt.Sprintf("Restart its engine, then plan again. On %s: systemctl restart %s", n.Declared.Name, n.Unit())}
}

// mayHaveJoined tells of managers that a former recovery holds with a complete state, where the quorum lacks so many:
// somebody may have joined them by hand, and then they only have to start. Or somebody has put their old state back,
// with which they must not.
func (p *startManagersStrategy) mayHaveJoined(lack int) {
	var list []*cluster.Node
	for _, n := range p.Cluster.Membership.Managers() {
		if len(n.Host.Service.Holds) > 0 && n.FencedBy() != "" && p.blockingRecoveryIDIfReleasable(n) == "" && starts(p.Cluster.Observed, n) && !p.Cluster.Recoveries.HoldsSupersededStateFunc()(n) {
			list = append(list, n)
		}
	}
	if len(list) < lack {
		return
	}
	for _, n := range list {
		id, name := n.FencedBy(), n.Declared.Name
		if wasJoinedWhileFenced(n) {
			p.reportManagerStaysBlocked(n, fmt.Sprintf("Someone joined %s to the swarm by hand, and the interrupted recovery %s still keeps its engine from starting. It can start once it is certain that there is no newer cluster.", name, id),
				words.Capital(p.remedyToRuleOutNewerCluster(n))+". Then plan again.")
			continue
		}
		p.reportManagerStaysBlocked(n, fmt.Sprintf("The interrupted recovery %s keeps the engine of %s from starting, but the swarm state there is complete. If someone joined %s to the new cluster by hand, it only has to start.", id, name, name),
			fmt.Sprintf("On %s: find %s/docker-state.json -newer %s. If that prints the file, "+
				"and nobody copied it to the host, someone joined %s after that recovery. If not, "+
				"the state is older than the recovery, and the engine may start only if the new cluster is gone "+
				"for good. To let it start, type this on %[1]s, and then plan again: rm %[5]s",
				name, words.Argument(n.Host.SwarmDir.Path), n.Host.Service.Holds[0], name,
				words.Arguments(n.Host.Service.Holds)))
	}
}

// rungStart brings back what is there: stopped engines are started, engines that
// forgot their swarm are restarted, locked managers are unlocked. It is true when
// nothing higher is to be thought of: it is planned, or it would serve and is not
// allowed, or only the unlock key is missing.
func (p *startManagersStrategy) rungStart() bool {
	var start, locked, up, coming, ill, old []*cluster.Node
	leftBehind := p.Cluster.Recoveries.HoldsSupersededStateFunc()
	for _, n := range p.Cluster.Membership.Managers() {
		switch {
		case n.Doubt != nil:
		case leftBehind(n):
			if p.startable(n) || n.State.State == cluster.NodeLocked {
				old = append(old, n)
			}
		case !p.Cluster.RaftLogs.IsMember(n):
		case p.startable(n) && (needsHand(n) || p.letGoBefore(n)), n.State.State == cluster.NodeLocked && needsHand(n):
			ill = append(ill, n)
		case p.startable(n):
			start = append(start, n)
			if n.Host.SwarmDir.Locked {
				locked = append(locked, n)
			}
		case n.State.State == cluster.NodeLocked && !cluster.IsCertificateInvalid(p.Cluster.Observed, n, 0):
			locked = append(locked, n)
		case n.State.State == cluster.NodeActive && cluster.Missing(n) == "":
			up = append(up, n)
		case comesUp(n):
			coming = append(coming, n)
		}
	}
	need := p.Cluster.RaftLogs.QuorumSize()
	later := p.Cluster.RaftLogs.UnsafeToStart(need, slices.Concat(up, coming), slices.Concat(start, locked))
	waits := func(n *cluster.Node) bool { return slices.Contains(later, n) }
	start, locked = slices.DeleteFunc(start, waits), slices.DeleteFunc(locked, waits)
	have := len(up) + len(start)
	for _, n := range locked {
		if !p.startable(n) {
			have++
		}
	}
	if have < need && len(old) >= need && !slices.ContainsFunc(p.Cluster.Membership.Managers(), func(n *cluster.Node) bool { return cluster.HasUsableLog(n) && !leftBehind(n) }) {
		p.leftQuorum(old)
		return true
	}
	if have < need && have+len(coming)+len(ill) >= need && len(ill) > 0 {
		for _, n := range ill {
			u := crashes(n)
			switch {
			case p.letGoBefore(n):
				u = restartFirst(n)
			case have > 0 && n.Diagnosis().Origin != cluster.CausedBySwarmObjects:
				u.Remedy += fmt.Sprintf(". To continue without %s, and lose the writes that only it has, "+
					"type on that host: %s", n.Declared.Name, n.Aside())
			case n.Diagnosis().Origin != cluster.CausedByHost:
				u.Remedy += ". The cause seems to be in the swarm's state. To go back to a backup: " +
					p.Offer(cmdline.PlanRestore(cmdline.Latest))
			}
			u.Code, u.About = diag.NotHealthy, p.LeaderGoal()
			p.AddUnmetGoal(*u)
		}
		return true
	}
	if have < need && have+len(coming) >= need {
		p.undecided(fmt.Sprintf("%s still starting. Once that is done, %d of %d managers can be up, which is enough", cluster.Names(coming)+" "+words.Plural(len(coming), "is", "are"), need, p.Cluster.RaftLogs.MemberCount()),
			fmt.Sprintf("Wait for that, then plan again. If an engine does not finish starting, "+
				"stop it on its host first: systemctl stop %s", coming[0].Unit()))
		return true
	}
	if have < need {
		p.mayHaveJoined(need - have)
	}
	if len(start)+len(locked) == 0 || have < need {
		return false // also where a quorum runs and elects no leader, for whom others wait
	}
	if list := slices.Concat(start, locked, up); spanSeveralRecoveryEpochs(list) || p.HasCompetingSwarmVersions() {
		_, one := p.survivorsOfNewestEpoch(list)
		return !one // two swarms would come up
	}
	if out, by := p.Cluster.RaftLogs.ManagerWithLostCommits(); out != nil {
		p.AddUnmetGoal(p.chooseState(out, by))
		return true
	}
	switch {
	case len(start) > 0 && !cluster.AllowsRecovery(p.Cluster.Declared, schema.AllowStart):
		p.reportStrategyNotAllowed(schema.AllowStart, fmt.Sprintf("Starting the engines of %s would bring the swarm back", cluster.Names(start)))
		return true
	case len(locked) > 0 && !cluster.AllowsRecovery(p.Cluster.Declared, schema.AllowUnlock):
		p.reportStrategyNotAllowed(schema.AllowUnlock, fmt.Sprintf("Unlocking %s would bring the swarm back", cluster.Names(locked)))
		return true
	case len(locked) > 0 && !cluster.IsUnlockKeyKnown(p.Cluster.Declared, p.Cluster.Observed):
		p.AddUnmetGoal(*p.hosts.UnmetForMissingUnlockKey(p.LeaderGoal(), locked[0]))
		return true
	}
	p.startsLater(later)
	r := p.createRecoveryInPlan(document.RungStart, "")
	for _, n := range start {
		r.ID = cmp.Or(p.blockingRecoveryIDIfReleasable(n), r.ID) // only it can let the host go
	}
	if len(start) > 0 {
		lost := ", and nothing is lost"
		if r.LosesFile = slices.ContainsFunc(start, func(n *cluster.Node) bool { return n.Diagnosis().LossDescription != "" }); r.LosesFile {
			lost = ""
		}
		p.together(document.Start, start, fmt.Sprintf("Starts the engines of %s, which still have their state. Then %d of %d managers are up (%d are needed)%s",
			cluster.Names(start), have, p.Cluster.RaftLogs.MemberCount(), need, lost))
		p.setAsideFiles(len(p.Plan.Steps), start...)
	}
	if len(locked) > 0 {
		p.together(document.Unlock, locked, fmt.Sprintf("Unlocks %s at the same time, because an unlock without a quorum would hang the engine. Then %d of %d managers are up",
			cluster.Names(locked), have, p.Cluster.RaftLogs.MemberCount()))
	}
	p.stillHeld(start)
	return true
}

// chooseState leaves it to a person which of two states lives on: the one that out has, or the one that the
// others have gone on with.
func (p *strategyBase) chooseState(out, by *cluster.Node) cluster.Unmet {
	name, other := out.Declared.Name, by.Declared.Name
	var rest []string
	for _, n := range p.Cluster.Membership.Managers() {
		if n != out && cluster.HasUsableLog(n) {
			rest = append(rest, "on "+n.Declared.Name+": "+n.Aside())
		}
	}
	return cluster.Unmet{Code: diag.NotHealthy, About: p.LeaderGoal(), Node: name,
		Reason: fmt.Sprintf("The disks of some managers were rolled back, "+
			"and the swarm continued on them without %s. %s has committed entries up to %d. %s has newer ones, "+
			"but only up to %d. If the swarm continues from that state, the entries that only %s has are lost.",
			name, name, out.Host.SwarmDir.Raft.Commit, other, by.Host.SwarmDir.Raft.Index, name),
		Remedy: fmt.Sprintf("Choose whose state to keep, move the other state aside, then plan again. "+
			"To keep the state of %s, type on %s: %s. To keep the state of %s, type %s", other, name, out.Aside(), name,
			strings.Join(rest, "; "))}
}

// startsLater says so of managers that wait until there is a leader.
func (p *startManagersStrategy) startsLater(list []*cluster.Node) {
	for _, n := range list {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.NodeDiffers, About: goalBack(n), Node: n.Declared.Name,
			Reason: fmt.Sprintf("%s's disk was rolled back: its log ends at entry %d, "+
				"and the swarm has written more since. It is started last, "+
				"so that it can't help to elect a leader without the newer entries.", n.Declared.Name,
				n.Host.SwarmDir.Raft.Index),
			Remedy: "Leave its engine alone until the swarm has a leader. Then plan again to bring the node back."})
	}
}

// leftQuorum leaves it to a person whether a quorum starts that was left, as backups alone
// tell: the recovery may have been a trial elsewhere, and its backups may hold what came since.
func (p *startManagersStrategy) leftQuorum(old []*cluster.Node) {
	l := p.Cluster.Recoveries.Lineage()
	if p.isNewestEpochOnAnyHost() && p.reportForkedHistory() {
		return
	}
	var newer []string
	for _, epoch := range l.EpochsWithoutSuccessor() {
		newer = append(newer, fmt.Sprintf("%s is from %s", l[epoch].SeenInHostOrBackup, cluster.EpochName(epoch)))
	}
	holds := "state that may be older"
	if epoch, known := old[0].Epoch(); known {
		holds = "the state of " + cluster.EpochName(epoch)
	}
	remedy := p.readFirst() + "To get the newer state: " + p.Offer(cmdline.PlanRestore(cmdline.Latest)) +
		". If that recovery was only a trial elsewhere, move its backups out of the repository " +
		"and start the engines by hand, on " + cluster.Names(old) +
		": systemctl start " + old[0].Host.Service.Typed() + "."
	if slices.ContainsFunc(old, func(n *cluster.Node) bool { return n.Host.SwarmDir.Locked || n.State.State == cluster.NodeLocked }) {
		remedy += " Then unlock all of them at once, without waiting for one to finish: docker swarm unlock"
	}
	var away []*cluster.Node
	for _, n := range p.Cluster.Membership.Managers() {
		if n.Host.Looked != state.Present {
			away = append(away, n)
		}
	}
	if len(away) > 0 {
		remedy = "Bring " + cluster.Names(away) + " back first, if you can: the newer state may be there. " + remedy
	}
	p.AddUnmetGoal(cluster.Unmet{Code: diag.NotHealthy, About: p.LeaderGoal(),
		Reason: words.Sentence(fmt.Sprintf("%s down with %s, and could form a quorum. "+
			"But a later recovery has created a newer state: %s",
			cluster.Names(old)+" "+words.Plural(len(old), "is", "are"), holds, words.List(newer))),
		Remedy: remedy})
}

// readFirst says how the logs can be read that were not, "" where all were: they tell who took
// part in the recovery.
func (p *startManagersStrategy) readFirst() string {
	var unread []*cluster.Node
	mend := ""
	for _, n := range p.Cluster.Membership.Managers() {
		d := n.Host.SwarmDir
		if _, known := n.Epoch(); known || !d.HasRaft {
			continue
		}
		unread = append(unread, n)
		if why := cluster.ProblemText(d.RaftProblem); why != "" {
			mend = fmt.Sprintf("fix the problem on %s (%s)", n.Declared.Name, words.Clause(why))
		} else if mend == "" && d.Locked && !cluster.IsUnlockKeyKnown(p.Cluster.Declared, p.Cluster.Observed) {
			mend = "set cluster.unlock_key"
		}
	}
	if mend == "" {
		return ""
	}
	return fmt.Sprintf("The logs of %s show who took part in that recovery. To read them, %s, then plan again. ", cluster.Names(unread), mend)
}

// stillHeld says which managers can't be started as they are, since a cut recovery holds them
// or their state is useless: they join once the swarm answers.
func (p *startManagersStrategy) stillHeld(started []*cluster.Node) {
	for _, n := range p.Cluster.Membership.Managers() {
		id := n.FencedBy()
		switch {
		case slices.Contains(started, n):
		case id == "" && useless(n) != "":
			p.AddUnmetGoal(cluster.Unmet{Code: diag.NodeDiffers, About: goalBack(n), Node: n.Declared.Name,
				Reason: fmt.Sprintf("%s can't be started with the others: %s. It joins again once they are up.", n.Declared.Name, words.Clause(useless(n))),
				Remedy: "Run requeen apply to bring the swarm back, then plan again."})
		case id != "":
			lacks := ""
			if cluster.Missing(n) != "" {
				lacks = ", and its swarm directory is incomplete"
			}
			p.AddUnmetGoal(cluster.Unmet{Code: diag.LeftoverStuck, About: goalManager(n), Node: n.Declared.Name,
				Reason: fmt.Sprintf("The interrupted recovery %s keeps the engine of %s from starting%s. It can't be started with the others.", id, n.Declared.Name, lacks),
				Remedy: "Run requeen apply to bring the swarm back, then plan again."})
		}
	}
}

// comesUp tells whether an engine is starting on the state that it has, which can take minutes after a
// power cut. One that ends at each start counts as stopped.
func comesUp(n *cluster.Node) bool {
	h := n.Host
	return h.Service.ActiveState == "activating" && h.Engine.Answered != state.Present && h.SwarmDir.Complete() && n.State.State == cluster.NodeUnknown
}

// startable tells whether an engine can be started, or started again, on a
// directory that is whole, with a certificate that is good. It remembers its swarm
// only by docker-state.json.
func (p *strategyBase) startable(n *cluster.Node) bool {
	if len(n.Host.Service.Holds) > 0 && (p.blockingRecoveryIDIfReleasable(n) == "" || p.blockingRecoveryIDIfReleasable(n) != p.recoveryIDBlockingMostManagers()) {
		return false
	}
	return starts(p.Cluster.Observed, n)
}

// starts tells the same of a manager that nothing holds.
func starts(st *state.State, n *cluster.Node) bool {
	if cluster.Missing(n) != "" || cluster.IsCertificateInvalid(st, n, 0) || n.Host.SwarmDir.Role != schema.RoleManager || !n.Host.SwarmDir.Remembers() {
		return false
	}
	return n.State.State == cluster.NodeStopped || n.State.State == cluster.NodeOrphaned || n.State.State == cluster.NodeLocked && hasDamagedFile(n)
}

// together is one step on several nodes side by side.
func (p *startManagersStrategy) together(kind document.Kind, list []*cluster.Node, reason string) {
	timeout := hosts.StartDockerTimeout
	if kind == document.Unlock {
		timeout = hosts.UnlockTimeout
	}
	s := document.Step{Kind: kind, Recovery: p.Plan.Recovery.ID, Risk: document.Safe, TimeoutSeconds: draft.Seconds(timeout), Reason: words.Sentence(reason)}
	for _, n := range list[1:] {
		s.With = append(s.With, n.Declared.Name)
	}
	p.AddNodeStep(list[0], s)
	for _, n := range list {
		if kind == document.Unlock || !n.Host.SwarmDir.Locked {
			p.Cluster.Quorum.MarkBroughtBack(n)
		}
	}
}

// gone says of the declared managers that rung 1 can't bring back why, alike ones together.
func (p *strategyBase) gone() string {
	if stall := p.Cluster.Observed.Stall; stall != nil {
		return fmt.Sprintf("the raft log of %s is not replicating to %s", stall.Leader, words.List(stall.Behind))
	}
	var all []fault
	add := func(n *cluster.Node, one, many string) {
		i := slices.IndexFunc(all, func(f fault) bool { return f.one == one })
		if i < 0 {
			i, all = len(all), append(all, fault{one: one, many: many})
		}
		all[i].names = append(all[i].names, n.Declared.Name)
	}
	back := p.Cluster.RaftLogs.RolledBackManagers()
	for _, n := range p.Cluster.Membership.Managers() {
		is, are := "is "+string(n.State.State), "are "+string(n.State.State)
		switch {
		case slices.Contains(back, n) && p.startable(n):
			text := fmt.Sprintf("went back to an earlier state, at log entry %d", n.Host.SwarmDir.Raft.Index)
			add(n, text, text)
		case p.startable(n) || n.State.State == cluster.NodeLocked && !cluster.IsCertificateInvalid(p.Cluster.Observed, n, 0):
		case n.State.State == cluster.NodeActive:
			add(n, "alone is not enough", "alone are not enough")
		case n.State.State == cluster.NodeDamaged && cluster.Missing(n) != "":
			lacks := " " + cluster.Missing(n) + " in the swarm directory"
			add(n, "lacks"+lacks, "lack"+lacks)
		case n.State.State == cluster.NodeDamaged && cluster.HasUsableLog(n):
			damaged := fmt.Sprintf(" a raft log that is damaged after entry %d", n.Host.SwarmDir.Raft.Index)
			add(n, "has"+damaged, "have"+damaged)
		case n.State.State == cluster.NodeUnknown:
			add(n, n.Says(1), n.Says(2))
		case cluster.IsCertificateInvalid(p.Cluster.Observed, n, 0):
			expired := " with a node certificate that " + cluster.DescribeCertificateFault(p.Cluster.Observed, n)
			add(n, is+expired, are+expired)
		default:
			add(n, is, are)
		}
	}
	parts := make([]string, len(all))
	for i, f := range all {
		parts[i] = words.List(f.names) + " " + words.Plural(len(f.names), f.one, f.many)
	}
	return strings.Join(parts, "; ")
}

// fault is what keeps managers from coming back, in the words for one and for many.
type fault struct {
	names     []string
	one, many string
}

func (p *strategyBase) undecided(reason, fix string) {
	p.AddUnmetGoal(cluster.Unmet{Code: diag.Undecided, About: p.LeaderGoal(), Reason: words.Sentence(reason), Remedy: fix})
}

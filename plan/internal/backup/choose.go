package backup

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// choice is the manager that a backup copies, and why it is that one.
type choice struct {
	voter  *cluster.Voter
	reason string
}

// choose picks the manager to copy for a backup, or says why none can be. One that is stopped for
// it is no leader, and the others are a quorum without it; one that runs on may be any.
// Three places hold this rule again on purpose, as guards: mayStop in plan/internal/simulation,
// managerPrints in plan/fingerprint.go, and voters in internal/rules/stale/stale.go.
func (p *Planner) choose(n *cluster.Need) (choice, *cluster.Unmet) {
	if n.Block.From != "" && n.Block.From != schema.FromFollower {
		return p.named(n)
	}
	live := copiesStateWithoutStoppingDocker(n)
	if u := p.quorumLost(n); u != nil && !live {
		return choice{}, u
	}
	var fit []*cluster.Voter
	var others, codes []string
	for _, v := range p.Cluster.Quorum.VotersByLabel() {
		o := p.obstacle(v, live)
		switch {
		case v.Leader && len(p.Cluster.Quorum.Voters) > 1 && !live:

		case o.Code != "":
			others = append(others, v.Label()+" "+o.Text)
			codes = append(codes, o.Code)
		default:
			fit = append(fit, v)
		}
	}
	if len(fit) == 0 {
		return choice{}, p.nobody(n, others, codes)
	}
	harmed := map[*cluster.Voter]int{}
	for _, v := range fit {
		if !live {
			strays, down := p.harmedByStop(v)
			harmed[v] = len(strays) + len(down)
		}
	}
	sort.SliceStable(fit, func(i, j int) bool {
		if a, b := p.refuses(fit[i]), p.refuses(fit[j]); a != b {
			return b
		}
		if live && fit[i].Leader != fit[j].Leader {
			return fit[j].Leader
		}
		if a, b := harmed[fit[i]], harmed[fit[j]]; fit[i].Node.Back == fit[j].Node.Back && a != b {
			return a < b
		}
		return preferred(fit[i], fit[j])
	})
	for len(fit) > 1 && p.refuses(fit[len(fit)-1]) && !p.refuses(fit[0]) {
		others = append(others, fit[len(fit)-1].Label()+" was skipped, because a recent backup of it failed")
		fit = fit[:len(fit)-1]
	}
	return choice{fit[0], whyThis(fit, others, len(p.Cluster.Quorum.Voters))}, nil
}

// copyLiveIfNeeded leaves the chosen manager running where its stop could part a service from its data, or end a task for good.
func (p *Planner) copyLiveIfNeeded(n *cluster.Need, c *choice) {
	switch strays, down := p.harmedByStop(c.voter); {
	case len(strays) > 0:
		c.reason += fmt.Sprintf(". It is not stopped, because %s could then start without %s data", words.Some(strays), words.Plural(len(strays), "its", "their"))
	case len(down) > 0:
		c.reason += fmt.Sprintf(". It is not stopped, because a task of %s might not start again", words.Some(down))
	default:
		return
	}
	n.Block.Consistency = schema.ConsistencyLive
}

// refuses tells whether no backup could be made of a manager lately.
func (p *Planner) refuses(v *cluster.Voter) bool {
	return slices.Contains(p.In.Here.Refusing, v.Label())
}

// preferred orders candidates: those that were there all the time, fewest running tasks,
// drained, name.
func preferred(a, b *cluster.Voter) bool {
	if a.Node.Back != b.Node.Back {
		return b.Node.Back
	}
	if a.Entry.RunningTasks != b.Entry.RunningTasks {
		return a.Entry.RunningTasks < b.Entry.RunningTasks
	}
	if a.Entry.Drained() != b.Entry.Drained() {
		return a.Entry.Drained()
	}
	return a.Label() < b.Label()
}

func whyThis(fit []*cluster.Voter, others []string, voters int) string {
	v := fit[0]
	if voters == 1 {
		return v.Label() + " is the only manager"
	}
	what := "a follower with " + tasks(v.Entry.RunningTasks)
	if v.Leader {
		what = "it is the leader, but no follower can be used"
	} else if v.Entry.Drained() {
		what = "a drained follower with " + tasks(v.Entry.RunningTasks)
	}
	return strings.Join(append([]string{v.Label() + " was picked: " + what}, trimmed(others)...), ". ")
}

func tasks(n int) string {
	if n == 0 {
		return "no tasks"
	}
	return words.Count(n, "task", "tasks")
}

// quorumLost refuses a stop that the others would not outlive.
func (p *Planner) quorumLost(n *cluster.Need) *cluster.Unmet {
	tally := p.Cluster.Quorum.Tally()
	if tally.Managers <= 1 || tally.Spare() >= 1 {
		return nil
	}
	down := lists.Filter(p.Cluster.Quorum.Voters, func(v *cluster.Voter) bool { return !v.Up })
	way := "Bring " + words.List(cluster.Labels(down)) + " back first, then plan again."
	if len(down) == 0 {
		way = fmt.Sprintf("With %d managers, none can be stopped. Promote one more, or demote one.", tally.Managers)
	}
	return &cluster.Unmet{Code: diag.QuorumWouldBeLost, About: n.Goal(),
		Reason: words.Sentence(fmt.Sprintf("%s. Stopping a manager would lose the quorum: %d of %d managers are up, and %d are needed",
			words.Capital(n.Reason), tally.Up, tally.Managers, tally.Needed())),
		Remedy: way}
}

// named takes the manager that the configuration names, or refuses.
func (p *Planner) named(n *cluster.Need) (choice, *cluster.Unmet) {
	name := n.Block.From
	declared := p.Cluster.Membership.Node(name)
	refuse := func(code, text, fix string, because cluster.Cause) (choice, *cluster.Unmet) {
		code = refusal(code)
		return choice{}, &cluster.Unmet{Code: code, About: n.Goal(), Node: name, Because: because, Reason: words.Sentence(text), Remedy: cmp.Or(fix, diag.Remedy(code))}
	}
	if declared == nil {
		return refuse(diag.NoCandidate, fmt.Sprintf("swarm { from } names %s, which is not a declared node", name), "", cluster.Cause{})
	}
	if declared.Doubt != nil {
		return refuse(declared.Doubt.Code, fmt.Sprintf("swarm { from } names %s, which can't be identified for sure: %s", name, declared.Doubt.Reason), declared.Doubt.Remedy, declared.Doubt.Because)
	}
	v := p.Cluster.Quorum.VoterOf(declared)
	if v == nil {
		return refuse(diag.NoCandidate, fmt.Sprintf("swarm { from } names %s, which is not a manager of the swarm: it is %s (%s)",
			name, declared.State.State, declared.State.Reason), "", declared.State.Because)
	}
	live := copiesStateWithoutStoppingDocker(n)
	if v.Leader && len(p.Cluster.Quorum.Voters) > 1 && !live {
		return refuse(diag.LeaderNamed, fmt.Sprintf("swarm { from } names %s, which is the leader now. Others can be stopped without an election: %s",
			name, words.List(cluster.Labels(without(p.Cluster.Quorum.Voters, v)))), "", cluster.Cause{})
	}
	if o := p.obstacle(v, live); o.Code != "" {
		fix := ""
		if why := declared.Host.Problem; why != nil && why.Code == o.Code {
			fix = why.Remedy
		}
		return refuse(o.Code, name+", which swarm { from } names, "+o.Text, fix, o.Because)
	}
	if u := p.quorumLost(n); u != nil && !live {
		return choice{}, u
	}
	if len(p.Cluster.Quorum.Voters) == 1 {
		return choice{v, name + " is the only manager"}, nil
	}
	if v.Leader {
		return choice{v, name + " was picked: swarm { from } names it, and it is the leader"}, nil
	}
	return choice{v, name + " was picked: swarm { from } names it"}, nil
}

// refusal is the code of an unmet goal: one of the class, else that of no
// candidate.
func refusal(code string) string {
	if c, _ := diag.Lookup(code); c.Class == diag.Refusal {
		return code
	}
	return diag.NoCandidate
}

func without(list []*cluster.Voter, v *cluster.Voter) []*cluster.Voter {
	return lists.Filter(list, func(o *cluster.Voter) bool { return o != v })
}

// nobody is the goal of a backup for which no manager can be stopped. Where one
// thing is in the way of all, it gives the code.
func (p *Planner) nobody(n *cluster.Need, why, codes []string) *cluster.Unmet {
	code := diag.NoCandidate
	if len(codes) > 0 && len(slices.Compact(codes)) == 1 {
		code = refusal(codes[0])
	}
	for _, m := range p.Cluster.Membership.Managers() {
		if p.Cluster.Quorum.VoterOf(m) == nil {
			why = append(why, fmt.Sprintf("%s is not a manager of the swarm: it is %s (%s)", m.Declared.Name, m.State.State, m.State.Reason))
		}
	}
	what := "stopped"
	if copiesStateWithoutStoppingDocker(n) {
		what = "copied"
	}
	return &cluster.Unmet{Code: code, About: n.Goal(),
		Reason: words.Sentence(fmt.Sprintf("%s. No manager can be %s for a new backup: %s", words.Capital(n.Reason), what, strings.Join(trimmed(why), "; "))),
		Remedy: diag.Remedy(code)}
}

// trimmed takes the full stops off what is joined into one sentence.
func trimmed(list []string) []string {
	return lists.Map(list, words.Clause)
}

// obstacles are asked in this order; the first that is in the way is named.
var obstacles = []func(*cluster.Voter) cluster.Obstacle{
	notDeclared, notLooked, notRunning, notReachable, notWhole, hosts.FreeSpaceObstacle, hosts.ClockSkewObstacle,
}

// obstacle is the first thing in the way of copying a manager, the zero value
// if nothing is. Whether it leads is not asked here.
func (p *Planner) obstacle(v *cluster.Voter, live bool) cluster.Obstacle {
	asked := obstacles
	if !live {
		asked = append(slices.Clip(obstacles), hosts.LiveRestoreObstacle, p.noHelper) // in the way of a stop alone
	}
	for _, ask := range asked {
		if o := ask(v); o.Code != "" {
			return o
		}
	}
	return cluster.Obstacle{}
}

func notDeclared(v *cluster.Voter) cluster.Obstacle {
	switch {
	case v.Node == nil:
		return cluster.Obstacle{Code: diag.UndeclaredManager, Text: "is not in the configuration"}
	case !v.Node.IsManager():
		return cluster.Obstacle{Code: diag.NoCandidate, Text: "is declared as a " + v.Node.Declared.Role}
	case v.Node.Doubt != nil:
		return cluster.Obstacle{Code: v.Node.Doubt.Code, Text: "can't be identified for sure (" + v.Node.Doubt.Code + ")"}
	}
	return cluster.Obstacle{}
}

func notLooked(v *cluster.Voter) cluster.Obstacle {
	h := v.Node.Host
	switch {
	case h.Looked == state.Present && h.Problem == nil:
		return cluster.Obstacle{}
	case h.Looked == state.Present:
		return cluster.Obstacle{Code: cmp.Or(h.Problem.Code, diag.HostUnreachable), Text: "can't be used"}
	case h.Problem != nil:
		return cluster.Obstacle{Code: cmp.Or(h.Problem.Code, diag.HostUnreachable), Text: v.Node.Says(1), Because: v.Node.BrieflyBecause()}
	}
	return cluster.Obstacle{Code: diag.HostUnreachable, Text: "was not checked"}
}

func notRunning(v *cluster.Voter) cluster.Obstacle {
	if v.Restored {
		return cluster.Obstacle{}
	}
	e, s := v.Node.Host.Engine, v.Node.Host.Service
	switch {
	case v.Node.State.State != cluster.NodeActive:
		return cluster.Obstacle{Code: diag.NoCandidate, Text: fmt.Sprintf("is %s: %s", v.Node.State.State, v.Node.State.Reason), Because: v.Node.State.Because}
	case !e.ControlAvailable:
		return cluster.Obstacle{Code: diag.NoCandidate, Text: "has no working control plane"}
	case s.Unit == "" || !s.Runs():
		return cluster.Obstacle{Code: diag.NoCandidate, Text: fmt.Sprintf("has an engine that systemd does not run (%s is %s)", cmp.Or(s.Unit, "its unit"), cmp.Or(s.ActiveState, "unknown"))}
	}
	return cluster.Obstacle{}
}

func notReachable(v *cluster.Voter) cluster.Obstacle {
	if v.Up {
		return cluster.Obstacle{}
	}
	return cluster.Obstacle{Code: diag.NoCandidate, Text: "can't be reached by the other managers"}
}

func notWhole(v *cluster.Voter) cluster.Obstacle {
	d, id := v.Node.Host.SwarmDir, v.Node.Host.Engine.NodeID
	switch {
	case d.Problem != nil:
		return cluster.Obstacle{Code: cmp.Or(d.Problem.Code, diag.DiskUnread), Text: "has a swarm directory that could not be read: " + d.Problem.Text, Because: v.Node.Cause(cluster.DiskProblem)}
	case d.Presence != state.Present:
		return cluster.Obstacle{Code: diag.DiskUnread, Text: "has no swarm directory that could be read"}
	case !d.Complete():
		return cluster.Obstacle{
			Code: diag.NoCandidate,
			Text: "has a swarm directory that is missing " + cmp.Or(cluster.Missing(v.Node), "a part"),
		}
	case id != "" && id != d.NodeID || v.Entry != nil && v.Entry.ID != d.NodeID:
		return cluster.Obstacle{Code: diag.DiskUnread, Text: fmt.Sprintf("is node %s, but %s holds node %s", cmp.Or(id, v.ID), d.Path, d.NodeID)}
	}
	return cluster.Obstacle{}
}

// noHelper asks for a helper of the host's system where one is needed: for the
// API of a host that is reached with become, and to hand over the unlock key.
func (p *Planner) noHelper(v *cluster.Voter) cluster.Obstacle {
	if !p.hosts.LacksHelperBinary(v.Node) || v.Node.Declared.Connection.Become == "" && !cluster.NeedsUnlockKey(p.Cluster.Observed, v.Node) {
		return cluster.Obstacle{}
	}
	return cluster.Obstacle{Code: diag.HelperMissing, Text: p.hosts.DescribeMissingHelperBinary(v.Node)}
}

// harmedByStop returns the services that the swarm may start without their data while a manager's engine is down, and those
// that may have fewer replicas afterwards.
func (p *Planner) harmedByStop(v *cluster.Voter) (strays, down []string) {
	for _, r := range forecast.NewObservedWorld(p.Cluster).SimulateDockerRestart(v.ID).AffectedServiceResults() {
		runsThere := slices.ContainsFunc(r.Service.Tasks, func(t state.PlannedTask) bool { return t.Running && t.NodeID == v.ID })
		if r.Outcome == document.WithoutData {
			strays = append(strays, r.Name)
		} else if runsThere && r.Outcome.IsTrouble() && v.Entry != nil && v.Entry.TakesTasks() {
			down = append(down, r.Name)
		}
	}
	return strays, down
}

package maintenance

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// CanBegin reports whether there is work, and whether a maintenance can replace the draft, which must be the finished
// ordinary plan. If something is in the way, it adds the reasons to that plan.
func (p *Planner) CanBegin() bool {
	if !p.In.Maintenance.IsAllowed {
		return false
	}
	if len(p.nodes) == 0 && !p.cancelsReboots() {
		p.reportLeftOut()
		return false
	}
	if p.isRepair() && p.In.Maintenance.Reboot == "" { // A repair fails only for work that a flag has asked for.
		p.warnOfOtherEngines()
		p.warnOf(slices.Concat(p.Cluster.Drift.UnfinishedMaintenance(), p.Cluster.Drift.UnfinishedInstalls()))
		return false
	}
	if p.DeferGoalIfClusterLocked(p.goal()) {
		return false
	}
	refusals := p.refusals()
	for _, u := range refusals {
		p.AddUnmetGoal(u)
	}
	return len(refusals) == 0
}

// reportLeftOut reports the work that no step of the maintenance does.
func (p *Planner) reportLeftOut() {
	if !p.mayInstall() {
		p.warnOfOtherEngines()
		p.reportUnfinishedInstalls()
	}
	p.reportUnknownRebootNeeds()
	if len(p.awaitingBackup) > 0 {
		waiting := lists.Map(p.awaitingBackup, func(n *node) string { return n.name })
		names := words.Some(waiting)
		p.AddUnmetGoal(cluster.Unmet{
			Code:   diag.MaintenanceRefused,
			About:  cluster.Goal{Value: "restart " + names},
			Reason: fmt.Sprintf("A backup comes before the restart of %s, and %s has to be back for that.", names, p.nodes[0].name),
			Remedy: "Apply this plan, and then run: " + p.commandFor(waiting),
		})
	}
	if p.ownHost == "" {
		return
	}
	request := "apply " + cmdline.Flag("target", p.ownHost)
	if p.In.Maintenance.Reboot != "" {
		request = "apply -reboot " + cmdline.Flag("target", p.ownHost)
	}
	p.AddUnmetGoal(cluster.Unmet{
		Code:   diag.MaintenanceRefused,
		About:  cluster.Goal{Value: "restart " + p.ownHost},
		Node:   p.ownHost,
		Reason: fmt.Sprintf("requeen itself runs on %s, so it could not bring that node back.", p.ownHost),
		Remedy: "Use a machine that is no node of the swarm, or another node, and there run: requeen " + request,
	})
}

// reportUnfinishedInstalls reports the failed installations that the plan does not repeat. They don't fail a repair.
func (p *Planner) reportUnfinishedInstalls() {
	unfinished := lists.Filter(p.Cluster.Drift.UnfinishedInstalls(), func(u cluster.Unmet) bool {
		return p.TargetFlagCoversNode(u.Node)
	})
	if p.isRepair() {
		p.warnOf(unfinished)
		return
	}
	for _, u := range unfinished {
		p.AddUnmetGoal(u)
	}
}

func (p *Planner) reportUnknownRebootNeeds() {
	if len(p.unknownNeed) == 0 {
		return
	}
	names, command := words.Some(p.unknownNeed), "requeen apply -reboot"
	for _, name := range p.unknownNeed {
		command += " " + cmdline.Flag("target", name)
	}
	p.AddUnmetGoal(cluster.Unmet{
		Code:  diag.RebootNeedUnknown,
		About: cluster.Goal{Value: "reboot " + names + " if required"},
		Reason: fmt.Sprintf("It is not known whether %s %s a reboot, because needs-restarting -r gives no answer there.",
			names, words.Plural(len(p.unknownNeed), "needs", "need")),
		Remedy: "Install dnf-plugins-core or yum-utils there. To reboot in any case: " + command,
	})
}

func (p *Planner) warnOfOtherEngines() {
	if !p.IsLimitedByTargetFlag() {
		p.warnOf(p.Cluster.Drift.EngineDifferences())
	}
}

func (p *Planner) warnOf(differences []cluster.Unmet) {
	for _, u := range differences {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: u.Code, Text: u.Reason, Remedy: u.Remedy})
	}
}

// isRepair reports whether the command recovers the swarm, restores data or brings hosts into the swarm. Bringing in
// hosts does not count while a node is in maintenance, since the command would succeed and leave that node drained.
func (p *Planner) isRepair() bool {
	begun := p.Cluster.Observed.NodeInMaintenance()
	repairs := func(s document.Step) bool {
		return s.RestoresData() || begun == nil && (s.BringsBack() || s.Kind == document.Join)
	}
	if p.In.HasRecovered || slices.ContainsFunc(p.Plan.Steps, repairs) {
		return true
	}
	if r := p.Plan.Recovery; r != nil {
		startsOtherNode := func(s document.Step) bool { return s.Kind.StartsEngine() && s.Node != begun.Name }
		return r.Rung != document.RungStart || begun == nil || slices.ContainsFunc(p.Plan.Steps, startsOtherNode)
	}
	return !p.Cluster.Quorum.IsSwarmUsable()
}

// hasOtherChanges reports whether the ordinary plan has steps that must come first.
func (p *Planner) hasOtherChanges() bool {
	return p.Plan.Recovery != nil || slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		return s.RestoresData() || s.BringsObjects() || s.Shapes() && !p.startsBegunNode(s)
	})
}

func (p *Planner) startsBegunNode(s document.Step) bool {
	begun := p.Cluster.Observed.NodeInMaintenance()
	return s.BringsBack() && begun != nil && s.Node == begun.Name && len(s.SetAside) == 0
}

func (p *Planner) goal() cluster.Goal {
	names := words.Some(lists.Map(p.nodes, func(n *node) string { return n.name }))
	switch {
	case !p.Cluster.Observed.UnfinishedMaintenance().IsZero():
		return cluster.Goal{Value: "finish the maintenance"}
	case slices.ContainsFunc(p.nodes, func(n *node) bool { return n.installs }):
		return cluster.Goal{Value: "install Docker " + p.declared.EngineVersion + " on " + names}
	}
	return cluster.Goal{Value: "reboot " + names}
}

func (p *Planner) refusal(reason, remedy string) cluster.Unmet {
	return cluster.Unmet{Code: diag.MaintenanceRefused, About: p.goal(), Reason: reason, Remedy: remedy}
}

// repeatCommand returns the command that repeats the request.
func (p *Planner) repeatCommand() string { return p.commandFor(p.Plan.Targets) }

// commandFor returns the command that makes the same request for the given targets.
func (p *Planner) commandFor(targets []string) string {
	command := "requeen apply"
	switch mode := p.In.Maintenance.Reboot; mode {
	case document.RebootAll:
		command += " -reboot"
	case document.RebootRequired, document.RebootCancel:
		command += " -reboot=" + string(mode)
	}
	for _, target := range targets {
		command += " " + cmdline.Flag("target", target)
	}
	return command
}

// refusals returns the reasons why no node may be taken down now.
func (p *Planner) refusals() []cluster.Unmet {
	if reason, remedy := p.findPlanObstacle(); reason != "" {
		return []cluster.Unmet{p.refusal(reason, remedy)}
	}
	var list []cluster.Unmet
	for _, n := range p.nodes {
		if reason, remedy := p.findNodeObstacle(n); reason != "" {
			u := p.refusal(reason, remedy)
			u.Node = n.name
			list = append(list, u)
		}
	}
	if len(list) > 0 {
		return list
	}
	if reason := p.findHealthProblem(); reason != "" {
		return []cluster.Unmet{p.refusal("A maintenance needs a healthy swarm. "+reason, "To see what to do: requeen status")}
	}
	p.forecast()
	for _, n := range p.nodes {
		list = append(list, n.refusals...)
	}
	return list
}

func (p *Planner) findPlanObstacle() (reason, remedy string) {
	begun := p.Cluster.Observed.NodeInMaintenance()
	switch {
	case p.hasOtherChanges():
		return "The plan's other changes come first.", "Apply this plan, and then run: " + p.repeatCommand()
	case !p.Cluster.Quorum.IsSwarmUsable():
		return "A maintenance needs a swarm that has a leader.", "Bring the swarm back, and then run: " + p.repeatCommand()
	case p.In.HasRecovered:
		return "This command has just finished a recovery.", "Check the applications, and then run: " + p.repeatCommand()
	case p.In.NoLock:
		return "Without the lock (-lock=false), two runs could restart two managers at once.", diag.Remedy(diag.LockNeeded)
	case p.IsAnotherRunActive():
		return "Another run is active on " + words.List(p.NodesWithOtherActiveRun) + ".", diag.Remedy(diag.RunInProgress)
	case slices.ContainsFunc(p.Plan.Unmet, func(u cluster.Unmet) bool { return u.Fails }):
		return "Another goal of this plan fails.", "Resolve that first, and then run: " + p.repeatCommand()
	case begun != nil && !p.TargetFlagCoversNode(begun.Name):
		return "The maintenance of " + begun.Name + " is not finished.", "To finish it: requeen apply"
	}
	return "", ""
}

func (p *Planner) findNodeObstacle(n *node) (reason, remedy string) {
	const leaveOut = " To leave it out, name the other nodes with -target."
	switch {
	case n.Host.Looked != state.Present && n.begun != nil:
		return n.name + " is in maintenance, and can't be reached. It may still be booting.",
			"Check the host's console. If the host is gone for good, replace the node. Once it answers: requeen apply"
	case n.Declared.Connection.None:
		return n.name + " has no connection.", "Give it one." + leaveOut
	case n.Host.Looked != state.Present:
		return n.name + " can't be reached.", "Check that SSH reaches it." + leaveOut
	case n.Entry == nil || n.Doubt != nil:
		return n.name + " is not known to be in the swarm.", "Let it join first." + leaveOut
	case !n.restarts():
		return "", ""
	case n.Host.HasUnfinishedInstall && !n.installs:
		return "The last installation of Docker on " + n.name + " has not succeeded, so Docker may not start after a reboot.",
			"To see how to complete it: requeen status"
	case n.Host.Storage == nil && n.begun == nil: // The record has the mounts of a node that was begun.
		return "Docker on " + n.name + " did not list its volumes and containers, so its mounts are not known.",
			"Check that Docker answers there." + leaveOut
	case !n.Fenceable():
		return "No systemd unit is known that runs Docker on " + n.name + ".", "Set engine { service } for that node."
	case n.Host.HasLiveRestore():
		return n.name + " has live-restore turned on, with which Docker does not start in a swarm.",
			diag.Remedy(diag.LiveRestore)
	case p.needsUnlock(n) && !p.keepsUnlockKey():
		return "The swarm is auto-locked, and no other manager could provide the unlock key while " + n.name +
				" restarts. If requeen were interrupted then, the key would be lost.",
			"Set cluster.unlock_key. To get the key, on a manager: docker swarm unlock-key -q"
	}
	return "", ""
}

// keepsUnlockKey reports whether the unlock key is known, and stays available while one manager is down.
func (p *Planner) keepsUnlockKey() bool {
	cfg := p.Cluster.Declared
	keepsQuorum := len(p.Cluster.Quorum.Voters) > 2
	isEscrowed := slices.ContainsFunc(cfg.Backups, func(b schema.Backup) bool { return b.KeyEscrow })
	return cfg.Cluster.UnlockKey.Known() || p.Cluster.Observed.Swarm.UnlockKeyKnown && (keepsQuorum || isEscrowed)
}

// findHealthProblem returns a sentence on why the swarm is not healthy enough, or "". Nothing keeps a node that has
// already restarted from coming back.
func (p *Planner) findHealthProblem() string {
	if !slices.ContainsFunc(p.nodes, (*node).restarts) {
		return ""
	}
	begun := p.Cluster.Observed.NodeInMaintenance()
	for _, entry := range p.Cluster.Observed.Swarm.Nodes {
		name, declared := entry.Hostname, p.Cluster.Membership.NodeByEntryID(entry.ID)
		if declared != nil {
			name = declared.Declared.Name
		}
		counts := entry.Votes() || declared != nil && p.TargetFlagCoversNode(name)
		if counts && entry.Ails() && (begun == nil || begun.NodeID != entry.ID) {
			return name + " is not ready."
		}
	}
	for _, f := range health.FindingsThatFailApply(p.InitialHealthFindings()) {
		isAwaited := begun != nil && slices.Contains(slices.Concat(begun.Services, begun.Containers), f.Name)
		if !isAwaited || f.Blame() == health.Data {
			return f.Subject() + " " + f.Text()
		}
	}
	return ""
}

// ReportMissingBackup reports that the maintenance can't begin, because its first backup can't be made.
func (p *Planner) ReportMissingBackup() {
	p.AddUnmetGoal(p.refusal("A maintenance starts with a backup, which this plan can't make in full.",
		"Resolve that first, and then run: "+p.repeatCommand()))
}

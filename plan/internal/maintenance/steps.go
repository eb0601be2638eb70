package maintenance

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// These timeouts limit the steps, including their waits.
const (
	enterTimeout  = 10 * time.Minute // A scheduled run on the node may have to end first.
	drainTimeout  = 5 * time.Minute
	startTimeout  = 5 * time.Minute // Docker may wait for the network and for disks after a boot.
	mountsTimeout = 2 * time.Minute
	verifyTimeout = 5 * time.Minute
)

// AddSteps adds the steps for all nodes, and their impact. CanBegin must have accepted the same input.
func (p *Planner) AddSteps() {
	p.forecast()
	for i, n := range p.nodes {
		p.add(p.preflightSteps(i)...)
		enter := p.enterStep(n)
		if i == 0 {
			enter.Notice = p.describeOrder()
		}
		p.add(enter)
		p.add(p.drainSteps(n)...)
		for j, restart := range p.restartSteps(n) {
			if p.add(restart); j == 0 {
				p.warnOfRestart(n, p.Plan.Steps[len(p.Plan.Steps)-1])
			}
			p.add(p.startSteps(n, restart.Maintenance.EngineVersion)...)
		}
		if !n.restarts() {
			p.add(p.startSteps(n, "")...)
		}
		p.add(p.returnSteps(n)...)
		p.add(p.verifySteps(n)...)
		p.add(leaveStep(n, i == len(p.nodes)-1 && !p.leavesRebootsPending()))
	}
	if len(p.nodes) == 0 {
		via := p.Cluster.Quorum.PreferredManager()
		cancel := leaveStep(&node{Node: via, name: via.Declared.Name}, true)
		cancel.Reason = "Cancels the reboots of " + words.Some(p.Cluster.Observed.PendingReboots()) + "."
		p.add(cancel)
	}
	p.warnOfSocketClients()
	p.reportImpact()
	p.reportLeftOut()
}

func (p *Planner) add(steps ...document.Step) {
	for _, s := range steps {
		p.AppendStep(s)
	}
}

// leavesRebootsPending reports whether an unfinished maintenance has reboots that this plan neither does nor cancels.
func (p *Planner) leavesRebootsPending() bool {
	return !p.cancelsReboots() && slices.ContainsFunc(p.Cluster.Observed.PendingReboots(), func(name string) bool {
		return !slices.ContainsFunc(p.nodes, func(n *node) bool { return n.name == name && n.reboots })
	})
}

// step returns a safe step of the node's maintenance.
func (n *node) step(kind document.Kind, timeout time.Duration, reason string) document.Step {
	return document.Step{Kind: kind, Node: n.name, NodeID: n.Entry.ID, Maintenance: &document.MaintenanceWork{},
		Risk: document.Safe, TimeoutSeconds: draft.Seconds(timeout), Reason: words.Sentence(reason)}
}

func (p *Planner) describeOrder() string {
	var sentences []string
	if len(p.nodes) > 1 {
		names := lists.Map(p.nodes, func(n *node) string { return n.name })
		sentences = append(sentences, "One node at a time, in this order: "+strings.Join(names, ", ")+".")
	}
	if slices.ContainsFunc(p.nodes, (*node).restarts) {
		sentences = append(sentences, "Idle containers protect volumes and images from a prune.")
	}
	if len(p.Cluster.Declared.Backups) == 0 {
		sentences = append(sentences, "No backup is made first, because none is declared.")
	}
	return strings.Join(sentences, " ")
}

// preflightSteps returns the preflight steps that precede the node with the given index. All nodes are checked before
// the first drain. A node that is already down does not wait for the checks of the others.
func (p *Planner) preflightSteps(index int) []document.Step {
	var checked []*node
	switch isDown := p.HasNodeDown(); {
	case index == 0 && isDown:
		checked = p.nodes[:1]
	case index == 0, index == 1 && isDown:
		checked = p.nodes[index:]
	}
	return lists.Map(lists.Filter(checked, (*node).restarts), p.preflightStep)
}

func (p *Planner) preflightStep(n *node) document.Step {
	reason := "Checks that " + n.name + " answers for its mounts, and that the configured commands can be started"
	if !n.installs || p.declared.Prepare == "" {
		return n.step(document.Preflight, hosts.NodeTimeout, reason)
	}
	s := n.step(document.Preflight, p.restartTimeout(), reason+". Runs maintenance.prepare there, and stops nothing")
	s.Command = p.declared.Prepare
	return s
}

func (p *Planner) restartTimeout() time.Duration {
	return cmp.Or(p.declared.Timeout, schema.DefaultMaintenanceTimeout)
}

func (p *Planner) enterStep(n *node) document.Step {
	s := n.step(document.EnterMaintenance, enterTimeout, fmt.Sprintf("Checks that the swarm is healthy, and records "+
		"the availability, mounts and services of %s, so that any machine can continue", n.name))
	if n.begun != nil {
		s.Reason = fmt.Sprintf("Continues the maintenance of %s, which an earlier run has begun.", n.name)
	}
	s.Maintenance.Paths = p.applicationPaths(n)
	return s
}

// applicationPaths returns the paths on a node below which services and containers may have files.
func (p *Planner) applicationPaths(n *node) []string {
	var mounts []state.DataMount
	for _, a := range p.Cluster.Observed.Swarm.Applications {
		mounts = append(mounts, a.Mounts...)
	}
	storage := cmp.Or(n.Host.Storage, &state.Storage{})
	for _, c := range storage.Containers {
		mounts = append(mounts, c.Mounts...)
	}
	paths := lists.Map(mounts, state.DataMount.Directory)
	for _, v := range storage.Volumes {
		paths = append(paths, v.Device)
		if isPlain := v.Driver == "local" && v.Type == "" && v.Device == ""; isPlain { // Docker mounts the others itself.
			paths = append(paths, v.Mountpoint)
		}
	}
	return lists.SortedUnique(lists.Filter(paths, func(p string) bool { return path.IsAbs(p) && !state.IsTemplate(p) }))
}

// drainSteps keep the services with their data, and then end the node's tasks.
func (p *Planner) drainSteps(n *node) (steps []document.Step) {
	if !p.drains(n) {
		return nil
	}
	for _, name := range n.tied {
		tie := n.step(document.TieService, hosts.NodeTimeout, fmt.Sprintf("Constrains %s to %s, so that it starts on no "+
			"node without its data. The constraint is removed once it runs there again", name, n.name))
		tie.Tie = &document.Tie{Service: name, Home: state.Home(n.Entry.ID)}
		steps = append(steps, tie)
	}
	drain := n.availabilityStep(n.Entry.Availability, state.AvailabilityDrain,
		"Drains "+n.name+", and waits until its tasks have ended")
	drain.Risk, drain.TimeoutSeconds = document.Interrupts, draft.Seconds(drainTimeout)
	drain.Maintenance.Unconstrained = lists.SortedUnique(n.unconstrained)
	return append(steps, drain)
}

func (n *node) availabilityStep(from, to, reason string) document.Step {
	s := n.step(document.UpdateNode, hosts.NodeTimeout, reason)
	s.Entry, s.OldNode, s.Change = n.Entry.ID, &document.NodeChange{Availability: from}, &document.NodeChange{Availability: to}
	return s
}

// restartSteps returns the steps that stop Docker on the node: the installation, the reboot, or both.
func (p *Planner) restartSteps(n *node) (steps []document.Step) {
	timeout := p.restartTimeout()
	if n.installs {
		install := n.step(document.Install, timeout, fmt.Sprintf("Installs Docker %s on %s, and restarts Docker. "+
			"The command continues if the connection is lost", p.declared.EngineVersion, n.name))
		install.Command = p.declared.Install
		install.Maintenance.EngineVersion, install.Maintenance.OldEngineVersion = p.declared.EngineVersion, n.EngineVersion()
		steps = append(steps, install)
	}
	if n.reboots {
		reboot := n.step(document.Reboot, timeout, fmt.Sprintf("Reboots %s, and waits up to %s for its new boot ID",
			n.name, words.Span(timeout)))
		reboot.Maintenance.BootID = n.Host.BootID
		steps = append(steps, reboot)
	}
	for i := range steps {
		steps[i].Risk, steps[i].Maintenance.NeedsDrain = document.Interrupts, !p.isSingleServer()
	}
	return steps
}

// startSteps bring the node back into the swarm. version is the Docker version that it must have, or "" for any.
func (p *Planner) startSteps(n *node, version string) []document.Step {
	start := n.step(document.Start, startTimeout, "Waits for Docker on "+n.name+", and starts it unless it starts by itself")
	start.Maintenance.EngineVersion = version
	if !p.needsUnlock(n) {
		return []document.Step{start}
	}
	return []document.Step{start, n.step(document.Unlock, hosts.UnlockTimeout, p.hosts.UnlockStepReason(n.name))}
}

// returnSteps let the node take tasks again once its mounts are back, and wait for its services.
func (p *Planner) returnSteps(n *node) []document.Step {
	steps := []document.Step{n.step(document.CheckMounts, mountsTimeout, "Waits until the disks and shares that "+
		"applications use on "+n.name+" are mounted again, and then starts its containers outside the swarm")}
	if wasDrained := p.drains(n) || n.isDrained(); wasDrained && n.availability != state.AvailabilityDrain {
		steps = append(steps, n.availabilityStep(state.AvailabilityDrain, n.availability,
			fmt.Sprintf("Gives %s the availability %s back", n.name, n.availability)))
	}
	if len(n.wait.Services)+len(n.wait.Containers) == 0 {
		return steps
	}
	limit := cmp.Or(cluster.RecoveryRules(p.Cluster.Declared).ServiceTimeout, schema.DefaultServiceTimeout)
	await := n.step(document.AwaitServices, limit, fmt.Sprintf("Waits up to %s for the applications that the restart "+
		"of %s has stopped or moved. If one does not run, no further node is touched", words.Span(limit), n.name))
	await.Await = &document.ServiceWait{Services: lists.SortedUnique(n.wait.Services), Containers: n.wait.Containers}
	return append(steps, await)
}

func (p *Planner) verifySteps(n *node) []document.Step {
	return lists.Map(p.declared.Verify, func(command string) document.Step {
		s := n.step(document.Check, verifyTimeout,
			"Runs a command of maintenance.verify. If it fails, no further node is touched")
		s.Command = command
		return s
	})
}

func leaveStep(n *node, isLast bool) document.Step {
	s := n.step(document.LeaveMaintenance, hosts.NodeTimeout,
		"Removes requeen's remaining constraints for "+n.name+", and records that the node is done")
	s.Maintenance.IsLast = isLast
	return s
}

// Summary returns the part of a plan's summary that describes its maintenance, or "" if it has none.
func Summary(plan *document.Plan) string {
	var parts []string
	nodesOf := func(kind document.Kind) []string {
		steps := lists.Filter(plan.Steps, func(s document.Step) bool { return s.Kind == kind })
		return lists.Map(steps, document.Step.Where)
	}
	installed, rebooted := nodesOf(document.Install), nodesOf(document.Reboot)
	restarted := slices.Concat(installed, rebooted)
	finished := lists.Filter(nodesOf(document.EnterMaintenance), func(name string) bool {
		return !slices.Contains(restarted, name)
	})
	if len(finished) > 0 {
		parts = append(parts, "finish the maintenance of "+words.Some(finished))
	}
	if len(installed) > 0 {
		install := lists.Find(plan.Steps, func(s document.Step) bool { return s.Kind == document.Install })
		parts = append(parts, "install Docker "+install.Maintenance.EngineVersion+" on "+words.Some(installed))
	}
	if len(rebooted) > 0 {
		parts = append(parts, "reboot "+words.Some(rebooted))
	}
	if len(parts) == 0 && len(nodesOf(document.LeaveMaintenance)) > 0 {
		return "cancel the remaining reboots"
	}
	return strings.Join(parts, ", ")
}

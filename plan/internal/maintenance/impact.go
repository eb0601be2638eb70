package maintenance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
)

// impact is what the maintenance of one node does to services and containers.
type impact struct {
	tied          []string // the services that are constrained to the node meanwhile
	unconstrained []string // see document.MaintenanceWork
	wait          document.ServiceWait
	// meanwhile holds the forecasts of the affected services while the node is down, and afterwards those once it is
	// back.
	meanwhile, afterwards []forecast.Result
	containers            []document.Forecast
	// givenUp holds the forecasts of the services that may start without their data, because -exclude names those.
	givenUp  []forecast.Result
	refusals []cluster.Unmet
}

// forecast finds the impact of each node. Every node is forecast from the observed swarm, because the services with
// data are back in their places after each one. The other services may have moved to any later node.
func (p *Planner) forecast() {
	var moved []forecast.Result
	for _, n := range p.nodes {
		n.impact = impact{}
		n.tied = p.findServicesToTie(n)
		down := slices.Concat(p.drainSteps(n), p.restartSteps(n))
		world := p.follow(down)
		n.meanwhile, n.containers = world.AffectedServiceResults(), world.ContainerForecasts()
		n.afterwards = p.follow(slices.Concat(down, p.startSteps(n, ""), p.returnSteps(n))).AffectedServiceResults()
		p.checkData(n)
		if n.restarts() {
			p.findAwaited(n, slices.Concat(n.meanwhile, moved))
		}
		p.addRecordedWait(n)
		moved = append(moved, lists.Filter(n.meanwhile, func(r forecast.Result) bool { return len(r.After) > 0 })...)
	}
}

func (p *Planner) follow(steps []document.Step) *forecast.World {
	return forecast.NewObservedWorld(p.Cluster).SimulateSteps(steps)
}

// findServicesToTie returns the services that could start on another node without their data if n were drained. It
// includes those that are tied to n already, since an earlier step of the plan may remove that constraint.
func (p *Planner) findServicesToTie(n *node) (names []string) {
	if !p.drains(n) {
		return nil
	}
	for _, r := range p.follow(p.drainSteps(n)).AffectedServiceResults() {
		mayStray := r.Outcome == document.WithoutData || r.Outcome == document.Waits && r.FitsOtherThanDataNode()
		canBeTied := r.NodeWithAllData != nil && r.NodeWithAllData.ID == n.Entry.ID &&
			!r.Service.NoPlacement && !r.Service.IsHalfUpdated()
		if mayStray && canBeTied || r.ConstrainedToNode.Is(n.Entry) {
			names = append(names, r.Name)
		}
	}
	return names
}

// checkData refuses the node's maintenance if a service would lose its data, or would stay down afterwards.
func (p *Planner) checkData(n *node) {
	for _, r := range n.afterwards {
		losesData := r.Outcome == document.WithoutData || r.MayLoseContainerWrites
		isExcluded := len(r.Data) > 0 && !slices.ContainsFunc(r.Data, func(id string) bool {
			return !state.AnyPatternMatchesID(p.In.Exclude, id)
		})
		ranBefore := p.InitialServiceHealth(r.Name).Running > 0
		refusal := p.refusal(fmt.Sprintf("If %s restarts, %s %s", n.name, r.Name, r.Text), "")
		switch {
		case losesData && isExcluded:
			n.givenUp = append(n.givenUp, r)
			continue
		case losesData:
			refusal.Remedy = p.dataRemedy(r)
		case ranBefore && r.Outcome.IsTrouble() && len(r.After) == 0:
			refusal.Remedy = cmp.Or(r.Remedy, "Make sure that "+r.Name+" can start on "+n.name+
				` again. If the node is paused, declare availability = "active" and run: requeen apply`)
		default:
			continue
		}
		refusal.Node = n.name
		n.refusals = append(n.refusals, refusal)
	}
}

func (p *Planner) dataRemedy(r forecast.Result) string {
	var remedy string
	switch {
	case r.Outcome != document.WithoutData:
		return "Save those files with docker cp, and restart the service first."
	case r.HasContainerBoundData:
		remedy = "Move its data into a named volume first."
	case r.Service.IsHalfUpdated():
		remedy = "Its update is paused, and a constraint by requeen would resume that. Finish it, or roll it back."
	default:
		remedy = "requeen can't keep its tasks for their nodes. Give it a placement constraint, " +
			"or set max_replicas_per_node so that no other node can take a replica."
	}
	command := strings.Replace(p.repeatCommand(), "apply", "plan", 1)
	return remedy + " To go on without the data: " + command + " " + cmdline.Exclude(r.Data...)
}

// findAwaited selects the services and containers that must run again after the node's restart, given the services
// that may have tasks there. Those that are already down are not waited for.
func (p *Planner) findAwaited(n *node, affected []forecast.Result) {
	for _, r := range affected {
		if len(r.Service.Mounts) > 0 && !slices.Contains(n.tied, r.Name) {
			n.unconstrained = lists.AppendIfAbsent(n.unconstrained, r.Name)
		}
		if f := p.InitialServiceHealth(r.Name); f.Running > 0 && f.State != health.Crashes && !r.Service.IsJob() {
			n.wait.Services = lists.AppendIfAbsent(n.wait.Services, r.Name)
		}
	}
	for _, c := range cmp.Or(n.Host.Storage, &state.Storage{}).Containers {
		if c.IsStandalone() && c.Running && !c.Temporary && !c.Restarting {
			n.wait.Containers = append(n.wait.Containers,
				document.ContainerAt{Name: c.Name, Node: n.name, Unhealthy: c.Unhealthy})
		}
	}
}

// addRecordedWait adds the services and containers that ran before an earlier run began the node's maintenance.
func (p *Planner) addRecordedWait(n *node) {
	if n.begun == nil {
		return
	}
	exists := func(name string) bool { return p.Cluster.Observed.Swarm.Application(name) != nil }
	n.wait.Services = lists.AppendIfAbsent(n.wait.Services, lists.Filter(n.begun.Services, exists)...)
	for _, name := range n.begun.Containers {
		isRemoved := n.Host.Storage != nil && n.Host.Storage.Container(name) == nil
		isAwaited := slices.ContainsFunc(n.wait.Containers, func(c document.ContainerAt) bool { return c.Name == name })
		if !isRemoved && !isAwaited {
			n.wait.Containers = append(n.wait.Containers, document.ContainerAt{Name: name, Node: n.name})
		}
	}
}

// reportImpact records in the plan what the whole maintenance does to each service and container.
func (p *Planner) reportImpact() {
	var list []document.Forecast
	for _, a := range p.Cluster.Observed.Swarm.Applications {
		if f := p.impactOn(a.Name); f.Outcome != "" {
			list = append(list, f)
		} else {
			p.Plan.Untouched++
		}
	}
	for _, n := range p.nodes {
		for _, f := range n.containers {
			f.IsDownMeanwhile, f.Text = true, "is down while "+n.name+" restarts."
			if slices.Contains(p.socketContainers(n), f.Name) {
				f.Text += " " + mayLoseSocket
			}
			list = append(list, f)
		}
	}
	p.Plan.Applications = forecast.SortWorstOutcomeFirst(list)
	slices.SortStableFunc(p.Plan.Applications, func(a, b document.Forecast) int { return severity(b) - severity(a) })
}

func severity(f document.Forecast) int {
	switch {
	case f.Outcome.IsTrouble():
		return 2
	case f.IsDownMeanwhile:
		return 1
	}
	return 0
}

// impactOn combines the forecasts of all nodes for one service. The outcome is "" if the service is not affected.
func (p *Planner) impactOn(service string) (f document.Forecast) {
	var downWith []string
	isIt := func(r forecast.Result) bool { return r.Name == service }
	isInterrupted, isForced := false, false
	for _, n := range p.nodes {
		meanwhile, afterwards := lists.Find(n.meanwhile, isIt), lists.Find(n.afterwards, isIt)
		isForced = isForced || afterwards.IsForced
		if !f.Outcome.IsTrouble() && afterwards.Outcome != "" && (f.Outcome == "" || afterwards.Outcome != document.Starts) {
			f = afterwards.Forecast
		}
		switch {
		case meanwhile.Name == "":
		case len(meanwhile.After) == 0 || p.isSingleServer():
			downWith = append(downWith, n.name)
		case !staysAvailable(meanwhile):
			isInterrupted = true
		}
	}
	f.IsForced = isForced
	if f.Outcome != document.Restarts {
		return f
	}
	usesSocket := slices.Contains(p.socketServices(), service)
	switch {
	case len(downWith) > 0:
		f.IsDownMeanwhile, f.Text = true, "is down while "+words.List(downWith)+" restarts."
	case isInterrupted:
		f.Text = "is down for a moment, while it moves to another node."
	case usesSocket:
		f.Text = "is restarted on one node at a time."
	default:
		f.Text = "stays available: only the replicas of one node stop at a time."
	}
	if usesSocket {
		f.Text += " " + mayLoseSocket
	}
	if isForced {
		f.Text += " If its restart policy starts no next task, requeen replaces all its tasks."
	}
	return f
}

// staysAvailable reports whether a service has a replica on another node whenever one node is drained. If only one
// other node fits, all replicas gather there, and stop together when that node's turn comes.
func staysAvailable(r forecast.Result) bool {
	isOnePerNode := r.Service.Mode == state.ModeGlobal || r.Service.MaxPerNode == 1 || len(r.Service.HostPorts) > 0
	return len(r.Before) > 1 && (isOnePerNode || len(r.After) > 1)
}

// warnOfRestart adds the warnings and approvals for the step that first stops Docker on a node.
func (p *Planner) warnOfRestart(n *node, step document.Step) {
	if m := step.Margin; m.Spare < 0 {
		p.AddHazard(diag.MaintenanceLosesQuorum, step.ID, n.name,
			"The swarm has no quorum while %s restarts, because it has only %s",
			n.name, words.Count(m.Managers, "manager", "managers"))
	}
	if n.installs && state.CompareEngines(p.declared.EngineVersion, n.EngineVersion()) < 0 {
		p.AddHazard(diag.EngineDowngrade, step.ID, n.name, "%s goes back from Docker %s to %s",
			n.name, n.EngineVersion(), p.declared.EngineVersion)
	}
	for _, r := range n.givenUp {
		p.Plan.Steps[step.ID-1].Risk = document.Destructive
		p.Plan.GivenUp = append(p.Plan.GivenUp, r.Data...)
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.DataLeftBehind, Step: step.ID,
			Text: r.Name + " " + r.Text, Remedy: "If it is to start empty, approve this code."})
	}
	p.warnOfContainersThatStayDown(n, step)
}

// warnOfContainersThatStayDown warns of the containers that nothing starts again. The impact names all others.
func (p *Planner) warnOfContainersThatStayDown(n *node, step document.Step) {
	if n.Host.Service.NoClient {
		p.hosts.WarnOfStandaloneContainers(step.ID, n.Node, n.Entry.RunningTasks)
	}
	var names []string
	for _, c := range cmp.Or(n.Host.Storage, &state.Storage{}).Containers {
		if c.Temporary && c.Running {
			names = append(names, c.Name)
		}
	}
	if len(names) > 0 {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code: diag.TasksOnManager, Step: step.ID, Node: n.name,
			Text: fmt.Sprintf("When %s restarts, %s %s for good. Docker removes a container that was run with --rm, "+
				"and no backup has it.", n.name, words.List(names), words.Plural(len(names), "stops", "stop")),
			Remedy: "Wait until such a container has finished, or create it again without --rm.",
		})
	}
}

// WarnOfSplitOverlays warns if the plan installs, or joins a host with, a Docker version that can't share encrypted
// overlay networks with the version of another node.
func WarnOfSplitOverlays(p *draft.Draft) {
	var arriving, present []string
	for _, entry := range cmp.Or(p.Cluster.Observed.Swarm, &state.Swarm{}).Nodes {
		if !entry.Down() && entry.EngineVersion != "" {
			present = append(present, state.PlainEngineVersion(entry.EngineVersion))
		}
	}
	for _, s := range p.Plan.Steps {
		switch s.Kind {
		case document.Install:
			if s.Maintenance.NeedsDrain { // A single server shares nothing.
				arriving = append(arriving, s.Maintenance.EngineVersion)
			}
		case document.Init, document.Join:
			if version := p.Cluster.Membership.Node(s.Node).EngineVersion(); version != "" {
				arriving, present = append(arriving, version), append(present, version)
			}
		}
	}
	for _, version := range lists.SortedUnique(arriving) {
		others := lists.Filter(lists.SortedUnique(present), func(other string) bool {
			return !state.CanShareEncryptedOverlays(version, other)
		})
		if len(others) > 0 {
			p.AddHazard(diag.OverlayVersions, 0, "", "Nodes with Docker %s can't exchange traffic on encrypted overlay "+
				"networks with nodes that run %s", version, words.List(others))
			return
		}
	}
}

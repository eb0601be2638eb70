package shape

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// Forecast writes into the plan what its steps do to the applications. A recovery that makes a cluster has done so itself.
func (p *Planner) Forecast() {
	isStage := p.Plan.Move != nil && p.Plan.Move.Stage != ""
	if isStage || p.Plan.Recovery.MakesCluster() || len(p.Plan.Steps) == 0 && !p.isShaped {
		return
	}
	p.World = forecast.Observed(p.Cluster).Follow(p.Plan.Steps)
	p.results = p.World.Results()
	changesNodes := p.Shapes() || p.Plan.Recovery != nil || p.IsRefused()
	list := slices.Concat(p.restraints.refused, p.World.Containers())
	for _, r := range p.results {
		isRefused := slices.ContainsFunc(p.restraints.refused, func(f document.Forecast) bool { return f.Name == r.Name })
		// A global service may be meant for nodes that the swarm does not have.
		isDormant := r.Outcome == document.NoNode && r.Service.Mode == state.ModeGlobal && len(r.Before)+len(r.Data) == 0
		switch {
		case isRefused:
		case r.Outcome != "" && (r.IsChanged || changesNodes && !isDormant), r.Outcome == document.WithoutData && p.judgesPlacement():
			r.Remedy = cmp.Or(r.Remedy, p.otherWay(r))
			list = append(list, r.Forecast)
			p.raiseRisk(r)
		case changesNodes:
			p.Plan.Untouched++
		}
		if (r.Outcome.IsTrouble() || r.IsLeftBehind) && p.judgesPlacement() && p.isWaived(r) {
			p.Plan.GivenUp = append(p.Plan.GivenUp, r.Data...)
		}
		if p.judgesPlacement() && !isRefused {
			p.staysDown(r)
			p.staysWithoutData(r)
		}
	}
	p.Plan.Applications = forecast.Sorted(list)
}

// raiseRisk marks the step that leaves a service without a node. One that parts it from its data needs an approval.
func (p *Planner) raiseRisk(r forecast.Result) {
	if !r.IsChanged || !r.Outcome.IsTrouble() && !r.LosesWrites || r.Step == 0 {
		return
	}
	step := &p.Plan.Steps[r.Step-1]
	switch {
	case !step.Shapes() && !step.OfRecovery(): // a restore has its own approvals
	case r.LosesWrites && r.Outcome != document.WithoutData:
		step.Risk = document.Destructive
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.DataLeftBehind, Step: r.Step,
			Text: r.Name + " " + r.Text, Remedy: "Save those files with docker cp, and then approve this code."})
	case r.Outcome == document.WithoutData:
		step.Risk, p.Plan.GivenUp = document.Destructive, append(p.Plan.GivenUp, r.Data...)
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.DataLeftBehind, Step: r.Step, Text: r.Name + " " + r.Text, Remedy: "If it is to start empty, approve this code."})
	case step.Risk == document.Safe:
		step.Risk = document.Interrupts
	}
}

// otherWay returns how a service that is down can run again, "" where its outcome says that.
func (p *Planner) otherWay(r forecast.Result) string {
	switch {
	case r.Outcome != document.Waits && r.Outcome != document.NoNode || len(r.Homes) == 0:
		return ""
	case r.Homes[0].IsLost():
		return p.lostDataRemedy(r)
	case r.Outcome == document.Waits && isMovable(r) && !slices.Contains(p.restraints.postponed, r.Homes[0].Name):
		text := fmt.Sprintf("To move it with its data instead, write takes = [%s] into another node's block.", strings.Join(words.Quoted(r.Takes()), ", "))
		if r.Tie != "" {
			text += " A deployment takes requeen's constraint away, and the service then starts empty."
		}
		return text
	}
	return ""
}

// lostDataRemedy says how a service gets the data back that were on a lost node.
func (p *Planner) lostDataRemedy(r forecast.Result) string {
	home := r.Homes[0]
	heir := p.World.Successor(home)
	startsElsewhere := len(r.Strays) > 0 &&
		!slices.ContainsFunc(r.Strays, func(n *forecast.Node) bool { return n.Declared == heir })
	switch pins := placement.Pins(r.Service.Constraints); {
	case heir == nil:
		return fmt.Sprintf("Bring %s back. If it is gone for good, remove its block, and write replaces = [%[1]q] into the block of the node that takes its place.", home.Name)
	case startsElsewhere && len(pins) > 0: // a restore on the heir would not reach the service
		return "To tie it to the node of its data, on a manager: " +
			health.TieCommand(p.Cluster.Observed, r.Service, &home.SwarmNode)
	case r.Outcome == document.NoNode && heir.Entry != nil && len(placement.Unfulfilled(heir.Entry, pins)) > 0:
		return health.Repin(p.Cluster.Observed, r.Name, placement.Unfulfilled(heir.Entry, pins), heir.Entry)
	case r.Outcome == document.NoNode:
		text := fmt.Sprintf("Give %s, which takes the place of %s, the labels and the role that the service needs. ",
			heir.Declared.Name, home.Name)
		return strings.TrimSpace(text + p.Cluster.Drift.NeededLabelAdvice(heir, r.Service.Constraints))
	case r.Backup == "":
		return "To start it empty: " + withoutData(r)
	}
	return fmt.Sprintf("To restore the data on %s: requeen apply -restore=%s -only=%s", heir.Declared.Name, r.Backup, words.Argument(strings.Join(r.Copies, ",")))
}

// withoutData returns the command that plans an empty start.
func withoutData(results ...forecast.Result) string {
	var ids []string
	for _, r := range results {
		ids = lists.AppendNew(ids, r.Data...)
	}
	return "requeen plan -exclude=" + words.Argument(strings.Join(ids, ","))
}

// staysDown adds an unmet goal for a service that requeen keeps for a node which is not declared to be drained, and for
// one that does not start on the successor of its lost node.
func (p *Planner) staysDown(r forecast.Result) {
	if r.Outcome != document.Waits && r.Outcome != document.NoNode {
		return
	}
	isAsDeclared := r.Keeper != nil && !r.Keeper.Down() && r.Keeper.Declared != nil && r.Keeper.Declared.Declared.Availability != ""
	isAsDeclared = isAsDeclared || r.Keeper != nil && slices.Contains(p.restraints.postponed, r.Keeper.Name)
	hasHeir := len(r.Homes) > 0 && r.Homes[0].IsLost() && p.World.Successor(r.Homes[0]) != nil
	isExplained := slices.ContainsFunc(p.Plan.Unmet, func(u cluster.Unmet) bool { return u.Fails && u.About.Aspect == cluster.InSwarm })
	fails := hasHeir || r.IsOrphaned() && p.Shapes()
	if isAsDeclared || r.Tie == "" && !fails || isExplained {
		return
	}
	u := cluster.Unmet{Code: diag.ServiceWaits, About: cluster.Goal{Subject: r.Name, Value: "run " + r.Name}, Reason: r.Name + " " + r.Text, Remedy: p.otherWay(r), Fails: fails}
	if r.Keeper != nil && !r.Keeper.Down() {
		u.Remedy = fmt.Sprintf("Let %s take tasks again. On a manager: docker node update --availability active %s", r.Keeper.Name, p.Cluster.Membership.NodeArgument(&r.Keeper.SwarmNode))
		if r.Keeper.Declared != nil {
			u.Remedy = health.Activation(r.Keeper.Name)
		}
	}
	u.Remedy = cmp.Or(u.Remedy, diag.Remedy(diag.ServiceWaits))
	p.Plan.Unmet = slices.Insert(p.Plan.Unmet, len(p.Plan.Unmet)-len(p.Differs), u.Worded())
}

// staysWithoutData adds an unmet goal for a service that runs without its data already.
func (p *Planner) staysWithoutData(r forecast.Result) {
	if r.Outcome != document.WithoutData || r.IsChanged || p.isWaived(r) || p.Finding(r.Name).State != health.WithoutData {
		return
	}
	u := cluster.Unmet{Code: diag.DataLeftBehind, About: cluster.Goal{Value: "run " + r.Name + " with its data"}, Reason: r.Name + " " + r.Text, Remedy: r.Remedy, Fails: true}
	p.Plan.Unmet = slices.Insert(p.Plan.Unmet, len(p.Plan.Unmet)-len(p.Differs), u.Worded())
}

// Restraints keep the changes of nodes from parting a service from its data. Build finds them in the forecast of a
// plan, and plans again with them.
type Restraints struct {
	ties map[string]tie // by the name of the service
	// postponed are the nodes that stay as they are until a declared move has taken their data away.
	postponed []string
	// refusals say why no node is changed at all, and refused is what the changes would have done.
	refusals []cluster.Unmet
	refused  []document.Forecast
}

// tie is a step that ties a service, or unties it.
type tie struct {
	home   state.Home
	reason string
}

// Restrain returns the restraints that the plan still needs, with those that it has. isNew reports whether there are more now.
func (p *Planner) Restrain() (next Restraints, isNew bool) {
	next = Restraints{ties: maps.Clone(p.restraints.ties), postponed: slices.Clone(p.restraints.postponed)}
	if !p.judgesPlacement() || p.World == nil || p.shapeWaits().Reason != "" {
		return next, false
	}
	if next.ties == nil {
		next.ties = map[string]tie{}
	}
	var refused []forecast.Result
	awaitsReplaces := func(r forecast.Result) bool { return r.IsOrphaned() && !p.isWaived(r) && p.joiningHeir(r) != nil }
	for _, r := range p.results {
		_, wasTried := p.restraints.ties[r.Name]
		canBeTied := !wasTried && r.Keeper != nil && !r.Keeper.Down() && !r.Service.NoPlacement && !r.Service.IsHalfUpdated()
		isParted := r.Outcome == document.WithoutData && r.IsChanged
		mayStrayLater := r.Outcome == document.Waits && r.IsChanged && r.FitsElsewhere()
		switch {
		case !r.Outcome.IsTrouble() && !r.IsLeftBehind || p.isInOtherHands(r):
		case p.isWaived(r):
			if r.Tie != "" && !wasTried {
				next.ties[r.Name] = tie{reason: fmt.Sprintf("Lets %s start on any node that its own constraints allow.", r.Name)}
			}
		case r.IsChanged && p.isTaken(r):
			next.postponed = lists.AppendNew(next.postponed, r.Homes[0].Name)
		case canBeTied && (isParted || mayStrayLater || r.Tie != "" && !r.Tie.Is(&r.Keeper.SwarmNode)):
			next.ties[r.Name] = tie{r.Keeper.Home(), fmt.Sprintf("Ties %s to %s, so that it starts on no node without %s. The constraint goes once it runs there again.",
				r.Name, r.Keeper.Name, words.Some(r.Data))}
		case isParted && !r.IsGivenUp(), r.IsLeftBehind, awaitsReplaces(r):
			refused = append(refused, r)
		}
	}
	refused = append(refused, lists.Filter(p.World.LostContainers(), awaitsReplaces)...)
	if len(next.postponed) > len(p.restraints.postponed) { // the other restraints may be for the postponed changes
		return Restraints{postponed: next.postponed}, true
	}
	if next.refusals = p.refusals(refused); len(next.refusals) > 0 {
		for _, r := range refused {
			r.Refused = true
			next.refused = append(next.refused, r.Forecast)
		}
		return next, true
	}
	return next, len(next.ties) > len(p.restraints.ties)
}

// judgesPlacement reports whether the plan answers for where the services run. A partial one does so only if it changes a node.
func (p *Planner) judgesPlacement() bool {
	return p.isShaped && (!p.Partial() || p.Shapes() || p.IsRefused())
}

// isInOtherHands reports whether a run at work or an interrupted restore decides where a service starts.
func (p *Planner) isInOtherHands(r forecast.Result) bool {
	s := p.Cluster.Observed.Swarm.Service(r.Name)
	return !r.IsChanged && (cluster.ActiveLock(p.Cluster.Observed) != nil || s != nil && (s.Waits != "" || s.Scale != "" && !s.ScaledBack))
}

// isWaived reports whether a service has nothing to lose, or -exclude names all its data.
func (p *Planner) isWaived(r forecast.Result) bool {
	if len(r.Data) == 0 {
		return !r.HasData
	}
	return p.excludesAll(r.Data, r.Homes[0].Name) || len(r.Copies) > 0 && p.excludesAll(r.Copies, r.Homes[0].Name)
}

func (p *Planner) excludesAll(ids []string, node string) bool {
	return !slices.ContainsFunc(ids, func(id string) bool {
		return !state.NamedBy(p.In.Exclude, id) && !state.NamedBy(p.In.Exclude, id+"@"+node)
	})
}

// isTaken reports whether a declared move takes a service away from the node with its data, which is still to be changed.
func (p *Planner) isTaken(r forecast.Result) bool {
	if !isMovable(r) || r.Homes[0].Declared == nil || slices.Contains(p.restraints.postponed, r.Homes[0].Name) {
		return false
	}
	return slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
		takes := slices.Contains(n.Declared.Takes, r.Name) || slices.Contains(n.Declared.Takes, r.Application)
		return takes && n != r.Homes[0].Declared && (n.Entry == nil || !n.Entry.Down())
	})
}

// isMovable reports whether takes can move a service: all its data are on one living node.
func isMovable(r forecast.Result) bool {
	isOnOneNode := len(r.Homes) == 1 && !slices.ContainsFunc(r.Before, func(name string) bool { return name != r.Homes[0].Name })
	return r.Service.Mode == state.ModeReplicated && isOnOneNode && !r.Homes[0].IsLost()
}

// WithPostponed returns a configuration that declares the postponed nodes as they are. They get their new labels at once,
// since data may move to them as well.
func (r Restraints) WithPostponed(cfg *schema.Config, st *state.State) *schema.Config {
	if len(r.postponed) == 0 {
		return cfg
	}
	now, next := cluster.Join(cfg, st), *cfg
	next.Nodes = lists.Map(cfg.Nodes, func(d schema.Node) schema.Node {
		if n := now.Membership.Node(d.Name); slices.Contains(r.postponed, d.Name) {
			d.Role, d.Availability, d.Address = n.Entry.Role, "", cmp.Or(n.OtherAddress(), d.Address)
			if d.Labels = maps.Clone(d.Labels); d.Labels != nil {
				maps.Copy(d.Labels, cluster.Unmarked(n.Entry.Labels))
			}
		}
		return d
	})
	return &next
}

// AnnouncePostponed says which nodes are changed only after the cut-over.
func (p *Planner) AnnouncePostponed() {
	if len(p.restraints.postponed) == 0 {
		return
	}
	text := fmt.Sprintf("The changes of %s wait until the data there have moved.", words.Some(p.restraints.postponed))
	if m := p.Plan.Move; m != nil {
		m.Ahead = text + " " + m.Ahead
		return
	}
	p.Unmet(refusalToPart("change "+words.Some(p.restraints.postponed), text, "To move them: requeen apply -cut-over"))
}

// tieServices plans the ties, before any node changes.
func (s *shaping) tieServices() {
	for _, name := range slices.Sorted(maps.Keys(s.restraints.ties)) {
		if t, via := s.restraints.ties[name], s.Cluster.Quorum.PreferredManager(); via != nil {
			s.on(via, document.Step{Kind: document.TieService, Risk: document.Safe, TimeoutSeconds: draft.Seconds(hosts.NodeTimeout), Tie: &document.Tie{Service: name, Home: t.home}}, "%s", t.reason)
		}
	}
}

// awaitServices plans the wait for the services that the changes of nodes restart or start. They lose their ties then.
func (s *shaping) awaitServices() {
	via := s.throughAtEnd()
	if via == nil || !s.Shapes() {
		return
	}
	var names []string
	for _, r := range forecast.Observed(s.Cluster).Follow(s.Plan.Steps).Changes() {
		isByShape := r.Step > 0 && s.Plan.Steps[r.Step-1].Shapes() && s.Plan.Steps[r.Step-1].Kind != document.Rebalance
		keepsRunning := r.Service.Mode == state.ModeGlobal && slices.ContainsFunc(r.Before, func(name string) bool { return slices.Contains(r.After, name) })
		isAwaited := slices.ContainsFunc(s.Plan.Steps, func(step document.Step) bool {
			return step.Await != nil && slices.Contains(step.Await.Services, r.Name)
		})
		wasBroken := len(r.Before) > 0 && s.Finding(r.Name).Running == 0
		isStarted := isByShape && !keepsRunning && !isAwaited && !wasBroken && !r.Service.IsJob() && !r.Service.Finished
		if len(r.After) > 0 && r.Outcome != document.NoNode && (r.Tie != "" || isStarted) {
			names = append(names, r.Name)
		}
	}
	if limit := cmp.Or(cluster.RecoveryRules(s.Cluster.Declared).ServiceTimeout, schema.DefaultServiceTimeout); len(names) > 0 {
		s.on(via, document.Step{Kind: document.AwaitServices, Risk: document.Safe, TimeoutSeconds: draft.Seconds(limit), Await: &document.ServiceWait{Services: names}},
			"Waits up to %s for %s. The run fails if one does not run, and says why", words.Span(limit), words.Some(names))
	}
}

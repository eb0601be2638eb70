package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/forecast"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/newhost"
	"github.com/requeen/requeen/plan/internal/restore"
)

// moveTimeout stands in the steps of a cut-over. The steps of its stages have their own.
const moveTimeout = 12 * time.Hour

// aheadMove returns the move for which the plan makes a backup, or nil.
func (p *planner) aheadMove() *cluster.Move {
	if !p.in.Move.Ahead || p.partial() || p.in.Restore != "" || p.in.NoLock {
		return nil
	}
	return p.cluster.DeclaredMove()
}

// announceMove says that the plan's backup is copied ahead afterwards. m may be nil.
func (p *planner) announceMove(m *cluster.Move) {
	if m == nil {
		return
	}
	if m.Block == "" {
		p.refuseMove(m, noMoveBlock, addMoveBlock)
	}
	if !p.markAhead(m.Block) {
		return
	}
	to := words.Some(m.Targets())
	text := fmt.Sprintf("Then the same apply copies the data and images of %s ahead to %s, and starts nothing there.", subjectOf(&m.Move), to)
	if !p.cluster.Declared.Backup(m.Block).Incremental {
		text = fmt.Sprintf("Then the same apply loads the images of %s on %s. Data are copied ahead only from a backup with incremental = true.", subjectOf(&m.Move), to)
	}
	p.plan.Move = &Move{From: m.Origins(), To: m.Targets(), Ahead: text + " To move: requeen apply -cut-over"}
}

// markAhead reports whether the plan makes a backup of a block, and has that store what a copy ahead needs.
func (p *planner) markAhead(block string) (isMade bool) {
	for _, s := range p.plan.Steps {
		if s.Backup == block && s.Kind == ArchiveData {
			s.Data.Ahead = true
		}
		isMade = isMade || s.Backup == block && s.Kind == Verify
	}
	return isMade
}

// subjectOf names what moves.
func subjectOf(m *state.Move) string {
	return cmp.Or(words.Some(m.Applications), words.Some(m.Origins()))
}

func (p *planner) refuseMove(m *cluster.Move, reason, remedy string) {
	p.unmet(Unmet{Code: diag.MoveUnfit, About: cluster.Goal{Value: "move " + subjectOf(&m.Move) + " to " + words.Some(m.Targets())}, Reason: words.Sentence(reason), Remedy: remedy})
}

// cutOver plans a cut-over, or the rest of an interrupted one.
func (p *planner) cutOver() {
	goal := cluster.Goal{Value: "cut over to the new side"}
	if swarm := p.cluster.Observed.Swarm; swarm != nil && swarm.Move.IsOpen() {
		p.continueCutOver(swarm.Move)
		return
	}
	m := p.cluster.DeclaredMove()
	switch inTheWay := p.cluster.MoveInTheWay(); {
	case inTheWay != nil:
		p.unmet(*inTheWay)
	case !p.cluster.Usable() && p.cluster.Declared.DeclaresMove():
		p.unmet(Unmet{Code: diag.NotHealthy, About: goal, Reason: "A move needs the old swarm. " + p.cluster.Condition.Reason,
			Remedy: "Bring it back first. If the old hosts are lost, remove their blocks and recover: requeen apply"})
	case m == nil:
		p.unmet(Unmet{Code: diag.MoveUnfit, About: goal, Reason: "Nothing is to move: no node replaces one that still runs, and every application is on the node that takes it." + p.unknownTaken(),
			Remedy: `Write replaces = ["OLD"] into the block of the new node, or takes = ["APPLICATION"]. If the move is done, remove the block of the old node.`})
	default:
		if p.checkMove(m); len(p.plan.Unmet) == 0 {
			p.cutOverSteps(&m.Move, state.MoveStopping)
			p.moveHazards(m)
			p.warnOfAdaptations(m)
		}
	}
}

// unknownTaken returns a sentence about the names in takes that no application has, or "".
func (p *planner) unknownTaken() string {
	known := p.cluster.ApplicationNames()
	for _, n := range p.cluster.Declared.Nodes {
		if unknown := lists.Filter(n.Takes, func(name string) bool { return !slices.Contains(known, name) && p.cluster.Application(name) == nil }); len(unknown) > 0 {
			return fmt.Sprintf(" There is no application %s, only %s.", words.List(unknown), words.Few(known, restore.MostApplications))
		}
	}
	return ""
}

func (p *planner) continueCutOver(m *state.Move) {
	from := m.Phase
	if from == state.MoveStopping || from == state.MoveReturning {
		from = state.MoveStopping
		p.moveStep(GoBack, m.Origins(), Interrupts, "A cut-over was interrupted. Starts the applications on %s again, so that it can begin anew", words.Some(m.Origins()))
	}
	switch next := words.Some(m.Targets()); {
	case from == state.MoveStopping && m.HasStarted:
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.MoveLoses, Text: "What was written on " + next + " since the cut-over does not come back, and is moved aside there.",
			Remedy: "Copy what you need from the volumes there, then approve this code."})
	case from == state.MoveStarting && m.LacksData:
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.MoveLoses, Text: "The last run has reported data that " + next + " did not get. This plan does not bring them.",
			Remedy: "If you can do without them, approve this code. To return to the old side: requeen abandon"})
	}
	p.cutOverSteps(m, from)
	p.plan.Move.Continues = m.ID
}

func (p *planner) cutOverSteps(m *state.Move, from state.MovePhase) {
	old, next := words.Some(m.Origins()), words.Some(m.Targets())
	p.plan.Move = &Move{From: m.Origins(), To: m.Targets()}
	p.plan.Expires, p.plan.Applications = p.plan.PlannedAt.Add(document.Expiry), forecast.Move(p.cluster, m, p.in.Move.Arriving)
	joins, starts, retires := "", fmt.Sprintf("Restores what has changed on %s, and starts the applications there", next), "Makes a backup"
	switch {
	case m.Whole:
		starts = fmt.Sprintf("Recovers the swarm on %s, and transfers only what has changed since the copy", next)
		retires = fmt.Sprintf("Removes the schedule from %s. Makes the first backup of %s, and installs the schedule there", old, next)
	case m.ReplacesNodes():
		joins = fmt.Sprintf("Lets %s join the swarm without tasks. ", next)
		retires = fmt.Sprintf("Takes %s out of the swarm. Makes a backup, and moves the schedule if it was there", old)
	}
	if from == state.MoveStopping {
		p.moveStep(CatchUp, m.Targets(), Safe, "Makes a backup, copies what has changed to %s, and checks that it can be restored there. The applications run on", next)
		p.moveStep(StopOld, m.Origins(), Interrupts, "%sStops %s, so that none starts again by itself. Then backs up their last writes", joins, stoppedWords(m))
	}
	if from != state.MoveRetiring {
		failure := "If one does not run, the old side starts again"
		if from != state.MoveStopping {
			failure = "If one does not run, the cut-over stays open"
		}
		p.moveStep(StartNew, m.Targets(), Interrupts, "%s. Data that are in their way there are moved aside. Waits for all that ran before. %s", starts, failure)
	}
	p.moveStep(RetireOld, m.Origins(), Safe, "%s. The data on %s stay as they are", retires, old)
}

func stoppedWords(m *state.Move) string {
	names := lists.Map(m.Stopped(), func(s state.MovedService) string { return s.Name })
	text := words.Count(len(names), "service", "services")
	if len(m.Containers) > 0 {
		text += " and " + words.Count(len(m.Containers), "container", "containers")
	}
	if names = append(names, lists.Map(m.Containers, func(c state.MovedContainer) string { return c.Name })...); len(names) > 0 {
		text += " (" + words.Few(names, 8) + ")"
	}
	return text
}

// moveStep adds a step of a cut-over. Its nodes may be incoming ones, which the simulation does not know.
func (p *planner) moveStep(kind Kind, nodes []string, risk Risk, format string, args ...any) {
	p.plan.Steps = append(p.plan.Steps, Step{ID: len(p.plan.Steps) + 1, Kind: kind, Node: nodes[0], With: slices.Clip(nodes[1:]), Risk: risk, Margin: p.was,
		TimeoutSeconds: seconds(moveTimeout), Reason: words.Sentence(fmt.Sprintf(format, args...))})
}

// cutOverSummary is the plan of a cut-over in one line.
func (p *planner) cutOverSummary() string {
	if m := p.plan.Move; m != nil {
		return fmt.Sprintf("cut over from %s to %s; the applications are down meanwhile", words.Some(m.From), words.Some(m.To))
	}
	return "no cut-over (" + strings.Join(codesOf(p.plan.Unmet), ", ") + ")"
}

const (
	neededByMove = "the move needs it"
	noMoveBlock  = "A move goes through a backup of all applications, and no block makes one."
	addMoveBlock = "Add these lines to a backup block: incremental = true, applications {}"
)

// checkMove refuses a move that would lose writes, or that the new side can't take.
func (p *planner) checkMove(m *cluster.Move) {
	if m.Block == "" {
		p.refuseMove(m, noMoveBlock, addMoveBlock)
		return
	}
	if resting := p.cluster.AtRest(); len(resting)+len(p.cluster.PendingRestores()) > 0 {
		p.refuseMove(m, "A backup or a restore is at work, or was interrupted.", "Wait for it, or finish it: requeen apply")
	}
	p.checkOrigins(m)
	if p.checkTargets(m); len(p.plan.Unmet) == 0 {
		p.compareTargets(m)
	}
	for _, s := range m.Stopped() {
		if db := p.cluster.AnonymousDatabaseOf(s.Name); db != nil && !slices.Contains(slices.Collect(maps.Values(s.Anonymous)), db.Volume) {
			p.refuseMove(m, "The service "+db.Reason(), db.Remedy()+".")
		}
	}
	for _, db := range p.cluster.Inventory().Homeless {
		if slices.Contains(m.Users, p.cluster.ApplicationOf(db.Name)) {
			p.refuseMove(m, fmt.Sprintf("The database of %s lies in no volume, and would be lost with its container", db.Name), "Dump the database, mount a named volume for its files, and load the dump.")
		}
	}
	for _, id := range m.StoredSources() {
		if p.cluster.HasLogInContainer(m.Block, id) {
			p.refuseMove(m, "The SQLite file "+id+" is mounted alone, so its latest writes are in a container that does not move",
				"Stop the container with docker stop. If it still has the -wal file, copy that beside the database with docker cp -a. Then mount their directory instead.")
		}
	}
	for _, r := range forecast.Observed(p.cluster).Results() {
		if r.Outcome == document.WithoutData && m.Stops(r.Name) && slices.Contains(m.Targets(), r.Homes[0].Name) {
			p.refuseMove(m, r.Name+" "+r.Text+" The move would replace those data.", r.Remedy)
		}
	}
	if len(m.Applications) > 0 {
		p.checkTaken(m)
	}
}

func (p *planner) checkOrigins(m *cluster.Move) {
	for _, name := range m.Origins() {
		n := p.cluster.Node(name)
		if n.Doubt != nil || n.Entry == nil || n.Host.Storage == nil {
			p.refuseMove(m, name+" can't be checked, or is not in the swarm", fmt.Sprintf("Bring it back. If it is lost, remove its block. To see what is wrong with %s: requeen status", name))
			continue
		}
		for _, o := range n.Host.Storage.Containers {
			isStopped := m.Stops(o.Service) || slices.ContainsFunc(m.Containers, func(c state.MovedContainer) bool { return c.Name == o.Name && c.Node == name })
			if o.Running && !isStopped && p.cluster.WritesToMoved(m, name, o) {
				p.refuseMove(m, fmt.Sprintf("%s on %s writes to data that move, and the move would not stop it", cmp.Or(o.Service, o.Name), name),
					"Wait until it ends, or stop it. If it belongs to another application, move that one too.")
			}
		}
	}
	if !m.Whole {
		return
	}
	for _, e := range p.cluster.Strangers() {
		if !e.Down() {
			p.refuseMove(m, fmt.Sprintf("The node %s is not in the configuration, so its data would stay behind", e.Hostname), "Declare it, and name it in replaces of a new node.")
		}
	}
}

func (p *planner) checkTargets(m *cluster.Move) {
	for _, name := range m.Targets() {
		if n := p.cluster.Node(name); n != nil {
			if n.Doubt != nil || n.Entry == nil || !n.Entry.TakesTasks() || n.Host.Storage == nil {
				p.refuseMove(m, name+" is not in the swarm, takes no tasks, or can't be checked", "Let it join first: requeen apply")
			}
			continue
		}
		switch h := lists.Pointer(p.in.Move.Arriving, func(h *state.Host) bool { return h.Name == name }); {
		case h == nil:
			p.refuseMove(m, name+" was not observed", "Plan where the hosts can be reached: requeen plan -cut-over")
		case h.Problem != nil:
			p.refuseMove(m, name+": "+h.Problem.Text, cmp.Or(h.Problem.Remedy, "Make the host reachable."))
		case !h.Fresh():
			p.refuseMove(m, name+" is in a swarm, or its Docker does not answer", fmt.Sprintf("A new host needs Docker and nothing else. If the swarm on %s is not needed, type there: docker swarm leave --force", name))
		}
	}
}

// compareTargets compares each new host with the one whose applications it gets.
func (p *planner) compareTargets(m *cluster.Move) {
	containers := p.cluster.ContainersOf(*p.cluster.Declared.Backup(m.Block))
	for _, moved := range m.Nodes {
		h := lists.Pointer(p.in.Move.Arriving, func(h *state.Host) bool { return h.Name == moved.To })
		if n := p.cluster.Node(moved.To); n != nil {
			h = &n.Host
		}
		s := newhost.Succession{Cluster: p.cluster.Declared.Cluster, Host: h,
			Old:      state.BackupNode{Name: moved.Name, NodeID: moved.ID, Setup: p.cluster.Node(moved.Name).Host.Setup()},
			Services: lists.Filter(p.cluster.Observed.Swarm.Applications, func(a state.Application) bool { return m.ReplacesNodes() || m.Whole || m.Stops(a.Name) }),
			Containers: lists.Filter(containers, func(c state.BackupContainer) bool {
				return slices.ContainsFunc(m.Containers, func(o state.MovedContainer) bool { return o.Name == c.Name && o.Node == c.Node })
			})}
		for _, d := range p.cluster.MovableSources(m) {
			if d.Node != moved.Name || !slices.Contains(m.Sources, d.ID()) {
				continue
			}
			s.HasData = true
			if h.Storage != nil && h.Storage.Volume(d.Volume) != nil && !d.Shared {
				p.hazard(diag.VolumeInTheWay, 0, "", "%s has a volume %s already. Its files are moved aside", h.Name, d.Volume)
			}
		}
		for _, u := range p.data.CompareHost(s) {
			p.unmet(u)
		}
	}
}

// checkTaken refuses applications that would not find their place on the node that takes them.
func (p *planner) checkTaken(m *cluster.Move) {
	target := p.cluster.Node(m.Targets()[0])
	if target.Entry == nil {
		return
	}
	name := target.Declared.Name
	for _, s := range m.Services {
		placed := m.Placed(s.Constraints, map[string]state.SwarmNode{name: *target.Entry})
		if unfulfilled := state.Unfulfilled(target.Entry, placed); len(unfulfilled) > 0 {
			p.refuseMove(m, fmt.Sprintf("%s does not fulfil %s of the service %s", name, words.List(unfulfilled), s.Name), "Give the node that label or role, or remove the constraint.")
		}
	}
	for _, c := range m.Containers {
		if target.Host.Storage.Container(c.Name) != nil {
			p.refuseMove(m, fmt.Sprintf("%s has a container %s already", name, c.Name), "Remove or rename it.")
		}
	}
	for _, d := range p.cluster.MovableSources(m) {
		others := lists.Filter(d.Applications, func(application string) bool {
			users := lists.Filter(d.Services, func(name string) bool { return p.cluster.ApplicationOf(name) == application })
			areAllTaken := len(users) > 0 && !slices.ContainsFunc(users, func(name string) bool { return !slices.Contains(m.Applications, name) })
			return !slices.Contains(m.Applications, application) && !areAllTaken
		})
		switch {
		case !slices.Contains(m.Sources, d.ID()):
		case len(others) > 0:
			p.refuseMove(m, fmt.Sprintf("%s also belongs to %s", d.ID(), words.List(others)), "Name them in takes too.")
		case !d.Found:
			p.refuseMove(m, fmt.Sprintf("The block of %s names the node %s, where later backups would read old data", d.ID(), d.Node), "Remove that block for the move, and declare it again with the new node.")
		case len(p.cluster.WritersOf(name, d.Volume, d.Path)) > 0:
			p.refuseMove(m, fmt.Sprintf("%s has other data in the place of %s, which are in use", name, d.ID()), "Stop the containers that use them, or choose another node.")
		}
	}
}

// moveHazards names what the new side does not get. Each needs an approval.
func (p *planner) moveHazards(m *cluster.Move) {
	p.plan.Move.Losses = slices.Concat(m.Behind, m.Vanishing)
	if len(m.Behind) > 0 {
		p.hazard(diag.NotMoved, 0, "", "Backup %q does not hold %s. That stays on %s", m.Block, words.Few(m.Behind, 20), words.Some(m.Origins()))
	}
	if len(m.Vanishing) > 0 {
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.NotMoved,
			Text:   fmt.Sprintf("A service with several tasks gets new anonymous volumes, as in a deployment. These start empty, on either side: %s.", words.Few(m.Vanishing, 20)),
			Remedy: "If the files matter, mount a named volume at that path first. Otherwise approve this code."})
	}
}

// warnOfAdaptations names the services that get a named volume, and those that name a node whose ID does not move.
// Only the manager from which a new swarm is made keeps its ID.
func (p *planner) warnOfAdaptations(m *cluster.Move) {
	for _, s := range m.Services {
		for _, target := range slices.Sorted(maps.Keys(s.Anonymous)) {
			p.plan.Hazards = append(p.plan.Hazards, data.VolumeHazard(state.ServiceVolume{Service: s.Name, Target: target}))
		}
	}
	for _, n := range m.Nodes {
		verb := "does not get"
		if m.Whole && p.cluster.Node(n.Name).IsManager() {
			if verb = "may not get"; len(p.cluster.Managers()) == 1 {
				continue
			}
		}
		var pinned []string
		for _, s := range m.Services {
			if slices.ContainsFunc(s.Constraints, func(c string) bool { return strings.Contains(c, n.ID) }) {
				pinned = append(pinned, s.Name)
			}
		}
		if len(pinned) > 0 {
			p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.ServiceAdapted,
				Text:   fmt.Sprintf("%s %s the node ID of %s. requeen changes the constraints that name it, in %s.", n.To, verb, n.Name, words.Few(pinned, 8)),
				Remedy: "A panel or a stack file keeps the old ID, so its next deployment would go wrong. Enter the new ID there. The cut-over prints it at its end."})
		}
	}
}

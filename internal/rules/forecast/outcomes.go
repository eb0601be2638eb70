package forecast

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Result is the forecast for one service, with the facts that the planner decides by.
type Result struct {
	document.Forecast // its Outcome is "" if the service is untouched
	Service           *state.Application
	// IsChanged reports that the changes lead to the outcome. A trouble may have been there before.
	IsChanged bool
	// Step is the ID of the step that leads to it, or 0.
	Step int
	// Homes have the data that the service lacks or waits for, and Strays may start it without them.
	Homes, Strays []*Node
	// Keeper has all its data in the end, and is a node to which it can be tied. It is nil for none.
	Keeper *Node
	// Backup is the ID of the newest backup with those data, "" for none.
	Backup string
	// Copies are their IDs in that backup.
	Copies []string
	// HasData reports that a service in trouble has something to lose, also where Data does not know its node.
	HasData bool
	// IsLeftBehind reports that the changes take it for good from a living node with its data, and give it no other.
	IsLeftBehind bool
	// IsVolatile reports that some of them end with its container.
	IsVolatile bool
	// LosesWrites reports that the changes may end a task whose writes are only in its container.
	LosesWrites bool
	Tie         state.Home // its tie in the end

	service *service
	ways    []string // all choices of a service without its data
}

// Unfulfilled returns the owner's constraints that keep the service from a node.
func (r Result) Unfulfilled(n *Node) []string { return r.service.unfulfilled(n) }

// Takes returns the names by which takes moves the service: its own, or the applications of all that share its data.
func (r Result) Takes() []string {
	s := r.service
	sharers := lists.Filter(s.world.services, func(o *service) bool {
		return o != s && slices.ContainsFunc(s.tasks, func(t *task) bool {
			d := s.dataOf(t)
			return slices.ContainsFunc(d.places, o.uses) && slices.ContainsFunc(o.tasks, func(ot *task) bool { return o.dataOf(ot).home == d.home })
		})
	})
	if len(sharers) == 0 {
		return []string{r.Name}
	}
	return lists.Set(lists.Map(append(sharers, s), (*service).application))
}

// IsRestored reports whether a step restores any of the service's data.
func (r Result) IsRestored() bool { return len(r.service.restores()) > 0 }

// IsGivenUp reports whether the data are in no backup, and the configuration has a successor for their lost node.
func (r Result) IsGivenUp() bool {
	return r.Backup == "" && !slices.ContainsFunc(r.Homes, func(n *Node) bool { return !n.isLost || r.service.world.Successor(n) == nil })
}

// Results returns the forecast for each service that is to have tasks or would lose its data, sorted by name.
func (w *World) Results() []Result {
	return lists.Filter(lists.Map(w.services, (*service).result), func(r Result) bool { return !r.service.isIdle && !r.Service.IsJob() || r.Outcome != "" })
}

// Changes returns the forecasts of the services and containers that the changes affect.
func (w *World) Changes() []Result {
	return lists.Filter(w.Results(), func(r Result) bool { return r.IsChanged })
}

// Containers returns the forecasts of the containers outside the swarm that the changes affect.
func (w *World) Containers() []document.Forecast { return w.containers }

// Sorted orders forecasts by outcome, the worst first, and then by name.
func Sorted(list []document.Forecast) []document.Forecast {
	slices.SortStableFunc(list, func(a, b document.Forecast) int {
		return cmp.Or(slices.Index(document.Outcomes, a.Outcome)-slices.Index(document.Outcomes, b.Outcome), cmp.Compare(a.Application, b.Application), cmp.Compare(a.Name, b.Name))
	})
	return list
}

func (s *service) result() Result {
	before, after, replicas := s.nodesBefore(), s.nodes(), s.replicas()
	r := Result{Service: s.Application, Step: s.changedAt, Tie: s.tie, service: s,
		Forecast: document.Forecast{Name: s.Name, Application: s.application(), Before: names(before), After: names(after)}}
	switch {
	case s.IsJob() && s.definedBy == "":
		r.job()
		return r
	case s.isIdle && s.definedBy == "":
		if r.idle(); r.Outcome == "" && len(after) > 0 {
			r.Outcome, r.IsChanged, r.Text = document.Starts, true, fmt.Sprintf("has finished, and runs once on %s.", words.Some(r.After))
		}
		return r
	}
	r.IsChanged = s.isRestarted || !slices.Equal(before, after)
	mountedLate := s.mountedLateOn(r.Before)
	r.LosesWrites = s.isRestarted && len(mountedLate) > 0
	parted := lists.Filter(replicas, func(t *task) bool { return len(t.strays) > 0 })
	restores := lists.Filter(s.restores(), func(o restored) bool {
		d := o.step.DataRestore
		mayBeKept := o.mayKeepPlace() && len(before) > 0
		return !mayBeKept && (d.Dump != nil || slices.Contains(r.After, o.node) || slices.Contains(d.Services, s.Name))
	})
	switch {
	case s.isStopped:
		r.Outcome, r.After, r.IsChanged, r.Text = document.Stops, nil, true, "is scaled to 0."
	case len(parted) > 0:
		r.parted(parted)
	case s.definedBy != "" && len(restores) == 0:
		r.Outcome, r.IsChanged, r.Text = document.Restored, true, "starts as it was in backup "+s.definedBy+"."
	case len(after) == 0 && s.definedBy == "":
		r.down(replicas)
	case len(restores) > 0:
		r.restored(restores)
	case r.isAway(), r.lacksReplicas(replicas):
	case r.IsChanged:
		r.placed(before, after, replicas)
	}
	if gained := lists.Filter(after, func(n *Node) bool { return !slices.Contains(before, n) }); len(gained) > 0 {
		r.Unjudged = s.unjudged(gained)
	}
	if r.LosesWrites && r.Outcome != "" {
		r.Text += " It loses what it has written to " + words.Some(mountedLate) + ", which was mounted after its start."
	}
	if r.IsChanged && s.isUpdating() {
		r.Unjudged = append(r.Unjudged, "its update that is under way")
	}
	if r.IsChanged && s.IsBetweenRuns() && r.Outcome != "" && r.Outcome != document.Stops && !r.Outcome.IsTrouble() {
		r.Text += " Its task may run again before its restart delay is over."
	}
	if r.IsForced = s.isForced && r.Outcome != ""; r.IsForced {
		cause := "If its restart policy starts no next task"
		if slices.ContainsFunc(s.Tasks, state.PlannedTask.IsSlowToReplace) {
			cause = "If its restart policy starts no next task at once"
		}
		r.Text += " " + cause + ", requeen replaces all its tasks."
		if s.StartsFirst && applications.HasWritableMounts(s.Application) {
			r.Text += " The service has data, so each old task stops first, despite start-first."
		}
	}
	if r.IsLeftBehind = r.leavesForGood(); r.IsLeftBehind {
		r.IsChanged = true
	}
	return r
}

// leavesForGood is IsLeftBehind. The data of a global service that selects no nodes are each node's own, and end with it.
func (r *Result) leavesForGood() bool {
	s := r.service
	isOfEachNode := s.Mode == state.ModeGlobal && !placement.SelectsNodes(s.own) && len(r.After) > 0
	isParted := r.Outcome == document.WithoutData && r.IsChanged
	if isParted || r.Keeper != nil || isOfEachNode || s.world.isSpared != nil {
		return false
	}
	losesNode := r.Outcome.IsTrouble() || r.Outcome == document.Stops
	return losesNode && slices.ContainsFunc(r.Homes, func(n *Node) bool {
		if n.isLost {
			return false
		}
		didFit := len(placement.Unfulfilled(s.world.cluster.Membership.EntryByID(n.ID), s.own)) == 0
		return n.isGone && !s.world.hasRejoined(n) || didFit && len(s.unfulfilled(n)) > 0 || r.IsVolatile && r.IsChanged
	})
}

// FitsElsewhere reports whether a node without the service's data fulfils its constraints, even if that node takes no tasks now.
func (r Result) FitsElsewhere() bool {
	s := r.service
	return s.Mode == state.ModeReplicated && slices.ContainsFunc(s.world.nodes, func(n *Node) bool { return n != r.Keeper && !n.isGone && s.fits(n) })
}

// about notes the data of some tasks, and where they are.
func (r *Result) about(tasks []*task) {
	s := r.service
	for _, t := range tasks {
		d := s.dataOf(t)
		r.HasData = r.HasData || len(d.places) > 0 || d.home == nil && len(s.places(t.slot, cmp.Or(t.last, &Node{}))) > 0
		for _, p := range d.places {
			if len(t.strays) > 0 && !slices.ContainsFunc(t.strays, func(n *Node) bool { return slices.Contains(s.lacking(t, n), p) }) {
				continue
			}
			r.Data, r.Homes, r.IsVolatile = lists.AppendNew(r.Data, p.id()), lists.AppendNew(r.Homes, d.home), r.IsVolatile || p.isVolatile
			if c := s.world.copyToRestore(p, d.home); c != nil {
				r.Backup, r.Copies = max(r.Backup, c.Backup.ID), lists.AppendNew(r.Copies, c.Held.ID())
			}
		}
	}
	if len(r.Data) > 0 && s.Mode != state.ModeGlobal {
		keepers := lists.Filter(s.world.nodes, func(n *Node) bool {
			hasAll := !slices.ContainsFunc(s.tasks, func(t *task) bool { return len(s.lacking(t, n)) > 0 })
			return !n.isGone && hasAll && len(s.unfulfilled(n)) == 0
		})
		r.Keeper = cmp.Or(lists.Find(keepers, func(n *Node) bool { return !n.Down() }), lists.Find(keepers, (*Node).IsLost))
	}
}

// whereData returns a clause on the data that a result is about: "volume.pg, which is on w1".
func (r *Result) whereData() string {
	verb := words.Plural(len(r.Data), "is", "are")
	hasLostName := func(n *Node) bool { return n.Declared == nil && r.service.world.cluster.Membership.Node(n.Name) != nil }
	isAway := func(n *Node) bool { return n.isLost && r.service.world.cluster.Membership.RejoinedAs(n.ID) == nil }
	switch {
	case r.IsVolatile:
		return words.Some(r.Data) + ", which " + words.Plural(len(r.Data), "ends", "end") + " with its container"
	case len(r.Homes) == 1 && strings.HasPrefix(r.Homes[0].ID, emptiedID):
		return fmt.Sprintf("%s, which %s removed from %s", words.Some(r.Data), words.Plural(len(r.Data), "was", "were"), r.Homes[0].Name)
	case len(r.Homes) == 1 && !r.Homes[0].isLost && hasLostName(r.Homes[0]):
		return fmt.Sprintf("%s, which %s on the old host of %s", words.Some(r.Data), verb, r.Homes[0].Name)
	case !slices.ContainsFunc(r.Homes, isAway):
		return fmt.Sprintf("%s, which %s on %s", words.Some(r.Data), verb, words.Some(names(r.Homes)))
	case r.Backup == "":
		return fmt.Sprintf("%s, which %s on the lost node %s and in no backup", words.Some(r.Data), verb, words.Some(names(r.Homes)))
	}
	return fmt.Sprintf("%s, which %s on the lost node %s and in backup %s", words.Some(r.Data), verb, words.Some(names(r.Homes)), r.Backup)
}

// parted is the result for a service that may start without its data.
func (r *Result) parted(tasks []*task) {
	r.about(tasks)
	strays := map[*Node]bool{}
	r.Step = tasks[0].partedAt
	for _, t := range tasks {
		for _, n := range t.strays {
			strays[n], r.Step = true, min(r.Step, t.partedAt)
		}
	}
	r.Outcome, r.IsChanged, r.Strays = document.WithoutData, true, sorted(strays)
	// A recovered swarm replaces the tasks of its backup that no longer run.
	mayReturn := r.service.world.isSpared != nil && r.Keeper != nil && r.service.isWantedOn(r.Keeper)
	r.MayKeepData = mayReturn || !slices.ContainsFunc(tasks, (*task).hasOnlyStrays)
	r.Text = fmt.Sprintf("may start on %s without %s.", oneOf(names(r.Strays)), r.whereData())
}

// hasOnlyStrays reports whether every node that may run the task in the end lacks its data.
func (t *task) hasOnlyStrays() bool {
	return len(t.on) > 0 && !slices.ContainsFunc(sorted(t.on), func(n *Node) bool { return !slices.Contains(t.strays, n) })
}

// down is the result for a service that no node can run.
func (r *Result) down(tasks []*task) {
	s := r.service
	r.about(tasks)
	wanted := s.wanted()
	r.Outcome, r.Text = document.NoNode, fmt.Sprintf("has no node, because %s.", s.withoutNode(wanted))
	if s.Mode == state.ModeGlobal {
		r.Keeper = lists.Find(r.Homes, func(n *Node) bool { return !n.isGone && s.fits(n) && !r.IsVolatile })
	}
	isStuck := slices.ContainsFunc(s.world.nodes, func(n *Node) bool { return s.mayStart(&task{}, n) })
	isGivenUp := len(wanted) > 0 && !slices.ContainsFunc(wanted, func(t *task) bool { return !t.isGivenUp })
	ended := lists.Find(wanted, func(t *task) bool { return t.isGivenUp && t.was != nil })
	hasLivingKeeper := r.Keeper != nil && !r.Keeper.Down()
	isDownByPolicy := isGivenUp && (r.IsChanged || !isStuck && hasLivingKeeper)
	switch {
	case isDownByPolicy, isStuck && ended != nil: // the other tasks are pending
		r.Text, r.Remedy = fmt.Sprintf("is down, because %s.", policyWords(cmp.Or(ended, wanted[0]))), s.wayToRun(wanted)
	case isGivenUp && isStuck: // it keeps its homes as at 0 replicas
		idle := Result{Forecast: document.Forecast{Name: r.Name, Application: r.Application}, Service: r.Service, Step: r.Step, Tie: r.Tie, service: s}
		r.Outcome, r.Text = "", ""
		if idle.idle(); idle.Outcome != "" || !slices.ContainsFunc(r.Homes, (*Node).IsLost) {
			*r = idle
		}
	case isStuck: // it is between two tasks, or lacks something that is not known here
		r.Outcome, r.Text = "", ""
	case r.Keeper != nil && s.isWantedOn(r.Keeper): // a filter refuses it there
		r.Text += " It needs " + r.whereData() + "."
	case hasLivingKeeper:
		r.Outcome = document.Waits
		r.Text = fmt.Sprintf("is down until %s is active again, because it needs %s there.", r.Keeper.Name, words.Some(r.Data))
		if slices.ContainsFunc(s.homes(), func(h cluster.Home) bool { return slices.Contains(s.world.nodesAt(h.Away), r.Keeper) }) {
			r.Text = fmt.Sprintf("is down until %s is active again, because its latest writes to %s are there.", r.Keeper.Name, words.Some(r.Data))
		}
	case len(r.Data) > 0 && (r.Keeper != nil || s.tie != ""):
		r.Outcome, r.Text = document.Waits, fmt.Sprintf("is down, because it needs %s.", r.whereData())
	case len(r.Data) > 0:
		r.Text += " It needs " + r.whereData() + "."
	}
}

// restored is the result for a service that gets data from a backup.
func (r *Result) restored(list []restored) {
	r.Outcome, r.IsChanged, r.Data = document.Restored, true, sourceIDs(list)
	step, when := list[0].step, ""
	if step.Origin != nil {
		when = " as of " + words.Time(step.Origin.TakenAt)
	}
	if len(r.After) == 0 { // the plan makes the service
		r.After = lists.Set(lists.Map(list, func(o restored) string { return o.node }))
	}
	r.Text = fmt.Sprintf("runs on %s with %s%s. Later writes are lost.", r.service.onNodes(r.After), words.Some(r.Data), when)
	if occupied := lists.Filter(list, restored.mayKeepPlace); len(occupied) > 0 {
		r.Text += fmt.Sprintf(" If %s holds data already, it runs with those instead.", strings.Join(sourceIDs(occupied), " or "))
	}
	if step.Kind == document.RestoreFiles {
		r.Text = fmt.Sprintf("keeps running, and gets files of %s back%s.", words.Some(r.Data), when)
	}
}

// mayKeepPlace reports whether a step restores only into an empty place, and the place is not known to be empty.
func (o restored) mayKeepPlace() bool {
	return o.step.Kind == document.RestoreVolume && !o.step.DataRestore.Replace && !o.step.DataRestore.Gone
}

// placed is the result for a service that runs afterwards, with all its data.
func (r *Result) placed(before, after []*Node, replicas []*task) {
	s := r.service
	left := lists.Filter(r.Before, func(name string) bool { return !slices.Contains(r.After, name) })
	gained := lists.Filter(after, func(n *Node) bool { return !slices.Contains(before, n) })
	switch {
	case len(left) > 0 && s.Mode == state.ModeGlobal:
		r.about(lists.Filter(replicas, func(t *task) bool { return len(t.on) == 0 && t.was != nil }))
		r.Outcome, r.Text = document.Stops, fmt.Sprintf("stops on %s, and runs on %s.", words.Some(left), words.Some(r.After))
		if len(r.Data) > 0 {
			r.Text += fmt.Sprintf(" It leaves %s there.", words.Some(r.Data))
		}
	case len(left) > 0:
		r.Outcome, r.Text = document.Restarts, fmt.Sprintf("leaves %s, and restarts on %s", words.Some(left), s.onNodes(r.After))
		if !r.LosesWrites {
			r.Text += " with nothing to lose"
		}
		r.Text += "."
	case s.isRestarted && len(before) > 0:
		r.Outcome, r.Text = document.Restarts, fmt.Sprintf("restarts on %s.", s.onNodes(r.After))
	default:
		r.Outcome, r.Text = document.Starts, fmt.Sprintf("starts on %s.", s.onNodes(names(gained)))
	}
	if c := r.Replicas; c != nil && c.Least < c.Wanted {
		r.Text += " It " + r.standing() + "."
	}
	if unable := lists.Filter(gained, func(n *Node) bool { return s.lack(n) != "" && !s.mayPull(n) }); len(unable) > 0 {
		r.Text += " But " + s.lackWords(unable) + "."
	}
}

// onNodes names the nodes on which the service runs: all for a global one, and otherwise those among which the swarm chooses.
func (s *service) onNodes(list []string) string {
	if s.Mode == state.ModeGlobal || len(s.tasks) > 1 && !slices.ContainsFunc(s.tasks, func(t *task) bool { return t.isLoose }) {
		return words.Some(list)
	}
	return oneOf(list)
}

// oneOf names alternatives: "m1, m2 or w1".
func oneOf(list []string) string {
	const most = 4
	switch last := len(list) - 1; {
	case last < 1:
		return strings.Join(list, "")
	case last < most:
		return strings.Join(list[:last], ", ") + " or " + list[last]
	}
	return fmt.Sprintf("one of %d nodes", len(list))
}

func names(nodes []*Node) []string {
	return lists.Set(lists.Map(nodes, func(n *Node) string { return n.Name }))
}

func sourceIDs(list []restored) []string {
	return lists.Set(lists.Map(list, func(r restored) string { return r.step.DataRestore.Kind + "." + r.step.DataRestore.Name }))
}

// LostContainers returns the containers that ran on lost nodes at the newest backup, as long as the swarm lists those nodes.
func (w *World) LostContainers() (list []Result) {
	b := cmp.Or(w.cluster.History.NewestBackup(func(b *state.Backup) bool { return !b.IsPartial() }), &state.Backup{})
	for _, c := range b.Containers {
		home := w.byID[c.NodeID]
		if home == nil || !home.isLost || home.isGone && home.Status == "" || !c.Running {
			continue
		}
		w.nameAsBackedUp(home)
		list = append(list, Result{Homes: []*Node{home}, Backup: b.ID, service: &service{world: w},
			Forecast: document.Forecast{Name: c.Name, Application: c.Application, Container: true, Outcome: document.NoNode, Data: []string{c.ID()},
				Text: fmt.Sprintf("has no node. It was on the lost node %s, and is in backup %s.", home.Name, b.ID)}})
	}
	return list
}

// IsOrphaned reports whether a backup has the data, and the configuration has neither their lost node nor a successor.
func (r Result) IsOrphaned() bool {
	isOrphan := func(n *Node) bool { return n.isLost && n.Declared == nil && r.service.world.Successor(n) == nil }
	return r.Outcome.IsTrouble() && r.Backup != "" && slices.ContainsFunc(r.Homes, isOrphan)
}

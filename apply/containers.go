package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

func containerNames(list []plan.ContainerWork) []string {
	return lists.Map(list, func(c plan.ContainerWork) string { return c.Name })
}

func stopContainers(ctx context.Context, t *task) error {
	return t.acted(ctx, "Stopping containers on "+t.step.Node, t.Containers.StopContainers(ctx, t.shape(), containerNames(t.step.Containers)))
}

// containersToStop returns the containers that the step's restore stops on its node.
func (t *task) containersToStop() (names []string) {
	for _, s := range t.plan.Steps {
		if s.Kind == plan.StopContainers && s.Node == t.step.Node && s.DataRestore.ID == t.step.DataRestore.ID {
			names = append(names, containerNames(s.Containers)...)
		}
	}
	return names
}

// stopAgain stops those users of a place that the restore has stopped before. An engine starts them when it starts itself.
func (t *task) stopAgain(ctx context.Context, users []string) error {
	if names := lists.Filter(t.containersToStop(), func(name string) bool { return slices.Contains(users, name) }); len(names) > 0 {
		return t.Containers.StopContainers(ctx, t.shape(), names)
	}
	return nil
}

// readyContainers gets the images of the containers that a restore starts, before it replaces any data or
// rolls anything back. Any other goes ahead: one container that can't be made is no reason to keep the others down.
func (r *runner) readyContainers(ctx context.Context) error {
	replacesData := slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Kind == plan.RestoreVolume && s.Destroys() })
	if _, hasBegun := r.Replacing(); hasBegun || !replacesData && r.plan.Rollback == nil {
		return nil
	}
	var lacks, sources []string
	for _, s := range r.plan.Steps {
		if s.Kind != plan.RestoreContainers || r.withheldFor(s.DataRestore.ID) || !slices.Contains(r.engineNodes(), s.Node) {
			continue
		}
		list := lists.Filter(s.Containers, func(c plan.ContainerWork) bool {
			return c.Start && !c.LoadsImage && !state.NamedBy(r.req.LeaveOut, c.Source)
		})
		if len(list) == 0 {
			continue
		}
		problems, err := r.Containers.ReadyContainers(ctx, r.task(s).containerRestore(list))
		if err != nil {
			return containersNotReady("The images of the containers on "+s.Node+" can't be checked: "+words.Sentence(whatHappened(err)), "", err)
		}
		for _, c := range list {
			if why := problems[c.Name]; why != "" {
				lacks, sources = append(lacks, fmt.Sprintf("Container %s on %s can't be made: %s", c.Name, s.Node, words.Sentence(why))), append(sources, c.Source)
			}
		}
	}
	if len(lacks) == 0 {
		return nil
	}
	return containersNotReady(strings.Join(lacks, " "), " To restore the rest, add: -exclude="+strings.Join(sources, ","), errNoImage)
}

var errNoImage = errors.New("a container lacks its image")

func containersNotReady(detail, alternative string, err error) error {
	return &RunError{Err: err, Diag: diag.Diagnostic{Severity: diag.Error, Summary: "The restore would leave containers without their images",
		Detail: detail + " Nothing was stopped or replaced.", Remedy: "Fix that, then run the same command again." + alternative}}
}

func (t *task) containerRestore(list []plan.ContainerWork) ports.ContainerRestore {
	return ports.ContainerRestore{Shape: t.shape(), RestoreID: t.step.DataRestore.ID, Repository: t.step.Repository, List: list}
}

// restoreContainers makes the step's containers and starts those that ran. One that fails holds up no other.
func restoreContainers(ctx context.Context, t *task) error {
	list := lists.Filter(t.step.Containers, func(c plan.ContainerWork) bool { return !state.NamedBy(t.req.LeaveOut, c.Source) })
	made, err := t.Containers.MakeContainers(ctx, t.containerRestore(list))
	if err != nil {
		return t.acted(ctx, "Making containers on "+t.step.Node, err)
	}
	starting := startedAlong(t.plan, t.step)
	for i, c := range list {
		if made[i].Aside != "" {
			t.note(t.step, "the other container %s is stopped, and kept as %s", c.Name, made[i].Aside)
		}
		why := fmt.Sprintf("%s. Once that is fixed: requeen apply -restore=%s -only=%s", words.Clause(made[i].Problem), t.step.DataRestore.Backup, c.Source)
		isLeftover := !c.Start && t.plan.Recovery != nil && !slices.Contains(t.containersToStop(), c.Name)
		switch {
		case made[i].Problem == "" && c.Start:
			starting = append(starting, c.Name)
		case made[i].Problem == "":
		case isLeftover: // it fails no recovery
			t.note(t.step, "the stopped container %s is not made again: %s", c.Name, why)
		default:
			if err := t.complain(containerDown(c.Name, t.step.Node, why)); err != nil {
				return err
			}
		}
	}
	if err := t.mayAct(); err != nil {
		return err
	}
	return t.acted(ctx, "Starting containers on "+t.step.Node, t.startContainers(ctx, t.step.Node, starting))
}

// startContainers complains of each container that does not start.
func (t *task) startContainers(ctx context.Context, node string, names []string) error {
	s := t.shape()
	s.Node, s.Host = node, t.host(node)
	problems, err := t.Containers.StartContainers(ctx, s, names)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(problems)) {
		if err := t.complain(containerDown(name, node, words.Clause(problems[name])+". Once that is fixed, type there: docker start "+name)); err != nil {
			return err
		}
	}
	return nil
}

const containerWord = "Container "

func containerDown(name, node, why string) string {
	return containerWord + name + " on " + node + notRunning + why
}

// stoppedContainers returns the IDs of the containers that a restore stops, and has to start again.
func stoppedContainers(p *plan.Plan, restore string) (ids []string) {
	for _, s := range p.Steps {
		for _, c := range s.Containers {
			if s.Kind == plan.StopContainers && s.DataRestore.ID == restore && c.Start {
				ids = append(ids, state.ContainerID(c.Name, s.Node))
			}
		}
	}
	return ids
}

// owedContainers returns the IDs of the containers that a restore brings, once it is too late to give the restore up:
// some may have been made or set aside, or their empty host may have joined. Only the swarm's record leads a new plan to them.
func (r *runner) owedContainers(steps []plan.Step) (ids []string) {
	restore := steps[0].DataRestore
	hasBegun := !r.plan.Opened(restore.ID) || len(restore.InPlaceOf) > 0
	for _, s := range r.plan.Steps[steps[0].ID:] {
		isOwn := s.Kind == plan.RestoreContainers && s.DataRestore.ID == restore.ID
		isIrreversible := isOwn || s.Kind == plan.Join
		hasBegun = hasBegun || isIrreversible && r.journal.Intended(s.ID)
		if isOwn {
			ids = append(ids, lists.Map(s.Containers, func(c plan.ContainerWork) string { return c.Source })...)
		}
	}
	if !hasBegun {
		return nil
	}
	return ids
}

// startStopped starts the containers that the step's restore has stopped, also in an earlier run. It comes before the
// swarm forgets the restore. A node that is away keeps no service waiting.
func (t *task) startStopped(ctx context.Context) error {
	r := t.step.DataRestore
	ids := stoppedContainers(t.plan, r.ID)
	if t.answered != nil {
		for _, record := range t.answered.Restores {
			if record.ID == r.ID || slices.Contains(r.InPlaceOf, record.ID) {
				ids = lists.AppendNew(ids, record.Stopped...)
			}
		}
	}
	byNode := map[string][]string{}
	for _, id := range ids {
		name, node := state.SplitContainerID(id)
		hasRestored := func(s plan.Step) bool {
			return s.Kind == plan.RestoreContainers && s.Node == node && t.journal.Done(s.ID) &&
				slices.Contains(append(containerNames(s.Containers), startedAlong(t.plan, s)...), name)
		}
		if t.staysStopped(name, node) {
			continue
		}
		if !slices.ContainsFunc(t.plan.Steps, hasRestored) || state.NamedBy(t.req.LeaveOut, id) {
			byNode[node] = append(byNode[node], name)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		err := errNoContainers
		if t.Containers != nil {
			err = t.startContainers(ctx, node, byNode[node])
		}
		if err != nil && !t.ends(ctx, err) {
			names := strings.Join(byNode[node], " ")
			err = t.complain(containerDown(names, node, words.Clause(whatHappened(err))+". Type there: docker start "+names))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

var errNoContainers = errors.New("nothing here can start or stop containers")

// watchContainers adds how the awaited containers stand to the watches, and returns theirs.
func (t *task) watchContainers(ctx context.Context, watches map[string]*serviceWatch) (list []*serviceWatch) {
	awaited := lists.Filter(t.step.Await.Containers, func(c plan.ContainerAt) bool {
		return !state.NamedBy(t.req.LeaveOut, state.ContainerID(c.Name, c.Node))
	})
	for _, some := range words.Alike(awaited, func(c plan.ContainerAt) string { return c.Node }) {
		states, err := t.Containers.ContainerStates(ctx, some[0].Node, lists.Map(some, func(c plan.ContainerAt) string { return c.Name }))
		for _, c := range some {
			id := state.ContainerID(c.Name, c.Node)
			if watches[id] == nil {
				watches[id] = &serviceWatch{name: c.Name, node: c.Node}
			}
			w := watches[id]
			if w.observeContainer(states[c.Name], c.Unhealthy, t.Clock.Now()); err != nil {
				w.hasEnded, w.reason = false, oneText(err)
			}
			// It may be another container of that name that runs.
			if t.hasComplainedOf(w) {
				w.runs, w.hasEnded = false, true
			}
			list = append(list, w)
		}
	}
	return list
}

func (w *serviceWatch) observeContainer(s state.ContainerState, mayBeUnhealthy bool, now time.Time) {
	since, isKnown := w.running[s.Started]
	if !isKnown {
		since = now
	}
	w.running = nil
	if s.Started != "" {
		w.running = map[string]time.Time{s.Started: since}
	}
	isSteady := s.Started != "" && now.Sub(since) >= steadyTime
	isAsHealthyAsBefore := !s.Unhealthy || mayBeUnhealthy
	w.runs = s.Completed || isSteady && isAsHealthyAsBefore
	w.hasEnded = s.Started == "" && !s.Restarts
	if w.reason = s.Problem; s.Problem == "" {
		w.reason = "it is not there"
	}
}

// hasComplainedOf reports whether an earlier step has said why a container does not run.
func (t *task) hasComplainedOf(w *serviceWatch) bool {
	return slices.ContainsFunc(t.plan.Steps[:t.step.ID-1], func(s plan.Step) bool {
		return slices.ContainsFunc(t.journal.Complaints[s.ID], func(c journal.Record) bool { return strings.HasPrefix(c.Text, containerDown(w.name, w.node, "")) })
	})
}

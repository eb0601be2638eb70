package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

const (
	// steadyTime is how long a task has to run until it counts. A restored swarm lists the tasks of the
	// backup's time as running until their nodes report, and a program that can't start ends at once.
	steadyTime = 4 * time.Second
	// unplacedTime is how long the swarm may find no node for a service, and refusals how often nodes may
	// refuse its tasks, until no more waiting helps.
	unplacedTime = 30 * time.Second
	refusals     = 4
	// longestPause lies between two observations of the services.
	longestPause = 10 * time.Second
)

// clockSlack is how far a manager's clock may be behind that of the machine that made the plan.
const clockSlack = 10 * time.Second

// serviceWatch is what has been seen of one service, or of one container outside the swarm.
type serviceWatch struct {
	name       string
	node       string               // of a container
	hasEnded   bool                 // nothing starts it again
	running    map[string]time.Time // since when, by the ID of a task
	refused    map[string]bool      // the IDs of tasks that their nodes refused
	unplaced   time.Time            // since when the swarm finds no node
	plannedAt  time.Time            // an older task that completes was ended by the run, and is no success
	runs       bool                 // or it has finished
	fitsNoNode bool                 // no node of the swarm fulfils its constraints
	dropped    bool                 // somebody has removed it, or scaled it to 0
	reason     string
}

// awaitAll waits for the services that ran before. It records those that do not run as complaints, which end
// the run as a failure once everything else is done.
func awaitAll(ctx context.Context, t *task) (string, error) {
	watches := map[string]*serviceWatch{}
	var list []*serviceWatch
	for shown := ""; ; {
		began := t.Clock.Now()
		if err := t.look(ctx); err != nil {
			return "", err
		}
		pause := max(t.req.PollEvery, time.Second, 2*t.Clock.Now().Sub(began)) // the starting tasks need the processors
		list = append(t.watch(watches), t.watchContainers(ctx, watches)...)
		waiting := slices.DeleteFunc(slices.Clone(list), func(w *serviceWatch) bool { return w.runs || w.isHopeless(t.Clock.Now()) })
		if t.seen.Swarm != nil && len(waiting) == 0 || !t.Clock.Now().Before(t.deadline) {
			break
		}
		if text := tally(list); text != shown {
			shown = text
			t.emit(Event{Type: StepProgress, Text: text})
		}
		if t.stopAsked() {
			return "", ErrInterrupted
		}
		if err := errors.Join(t.sleep(ctx, min(pause, longestPause)), t.mayAct()); err != nil {
			return "", err
		}
	}
	if t.seen.Swarm == nil {
		return "", stepError(t.step, diag.NotHealthy, "It is not known whether the services run", words.Sentence(words.Capital(or(t.seen.SwarmProblem, "no manager answers for the swarm"))),
			"To see how the swarm stands: requeen status. To continue: requeen apply", nil)
	}
	t.services.awaited = true
	return tally(list), t.complainOfServices(list)
}

// watch adds the newest observation to the watches, and returns those of the services that are waited for.
func (t *task) watch(watches map[string]*serviceWatch) (list []*serviceWatch) {
	names, swarm := t.step.Await.Services, t.seen.Swarm
	if t.step.Await.All && swarm != nil {
		names = nil
		for _, a := range swarm.Applications {
			if a.IsToRun() || watches[a.Name] != nil {
				names = append(names, a.Name)
			}
		}
	}
	for _, name := range names {
		if watches[name] == nil {
			watches[name] = &serviceWatch{name: name, running: map[string]time.Time{}, refused: map[string]bool{}}
		}
		w := watches[name]
		if !t.step.Await.All {
			w.plannedAt = t.plan.PlannedAt.Add(-clockSlack)
		}
		if swarm != nil {
			w.observe(t.seen, t.Clock.Now())
		}
		if !w.dropped {
			list = append(list, w)
		}
	}
	return list
}

func (w *serviceWatch) observe(st *state.State, now time.Time) {
	a := state.FindApplication(st.Swarm.Applications, w.name)
	scale := st.Swarm.Service(w.name)
	isAtRest := scale != nil && (scale.Scale != "" || scale.Waits != "")
	if w.dropped = a == nil || a.Mode == state.ModeReplicated && a.Replicas == 0 && !isAtRest; w.dropped {
		return
	}
	running := map[string]time.Time{}
	w.hasEnded = a.Finished && a.LastTaskAt.Before(w.plannedAt)
	w.runs = a.Finished && !w.hasEnded
	for _, task := range a.Tasks {
		if n := listed(st, task.NodeID); task.Running && n != nil && n.Ready() {
			since, known := w.running[task.ID]
			if !known {
				since = now
			}
			running[task.ID], w.runs = since, w.runs || now.Sub(since) >= steadyTime
		}
	}
	w.running, w.reason, w.fitsNoNode = running, a.Failure, len(a.UnmetConstraints(st.Swarm.Nodes)) > 0
	unmet := a.UnmetConstraints(lists.Filter(st.Swarm.Nodes, func(n state.SwarmNode) bool { return n.TakesTasks() }))
	if len(unmet) > 0 {
		w.reason = "no node that takes tasks fulfils " + words.List(unmet)
	}
	switch {
	case len(running) > 0 || !a.IsUnplaced() && len(unmet) == 0 && len(a.Tasks) > 0:
		w.unplaced = time.Time{}
	case w.unplaced.IsZero():
		w.unplaced = now
	}
	if a.IsRefused() {
		w.refused[a.FailedTask] = true
	}
	if w.reason == "" {
		w.reason = noFailure(a, isAtRest)
	}
}

// noFailure says why a service does not run where the engine has no reason.
func noFailure(a *state.Application, isAtRest bool) string {
	switch {
	case a.Finished:
		return "its task has ended, and its restart condition starts no other. To start one: docker service update --force " + a.Name
	case isAtRest && len(a.Tasks) == 0:
		return "an interrupted run keeps it at 0"
	case len(a.Tasks) == 0:
		return "the swarm has no task for it"
	}
	return "its task is still starting, or its node is down"
}

// isHopeless reports whether the swarm has given the same answer for long enough.
func (w *serviceWatch) isHopeless(now time.Time) bool {
	patience := unplacedTime
	if w.fitsNoNode { // a node that has just joined reports its hostname within moments
		patience = steadyTime
	}
	findsNoNode := !w.unplaced.IsZero() && now.Sub(w.unplaced) >= patience
	getsNoTask := len(w.running) == 0 && (len(w.refused) >= refusals || findsNoNode)
	return w.hasEnded || getsNoTask
}

func tally(list []*serviceWatch) string {
	services := lists.Filter(list, func(w *serviceWatch) bool { return w.node == "" })
	containers := lists.Filter(list, func(w *serviceWatch) bool { return w.node != "" })
	count := func(list []*serviceWatch, one, many string) string {
		return fmt.Sprintf("%d of %s", len(lists.Filter(list, func(w *serviceWatch) bool { return w.runs })), words.Count(len(list), one, many))
	}
	switch {
	case len(containers) == 0:
		return count(services, "service runs", "services run")
	case len(services) == 0:
		return count(containers, "container runs", "containers run")
	}
	return count(services, "service", "services") + " and " + count(containers, "container", "containers") + " run"
}

const notRunning = " does not run: "

func (t *task) complainOfServices(list []*serviceWatch) error {
	var texts []string
	for _, w := range list {
		switch {
		case w.runs:
		case w.node == "":
			texts = append(texts, words.Sentence("Service "+w.name+notRunning+diag.Hide(w.reason)))
		case !t.hasComplainedOf(w):
			texts = append(texts, words.Sentence(containerDown(w.name, w.node, diag.Hide(w.reason))))
		}
	}
	for _, text := range slices.Concat(texts, t.withoutData(), t.keptOut(), t.step.Await.Lacks) {
		if err := t.complain(text); err != nil {
			return err
		}
	}
	return nil
}

// keptOut names the found data that a new host did not get, because something else was in their place, such
// as the defaults of an installer. A file server is expected to have its data still.
func (t *task) keptOut() (texts []string) {
	for _, s := range t.plan.Steps {
		if s.Kind != plan.RestoreVolume || !strings.HasPrefix(t.journal.Outcomes[s.ID].Text, keptWords) {
			continue
		}
		held, h := t.heldSource(s.DataRestore.Backup, sourceOf(s)), t.seen.Host(s.Node)
		if isOnNewHost := h != nil && held.Machine != state.MachineMark(h.MachineID); isOnNewHost && held.Found && !held.Shared && !t.cameWithAnother(s, held) {
			texts = append(texts, fmt.Sprintf("%s is not restored, because its place on %s holds other data. If those are not the ones that you want: requeen plan -restore=%s -only=%s",
				sourceOf(s), s.Node, s.DataRestore.Backup, words.Argument(sourceOf(s))))
		}
	}
	return texts
}

// withoutData names the tasks that have started on an empty volume, while theirs lies unused on another node.
func (t *task) withoutData() (texts []string) {
	type mounted struct {
		service, hostname string
		plan.VolumeAt
	}
	var all []mounted
	inUse := map[plan.VolumeAt]bool{}
	for _, a := range t.seen.Swarm.Applications {
		for _, task := range a.Tasks {
			n := t.listed(task.NodeID)
			for _, m := range a.Mounts {
				if n != nil && m.Type == state.MountVolume {
					at := plan.VolumeAt{Volume: state.FillTask(m.Source, task, n.Hostname), Node: t.nameOf(n.ID)}
					all, inUse[at] = append(all, mounted{a.Name, n.Hostname, at}), true
				}
			}
		}
	}
	for _, m := range all {
		a := state.FindApplication(t.seen.Swarm.Applications, m.service)
		unused := slices.IndexFunc(t.step.Await.Volumes, func(v plan.VolumeAt) bool { return !inUse[v] && sameMount(a, v.Volume, m.Volume) })
		if unused >= 0 && !slices.Contains(t.step.Await.Volumes, m.VolumeAt) {
			v := t.step.Await.Volumes[unused]
			texts = appendNew(texts, fmt.Sprintf("Service %s runs on %s without its data: the volume %s is on %s.", m.service, m.hostname, v.Volume, v.Node))
		}
	}
	return texts
}

// sameMount reports whether one mount of a service stands for both volumes.
func sameMount(a *state.Application, one, other string) bool {
	return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
		return state.SourceMatches(m.Source, one) && state.SourceMatches(m.Source, other)
	})
}

func appendNew(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

// nameOf returns the name in the configuration of a node of the swarm, "" where it has none.
func (t *task) nameOf(nodeID string) string {
	if at := slices.IndexFunc(t.seen.Hosts, func(h state.Host) bool { return h.IsNode(nodeID) }); at >= 0 {
		return t.seen.Hosts[at].Name
	}
	return ""
}

// serviceTally returns how many services run, as the wait for them has found; "" where there was none.
func (r *runner) serviceTally() string {
	for _, s := range r.plan.Steps {
		if done := r.journal.Outcomes[s.ID]; s.Kind == plan.AwaitServices && !done.Skipped {
			return done.Text
		}
	}
	return ""
}

// foundDataLacking reports whether the wait for the services has complained of more than services that don't run.
func (r *runner) foundDataLacking() bool {
	for _, s := range r.plan.Steps {
		for _, c := range r.journal.Complaints[s.ID] {
			if s.Kind == plan.AwaitServices && !strings.Contains(c.Text, notRunning) {
				return true
			}
		}
	}
	return false
}

// servicesNotBack is the error of a recovery after which not all applications are back.
func (r *runner) servicesNotBack() error {
	var texts []string
	for _, s := range r.plan.Steps {
		for _, c := range r.journal.Complaints[s.ID] {
			if s.Kind == plan.AwaitServices || strings.HasPrefix(c.Text, containerWord) {
				texts = appendNew(texts, words.Sentence(c.Text))
			}
		}
	}
	if len(texts) == 0 {
		return nil
	}
	for _, name := range r.Behind() {
		texts = append(texts, r.WhyBehind(name)+": a later plan lets it back.")
	}
	row, _ := diag.Lookup(diag.ServicesDown)
	d := diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: "All steps are done, and " + cmp.Or(r.serviceTally(), "not all containers run"), Detail: strings.Join(texts, "\n"), Remedy: row.Remedy}
	if r.plan.Recovery != nil {
		d.Summary = "The swarm is back, and " + cmp.Or(r.serviceTally(), "not all containers run")
	}
	if !slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(text, notRunning) }) {
		d.Summary += ", but not all data are back"
		d.Remedy = "Restore the data as the message says, unless you can do without them"
	}
	if !slices.ContainsFunc(texts, func(text string) bool { return !strings.HasPrefix(text, containerWord) }) {
		d.Remedy = "Fix what the message names, then start each container"
	}
	if len(r.plan.FirstBackups) > 0 {
		d.Remedy += ". When all is back, make the first backup: requeen apply"
	}
	return &RunError{Step: len(r.plan.Steps) + 1, Err: errors.New(strings.Join(texts, " ")), Diag: d}
}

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

const containerWord = "Container "

func containerDown(name, node, why string) string {
	return containerWord + name + " on " + node + notRunning + why
}

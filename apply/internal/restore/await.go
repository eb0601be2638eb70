package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// longestPause lies between two observations of the services.
const longestPause = 10 * time.Second

// clockSlack is how far a manager's clock may be behind that of the machine that made the plan.
const clockSlack = 10 * time.Second

// awaitTask is the wait for the applications.
type awaitTask struct {
	*step.Task
	room *Room
}

func awaitAll(ctx context.Context, t *task) (string, error) { return t.room.AwaitServices(ctx, t.Task) }

// AwaitServices waits for the services and containers that ran before. It records those that do not run as complaints,
// which end the run as a failure once everything else is done.
func (r *Room) AwaitServices(ctx context.Context, base *step.Task) (string, error) {
	t := &awaitTask{base, r}
	list, err := t.awaitRunning(ctx)
	if err != nil {
		return "", err
	}
	t.room.Services.Awaited = true
	wrong := t.wrongImages(ctx)
	for _, w := range list {
		if why := wrong[w.Name]; why != "" && w.Node == "" {
			w.Runs, w.Reason = false, why
		}
	}
	if err := t.complainOfServices(ctx, list); err != nil {
		return "", err
	}
	if err := t.rejoinStandbys(ctx, list); err != nil {
		return "", err
	}
	return Tally(list), nil
}

// awaitRunning observes until all run, no more waiting helps, or the step's time is over.
func (t *awaitTask) awaitRunning(ctx context.Context) (list []*Watch, _ error) {
	watches, mostRunning := map[string]*Watch{}, 0
	t.RecheckBy(func(ctx context.Context) error { return t.recheck(ctx, watches) })
	for shown := ""; ; {
		began := t.Clock.Now()
		if err := t.ObserveSwarm(ctx); err != nil {
			return nil, err
		}
		pause := max(t.Request.PollEvery, time.Second, 2*t.Clock.Now().Sub(began)) // the starting tasks need the processors
		list = append(t.watchServices(watches), t.watchContainers(ctx, watches)...)
		if running := lists.Count(list, func(w *Watch) bool { return w.Runs }); running > mostRunning {
			mostRunning = running
			for _, w := range list {
				w.ForgetCrashes()
			}
		}
		mayChange := !t.Sequence.Met // a plan that was carried out before holds no lock
		if mayChange {
			t.restartStuck(ctx, list)
		}
		isWaiting := slices.ContainsFunc(list, func(w *Watch) bool { return !w.Runs && !w.IsHopeless(t.Clock.Now()) })
		isWaiting = isWaiting || mayChange && t.replaceDetachedTasks(ctx, list)
		if t.Seen.Swarm != nil && !isWaiting || !t.Clock.Now().Before(t.Deadline) {
			break
		}
		if text := diag.Hide(Progress(list)); text != shown || text != Tally(list) { // a log shows only some progress
			shown = text
			t.Emit(ports.Event{Type: ports.StepProgress, Text: text})
		}
		if t.StopAsked() {
			return nil, runerr.ErrInterrupted
		}
		if err := errors.Join(t.Sleep(ctx, min(pause, longestPause)), t.Locks.MayAct()); err != nil {
			return nil, err
		}
	}
	if t.Seen.Swarm == nil {
		return nil, t.servicesUnknown()
	}
	return list, nil
}

func (t *awaitTask) servicesUnknown() error {
	return runerr.OfStep(t.Step, diag.NotHealthy, "It is not known whether the services run", words.Sentence(words.Capital(runerr.ProblemText(t.Seen.SwarmProblem, "no manager answers for the swarm"))),
		"To see how the swarm stands: requeen status. To continue: requeen apply", nil)
}

// replaceDetachedTasks stops the tasks that run without their networks, so that the swarm starts others, and reports
// whether there were any. A busy engine that had to start a container twice may clean up after the first start
// during the second. The swarm still lists such a task as running.
func (t *awaitTask) replaceDetachedTasks(ctx context.Context, list []*Watch) (found bool) {
	inspector, canInspect := t.room.Applications.(ports.TaskInspector)
	services := lists.Filter(list, func(w *Watch) bool { return w.Node == "" && w.Runs })
	if !canInspect || len(services) == 0 {
		return false
	}
	for _, node := range t.EngineNodes() {
		detached, err := inspector.DetachedTasks(ctx, node)
		for _, w := range lists.Filter(services, func(w *Watch) bool { return len(detached[w.Name]) > 0 }) {
			const reason = "Docker has started its task without networks"
			found, *w = true, Watch{Name: w.Name, PlannedAt: t.Clock.Now(), Reason: reason, Failure: reason}
			s := t.Shape()
			s.Node, s.Host = node, t.Host(node)
			err = errors.Join(err, inspector.StopTasks(ctx, s, detached[w.Name]))
		}
		if err != nil {
			t.Note(t.Step, "tasks on %s may run without their networks: %s", node, runerr.OneText(err))
		}
	}
	return found
}

// watchServices adds the newest observation to the watches, and returns those of the services that are waited for.
func (t *awaitTask) watchServices(watches map[string]*Watch) (list []*Watch) {
	names, swarm := t.Step.Await.Services, t.Seen.Swarm
	if t.Step.Await.All && swarm != nil {
		names = nil
		for _, a := range swarm.Applications {
			if a.IsToRun() || watches[a.Name] != nil {
				names = append(names, a.Name)
			}
		}
	}
	for _, name := range names {
		if watches[name] == nil {
			watches[name] = &Watch{Name: name}
		}
		w := watches[name]
		if !t.Step.Await.All && w.PlannedAt.IsZero() {
			w.PlannedAt = t.Plan.PlannedAt.Add(-clockSlack)
		}
		if swarm != nil {
			w.ObserveService(t.Seen, t.Clock.Now())
		}
		if !w.Dropped && !t.room.Failures().HasService(name) {
			list = append(list, w)
		}
	}
	return list
}

// watchContainers adds how the awaited containers stand to the watches, and returns theirs.
func (t *awaitTask) watchContainers(ctx context.Context, watches map[string]*Watch) (list []*Watch) {
	awaited := lists.Filter(t.Step.Await.Containers, func(c plan.ContainerAt) bool {
		id := state.ContainerID(c.Name, c.Node)
		return !state.NamedBy(t.Request.LeaveOut, id) && !t.room.Failures().Has(id)
	})
	for _, some := range words.Alike(awaited, func(c plan.ContainerAt) string { return c.Node }) {
		states, err := t.room.Containers.ContainerStates(ctx, some[0].Node, lists.Map(some, func(c plan.ContainerAt) string { return c.Name }))
		for _, c := range some {
			id := state.ContainerID(c.Name, c.Node)
			if watches[id] == nil {
				watches[id] = &Watch{Name: c.Name, Node: c.Node}
			}
			w := watches[id]
			if err != nil {
				w.Runs, w.HasEnded, w.Reason = false, false, runerr.OneText(err)
			} else {
				w.ObserveContainer(states[c.Name], c.Unhealthy, t.Clock.Now())
			}
			// It may be another container of that name that runs.
			if t.hasComplainedOf(w) {
				w.Runs, w.HasEnded = false, true
			}
			list = append(list, w)
		}
	}
	return list
}

// hasComplainedOf reports whether a step has said why a container does not run.
func (t *awaitTask) hasComplainedOf(w *Watch) bool {
	return slices.ContainsFunc(t.Plan.Steps[:t.Step.ID-1], func(s plan.Step) bool {
		return slices.ContainsFunc(t.Journal.Complaints[s.ID], func(c journal.Record) bool { return c.Down == journal.Workload{Name: w.Name, Node: w.Node} })
	})
}

func (t *awaitTask) complainOfServices(ctx context.Context, list []*Watch) error {
	for _, w := range lists.Filter(list, func(w *Watch) bool { return !w.Runs && (w.Node == "" || !t.hasComplainedOf(w)) }) {
		complaint := downComplaint(w.Name, w.Node, diag.Hide(w.Reason))
		complaint.Text = words.Sentence(complaint.Text)
		if err := t.Record(complaint); err != nil {
			return err
		}
	}
	for _, text := range slices.Concat(t.withoutData(), t.faultsInside(ctx), t.keptOut(), t.Step.Await.Lacks) {
		if err := t.Complain(text); err != nil {
			return err
		}
	}
	return nil
}

// keptOut names the found data that a new host did not get, because something else was in their place, such
// as the defaults of an installer. A file server is expected to have its data still.
func (t *awaitTask) keptOut() (texts []string) {
	for _, s := range t.Plan.Steps {
		if s.Kind != plan.RestoreVolume || !t.Journal.Outcomes[s.ID].Kept {
			continue
		}
		held, h := t.room.heldSource(s.DataRestore.Backup, Source(s)), t.Seen.Host(s.Node)
		if isOnNewHost := h != nil && held.Machine != state.MachineMark(h.MachineID); isOnNewHost && held.Found && !held.Shared && !t.room.cameWithAnother(s, held) {
			texts = append(texts, fmt.Sprintf("%s is not restored, because its place on %s holds other data. If those are not the ones that you want: requeen plan -restore=%s -only=%s",
				Source(s), s.Node, s.DataRestore.Backup, words.Argument(Source(s))))
		}
	}
	return texts
}

// nameOf returns the name in the configuration of a node of the swarm, "" where it has none.
func (t *awaitTask) nameOf(nodeID string) string {
	return lists.Find(t.Seen.Hosts, func(h state.Host) bool { return h.IsNode(nodeID) }).Name
}

// ServiceTally returns how many services run, as the wait for them has found; "" where there was none.
func (r *Room) ServiceTally() string {
	wait := lists.Find(r.Plan.Steps, func(s plan.Step) bool { return s.Kind == plan.AwaitServices && !r.Journal.Outcomes[s.ID].Skipped })
	return r.Journal.Outcomes[wait.ID].Text
}

// FoundDataLacking reports whether the wait for the services has complained of more than services that don't run.
func (r *Room) FoundDataLacking() bool {
	return slices.ContainsFunc(r.Plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.AwaitServices && slices.ContainsFunc(r.Journal.Complaints[s.ID], func(c journal.Record) bool { return c.Down.Name == "" })
	})
}

// downComplaint returns the record of a container that does not run, or of a service if node is empty.
func downComplaint(name, node, why string) journal.Record {
	subject := "Service " + name
	if node != "" {
		subject = "Container " + name + " on " + node
	}
	return journal.Record{Type: journal.Complain, Down: journal.Workload{Name: name, Node: node}, Text: subject + " does not run: " + why}
}

// restoreComplaints returns the complaints of the steps that restore applications.
func (r *Room) restoreComplaints() (list []journal.Record) {
	for _, s := range r.Plan.Steps {
		for _, c := range r.Journal.Complaints[s.ID] {
			if s.Kind == plan.AwaitServices || s.RestoresData() && c.Service == "" {
				list = append(list, c)
			}
		}
	}
	return list
}

func complaintTexts(list []journal.Record) []string {
	return lists.AppendNew(nil, lists.Map(list, func(c journal.Record) string { return sentenceOrCommand(words.Capital(c.Text)) })...)
}

// sentenceOrCommand ends a text with a full stop, unless it ends with a command: that would be copied with it.
func sentenceOrCommand(text string) string {
	if max(strings.LastIndex(text, ": requeen "), strings.LastIndex(text, "\n$ ")) > strings.LastIndex(text, ". ") {
		return text
	}
	return words.Sentence(text)
}

// NotBackError is the cause of a RunError after a restore has done all its steps.
type NotBackError struct {
	error
	Down []journal.Workload // empty if only data are missing
}

// ServicesNotBack is the error of a restore after which not everything runs, or not all data are back.
func (r *Room) ServicesNotBack() error {
	complaints := r.restoreComplaints()
	texts := complaintTexts(complaints)
	if len(texts) == 0 {
		return nil
	}
	for _, name := range r.Progress.Behind() {
		texts = append(texts, r.Progress.WhyBehind(name)+": a later plan lets it back.")
	}
	d := diag.Diagnostic{Severity: diag.Error, Code: diag.ServicesDown, Summary: "All steps are done", Detail: strings.Join(texts, "\n"), Remedy: diag.Remedy(diag.ServicesDown)}
	if r.Plan.Recovery != nil {
		d.Summary = "The swarm is back"
	}
	tally := r.ServiceTally()
	if tally != "" {
		d.Summary += ", and " + tally
	}
	subjects := lists.Map(complaints, func(c journal.Record) journal.Workload { return c.Down })
	down := lists.Filter(subjects, func(w journal.Workload) bool { return w.Name != "" })
	if len(down) == 0 {
		d.Summary += ", but not all data are back"
		d.Remedy = "Restore the data as the message says, unless you can do without them"
	} else if tally == "" {
		d.Summary += ", but not everything runs"
	}
	if areContainers := !slices.ContainsFunc(subjects, func(w journal.Workload) bool { return w.Node == "" }); areContainers && len(r.Progress.Behind()) == 0 {
		d.Remedy = "Fix what the message names, then start each container"
	}
	if len(r.Plan.FirstBackups) > 0 {
		d.Remedy += ". When all is back, make the first backup: requeen apply"
	}
	return &runerr.RunError{Step: len(r.Plan.Steps) + 1, Err: &NotBackError{errors.New(strings.Join(texts, " ")), down}, Diag: d}
}

func (t *awaitTask) recheck(ctx context.Context, watches map[string]*Watch) error {
	deadline := t.Clock.Now().Add(t.Step.Timeout())
	for {
		if err := t.ObserveSwarm(ctx); err != nil {
			return err
		}
		down := lists.Filter(append(t.watchServices(watches), t.watchContainers(ctx, watches)...), func(w *Watch) bool { return !w.Runs })
		now := t.Clock.Now()
		switch isLate := !now.Before(deadline); {
		case t.Seen.Swarm == nil && isLate:
			return t.servicesUnknown()
		case t.Seen.Swarm != nil && len(down) == 0:
			return nil
		}
		if mayComeUp := t.Seen.Swarm == nil || slices.ContainsFunc(down, func(w *Watch) bool { return !w.IsHopeless(now) }); !mayComeUp || !now.Before(deadline) {
			texts := lists.Map(down, func(w *Watch) string {
				return words.Sentence(downComplaint(w.Name, w.Node, diag.Hide(w.Reason)).Text)
			})
			return diag.Diagnostic{Severity: diag.Error, Code: diag.ServicesDown, Summary: "All steps are done, but not everything has stayed up",
				Detail: strings.Join(texts, "\n"), Remedy: diag.Remedy(diag.ServicesDown)}
		}
		if err := t.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// restartStuck replaces the tasks that stay pending although a node fits. The swarm's scheduler forgets a pending task
// once its service has been updated, even in a label.
func (t *awaitTask) restartStuck(ctx context.Context, list []*Watch) {
	for _, w := range list {
		if t.room.Applications == nil || !w.NeedsRestart(t.Clock.Now()) {
			continue
		}
		if _, err := t.room.Services.For(t.Task).AdaptService(ctx, "Replacing the tasks of", w.Name, ports.Adaptation{Restart: true}); err != nil {
			t.Note(t.Step, "the pending tasks of %s can't be replaced: %s", w.Name, runerr.OneText(err))
		}
	}
}

package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/restore"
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

// awaitAll waits for the services and containers that ran before. It records those that do not run as complaints,
// which end the run as a failure once everything else is done.
func awaitAll(ctx context.Context, t *task) (string, error) {
	list, err := t.awaitRunning(ctx)
	if err != nil {
		return "", err
	}
	t.services.awaited = true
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
	return restore.Tally(list), nil
}

// awaitRunning observes until all run, no more waiting helps, or the step's time is over.
func (t *task) awaitRunning(ctx context.Context) (list []*restore.Watch, _ error) {
	watches, mostRunning := map[string]*restore.Watch{}, 0
	t.recheckBy(func(ctx context.Context) error { return t.recheck(ctx, watches) })
	for shown := ""; ; {
		began := t.Clock.Now()
		if err := t.observeSwarm(ctx); err != nil {
			return nil, err
		}
		pause := max(t.req.PollEvery, time.Second, 2*t.Clock.Now().Sub(began)) // the starting tasks need the processors
		list = append(t.watchServices(watches), t.watchContainers(ctx, watches)...)
		if running := lists.Count(list, func(w *restore.Watch) bool { return w.Runs }); running > mostRunning {
			mostRunning = running
			for _, w := range list {
				w.ForgetCrashes()
			}
		}
		t.restartStuck(ctx, list)
		isWaiting := slices.ContainsFunc(list, func(w *restore.Watch) bool { return !w.Runs && !w.IsHopeless(t.Clock.Now()) })
		isWaiting = isWaiting || t.replaceDetachedTasks(ctx, list)
		if t.seen.Swarm != nil && !isWaiting || !t.Clock.Now().Before(t.deadline) {
			break
		}
		if text := diag.Hide(restore.Progress(list)); text != shown || text != restore.Tally(list) { // a log shows only some progress
			shown = text
			t.emit(Event{Type: StepProgress, Text: text})
		}
		if t.stopAsked() {
			return nil, ErrInterrupted
		}
		if err := errors.Join(t.sleep(ctx, min(pause, longestPause)), t.mayAct()); err != nil {
			return nil, err
		}
	}
	if t.seen.Swarm == nil {
		return nil, t.servicesUnknown()
	}
	return list, nil
}

func (t *task) servicesUnknown() error {
	return stepError(t.step, diag.NotHealthy, "It is not known whether the services run", words.Sentence(words.Capital(or(t.seen.SwarmProblem, "no manager answers for the swarm"))),
		"To see how the swarm stands: requeen status. To continue: requeen apply", nil)
}

// replaceDetachedTasks stops the tasks that run without their networks, so that the swarm starts others, and reports
// whether there were any. A busy engine that had to start a container twice may clean up after the first start
// during the second. The swarm still lists such a task as running.
func (t *task) replaceDetachedTasks(ctx context.Context, list []*restore.Watch) (found bool) {
	inspector, canInspect := t.Applications.(ports.TaskInspector)
	services := lists.Filter(list, func(w *restore.Watch) bool { return w.Node == "" && w.Runs })
	if !canInspect || len(services) == 0 {
		return false
	}
	for _, node := range t.engineNodes() {
		detached, err := inspector.DetachedTasks(ctx, node)
		for _, w := range lists.Filter(services, func(w *restore.Watch) bool { return len(detached[w.Name]) > 0 }) {
			const reason = "Docker has started its task without networks"
			found, *w = true, restore.Watch{Name: w.Name, PlannedAt: t.Clock.Now(), Reason: reason, Failure: reason}
			s := t.shape()
			s.Node, s.Host = node, t.host(node)
			err = errors.Join(err, inspector.StopTasks(ctx, s, detached[w.Name]))
		}
		if err != nil {
			t.note(t.step, "tasks on %s may run without their networks: %s", node, oneText(err))
		}
	}
	return found
}

// watchServices adds the newest observation to the watches, and returns those of the services that are waited for.
func (t *task) watchServices(watches map[string]*restore.Watch) (list []*restore.Watch) {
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
			watches[name] = &restore.Watch{Name: name}
		}
		w := watches[name]
		if !t.step.Await.All && w.PlannedAt.IsZero() {
			w.PlannedAt = t.plan.PlannedAt.Add(-clockSlack)
		}
		if swarm != nil {
			w.ObserveService(t.seen, t.Clock.Now())
		}
		if !w.Dropped && !t.failures().HasService(name) {
			list = append(list, w)
		}
	}
	return list
}

// watchContainers adds how the awaited containers stand to the watches, and returns theirs.
func (t *task) watchContainers(ctx context.Context, watches map[string]*restore.Watch) (list []*restore.Watch) {
	awaited := lists.Filter(t.step.Await.Containers, func(c plan.ContainerAt) bool {
		id := state.ContainerID(c.Name, c.Node)
		return !state.NamedBy(t.req.LeaveOut, id) && !t.failures().Has(id)
	})
	for _, some := range words.Alike(awaited, func(c plan.ContainerAt) string { return c.Node }) {
		states, err := t.Containers.ContainerStates(ctx, some[0].Node, lists.Map(some, func(c plan.ContainerAt) string { return c.Name }))
		for _, c := range some {
			id := state.ContainerID(c.Name, c.Node)
			if watches[id] == nil {
				watches[id] = &restore.Watch{Name: c.Name, Node: c.Node}
			}
			w := watches[id]
			if err != nil {
				w.Runs, w.HasEnded, w.Reason = false, false, oneText(err)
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
func (t *task) hasComplainedOf(w *restore.Watch) bool {
	return slices.ContainsFunc(t.plan.Steps[:t.step.ID-1], func(s plan.Step) bool {
		return slices.ContainsFunc(t.journal.Complaints[s.ID], func(c journal.Record) bool { return c.Down == journal.Workload{Name: w.Name, Node: w.Node} })
	})
}

func (t *task) complainOfServices(ctx context.Context, list []*restore.Watch) error {
	for _, w := range lists.Filter(list, func(w *restore.Watch) bool { return !w.Runs && (w.Node == "" || !t.hasComplainedOf(w)) }) {
		complaint := downComplaint(w.Name, w.Node, diag.Hide(w.Reason))
		complaint.Text = words.Sentence(complaint.Text)
		if err := t.record(complaint); err != nil {
			return err
		}
	}
	for _, text := range slices.Concat(t.withoutData(), t.faultsInside(ctx), t.keptOut(), t.step.Await.Lacks) {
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
		if s.Kind != plan.RestoreVolume || !t.journal.Outcomes[s.ID].Kept {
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
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.AwaitServices && slices.ContainsFunc(r.journal.Complaints[s.ID], func(c journal.Record) bool { return c.Down.Name == "" })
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
func (r *runner) restoreComplaints() (list []journal.Record) {
	for _, s := range r.plan.Steps {
		for _, c := range r.journal.Complaints[s.ID] {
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

// servicesNotBack is the error of a restore after which not everything runs, or not all data are back.
func (r *runner) servicesNotBack() error {
	complaints := r.restoreComplaints()
	texts := complaintTexts(complaints)
	if len(texts) == 0 {
		return nil
	}
	for _, name := range r.Behind() {
		texts = append(texts, r.WhyBehind(name)+": a later plan lets it back.")
	}
	row, _ := diag.Lookup(diag.ServicesDown)
	d := diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: "All steps are done", Detail: strings.Join(texts, "\n"), Remedy: row.Remedy}
	if r.plan.Recovery != nil {
		d.Summary = "The swarm is back"
	}
	tally := r.serviceTally()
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
	if areContainers := !slices.ContainsFunc(subjects, func(w journal.Workload) bool { return w.Node == "" }); areContainers && len(r.Behind()) == 0 {
		d.Remedy = "Fix what the message names, then start each container"
	}
	if len(r.plan.FirstBackups) > 0 {
		d.Remedy += ". When all is back, make the first backup: requeen apply"
	}
	return &RunError{Step: len(r.plan.Steps) + 1, Err: &NotBackError{errors.New(strings.Join(texts, " ")), down}, Diag: d}
}

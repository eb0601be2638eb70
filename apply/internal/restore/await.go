package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// awaitTask holds the state of a running step that waits for services and containers to run.
type awaitTask struct {
	*step.Task
	runner *Runner
	watch  health.Watch
	// pendingChecks are the pending checks of the services and containers that the step waits for.
	pendingChecks []state.Debt
}

func awaitWorkloads(ctx context.Context, t *task) (string, error) {
	return t.runner.AwaitPreviouslyRunningWorkloads(ctx, t.Task)
}

// AwaitPreviouslyRunningWorkloads waits for the services and containers that ran before, and returns a summary of how
// many run. It journals a complaint for each that does not run, which fails the run once all other steps are done.
func (r *Runner) AwaitPreviouslyRunningWorkloads(ctx context.Context, base *step.Task) (string, error) {
	t := &awaitTask{Task: base, runner: r}
	list, err := t.pollWorkloadHealth(ctx)
	if err != nil {
		return "", err
	}
	t.runner.Services.HasAwaitedAllServices = true
	t.ClearFaultsOfRestoredIDs(ctx, t.restoredSourceAndContainerIDs())
	wrong := t.imageMismatchMessagesByService(ctx)
	for i, f := range list {
		if why := wrong[f.Name]; why != "" && f.Node == "" {
			list[i] = health.Finding{Name: f.Name, State: health.Short, Wanted: 1, Cause: why, Debt: &state.Debt{}}
			fault := state.Fault{Kind: state.FaultImage, Text: words.Sentence(words.Capital(why))}
			t.recordDifferenceFromBackup(ctx, state.Debt{Name: f.Name}.WithFaults(fault))
		} else if f.Debt == nil {
			t.Result.Awaited = append(t.Result.Awaited, f.ID())
		}
	}
	if err := t.journalWorkloadAndDataFailures(ctx, list); err != nil {
		return "", err
	}
	if err := t.verifyReplicatedStores(ctx, list); err != nil || len(list) == 0 {
		return "", err
	}
	return health.DescribeRunningCount(list), t.verifyRestoredRows(ctx, list)
}

// pollWorkloadHealth polls until all awaited workloads run, further waiting can't help, or the step times out. It returns the
// last findings.
func (t *awaitTask) pollWorkloadHealth(ctx context.Context) (list []health.Finding, err error) {
	t.SetStillRunningCheck(t.checkStillRunning)
	shown := ""
	err = health.PollUntilSteady(ctx, t.Clock, t.Deadline, max(t.Request.PollEvery, time.Second), func() (bool, error) {
		if err := cmp.Or(t.Locks.MayAct(), t.ObserveSwarm(ctx)); err != nil {
			return false, err
		}
		t.addPendingChecks(ctx)
		list = t.evaluateHealth(ctx)
		hasRestarted := t.restartStuckServices(ctx, list)
		canJudge := t.LatestObservation.Swarm != nil && !hasRestarted
		if canJudge && health.HaveNothingToAwait(list) && !t.replaceTasksMissingNetworks(ctx, list) {
			return true, nil
		}
		// A log shows only some progress.
		if text := diag.Hide(health.ProgressLine(list)); text != shown || text != health.DescribeRunningCount(list) {
			shown = text
			t.Emit(ports.Event{Type: ports.StepProgress, Text: text})
		}
		if t.IsStopRequested() {
			return false, runerr.ErrInterrupted
		}
		return false, nil
	})
	if err == nil && t.LatestObservation.Swarm == nil {
		err = t.servicesUnknownError()
	}
	return list, err
}

// addPendingChecks records a pending check for each service and container that the step waits for.
func (t *awaitTask) addPendingChecks(ctx context.Context) {
	if t.LatestObservation.Swarm == nil {
		return
	}
	var earlier []state.Debt
	if t.PendingChecks != nil {
		earlier = t.PendingChecks.Debts
	}
	debts := lists.Filter(t.PendingChecksForAwaitedServices(t.Step, nil), func(d state.Debt) bool {
		return !t.runner.FailedApplications().HasService(d.Name) && !postponedAsFailures(t.Plan).HasService(d.Name)
	})
	for i, d := range debts {
		debts[i] = lists.Find(append(slices.Clone(earlier), d), func(o state.Debt) bool { return o.ID() == d.ID() })
		a := t.LatestObservation.Swarm.Application(d.Name)
		if a == nil {
			continue
		}
		for _, v := range lists.Filter(t.Step.Await.Volumes, func(v document.VolumeAt) bool {
			return a.MountsVolume(v.Volume)
		}) {
			debts[i].Volumes = lists.AppendIfAbsent(slices.Clone(debts[i].Volumes), state.NodeVolume(v))
		}
	}
	for _, c := range t.Step.Await.Containers {
		if d := t.PendingCheckForContainer(t.Step, c); !state.AnyPatternMatchesID(t.Request.LeaveOut, d.ID()) &&
			!t.runner.FailedApplications().ContainsID(d.ID()) {
			debts = append(debts, d)
		}
	}
	t.AddPendingChecks(ctx, debts...)
	debts = slices.DeleteFunc(slices.Clone(debts), t.isAwaitedAfterJoin)
	t.pendingChecks = health.MergePendingChecks(&state.Owed{Debts: t.pendingChecks}, state.Owed{Debts: debts}).Debts
}

// isAwaitedAfterJoin reports whether the plan waits for a service again after a node has joined the running swarm. The
// service may need that node, so the later wait decides.
func (t *awaitTask) isAwaitedAfterJoin(d state.Debt) bool {
	later := t.Plan.Steps[t.Step.ID:]
	join := slices.IndexFunc(later, func(s document.Step) bool { return s.Kind == document.Join })
	if join < 0 || t.Plan.Recovery != nil || d.Node != "" {
		return false
	}
	return slices.ContainsFunc(later[join:], func(s document.Step) bool {
		return s.Await != nil && slices.Contains(s.Await.Services, d.Name)
	})
}

// recordDifferenceFromBackup records a pending check whose faults describe how a service or container differs from its backup.
func (t *awaitTask) recordDifferenceFromBackup(ctx context.Context, d state.Debt) {
	d = d.WithFaults(lists.Map(d.Faults, withoutSecrets)...)
	d.Action, d.MayBeUnhealthy = state.ActionRestored, true
	t.AddPendingChecks(ctx, d)
}

// restoredSourceAndContainerIDs returns the IDs of the sources and containers that the run has restored.
func (t *awaitTask) restoredSourceAndContainerIDs() (parts []string) {
	for _, s := range t.Plan.Steps {
		if t.runner.hasRestoredData(s) {
			parts = append(parts, RestoredSourceID(s))
		}
		if s.Kind == document.RestoreContainers {
			parts = append(parts, lists.Map(s.Containers, func(c document.ContainerWork) string { return c.Source })...)
			parts = append(parts, lists.Map(s.Containers, func(c document.ContainerWork) string {
				return state.ContainerIDPrefix + "." + c.Name
			})...)
		}
	}
	return parts
}

// evaluateHealth returns the health of the awaited services and containers, according to the latest observation.
func (t *awaitTask) evaluateHealth(ctx context.Context) []health.Finding {
	expected := health.Expected{Owed: state.Owed{Debts: t.pendingChecks, GivenUp: t.Plan.GivenUp}}
	expected.ContainerStatesByID = health.QueryPendingContainerStates(t.pendingChecks,
		func(node string, names []string) (map[string]state.ContainerState, error) {
			return t.runner.Containers.ContainerStates(ctx, node, names)
		})
	for _, d := range lists.Filter(t.pendingChecks, func(d state.Debt) bool {
		return d.Node != "" && t.isContainerFailureReported(d.Name, d.Node)
	}) {
		expected.ContainerStatesByID[d.ID()] = state.ContainerState{} // a running container of that name may be a different one
	}
	return lists.Filter(t.watch.Judge(t.LatestObservation, expected, t.Clock.Now()), func(f health.Finding) bool {
		isDropped := f.State == health.Idle || f.Node == "" && t.LatestObservation.Swarm.Application(f.Name).IsJob()
		return !isDropped && slices.ContainsFunc(t.pendingChecks, func(d state.Debt) bool { return d.ID() == f.ID() })
	})
}

func (t *awaitTask) servicesUnknownError() error {
	return runerr.OfStep(t.Step, diag.NotHealthy, "It is not known whether the services run",
		words.Sentence(words.Capital(runerr.ProblemText(t.LatestObservation.SwarmProblem, "no manager answers for the swarm"))),
		"To see the state of the swarm: requeen status. To continue: requeen apply", nil)
}

// replaceTasksMissingNetworks stops the tasks that run without their networks, so that the swarm replaces them, and reports
// whether there were any. A busy engine that had to start a container twice may clean up after the first start during
// the second. The swarm still lists such a task as running.
func (t *awaitTask) replaceTasksMissingNetworks(ctx context.Context, list []health.Finding) (found bool) {
	services := lists.Filter(list, func(f health.Finding) bool { return f.Node == "" && f.Debt == nil })
	if len(services) == 0 {
		return false
	}
	nodes := t.NodesWithRunningEngine()
	answers, failures := parallel.MapWithErrors(nodes, parallel.Unlimited, func(node string) (map[string][]string, error) {
		return t.runner.Applications.DetachedTasks(ctx, node)
	})
	for i, node := range nodes {
		detached, err := answers[i], failures[i]
		for _, f := range lists.Filter(services, func(f health.Finding) bool { return len(detached[f.Name]) > 0 }) {
			const cause = "Docker has started its task without networks"
			at := slices.IndexFunc(list, func(o health.Finding) bool { return o.ID() == f.ID() })
			found = true
			list[at] = health.Finding{
				Name:    f.Name,
				State:   health.Short,
				Wanted:  1,
				Cause:   cause,
				Failure: cause,
				Debt:    &state.Debt{},
			}
			t.watch.ForgetService(f.Name)
			s := t.PortRequest()
			s.Node, s.Host = node, t.LastObservedHost(node)
			stop := func(ctx context.Context) error { return t.runner.Applications.StopTasks(ctx, s, detached[f.Name]) }
			err = errors.Join(err, t.runner.Services.ForStep(t.Task).HoldUpdatedServicesThen(ctx, []string{f.Name}, stop))
		}
		if err != nil {
			t.Note(t.Step, "Tasks on %s may run without their networks: %s", node, runerr.OneText(err))
		}
	}
	return found
}

// isContainerFailureReported reports whether an earlier step has already journalled why a container does not run.
func (t *awaitTask) isContainerFailureReported(name, node string) bool {
	return slices.ContainsFunc(t.Plan.Steps[:t.Step.ID-1], func(s document.Step) bool {
		return slices.ContainsFunc(t.Journal.Complaints[s.ID], func(c journal.Record) bool {
			return c.Down == journal.Workload{Name: name, Node: node}
		})
	})
}

// journalWorkloadAndDataFailures journals a complaint for each failing workload, and for data that is missing or unusable.
func (t *awaitTask) journalWorkloadAndDataFailures(ctx context.Context, list []health.Finding) error {
	isUnreported := func(f health.Finding) bool { return f.Node == "" || !t.isContainerFailureReported(f.Name, f.Node) }
	for _, f := range lists.Filter(health.FindingsThatFailApply(list), isUnreported) {
		if err := t.Record(failedCheckJournalRecord(f)); err != nil {
			return err
		}
	}
	t.recordMissingDataFaults(ctx)
	for _, text := range slices.Concat(t.checkRestoredMounts(ctx), t.reportOccupiedRestoreTargets(ctx), t.Step.Await.Lacks) {
		if err := t.JournalDeferredFailure(text); err != nil {
			return err
		}
	}
	return nil
}

// failedCheckJournalRecord returns the journal record for a service or container that has failed its check.
func failedCheckJournalRecord(f health.Finding) journal.Record {
	if f.State == health.WithoutData {
		return journal.Record{Type: journal.Complain, Text: "Service " + f.Name + " " + f.Text() + " " + f.Remedy}
	}
	complaint := notRunningJournalRecord(f.Name, f.Node, diag.Hide(f.Reason()))
	complaint.Text = words.Sentence(complaint.Text)
	return complaint
}

// reportOccupiedRestoreTargets returns a message for each automatically discovered source that was not restored on a new host
// because its target held other data, such as an installer's defaults. It records a fault for the services that use the
// source. Shares are exempt, because a file server is expected to have kept its data.
func (t *awaitTask) reportOccupiedRestoreTargets(ctx context.Context) (texts []string) {
	for _, s := range t.Plan.Steps {
		if s.Kind != document.RestoreVolume || !t.Journal.Outcomes[s.ID].Kept {
			continue
		}
		held, h := t.runner.manifestEntryForSource(s.DataRestore.Backup, RestoredSourceID(s)), t.LatestObservation.Host(s.Node)
		isOnNewHost := h != nil && held.Machine != state.MachineMark(h.MachineID)
		// The IDs begin with their times.
		wasRestoredSince := h != nil && h.LastRestoreOf(RestoredSourceID(s)) > s.DataRestore.Backup
		isNeeded := held.Found && !held.Shared && !held.Durability.IsDisposable()
		if isOnNewHost && !wasRestoredSince && isNeeded && !t.runner.wasRestoredWithEnclosingSource(s, held) {
			id := RestoredSourceID(s)
			lead := fmt.Sprintf("%s is not restored, because its target on %s contains other data. To replace that data: ", id, s.Node)
			fault := state.NewNotRestoredFault(lead, id).
				Recommending(nil, cmdline.PlanRestore(restoreArgument(s.DataRestore.Backup, s), id))
			texts = append(texts, fault.Text)
			for _, a := range t.LatestObservation.Swarm.Applications {
				if a.MountsVolume(s.DataRestore.Volume) || s.DataRestore.Path != "" && a.UsesPath(s.DataRestore.Path) {
					t.recordDifferenceFromBackup(ctx, state.Debt{Name: a.Name}.WithFaults(fault))
				}
			}
		}
	}
	return texts
}

// RunningServicesSummary returns the summary of running services that the await step has journalled, or "" if no such
// step has run. A maintenance has no such summary, because each of its steps waits only for the services of one node.
func (r *Runner) RunningServicesSummary() string {
	wait := lists.Find(r.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.AwaitServices && !s.Maintains() && !r.Journal.Outcomes[s.ID].Skipped
	})
	return r.Journal.Outcomes[wait.ID].Text
}

// HasFoundMissingData reports whether an await step has journalled a complaint about data, rather than about a workload
// that does not run.
func (r *Runner) HasFoundMissingData() bool {
	return slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.AwaitServices && slices.ContainsFunc(r.Journal.Complaints[s.ID], func(c journal.Record) bool {
			return c.Down.Name == ""
		})
	})
}

// notRunningJournalRecord returns the journal record for a container that does not run, or for a service if node is empty.
func notRunningJournalRecord(name, node, why string) journal.Record {
	subject := "Service " + name
	if node != "" {
		subject = "Container " + name + " on " + node
	}
	return journal.Record{
		Type: journal.Complain,
		Down: journal.Workload{Name: name, Node: node},
		Text: subject + " does not run: " + why,
	}
}

// journalledRestoreProblems returns the journalled complaints of the steps that restore applications or wait for them.
func (r *Runner) journalledRestoreProblems() (list []journal.Record) {
	for _, s := range r.Plan.Steps {
		for _, c := range r.Journal.Complaints[s.ID] {
			if s.Kind == document.AwaitServices || s.RestoresData() && c.Service == "" {
				list = append(list, c)
			}
		}
	}
	return list
}

// uniqueProblemSentences returns the texts of the complaints as sentences, without duplicates.
func uniqueProblemSentences(list []journal.Record) []string {
	return lists.AppendIfAbsent(nil, lists.Map(list, func(c journal.Record) string {
		firstWord, _, _ := strings.Cut(c.Text, " ")
		if isSourceID := strings.Contains(firstWord, "."); isSourceID {
			return punctuateUnlessCommand(c.Text)
		}
		return punctuateUnlessCommand(words.Capital(c.Text))
	})...)
}

// punctuateUnlessCommand appends a full stop to a text, unless the text ends with a command that the reader may copy.
func punctuateUnlessCommand(text string) string {
	if max(strings.LastIndex(text, ": requeen "), strings.LastIndex(text, "\n$ ")) > strings.LastIndex(text, ". ") {
		return text
	}
	return words.Sentence(text)
}

// IncompleteRestoreError is the cause of a RunError when a restore has finished all its steps, but workloads or data are still
// missing.
type IncompleteRestoreError struct {
	error
	// Down lists the workloads that do not run. It is empty if only data is missing.
	Down []journal.Workload
	// Members names the services that run but do not serve in their replicated stores.
	Members []string
}

// WorkloadsDownOrDataMissingError returns the error for a finished restore after which a workload does not run or data
// is missing. It returns nil if there are no complaints.
func (r *Runner) WorkloadsDownOrDataMissingError() error {
	complaints := r.journalledRestoreProblems()
	texts := uniqueProblemSentences(complaints)
	if len(texts) == 0 {
		return nil
	}
	for _, name := range r.Progress.Behind() {
		texts = append(texts, r.Progress.WhyBehind(name)+". A later plan brings this node back.")
	}
	d := diag.Diagnostic{
		Severity: diag.Error,
		Code:     diag.ServicesDown,
		Summary:  "The run has finished",
		Detail:   strings.Join(texts, "\n"),
		Remedy:   diag.Remedy(diag.ServicesDown),
	}
	if r.Plan.Recovery != nil {
		d.Summary = "The swarm is back"
	}
	subjects := lists.Map(complaints, func(c journal.Record) journal.Workload { return c.Down })
	down := lists.Filter(subjects, func(w journal.Workload) bool { return w.Name != "" })
	members := lists.Filter(lists.Map(complaints, func(c journal.Record) string { return c.Member }),
		func(name string) bool { return name != "" })
	if len(members) == len(complaints) {
		d.Summary += ", but not all members of a replicated store are working"
		d.Remedy = "Later runs fail until you restore that member, or accept it as it is"
	} else if len(down) == 0 {
		d.Summary += ", but some data is not restored"
		d.Remedy = "Restore the data as described above, unless you can do without it"
	} else {
		d.Summary += ", but not everything runs"
	}
	if tally := r.RunningServicesSummary(); tally != "" {
		d.Summary += " (" + tally + ")"
	}
	areAllContainers := !slices.ContainsFunc(subjects, func(w journal.Workload) bool { return w.Node == "" })
	if areAllContainers && len(r.Progress.Behind()) == 0 {
		d.Remedy = "Once this is fixed, start each container"
	}
	if len(r.Plan.FirstBackups) > 0 {
		d.Remedy += ". When everything is back, make the first backup: requeen apply"
	}
	return &runerr.RunError{
		Step: len(r.Plan.Steps) + 1,
		Err:  &IncompleteRestoreError{errors.New(strings.Join(texts, " ")), down, members},
		Diag: d,
	}
}

// checkStillRunning returns an error if an awaited service or container has not stayed up. It implements
// Result.CheckStillRunning.
func (t *awaitTask) checkStillRunning(ctx context.Context) error {
	var down []health.Finding
	err := health.PollUntilSteady(ctx, t.Clock, t.Clock.Now().Add(t.Step.Timeout()), time.Second, func() (bool, error) {
		if err := t.ObserveSwarm(ctx); err != nil {
			return false, err
		}
		down = health.FindingsThatFailApply(t.evaluateHealth(ctx))
		return t.LatestObservation.Swarm != nil && health.HaveNothingToAwait(down), nil
	})
	switch {
	case err != nil:
		return err
	case t.LatestObservation.Swarm == nil:
		return t.servicesUnknownError()
	case len(down) == 0:
		return nil
	}
	return diag.Diagnostic{
		Severity: diag.Error,
		Code:     diag.ServicesDown,
		Summary:  "All steps are done, but not everything has stayed up",
		Detail:   strings.Join(uniqueProblemSentences(lists.Map(down, failedCheckJournalRecord)), "\n"),
		Remedy:   diag.Remedy(diag.ServicesDown),
	}
}

// restartStuckServices replaces tasks that stay pending although a node fits. Where the plan has announced it, it also
// replaces the tasks of services that the swarm has stopped restarting. It reports whether there were any.
func (t *awaitTask) restartStuckServices(ctx context.Context, list []health.Finding) (found bool) {
	for _, f := range lists.Filter(list, func(f health.Finding) bool { return f.Node == "" }) {
		if t.Plan.MayForce(f.Name) && t.watch.ClaimForcedUpdateIfNeeded(t.LatestObservation, f) {
			t.Result.Forced = append(t.Result.Forced, f.Name)
			t.Note(t.Step, "Swarm has stopped restarting %s, so requeen replaces its tasks", f.Name)
		} else if !t.watch.ClaimRestartIfStuck(f.Name, t.Clock.Now()) {
			continue
		}
		found = true
		if _, err := t.runner.Services.ForStep(t.Task).AdaptServiceIfExists(ctx, "Replacing the tasks of", f.Name,
			ports.Adaptation{Restart: true}); err != nil {
			t.Note(t.Step, "the tasks of %s can't be replaced: %s", f.Name, runerr.OneText(err))
		}
	}
	return found
}

// ResumedButUnawaitedServices returns the services that a resume step starts in a running swarm, and that no step of the plan
// waits for. Only plans of older releases have such services.
func ResumedButUnawaitedServices(p *document.Plan, resume document.Step) []string {
	isLivingSwarm := p.Recovery == nil && p.Rollback == nil
	resumesAfterRestore := resume.Kind == document.Resume && resume.RestoresData()
	if !isLivingSwarm || !resumesAfterRestore {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(resume.DataRestore.Services), func(name string) bool {
		return slices.ContainsFunc(p.Steps, func(s document.Step) bool {
			return s.Await != nil && (s.Await.All || slices.Contains(s.Await.Services, name))
		})
	})
}

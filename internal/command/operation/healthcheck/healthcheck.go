// Package healthcheck implements the check stage. After a command's runs it waits until the state of all services and
// containers is steady, judges them, and leaves the checks that are still pending in the state record.
package healthcheck

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/recording"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

// Checker checks the applications of one workspace. It keeps nothing from one check to the next.
type Checker struct {
	ws         *workspace.Workspace
	observer   *observation.Observer
	interrupts *interrupt.Handler
}

// NewChecker returns a Checker.
func NewChecker(ws *workspace.Workspace, observer *observation.Observer, interrupts *interrupt.Handler) *Checker {
	return &Checker{ws: ws, observer: observer, interrupts: interrupts}
}

// Options say how a command's applications are checked.
type Options struct {
	// Request ends the pending checks of the containers that its -exclude names.
	Request planning.Request
	// DataIDsWithAbandonedCopies lists the data whose former copies are recorded as given up.
	DataIDsWithAbandonedCopies []string
	// UpdateLastApplyEntry updates the state record's entry on the last apply. It may be nil.
	UpdateLastApplyEntry func(*state.Applied)

	// HasCommandFailed is set if the command has already failed. Nothing is waited for then, and only the pending checks end that
	// a run has seen pass.
	HasCommandFailed bool
	// RequiresAnsweringSwarm is set if the command can only succeed if the swarm answers, so that an election is waited for.
	RequiresAnsweringSwarm bool
	// IsBackupRun is set for a backup run.
	IsBackupRun bool
}

// Result is the result of the check stage.
type Result struct {
	// Findings judge the services and containers.
	Findings []health.Finding
	// Err is why the applications could not be judged. If only the state record has failed, there are also Findings.
	Err error
	// Known includes the observations of the check.
	Known observation.Knowledge
	// AcceptedCurrentCopyDataIDs lists the data of the command's approvals whose current copy is now their home.
	AcceptedCurrentCopyDataIDs []string
}

// Check judges the applications after a command's runs, and updates the state record.
func (c *Checker) Check(ctx context.Context, progress execution.Progress, options Options) Result {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	k := &check{
		Checker:                    c,
		options:                    options,
		runs:                       summariseRuns(progress),
		tracker:                    c.observer.Track(progress.Known),
		recorder:                   recording.Recorder{Workspace: c.ws, Interrupts: c.interrupts, Approvals: progress.Approvals},
		acceptedCurrentCopyDataIDs: progress.Approvals.AcceptedCurrentCopyDataIDs,
		waitsForSteadyFindings:     !options.HasCommandFailed && !c.interrupts.WasRunInterrupted(),
	}
	findings, err := k.run(ctx)
	if err == nil && k.waitsForSteadyFindings {
		err = c.checkSeals(ctx)
	}
	return Result{
		Findings: findings, Err: err, Known: k.tracker.Knowledge, AcceptedCurrentCopyDataIDs: k.acceptedCurrentCopyDataIDs,
	}
}

// check is one call to Check.
type check struct {
	*Checker
	options                    Options
	runs                       runFacts
	tracker                    *observation.Tracker
	recorder                   recording.Recorder
	acceptedCurrentCopyDataIDs []string
	// waitsForSteadyFindings is false if the first observation with a swarm decides.
	waitsForSteadyFindings bool
	watch                  health.Watch
}

// judgement is one observation of the applications, with what was expected of them and what was found.
type judgement struct {
	observed *state.State
	expected health.Expected
	findings []health.Finding
}

func (k *check) run(ctx context.Context) ([]health.Finding, error) {
	if wasSwarmDown := k.tracker.Latest != nil && k.tracker.Swarm() == nil; k.options.HasCommandFailed && wasSwarmDown {
		return nil, nil
	}
	last, err := k.judgeUntilSteady(ctx)
	if err == nil && last.observed.Swarm == nil {
		cause := cmp.Or(cluster.ProblemText(last.observed.SwarmProblem), "no manager answers for the swarm")
		err = diag.Diagnostic{Severity: diag.Error, Code: diag.NotHealthy,
			Summary: "It is not known whether the applications are running", Detail: words.Sentence(words.Capital(cause)),
			Remedy: "To check the swarm: requeen status"}
	}
	if err != nil {
		k.recordUnjudgedPendingChecks(ctx)
		return nil, err
	}
	if !k.waitsForSteadyFindings {
		last.expected.Debts = lists.Filter(last.expected.Debts, func(d state.Debt) bool {
			return slices.Contains(k.runs.workloadIDsSeenStable, d.ID())
		})
	}
	err = k.recordHomesAndPendingChecks(ctx, last)
	if k.waitsForSteadyFindings { // whoever else was changing a workload has had enough time
		for i := range last.findings {
			last.findings[i].IsInOtherHands = false
		}
	}
	return last.findings, err
}

// waitingNoticeDelay is how long the check waits before it names the workloads that it is waiting for.
const waitingNoticeDelay = 10 * time.Second

// judgeUntilSteady judges the applications once a second, until the findings are steady or the service timeout has passed.
func (k *check) judgeUntilSteady(ctx context.Context) (last judgement, err error) {
	for _, id := range k.runs.workloadIDsSeenStable {
		k.watch.SkipUptimeWait(id)
	}
	began, lastNamed, isInventoryOutdated := time.Now(), "", false
	deadline := began.Add(cmp.Or(cluster.RecoveryRules(k.ws.Config()).ServiceTimeout, schema.DefaultServiceTimeout))
	err = health.PollUntilSteady(ctx, workspace.SystemClock{}, deadline, time.Second, func() (isDone bool, err error) {
		last.observed, err = k.observe(ctx, last.observed == nil)
		if err != nil || last.observed.Swarm == nil {
			waitsForElection := k.waitsForSteadyFindings && k.options.RequiresAnsweringSwarm && k.runs.hasRunSteps
			return !waitsForElection || time.Since(began) > recording.ElectionTimeout, err
		}
		last.expected = k.healthExpectations(ctx, last.observed)
		if !k.waitsForSteadyFindings {
			last.findings = health.Judge(last.observed, last.expected)
			return k.interrupts.WasRunInterrupted() || !k.restartServicesSwarmGaveUp(ctx, last), nil
		}
		last.findings = k.watch.Judge(last.observed, last.expected, time.Now())
		if k.restartServicesSwarmGaveUp(ctx, last) {
			return false, nil
		}
		isStarting := func(f health.Finding) bool { return k.isStartingWithoutPendingCheck(last.observed, f) }
		isInventoryOutdated = isInventoryOutdated || slices.ContainsFunc(last.findings, isStarting)
		unsteady := lists.Filter(last.findings, func(f health.Finding) bool {
			return k.findingMayStillChange(f) || isStarting(f)
		})
		if len(unsteady) == 0 && isInventoryOutdated { // A new task may have created an empty volume.
			isInventoryOutdated = false
			k.tracker.DiscardInventory()
			return false, nil
		}
		if names := DescribeWorkloadNames(unsteady); len(unsteady) > 0 &&
			names != lastNamed && time.Since(began) > waitingNoticeDelay {
			lastNamed = names
			k.ws.Noticef("Waiting up to %s for %s.\n", words.Span(time.Until(deadline).Round(time.Second)), names)
		}
		return len(unsteady) == 0, nil
	})
	return last, err
}

// findingMayStillChange reports whether a finding may still change. A backup run does not wait for somebody else's deployment.
func (k *check) findingMayStillChange(f health.Finding) bool {
	return f.IsInOtherHands && !k.options.IsBackupRun || !health.HaveNothingToAwait([]health.Finding{f})
}

// isStartingWithoutPendingCheck reports whether a service is starting after the runs, although no plan has expected
// that. Only its running task shows whether it has its data, so the check waits for it.
func (k *check) isStartingWithoutPendingCheck(st *state.State, f health.Finding) bool {
	if !k.runs.mayHaveStartedServices || f.Debt != nil {
		return false
	}
	if !k.runs.hasMadeCluster {
		return !slices.Contains(k.runs.servicesFailingBefore, f.Name) && k.watch.IsAboutToStart(st, f, time.Now())
	}
	a := st.Swarm.Application(f.Name)
	mayHaveData := a != nil && len(a.Mounts) > 0
	return k.watch.IsAboutToStart(st, f, time.Now()) || mayHaveData && k.watch.HasUnconfirmedTask(st, f, time.Now())
}

// DescribeWorkloadNames returns the names of the workloads in some findings, as a short list for a sentence.
func DescribeWorkloadNames(findings []health.Finding) string {
	names := lists.Map(findings, health.Finding.Subject)
	for i := 1; i < len(names); i++ {
		names[i] = health.SubjectMidSentence(names[i])
	}
	return words.Few(names, 8)
}

// restartServicesSwarmGaveUp replaces the tasks of the services that the swarm has stopped restarting after a step, and reports
// whether there were any.
func (k *check) restartServicesSwarmGaveUp(ctx context.Context, j judgement) (found bool) {
	for _, f := range j.findings {
		if f.IsInOtherHands || !slices.Contains(k.runs.restartableServices, f.Name) ||
			!k.watch.ClaimForcedUpdateIfNeeded(j.observed, f) {
			continue
		}
		found = true
		k.ws.Noticef("The swarm no longer tries to start %s, so requeen replaces its tasks.\n", f.Name)
		if err := k.ws.NewEffectsWithSharedCache(k.ws.EffectsOptions()).Shapes.RestartServiceTasks(ctx,
			j.observed, f.Name); err != nil {
			k.ws.Warn("The tasks of "+f.Name+" can't be replaced", err)
		}
	}
	return found
}

// observe observes the swarm. It reads the hosts' data only if there is no inventory yet.
func (k *check) observe(ctx context.Context, isFirst bool) (*state.State, error) {
	inventory := k.tracker.ObservationWithHostData()
	switch {
	case inventory == nil:
		return k.tracker.ObserveStorage(ctx)
	case isFirst && k.canReusePlanObservation():
		return inventory, nil
	}
	if isCurrent := isFirst && k.runs.isObservedAfterSteps; !isCurrent {
		if _, err := k.tracker.ObserveEngines(ctx); err != nil {
			return nil, err
		}
	}
	st := *k.tracker.Latest
	st.Hosts = lists.Map(st.Hosts, func(h state.Host) state.Host {
		if earlier := inventory.Host(h.Name); earlier != nil {
			h.Storage = earlier.Storage
		}
		return h
	})
	return &st, nil
}

// canReusePlanObservation reports whether the plan's own observation can be judged, because nothing has changed an application
// since, or a backup run has no pending check.
func (k *check) canReusePlanObservation() bool {
	if !k.runs.hasRunSteps && k.tracker.Latest == k.tracker.ObservationWithHostData() {
		return true
	}
	swarm := k.tracker.Swarm()
	hasNoPendingChecks := swarm != nil && swarm.Owed == nil && k.runs.unrecordedPendingChecks.Label() == ""
	return k.options.IsBackupRun && hasNoPendingChecks
}

// healthExpectations returns what the applications of an observation are judged by.
func (k *check) healthExpectations(ctx context.Context, st *state.State) health.Expected {
	expected := forecast.HealthExpectations(k.clusterAsIfRecorded(st))
	if st.Swarm.Lock != nil && st.Swarm.Lock.Owner == locking.ProcessOwnerName() {
		expected.ActiveRunDigest = ""
	}
	onDeclaredNodes := lists.Filter(expected.Debts, func(d state.Debt) bool { return k.ws.Config().Node(d.Node) != nil })
	expected.ContainerStatesByID = queryStandaloneContainerStates(ctx, k.ws, onDeclaredNodes)
	return expected
}

// JudgeOnce observes the swarm once, and judges some services and containers that should run. It records nothing.
func (c *Checker) JudgeOnce(ctx context.Context, workloads []state.Debt) ([]health.Finding, error) {
	st, err := c.observer.Observe(host.WithCachedProbes(ctx), observe.Options{})
	if err != nil || st.Swarm == nil {
		return nil, cmp.Or(err, ports.ErrNoManager)
	}
	expected := health.Expected{
		Owed: state.Owed{Debts: workloads}, ContainerStatesByID: queryStandaloneContainerStates(ctx, c.ws, workloads),
	}
	return health.Judge(st, expected), nil
}

// queryStandaloneContainerStates asks the nodes for the state of the standalone containers among some workloads.
func queryStandaloneContainerStates(
	ctx context.Context, ws *workspace.Workspace, workloads []state.Debt,
) map[string]state.ContainerState {
	return health.QueryPendingContainerStates(workloads,
		func(node string, names []string) (map[string]state.ContainerState, error) {
			return ws.NewEffectsWithSharedCache(ws.EffectsOptions()).Scaling.ContainerStates(ctx, node, names)
		})
}

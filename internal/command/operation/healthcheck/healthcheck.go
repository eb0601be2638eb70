// Package healthcheck implements the check stage. After a command's runs it waits until the state of all services and
// containers is steady, judges them, and leaves the checks that are still pending in the state record.
package healthcheck

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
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
	// GivenUp lists the data whose former copies are recorded as given up.
	GivenUp []string
	// RecordApplied updates the state record's entry on the last apply. It may be nil.
	RecordApplied func(*state.Applied)

	// HasFailed is set if the command has already failed. Nothing is waited for then, and only the pending checks end that
	// a run has seen pass.
	HasFailed bool
	// NeedsSwarm is set if the command can only succeed if the swarm answers, so that an election is waited for.
	NeedsSwarm bool
	// IsUnattended is set for a backup run.
	IsUnattended bool
}

// Result is the result of the check stage.
type Result struct {
	// Findings judge the services and containers.
	Findings []health.Finding
	// Err is why the applications could not be judged. If only the state record has failed, there are also Findings.
	Err error
	// Known includes the observations of the check.
	Known observation.Knowledge
	// AcceptedData lists the data of the command's approvals whose current copy is now their home.
	AcceptedData []string
}

// Check judges the applications after a command's runs, and updates the state record.
func (c *Checker) Check(ctx context.Context, progress execution.Progress, options Options) Result {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	k := &check{
		Checker:      c,
		options:      options,
		runs:         summariseRuns(progress),
		tracker:      c.observer.Track(progress.Known),
		recorder:     recording.Recorder{Workspace: c.ws, Interrupts: c.interrupts, Approvals: progress.Approvals},
		acceptedData: progress.Approvals.AcceptedData,
		waits:        !options.HasFailed && !c.interrupts.WasRunInterrupted(),
	}
	findings, err := k.run(ctx)
	return Result{Findings: findings, Err: err, Known: k.tracker.Knowledge, AcceptedData: k.acceptedData}
}

// check is one call to Check.
type check struct {
	*Checker
	options      Options
	runs         runFacts
	tracker      *observation.Tracker
	recorder     recording.Recorder
	acceptedData []string
	// waits is false if the first observation with a swarm decides.
	waits bool
	watch health.Watch
}

// judgement is one observation of the applications, with what was expected of them and what was found.
type judgement struct {
	observed *state.State
	expected health.Expected
	findings []health.Finding
}

func (k *check) run(ctx context.Context) ([]health.Finding, error) {
	if wasSwarmDown := k.tracker.Latest != nil && k.tracker.Swarm() == nil; k.options.HasFailed && wasSwarmDown {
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
		k.recordUnchecked(ctx)
		return nil, err
	}
	if !k.waits {
		last.expected.Debts = lists.Filter(last.expected.Debts, func(d state.Debt) bool {
			return slices.Contains(k.runs.awaited, d.ID())
		})
	}
	err = k.record(ctx, last)
	if k.waits { // whoever else was changing a workload has had enough time
		for i := range last.findings {
			last.findings[i].IsInOtherHands = false
		}
	}
	return last.findings, err
}

// noticeDelay is how long the check waits before it names the workloads that it is waiting for.
const noticeDelay = 10 * time.Second

// judgeUntilSteady judges the applications once a second, until the findings are steady or the service timeout has passed.
func (k *check) judgeUntilSteady(ctx context.Context) (last judgement, err error) {
	for _, id := range k.runs.awaited {
		k.watch.SkipUptimeWait(id)
	}
	began, lastNamed := time.Now(), ""
	deadline := began.Add(cmp.Or(cluster.RecoveryRules(k.ws.Config()).ServiceTimeout, schema.DefaultServiceTimeout))
	err = health.Poll(ctx, workspace.SystemClock{}, deadline, time.Second, func() (isDone bool, err error) {
		last.observed, err = k.observe(ctx, last.observed == nil)
		if err != nil || last.observed.Swarm == nil {
			waitsForElection := k.waits && k.options.NeedsSwarm && k.runs.hasRunSteps
			return !waitsForElection || time.Since(began) > recording.ElectionTimeout, err
		}
		last.expected = k.expected(ctx, last.observed)
		if !k.waits {
			last.findings = health.Judge(last.observed, last.expected)
			return k.interrupts.WasRunInterrupted() || !k.restartAbandoned(ctx, last), nil
		}
		last.findings = k.watch.Judge(last.observed, last.expected, time.Now())
		if k.restartAbandoned(ctx, last) {
			return false, nil
		}
		unsteady := lists.Filter(last.findings, k.isUnsteady)
		if names := Subjects(unsteady); len(unsteady) > 0 && names != lastNamed && time.Since(began) > noticeDelay {
			lastNamed = names
			k.ws.Noticef("Waiting up to %s for %s.\n", words.Span(time.Until(deadline).Round(time.Second)), names)
		}
		return len(unsteady) == 0, nil
	})
	return last, err
}

// isUnsteady reports whether a finding may still change. A backup run does not wait for somebody else's deployment.
func (k *check) isUnsteady(f health.Finding) bool {
	return f.IsInOtherHands && !k.options.IsUnattended || !health.AreSteady([]health.Finding{f})
}

// Subjects returns the names of the workloads in some findings, as a short list for a sentence.
func Subjects(findings []health.Finding) string {
	names := lists.Map(findings, health.Finding.Subject)
	for i := 1; i < len(names); i++ {
		names[i] = health.SubjectMidSentence(names[i])
	}
	return words.Few(names, 8)
}

// restartAbandoned replaces the tasks of the services that the swarm has stopped restarting after a step, and reports
// whether there were any.
func (k *check) restartAbandoned(ctx context.Context, j judgement) (found bool) {
	for _, f := range j.findings {
		if f.IsInOtherHands || !slices.Contains(k.runs.mayRestart, f.Name) || !k.watch.NeedsForcedUpdate(j.observed, f) {
			continue
		}
		found = true
		k.ws.Noticef("The swarm no longer tries to start %s, so requeen replaces its tasks.\n", f.Name)
		if err := k.ws.NewWorld(k.ws.Effects()).Shapes.RestartServiceTasks(ctx, j.observed, f.Name); err != nil {
			k.ws.Warn("The tasks of "+f.Name+" can't be replaced", err)
		}
	}
	return found
}

// observe observes the swarm. It reads the hosts' data only if there is no inventory yet.
func (k *check) observe(ctx context.Context, isFirst bool) (*state.State, error) {
	inventory := k.tracker.Inventory()
	switch {
	case inventory == nil:
		return k.tracker.ObserveStorage(ctx)
	case isFirst && k.isInventoryEnough():
		return inventory, nil
	}
	seen, err := k.tracker.ObserveEngines(ctx)
	if err != nil {
		return nil, err
	}
	st := *seen
	st.Hosts = lists.Map(seen.Hosts, func(h state.Host) state.Host {
		if earlier := inventory.Host(h.Name); earlier != nil {
			h.Storage = earlier.Storage
		}
		return h
	})
	return &st, nil
}

// isInventoryEnough reports whether the plan's own observation can be judged, because nothing has changed an application
// since, or a backup run has no pending check.
func (k *check) isInventoryEnough() bool {
	if !k.runs.hasRunSteps && k.tracker.Latest == k.tracker.Inventory() {
		return true
	}
	swarm := k.tracker.Swarm()
	hasNoPendingChecks := swarm != nil && swarm.Owed == nil && k.runs.unrecorded.Label() == ""
	return k.options.IsUnattended && hasNoPendingChecks
}

// expected returns what the applications of an observation are judged by.
func (k *check) expected(ctx context.Context, st *state.State) health.Expected {
	expected := forecast.HealthExpectations(k.join(st))
	if st.Swarm.Lock != nil && st.Swarm.Lock.Owner == locking.Owner() {
		expected.ActiveRun = ""
	}
	onDeclaredNodes := lists.Filter(expected.Debts, func(d state.Debt) bool { return k.ws.Config().Node(d.Node) != nil })
	expected.Containers = containerStates(ctx, k.ws, onDeclaredNodes)
	return expected
}

// JudgeOnce observes the swarm once, and judges some services and containers that should run. It records nothing.
func (c *Checker) JudgeOnce(ctx context.Context, workloads []state.Debt) ([]health.Finding, error) {
	st, err := c.observer.Observe(host.WithCachedProbes(ctx), observe.Options{})
	if err != nil || st.Swarm == nil {
		return nil, cmp.Or(err, apply.ErrNoManager)
	}
	expected := health.Expected{Owed: state.Owed{Debts: workloads}, Containers: containerStates(ctx, c.ws, workloads)}
	return health.Judge(st, expected), nil
}

// containerStates asks the nodes for the state of the standalone containers among some workloads.
func containerStates(ctx context.Context, ws *workspace.Workspace, workloads []state.Debt) map[string]state.ContainerState {
	return health.ContainerStates(workloads, func(node string, names []string) (map[string]state.ContainerState, error) {
		return ws.NewWorld(ws.Effects()).Scaling.ContainerStates(ctx, node, names)
	})
}

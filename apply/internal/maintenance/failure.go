package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// failure returns the error of a maintenance step. hint is a sentence on how to find or fix the cause.
func (t *task) failure(summary, detail, hint string, cause error) error {
	return runerr.OfStep(t.Step, diag.MaintenanceStopped, summary, detail, hint, cause)
}

// explainFailure adds to a step's failure how to continue or go back, and makes it close the journal. It returns
// interrupts, stale plans and lost locks unchanged.
func (t *task) explainFailure(ctx context.Context, err error) error {
	if runerr.IsInterrupt(err) {
		return err
	}
	err = t.WrapActionError(ctx, "The maintenance", err)
	e, isFailure := errors.AsType[*runerr.RunError](err)
	if !isFailure {
		return err
	}
	if e.Diag.Code != diag.MaintenanceStopped {
		e.Diag.Code, e.Diag.Remedy = diag.MaintenanceStopped, t.defaultHint()
	}
	e.Diag.Remedy += " " + t.describeWaysOn()
	runerr.TraitsOf(e).PlansAnew = true
	return err
}

// defaultHint returns a sentence on where to look for the cause of a timeout or an unexpected error.
func (t *task) defaultHint() string {
	unit := t.LastObservedHost(t.Step.Node).Service.Typed()
	switch t.Step.Kind {
	case document.Preflight:
		return "Check " + t.Step.Node + ". If maintenance.prepare is only slow, raise maintenance.timeout."
	case document.Reboot:
		return "Check the console of " + t.Step.Node + ". If the host is only slow, raise maintenance.timeout."
	case document.Install:
		return "The command may still be running. Its output is in " + installLog + " on " + t.Step.Node + "."
	case document.Start, document.Unlock:
		return fmt.Sprintf("Check Docker's log on %s (journalctl -u %s).", t.Step.Node, unit)
	case document.CheckMounts:
		return "Mount what is missing on " + t.Step.Node + "."
	}
	return "Fix the cause."
}

// installLog is the file on a host that has the output of its last installation.
const installLog = state.InstallDirectory + "/log"

func (t *task) describeWaysOn() string {
	record := t.runner.record
	if record == nil || record.IsZero() {
		if t.Step.Kind == document.Preflight {
			return "No node is in maintenance. To continue, repeat the command."
		}
		return "To continue, repeat the command."
	}
	var ways []string
	if current := record.Current; current != nil && current.ReplacedVersion != "" {
		ways = append(ways, fmt.Sprintf("To install the old version, set engine_version = %q first.", current.ReplacedVersion))
	}
	ways = append(ways, "To bring the node back and leave the others alone, add -reboot=cancel.")
	return strings.Join(append(ways, "To continue, from any machine: requeen apply"), " ")
}

// DescribeNode returns sentences on the state in which a failed or interrupted run leaves the node in maintenance. It
// returns "" if the run has no such node.
func (r *Runner) DescribeNode() string {
	if r.record == nil || r.record.Current == nil {
		return ""
	}
	name := r.record.Current.Name
	steps := lists.Filter(r.Plan.Steps, func(s document.Step) bool { return s.Maintains() && s.Node == name })
	if len(steps) == 0 {
		return ""
	}
	var sentences []string
	for _, s := range steps {
		if s.Kind.Effect() == document.EngineStops {
			sentences = append(sentences, r.describeRestart(s))
		}
	}
	if slices.ContainsFunc(steps, func(s document.Step) bool { return s.Kind == document.Unlock && r.mayBeLocked(steps, s) }) {
		sentences = append(sentences, "The manager may be locked.")
	}
	sentences = append(sentences, r.describeAvailability(name, steps), "No further node was touched.")
	return strings.Join(lists.AppendIfAbsent(nil, sentences...), " ")
}

// mayBeLocked reports whether a step may have restarted Docker, and the unlock step after it has not finished.
func (r *Runner) mayBeLocked(steps []document.Step, unlock document.Step) bool {
	restart := lists.Find(steps, func(s document.Step) bool { return s.ID == unlock.ID-2 }) // A start step lies between them.
	return r.Journal.Intended(restart.ID) && !r.Journal.Done(unlock.ID)
}

func (r *Runner) describeAvailability(name string, steps []document.Step) string {
	drain := lists.Find(steps, isDrain)
	activation := lists.Find(steps, func(s document.Step) bool { return s.Change != nil && !isDrain(s) })
	isDrained := activation.ID != 0 && !r.Journal.Done(activation.ID) && (drain.ID == 0 || r.Journal.Intended(drain.ID))
	if !isDrained {
		return "The availability of " + name + " is " + r.record.Current.Availability + ", as before."
	}
	var waiting []string
	if swarm := r.LastKnownSwarm; swarm != nil {
		for _, s := range swarm.Services {
			if string(s.Home) == activation.NodeID {
				waiting = append(waiting, s.Name)
			}
		}
	}
	if len(waiting) == 0 {
		return "The node " + name + " stays drained."
	}
	return fmt.Sprintf("The node %s stays drained, and %s %s down until it is back.",
		name, words.Some(waiting), words.Plural(len(waiting), "is", "are"))
}

// describeRestart returns a sentence on how far an install or reboot step has come.
func (r *Runner) describeRestart(s document.Step) string {
	what := "The reboot of " + s.Node
	if s.Kind == document.Install {
		what = "The install command on " + s.Node
	}
	switch {
	case r.Journal.Done(s.ID):
		return what + " has ended."
	case r.Journal.Intended(s.ID):
		return what + " was started."
	}
	return what + " was not started."
}

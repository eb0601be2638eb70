package apply

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// diagnoseEvery is how often a wait for an engine observes whether it has crashed.
const diagnoseEvery = 5 * time.Second

// crash observes the hosts, and returns the error of a start or an unlock whose engines have failed for
// a cause that lasts. It returns nil where none has, or where the others are a quorum without them.
func (t *task) crash(ctx context.Context) *RunError {
	if !t.hasTriedEngine() || t.look(ctx) != nil {
		return nil
	}
	var names, details, remedies []string
	for _, name := range append([]string{t.step.Node}, t.step.With...) {
		h := t.seen.Host(name)
		if h == nil {
			continue
		}
		// An engine that reports an unknown error may yet find its swarm.
		d := cluster.Diagnose(h)
		if !d.Lasts() || !d.Crashed && d.Repair == cluster.FixByHand {
			continue
		}
		remedy := "requeen plan shows how " + name + " comes back."
		if d.Repair == cluster.FixByHand || !t.isPlannedAnew() {
			remedy = words.Sentence(d.Remedy(h.Service))
		}
		detail := d.Text()
		if len(t.step.With) > 0 {
			detail = name + ": " + detail
		}
		names, details, remedies = append(names, name), append(details, detail), append(remedies, remedy)
	}
	if len(names) == 0 || len(t.step.With) > 0 && len(names) <= t.step.Margin.Spare {
		return nil
	}
	e := stepError(t.step, "", "Docker does not come up on "+words.List(names), strings.Join(details, " "), strings.Join(slices.Compact(remedies), " "), nil)
	e.Diag.Node, traitsOf(e).crashed = names[0], true
	if t.step.BringsBack() {
		e.Diag.Remedy += t.leaveDown()
	}
	return e
}

// hasTriedEngine reports whether the step starts or unlocks an engine, and has done so. In a backup the
// host's own run does that, and tries again while it lives.
func (t *task) hasTriedEngine() bool {
	if !t.step.Kind.StartsEngine() || t.step.Purpose() != plan.ForBackup {
		return t.step.Kind.StartsEngine()
	}
	isTried := t.started || t.unlocked || engineUp(t.status)
	return isTried && !t.status.UnitActive
}

// isPlannedAnew reports whether a run ends for good when the step's engine crashes: nothing is half done.
func (t *task) isPlannedAnew() bool {
	return t.step.BringsBack() || t.step.OfRecovery() && t.plan.Recovery.Rung == plan.RungStart
}

// damagedFile returns the file that the step sets aside on a node, while that is still what its engine
// fails on. A step that is run again must not move the new one.
func (t *task) damagedFile(node string) string {
	h := t.seen.Host(node)
	if file := t.step.SetAside[node]; h != nil && file == cluster.Diagnose(h).File {
		return file
	}
	return ""
}

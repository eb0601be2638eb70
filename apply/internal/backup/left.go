package backup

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
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Back waits, bounded by the steps' own time, until the manager of a sequence
// is seen again, and says so or not in a sentence. With effects it does what
// the start and unlock steps would do; without it only looks.
func (r *Runner) Back(ctx context.Context, q *progress.Sequence, effects bool) (bool, string) {
	seen := ""
	waits := map[plan.Kind]func(context.Context, *task) (string, error){plan.Start: waitStarted, plan.Unlock: waitUnlocked}
	for _, k := range []plan.Kind{plan.Start, plan.Unlock} {
		s, ok := q.Step(k)
		if !ok || r.Journal.Done(s.ID) {
			continue
		}
		t := r.task(s)
		t.Watching = !effects
		t.Note(s, "waits for %s to be back", s.Node)
		text, err := waits[k](ctx, t)
		if err != nil {
			parts := []string{fmt.Sprintf("%s was not seen to be back: %v", s.Node, err)}
			var told *runerr.RunError
			if by := t.Itself(); by != "" && (!errors.As(err, &told) || !runerr.TraitsOf(told).SaysRescue) {
				parts = append(parts, words.Capital(by)+".")
			}
			return false, strings.Join(append(parts, "requeen plan shows how it is; if it stays away, "+r.byHand(q)+"."), " ")
		}
		seen = text
	}
	if seen == "" {
		return true, ""
	}
	return true, q.First().Node + " is back: " + seen + "."
}

func (r *Runner) byHand(q *progress.Sequence) string {
	s := "systemctl start " + r.Host(q.First().Node).Service.Typed() + " on " + q.First().Node
	if _, ok := q.Step(plan.Unlock); ok {
		s += " and docker swarm unlock"
	}
	return s
}

// SettleInterrupted finds out, after a cut, how far each begun backup has come on its
// host and in its repository, and starts over what can't be gone on with.
func (r *Runner) SettleInterrupted(ctx context.Context) error {
	for _, q := range r.Progress.Backups {
		if q.Own && r.Progress.Begun(q) && !r.Progress.Open(q) {
			r.recall(ctx, q)
		}
		if !q.Own || !r.Progress.Open(q) {
			continue
		}
		if err := r.settleOne(ctx, q); err != nil {
			return err
		}
	}
	return nil
}

func (r *Runner) settleOne(ctx context.Context, q *progress.Sequence) error {
	t := r.task(q.First())
	backup, stored, err := t.find(ctx)
	if err != nil {
		return err
	}
	st, onHost, err := t.cutRun(ctx)
	switch {
	case err != nil && t.stays(ctx, err):
		return err
	case stored && (err != nil || !onHost):
		q.Gone = true // a later plan removes what a host that gives no answer has of it yet
		r.Result.Backups = append(r.Result.Backups, backup)
	case err != nil:
		return t.hostGone(err)
	case stored:
		q.OnHost = true
	case slices.ContainsFunc(q.Steps, func(s plan.Step) bool { return r.Journal.Again[s.ID] }):
		return t.startOver(ctx, "its run could not be finished")
	case !onHost && !r.Journal.Done(q.First().ID):
		// The intent was journalled and the effect not had: it is had now.
	case !onHost:
		return &runerr.StaleError{Step: t.Step.ID, Node: t.Step.Node, Closed: true, Begun: true, Changes: []plan.Change{
			runerr.Change(plan.RunGone, t.Step.Node, "%s does not know the run %s any more, and its backup is not in %s", t.Step.Node, q.ID, t.Step.Repository)}}
	case !copied(st) && !st.UnitActive:
		return t.startOver(ctx, "its run ended before the copy was whole")
	default:
		q.OnHost = true
	}
	return nil
}

// recall adds a backup that an earlier try made to the result; nothing rests on
// it, so a repository that does not answer is no reason to stop.
func (r *Runner) recall(ctx context.Context, q *progress.Sequence) {
	if b, found, err := r.Archive.Find(ctx, q.First().Repository, q.ID); err == nil && found {
		r.Result.Backups = append(r.Result.Backups, b)
	}
}

// cutRun asks for the run's state, and believes that its unit has ended only
// when that is seen for a while.
func (t *task) cutRun(ctx context.Context) (st state.HostRun, found bool, err error) {
	return t.awaitRun(ctx, func(st state.HostRun) bool { return st.UnitActive || copied(st) || t.dead(st) })
}

// startOver brings the manager back, removes the run and forgets it: the
// sequence begins again with a new ID. Nothing of it is stored.
func (t *task) startOver(ctx context.Context, why string) error {
	back, seen := t.room.Back(ctx, t.Sequence, true)
	if !back {
		return runerr.OfStep(t.Step, "", "The backup on "+t.Step.Node+" can't be started over", "Of an earlier try, "+why+". "+seen,
			"Bring the manager back, then run requeen apply again.", ctx.Err())
	}
	t.Note(t.Step, "starts over on %s: %s", t.Step.Node, why)
	if err := t.removeRun(ctx); err != nil {
		return err
	}
	if err := t.Record(journal.Record{Type: journal.Restart}); err != nil {
		return err
	}
	t.Sequence.ID, t.Sequence.Facts = "", journal.Facts{}
	return nil
}

// cleanUp removes what an earlier run left on a host.
func cleanUp(ctx context.Context, t *task) (string, error) {
	return "what the run left is removed from " + t.Step.Node, t.removeRun(ctx)
}

func probeCleanedUp(ctx context.Context, t *task) (bool, string, error) {
	_, found, err := t.knownRun(ctx)
	return err == nil && !found, "nothing of the run is on the host any more", err
}

// guardCleanUp refuses while the run is what brings the engine back.
func guardCleanUp(ctx context.Context, t *task) error {
	var why string
	err := t.Poll(ctx, t.Step.Node+" can be looked at", func(ctx context.Context) (bool, error) {
		st, found, err := t.lookRun(ctx)
		if err != nil {
			return false, err
		}
		if err := t.bound(ctx); err != nil {
			return false, err
		}
		why = ""
		if found && st.UnitActive {
			why = "the run " + t.Sequence.ID + " on " + t.Step.Node + " is still at work"
		} else if !t.Seen.Host(t.Step.Node).Service.Runs() && !st.StoppedAt.IsZero() && st.StartedAt.IsZero() {
			why = t.Step.Node + "'s engine is down, and the run " + t.Sequence.ID + " is what starts it again"
		}
		return true, nil
	})
	if err != nil || why == "" {
		return err
	}
	return t.Stale([]plan.Change{runerr.Change(plan.HostChanged, t.Step.Node, "%s", why)})
}

// Itself says what the host does without any help; empty where that is not
// known.
func (t *task) Itself() string {
	by, ok := t.rescueBy()
	switch {
	case !ok:
		return ""
	case by.Before(t.Clock.Now()):
		return "its own unit was to start the engine again by " + step.TimeOfDay(by)
	case t.PortRun(t.Step).Autolocked:
		return "its own unit goes on: the engine is started and unlocked by the host itself, started at the latest by " + step.TimeOfDay(by)
	}
	return "its own unit goes on: the engine is started again by the host itself by " + step.TimeOfDay(by)
}

// What a backup that was cut still needs may be gone for good since: its manager's host, or
// the repository that it goes into. Then nothing waits for it. The journal is closed, and a
// new plan goes on from what the hosts show: an engine that is down is started by its own
// host, and a copy that is whole becomes a backup wherever one can be stored.

// stays tells whether an error of cutRun is one of this try, and not of a host that gives no
// answer.
func (t *task) stays(ctx context.Context, err error) bool {
	return ctx.Err() != nil || runerr.IsA[*runerr.LockLostError](err)
}

// unseen is why a host gives no answer.
func (t *task) unseen(err error) string {
	if t.LastErr != nil {
		err = t.LastErr
	}
	return runerr.OneText(err)
}

// hostGone ends a run that was cut on a host which gives no answer.
func (t *task) hostGone(err error) error {
	t.Sequence.Lost = true
	return &runerr.StaleError{Step: t.Step.ID, Node: t.Step.Node, Closed: true, Begun: true, Changes: []plan.Change{
		runerr.Change(plan.HostGone, t.Step.Node, "The run %s was cut on %s, which can't be looked at now: %s", t.Sequence.ID, t.Step.Node, t.unseen(err))}}
}

// RestartStoppedManagers waits for each manager that this plan has stopped, and removes what
// a run that can't be finished left. Without effects it only looks.
func (r *Runner) RestartStoppedManagers(ctx context.Context, err error, effects bool) string {
	var e *runerr.RunError
	errors.As(err, &e)
	var texts []string
	for _, q := range r.Progress.Backups {
		if r.Useless(e) && effects && r.Progress.ByStep[e.Step] == q {
			r.removeCut(ctx, q)
		}
		if !r.MayHaveStopped(q) {
			continue
		}
		hasGivenUp := e != nil && (runerr.TraitsOf(e).TimedOut || runerr.TraitsOf(e).Crashed)
		if hasGivenUp && r.Progress.ByStep[e.Step] == q && r.Progress.KindOf(e.Step).StartsEngine() {
			texts = append(texts, q.First().Node+" was not seen to be back; if it stays away, "+r.byHand(q)+".")
			continue
		}
		back, text := r.Back(ctx, q, effects)
		if text != "" {
			texts = append(texts, text)
		}
		if back && effects && e != nil && runerr.TraitsOf(e).Again && r.Progress.ByStep[e.Step] == q {
			r.removeCut(ctx, q)
		}
	}
	return strings.Join(texts, " ")
}

// MayHaveStopped reports whether a backup of this run may have left a manager stopped that can be waited for.
func (r *Runner) MayHaveStopped(q *progress.Sequence) bool {
	isOnHost := !q.Refused && !q.Gone && !q.Lost
	return q.Own && r.Progress.Open(q) && isOnHost
}

// removeCut removes from its host what a run left that can't be finished.
func (r *Runner) removeCut(ctx context.Context, q *progress.Sequence) {
	t := r.task(q.First())
	if err := t.removeRun(ctx); err != nil {
		t.Note(t.Step, "what the run left on %s could not be removed now; the next apply does: %v", t.Step.Node, err)
	}
}

// Useless tells that the copy of an earlier run, which this plan was to make a backup, can't
// become one. The next plan takes a new copy.
func (r *Runner) Useless(e *runerr.RunError) bool {
	if e == nil || !runerr.TraitsOf(e).Again || r.Progress.KindOf(e.Step) != plan.Verify {
		return false
	}
	return !r.Progress.ByStep[e.Step].Own
}

// RefusedFor tells whether a host did not take a backup over, and would not the next time
// either. Nothing was stopped there, and the next plan looks for another manager.
func (r *Runner) RefusedFor(e *runerr.RunError) bool {
	q := r.Progress.ByStep[e.Step]
	return q != nil && q.Refused && (r.Result.Resumed || runerr.Permanent(e.Err))
}

func (r *Runner) Abandon(ctx context.Context, q *progress.Sequence) error {
	t := r.task(q.First())
	_, found, err := t.cutRun(ctx)
	switch {
	case err != nil && t.stays(ctx, err):
		return err
	case err != nil:
		t.Note(t.Step, "%s can't be looked at: what the run %s left there a later plan finds (%s)", t.Step.Node, q.ID, t.unseen(err))
		return nil
	case !found:
		return nil
	}
	back, seen := r.Back(ctx, q, true)
	if !back && ctx.Err() == nil && r.Observe(ctx) == nil && r.Seen.Swarm != nil && !r.SwarmLost() {
		t.Note(t.Step, "the other managers are a quorum, so the run ends without %s. %s", t.Step.Node, seen)
		return nil
	}
	if !back {
		return runerr.OfStep(t.Step, "", "The run on "+t.Step.Node+" can't be given up while the manager is away", seen,
			"Bring that manager back, then try again.", nil)
	}
	st, found, err := t.awaitRun(ctx, func(st state.HostRun) bool { return copied(st) && !st.UnitActive || t.dead(st) }) // a live copy may still run
	if err != nil || !found {
		return err
	}
	if copied(st) {
		if _, stored, _ := t.find(ctx); !stored { // or nobody can tell
			t.Note(t.Step, "the copy of the run %s stays on %s, for a new plan", q.ID, t.Step.Node)
			return nil
		}
	}
	t.Note(t.Step, "what the run %s left on %s is removed", q.ID, t.Step.Node)
	return t.removeRun(ctx)
}

// rescueBy is when the host starts its engine at the latest by itself: the
// archive step's time is the host's own bound (engine.down_max).
func (t *task) rescueBy() (time.Time, bool) {
	archive, ok := t.Sequence.Step(plan.Archive)
	if !ok || archive.Live {
		return time.Time{}, false
	}
	if !t.status.StoppedAt.IsZero() {
		return t.status.StoppedAt.Add(archive.Timeout()), true
	}
	if in, ok := t.Journal.Intents[t.Sequence.First().ID]; ok {
		stop, _ := t.Sequence.Step(plan.Stop)
		return in.At.Add(stop.Timeout() + archive.Timeout()), true
	}
	return time.Time{}, false
}

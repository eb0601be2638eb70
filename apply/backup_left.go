package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// back waits, bounded by the steps' own time, until the manager of a sequence
// is seen again, and says so or not in a sentence. With effects it does what
// the start and unlock steps would do; without it only looks.
func (r *runner) back(ctx context.Context, q *progress.Sequence, effects bool) (bool, string) {
	seen := ""
	waits := map[plan.Kind]func(context.Context, *task) (string, error){plan.Start: waitStarted, plan.Unlock: waitUnlocked}
	for _, k := range []plan.Kind{plan.Start, plan.Unlock} {
		s, ok := q.Step(k)
		if !ok || r.journal.Done(s.ID) {
			continue
		}
		t := r.task(s)
		t.watching = !effects
		t.note(s, "waits for %s to be back", s.Node)
		text, err := waits[k](ctx, t)
		if err != nil {
			parts := []string{fmt.Sprintf("%s was not seen to be back: %v", s.Node, err)}
			var told *RunError
			if by := t.itself(); by != "" && (!errors.As(err, &told) || !traitsOf(told).saysRescue) {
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

func (r *runner) byHand(q *progress.Sequence) string {
	s := "systemctl start " + r.host(q.First().Node).Service.Typed() + " on " + q.First().Node
	if _, ok := q.Step(plan.Unlock); ok {
		s += " and docker swarm unlock"
	}
	return s
}

// rescueBy is when the host starts its engine at the latest by itself: the
// archive step's time is the host's own bound (engine.down_max).
func (t *task) rescueBy() (time.Time, bool) {
	archive, ok := t.sequence.Step(plan.Archive)
	if !ok || archive.Live {
		return time.Time{}, false
	}
	if !t.status.StoppedAt.IsZero() {
		return t.status.StoppedAt.Add(archive.Timeout()), true
	}
	if in, ok := t.journal.Intents[t.sequence.First().ID]; ok {
		stop, _ := t.sequence.Step(plan.Stop)
		return in.At.Add(stop.Timeout() + archive.Timeout()), true
	}
	return time.Time{}, false
}

// settle finds out, after a cut, how far each begun backup has come on its
// host and in its repository, and starts over what can't be gone on with.
func (r *runner) settle(ctx context.Context) error {
	for _, q := range r.Backups {
		if q.Own && r.Begun(q) && !r.Open(q) {
			r.recall(ctx, q)
		}
		if !q.Own || !r.Open(q) {
			continue
		}
		if err := r.settleOne(ctx, q); err != nil {
			return err
		}
	}
	return nil
}

func (r *runner) settleOne(ctx context.Context, q *progress.Sequence) error {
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
		r.result.Backups = append(r.result.Backups, backup)
	case err != nil:
		return t.hostGone(err)
	case stored:
		q.OnHost = true
	case slices.ContainsFunc(q.Steps, func(s plan.Step) bool { return r.journal.Again[s.ID] }):
		return t.startOver(ctx, "its run could not be finished")
	case !onHost && !r.journal.Done(q.First().ID):
		// The intent was journalled and the effect not had: it is had now.
	case !onHost:
		return &StaleError{Step: t.step.ID, Node: t.step.Node, Closed: true, Begun: true, Changes: []plan.Change{
			change(plan.RunGone, t.step.Node, "%s does not know the run %s any more, and its backup is not in %s", t.step.Node, q.ID, t.step.Repository)}}
	case !copied(st) && !st.UnitActive:
		return t.startOver(ctx, "its run ended before the copy was whole")
	default:
		q.OnHost = true
	}
	return nil
}

// recall adds a backup that an earlier try made to the result; nothing rests on
// it, so a repository that does not answer is no reason to stop.
func (r *runner) recall(ctx context.Context, q *progress.Sequence) {
	if b, found, err := r.Archive.Find(ctx, q.First().Repository, q.ID); err == nil && found {
		r.result.Backups = append(r.result.Backups, b)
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
	back, seen := t.back(ctx, t.sequence, true)
	if !back {
		return stepError(t.step, "", "The backup on "+t.step.Node+" can't be started over", "Of an earlier try, "+why+". "+seen,
			"Bring the manager back, then run requeen apply again.", ctx.Err())
	}
	t.note(t.step, "starts over on %s: %s", t.step.Node, why)
	if err := t.removeRun(ctx); err != nil {
		return err
	}
	if err := t.record(journal.Record{Type: journal.Restart}); err != nil {
		return err
	}
	t.sequence.ID, t.sequence.Facts = "", journal.Facts{}
	return nil
}

// cleanUp removes what an earlier run left on a host.
func cleanUp(ctx context.Context, t *task) (string, error) {
	return "what the run left is removed from " + t.step.Node, t.removeRun(ctx)
}

func probeCleanedUp(ctx context.Context, t *task) (bool, string, error) {
	_, found, err := t.knownRun(ctx)
	return err == nil && !found, "nothing of the run is on the host any more", err
}

// guardCleanUp refuses while the run is what brings the engine back.
func guardCleanUp(ctx context.Context, t *task) error {
	var why string
	err := t.poll(ctx, t.step.Node+" can be looked at", func(ctx context.Context) (bool, error) {
		st, found, err := t.lookRun(ctx)
		if err != nil {
			return false, err
		}
		if err := t.bound(ctx); err != nil {
			return false, err
		}
		why = ""
		if found && st.UnitActive {
			why = "the run " + t.sequence.ID + " on " + t.step.Node + " is still at work"
		} else if !t.seen.Host(t.step.Node).Service.Runs() && !st.StoppedAt.IsZero() && st.StartedAt.IsZero() {
			why = t.step.Node + "'s engine is down, and the run " + t.sequence.ID + " is what starts it again"
		}
		return true, nil
	})
	if err != nil || why == "" {
		return err
	}
	return t.stale([]plan.Change{change(plan.HostChanged, t.step.Node, "%s", why)})
}

// sweepTime is how long a run looks at most for what failed backups have left.
const sweepTime = 2 * time.Minute

// sweepUnmade removes what was read for backups that then failed, before more is read: until one is
// stored nothing else does, and a repository that it fills up takes no backup any more. Where this run
// still counts on what it has read before a cut, all stays.
func (r *runner) sweepUnmade(ctx context.Context) {
	if r.plan.Recovery != nil || len(r.changes) > 0 || len(r.journal.Data) > 0 {
		return
	}
	swept := map[string]bool{}
	for _, s := range r.plan.Steps {
		if q := r.ByStep[s.ID]; s.Kind != plan.ArchiveData || q.Of == nil || q.Of.Met || r.journal.Done(s.ID) || swept[s.Repository] {
			continue
		}
		swept[s.Repository] = true
		call, cancel := context.WithTimeout(ctx, sweepTime)
		if err := r.Archive.Sweep(call, s.Repository); err != nil {
			r.note(s, "what failed backups left could not be swept, which the next backup does: %v", err)
		}
		cancel()
	}
}

// readyBackups gives each backup that is still to come its ID, and its host what it needs. continueWithOthers decides
// whether a host that can't be made ready ends the run.
func (r *runner) readyBackups(ctx context.Context, continueWithOthers func(context.Context, plan.Step, error) error) error {
	for _, q := range r.Backups {
		if q.Met || q.OnHost || q.Gone || r.journal.Done(q.Steps[len(q.Steps)-1].ID) || q.First().Kind == plan.CleanUp {
			continue
		}
		if len(r.changes) > 0 && !r.Begun(q) {
			continue // it is not begun either
		}
		if q.ID == "" {
			q.ID = r.req.NewID(r.Clock.Now().UTC())
		}
		q.ShareID()
		if err := r.readAnew(q); err != nil {
			return err
		}
		run := r.portRun(q.First())
		run.Later = r.plan.Recovery != nil
		if err := r.Hosts.Ready(ctx, run); err != nil {
			if run.Later && r.Restores() && ctx.Err() == nil {
				q.Unready = true
				r.note(q.First(), "%s can't be made ready for its backup now, and the swarm comes first: %v", run.Node, err)
				continue
			}
			err = notReady(q.First(), err)
			_ = r.task(q.First()).record(journal.Record{Type: journal.Failed, Text: err.Error()}) // see Refusing
			if err = continueWithOthers(ctx, q.First(), err); err != nil {
				return err
			}
		}
	}
	r.sweepUnmade(ctx)
	return nil
}

package apply

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

const (
	// callTimeout bounds one look at a host, so that a connection that hangs
	// does not take the whole step's time.
	callTimeout = 30 * time.Second
	// progressEvery is how often a wait tells that it is one.
	progressEvery = time.Second
	// quickPollsFor is how long a restore polls more often: applications are down, and most tasks end within it.
	quickPollsFor = 2 * time.Second
	// deadAfter is for how long a unit must be seen ended before that is
	// believed: systemd tells it a moment before it is so or after.
	deadAfter = 5 * time.Second
)

// final marks an error as one that a wait does not sit out.
func final(err error) error { return finalError{err} }

type finalError struct{ error }

func (f finalError) Unwrap() error { return f.error }

// poll looks until done, a final error, or the end of the step's time. A host
// that can't be reached is waited for: its own unit goes on meanwhile.
func (t *task) poll(ctx context.Context, what string, look func(context.Context) (bool, error)) error {
	began := t.Clock.Now()
	told, diagnosed := began, began
	for {
		done, err := t.once(ctx, look)
		if done || err != nil {
			return err
		}
		if !t.watching {
			if err := t.mayAct(); err != nil {
				return err
			}
		}
		t.heedInterrupt()
		if t.Clock.Now().Sub(diagnosed) >= diagnoseEvery {
			if crash := t.crash(ctx); crash != nil {
				return crash
			}
			diagnosed = t.Clock.Now()
		}
		now := t.Clock.Now()
		if !now.Before(t.deadline) {
			return t.timedOut(what)
		}
		if now.Sub(told) >= progressEvery {
			told = now
			t.emit(Event{Type: StepProgress, Text: fmt.Sprintf("waits until %s: %s of at most %s",
				what, now.Sub(began).Round(time.Second), t.patience())})
		}
		pause := t.req.PollEvery
		if t.step.RestoresData() && now.Sub(began) < quickPollsFor {
			pause /= 5
		}
		if err := t.sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// pollSeen is poll for a condition that says what it has observed, and returns the last of that.
func (t *task) pollSeen(ctx context.Context, what string, observe func(context.Context) (bool, string, error)) (seen string, err error) {
	err = t.poll(ctx, what, func(ctx context.Context) (done bool, err error) {
		done, seen, err = observe(ctx)
		return done, err
	})
	return seen, err
}

// pollHost waits until observe succeeds for the step's host.
func (t *task) pollHost(ctx context.Context, observe func(context.Context) error) error {
	return t.poll(ctx, t.step.Node+" can be looked at", func(ctx context.Context) (bool, error) {
		err := observe(ctx)
		return err == nil, err
	})
}

// once is one look; an error that may pass is noted and swallowed.
func (t *task) once(ctx context.Context, look func(context.Context) (bool, error)) (bool, error) {
	done, err := look(ctx)
	if err == nil {
		if t.lastErr != nil {
			t.note(t.step, "%s answers again", t.who(t.lastErr))
		}
		t.lastErr = nil
		return done, nil
	}
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	var f finalError
	if errors.As(err, &f) {
		return false, f.error
	}
	if permanent(err) {
		return false, err
	}
	if t.lastErr == nil {
		what := t.itself()
		if what == "" {
			what = "it is asked again until " + clock(t.deadline)
		}
		t.runner.emit(Event{Type: Note, Step: t.step.ID, Kind: string(t.step.Kind), Node: t.step.Node, Error: err.Error(),
			Text: t.who(err) + " gives no answer now; " + what})
	}
	t.lastErr = err
	return false, nil
}

// who gave no answer.
func (t *task) who(err error) string {
	if errors.Is(err, ErrNoManager) || t.step.Node == "" {
		return "the swarm"
	}
	return t.step.Node
}

// heedInterrupt tells once that the wait goes on all the same.
func (t *task) heedInterrupt() {
	if t.try.interrupted || !t.stopAsked() {
		return
	}
	if t.sequence.OnData {
		t.emit(Event{Type: Interrupted, Text: "finishes this first and gives the services their scale back; a second interrupt leaves at once, " +
			"and the next apply or plan gives it back"})
		return
	}
	if p := t.step.Purpose(); p != plan.ForBackup && p != plan.ForRecovery {
		t.emit(Event{Type: Interrupted, Text: "finishes this step first; a second interrupt leaves at once, and requeen apply goes on from there"})
		return
	}
	t.emit(Event{Type: Interrupted, Text: "finishes this first, so that no manager stays stopped; " +
		"a second interrupt leaves at once, and the host goes on by itself"})
}

// lookRun asks how far the host's run has come.
func (t *task) lookRun(ctx context.Context) (state.HostRun, bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	st, found, err := t.Hosts.RunStatus(ctx, t.step.Node, t.sequence.ID)
	if err == nil && found {
		t.status = st
	}
	return st, found, err
}

// isBack asks whether the manager is seen again.
func (t *task) isBack(ctx context.Context) (ok bool, seen string, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	ok, seen, err = t.Hosts.Reachable(ctx, t.step.Node, t.step.NodeID)
	return t.noteSeen(ok, t.routine.Mark(seen), err)
}

// noteSeen passes an answer on, and keeps what it says is missing for the message of a timeout.
func (t *task) noteSeen(done bool, seen string, err error) (bool, string, error) {
	if t.lastSeen = seen; done {
		t.lastSeen = ""
	}
	return done, seen, err
}

// within bounds an effect by what is left of the step's time.
func (t *task) within(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, max(callTimeout, t.deadline.Sub(t.Clock.Now())))
}

// dead tells that the unit has ended, seen over a few seconds.
func (t *task) dead(st state.HostRun) bool {
	if st.UnitActive {
		t.deadSince = time.Time{}
		return false
	}
	if t.deadSince.IsZero() {
		t.deadSince = t.Clock.Now()
	}
	return t.Clock.Now().Sub(t.deadSince) >= deadAfter
}

// knownRun polls until the host has said whether it knows the run.
func (t *task) knownRun(ctx context.Context) (state.HostRun, bool, error) {
	return t.awaitRun(ctx, func(state.HostRun) bool { return true })
}

// awaitRun polls until the host has said that it does not know the run, or that it is in a state to be believed.
func (t *task) awaitRun(ctx context.Context, isSure func(state.HostRun) bool) (st state.HostRun, found bool, err error) {
	err = t.poll(ctx, t.step.Node+" tells how far its run has come", func(ctx context.Context) (done bool, err error) {
		st, found, err = t.lookRun(ctx)
		return err == nil && (!found || isSure(st)), err
	})
	return st, found, err
}

// patience is how long the step waits now.
func (t *task) patience() time.Duration {
	if t.limit > 0 {
		return t.limit
	}
	return t.step.Timeout()
}

// timedOut is the error of a step whose time has passed.
func (t *task) timedOut(what string) error {
	code, detail, saysRescue := "", "It was not so after "+t.patience().String()+".", false
	remedy := "Run requeen apply again: it goes on from here."
	if t.lastErr != nil {
		code = diag.HostUnreachable
		detail = fmt.Sprintf("It gave no answer in the last part of %s: %v.", t.patience(), t.lastErr)
		if by := t.itself(); by != "" {
			detail += " " + words.Capital(by) + "."
			saysRescue = true
		}
	} else if t.status.Phase != "" {
		detail += " The host's run says: " + string(t.status.Phase) + "."
	}
	if t.lastErr == nil && t.lastSeen != "" {
		detail += " " + words.Capital(t.lastSeen) + "."
	}
	if t.sequence.Purpose == plan.ForData && t.step.Kind == plan.Quiesce && t.lastErr == nil {
		remedy = "docker service ps " + strings.Join(t.step.DataRestore.Services, " ") + " shows the tasks that do not end. Once they have, run requeen apply again: it goes on from here."
	}
	if t.lastErr == nil && t.lastSeen != "" && t.sequence.Purpose != plan.ForShape && !t.sequence.OnData && t.sequence.Purpose != plan.ForData {
		remedy += " If that stays so while the engine runs, restart it: systemctl restart " + t.host(t.step.Node).Service.Typed() + " on " + t.step.Node + "."
	}
	if t.step.BringsBack() {
		remedy += t.leaveDown()
	}
	if t.step.Kind == plan.Unlock {
		code = diag.ManagerLeftLocked
		remedy = "Run requeen apply again, or docker swarm unlock on " + t.step.Node + "."
	}
	e := stepError(t.step, code, "Gave up waiting until "+what, detail, remedy, t.lastErr)
	traitsOf(e).timedOut, traitsOf(e).saysRescue = true, saysRescue
	return e
}

// itself says what the host does without any help; empty where that is not
// known.
func (t *task) itself() string {
	by, ok := t.rescueBy()
	switch {
	case !ok:
		return ""
	case by.Before(t.Clock.Now()):
		return "its own unit was to start the engine again by " + clock(by)
	case t.portRun(t.step).Autolocked:
		return "its own unit goes on: the engine is started and unlocked by the host itself, started at the latest by " + clock(by)
	}
	return "its own unit goes on: the engine is started again by the host itself by " + clock(by)
}

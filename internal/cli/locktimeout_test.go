package cli

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// TestLockTimeout: every error by which a lock refuses is waited out, and no other.
func TestLockTimeout(t *testing.T) {
	held := &apply.HeldError{Repository: "nas", Lock: state.Lock{Number: 12, Owner: "bob@ci pid 7"}}
	other := errors.New("no space left")
	for name, tt := range map[string]struct {
		limit time.Duration
		errs  []error // of one try after the other
		want  error
		tries int
		told  string
	}{
		"nobody is in the way": {limit: time.Hour, errs: []error{nil}, tries: 1},
		"it ends":              {limit: time.Hour, errs: []error{held, held, nil}, tries: 3, told: "Waiting for another run, at most 1h: repository nas is locked by another run: bob@ci pid 7"},
		"a copy's lock":        {limit: time.Hour, errs: []error{&repository.LockedError{Lock: held.Lock}, &repository.LockedError{Lock: held.Lock, Age: time.Minute}, nil}, tries: 3, told: "bob@ci pid 7"},
		"this machine's":       {limit: time.Hour, errs: []error{&apply.BusyError{Journal: "/x"}, nil}, tries: 2, told: "Another process on this machine"},
		"in words of its own":  {limit: time.Hour, errs: []error{keptOut(held, "Nothing was changed", "wait until it ends"), nil}, tries: 2, told: "Another run holds the lock of repository nas"},
		"without the flag":     {errs: []error{held}, want: held, tries: 1},
		"it does not end":      {limit: 10 * time.Millisecond, errs: []error{held}, want: held, told: "at most 1s"},
		"another error":        {limit: time.Hour, errs: []error{held, other}, want: other, tries: 2, told: "bob@ci"},
	} {
		t.Run(name, func(t *testing.T) {
			said, tries := &strings.Builder{}, 0
			turn := (&app{err: said, now: time.Now}).turn(&configFlags{lockTimeout: tt.limit})
			turn.pause = time.Millisecond
			err := turn.wait(t.Context(), func() error {
				tries++
				return tt.errs[min(tries, len(tt.errs))-1]
			})
			if !errors.Is(err, tt.want) || tt.tries > 0 && tries != tt.tries {
				t.Errorf("%v after %d tries", err, tries)
			}
			if !strings.Contains(said.String(), tt.told) || strings.Count(said.String(), "\n") > 1 || (tt.told == "") != (said.Len() == 0) {
				t.Errorf("it said %q", said)
			}
		})
	}
}

// TestInterruptEndsTheWait: nobody has to sit out the time.
func TestInterruptEndsTheWait(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	turn := (&app{err: &heard{enough: stop}, now: time.Now}).turn(&configFlags{lockTimeout: time.Hour})
	if err := turn.wait(ctx, func() error { return &apply.HeldError{} }); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// TestPlanAfterAWait: what the other run has done may have changed the plan. It is then made anew, but
// never where steps of it were done, or where nobody was waited for.
func TestPlanAfterAWait(t *testing.T) {
	stale := &apply.StaleError{}
	for name, tt := range map[string]struct {
		waited bool
		err    error
		anew   bool
	}{
		"changed": {true, stale, true}, "nobody was waited for": {false, stale, false},
		"begun": {true, &apply.StaleError{Begun: true}, false}, "another error": {true, diag.Diagnostic{}, false}, "done": {true, nil, false},
	} {
		turn := &turn{a: &app{err: &strings.Builder{}}, waited: tt.waited}
		if turn.outdated(tt.err) != tt.anew || turn.outdated(tt.err) {
			t.Errorf("%s: planned anew: %v", name, !tt.anew)
		}
	}
}

// once does something when a text is written for the first time.
type once struct {
	strings.Builder
	text string
	does func()
}

func (o *once) Write(p []byte) (int, error) {
	n, err := o.Builder.Write(p)
	if o.does != nil && strings.Contains(o.String(), o.text) {
		o.does()
		o.does = nil
	}
	return n, err
}

// TestWaitsForALivingRun: a command that needs the lock of a repository gets it once the run that holds it
// lets go of it, and without -lock-timeout names that run and fails.
func TestWaitsForALivingRun(t *testing.T) {
	id, place := withData(t)
	repo, err := repository.Open(t.Context(), repository.Options{URL: "file://" + filepath.Dir(filepath.Dir(place)), Cluster: "prod"})
	if err != nil {
		t.Fatal(err)
	}
	defer repo.Close()
	held, err := repo.Acquire(t.Context(), repository.LockOptions{Owner: "bob@ci pid 7", HeartbeatEvery: 20 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	remove := []string{"backup", "remove", "-force", "-auto-approve", id}
	if status, _, errOut := typed(remove...); status != 1 || !strings.Contains(errOut, "held by bob@ci pid 7") {
		t.Errorf("status %d\n%s", status, errOut)
	}
	errOut := &once{text: "bob@ci pid 7", does: func() {
		if err := held.Release(t.Context()); err != nil {
			t.Error(err)
		}
	}}
	if status := run(append(remove, "-lock-timeout=1s"), strings.NewReader(""), io.Discard, errOut); status != 0 || !strings.Contains(errOut.String(), "Waiting for another run, at most 1s: ") {
		t.Errorf("status %d\n%s", status, errOut)
	}
	if _, err := os.Lstat(place); err == nil {
		t.Error("the backup is there still")
	}
}

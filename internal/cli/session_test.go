package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/plan"
)

// An interrupt in the last step of a run that was cut does not end that run. It ends the command:
// no plan follows, and no other run is waited for.
func TestAnInterruptInTheLastStepCounts(t *testing.T) {
	s := &session{app: &app{out: io.Discard, err: io.Discard, now: time.Now}}
	first, stop := s.interrupts(&plan.Plan{})
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case <-first:
	case <-time.After(time.Minute):
		t.Fatal("nobody hears of the interrupt")
	}
	stop()
	if p, err := s.toRun(t.Context(), wish{}, true); p != nil || !errors.Is(err, apply.ErrInterrupted) {
		t.Errorf("the plan %v is run (%v)", p, err)
	}
	if err := s.rest(t.Context(), time.Minute); !errors.Is(err, apply.ErrInterrupted) {
		t.Errorf("another run is waited for (%v)", err)
	}
}

// Whoever interrupts a backup twice while it reads a database is told that the database is down.
func TestTheSecondInterruptNamesWhatStaysDown(t *testing.T) {
	p := &plan.Plan{Steps: []plan.Step{{Kind: plan.Quiesce, Backup: "state"}, {Kind: plan.ArchiveData, Backup: "state"}, {Kind: plan.Resume, Backup: "state"}, {Kind: plan.Stop, Backup: "state"}}}
	for _, want := range []string{"scaled to 0", "requeen apply", "requeen abandon"} {
		if text := endedText(p); !strings.Contains(text, want) {
			t.Errorf("%q is not in: %s", want, text)
		}
	}
}

// unread is a run that says something once nobody reads it any more, and loses its terminal.
func unread() {
	first, stop := interrupts(&plan.Plan{})
	defer stop()
	fmt.Println("step 1")
	for _, s := range []syscall.Signal{syscall.SIGHUP, syscall.SIGTERM} {
		if err := syscall.Kill(os.Getpid(), s); err != nil {
			panic(err)
		}
	}
	<-first
	fmt.Fprint(os.Stderr, "it goes on")
}

// A run that died with its terminal, or with the tee that it was piped into, would leave services
// without tasks and engines held until somebody comes back.
func TestARunOutlivesWhoeverReadsIt(t *testing.T) {
	reader, output, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	reader.Close()
	var said strings.Builder
	cmd := exec.Command("requeen-unread") // which TestMain has put there
	cmd.Stdout, cmd.Stderr = output, &said
	if err := cmd.Run(); err != nil || !strings.Contains(said.String(), "it goes on") {
		t.Errorf("it ended with %v, and said %q", err, said.String())
	}
}

// Whoever interrupts apply while it looks, waits for an election or opens a backup sees no plan
// run after that, whatever is approved.
func TestNothingIsRunAfterAnInterrupt(t *testing.T) {
	for _, c := range goldenCases(t) {
		if c.name != "restore" {
			continue
		}
		t.Chdir(c.dir)
		a := &app{out: io.Discard, err: io.Discard, now: time.Now}
		cfg, err := a.load(&configFlags{})
		if err != nil {
			t.Fatal(err)
		}
		s := &session{app: a, cfg: cfg, recorded: &recorded{state: c.state}}
		if p, err := s.toRun(t.Context(), wish{}, true); err != nil || len(p.Steps) == 0 {
			t.Fatalf("there is nothing to run: %v", err)
		}
		ctx, interrupt := context.WithCancel(t.Context())
		interrupt()
		if p, err := s.toRun(ctx, wish{}, true); p != nil || !errors.Is(err, context.Canceled) {
			t.Errorf("the plan %v is run (%v)", p, err)
		}
		return
	}
	t.Fatal("there is no such case")
}

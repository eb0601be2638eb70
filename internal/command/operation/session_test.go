package operation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	testscript.Main(m, map[string]func(){"requeen-unread": unread})
}

// newSession returns a session that has read no configuration yet, and at which nobody types.
func newSession(out, errOut io.Writer) *Session {
	return &Session{Options: Options{Terminal: terminal.Terminal{In: strings.NewReader(""), Out: out, Err: errOut}, Dependencies: SystemDependencies(), Version: "0.1.0",
		Extend: func(*Session) Extensions { return Extensions{Schedules: fixture.Silent{}, Listener: fixture.Silent{}} }}}
}

// openSession returns a session of a configuration, with an empty directory of journals.
func openSession(t *testing.T, out io.Writer, cfg *schema.Config) *Session {
	t.Helper()
	s := newSession(out, io.Discard)
	// A cancelled call of a repository is not waited for, and may write here while t.TempDir would be removed.
	journal, err := os.MkdirTemp("", "journal")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(journal) })
	s.cfg, s.journal = cfg, journal
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// goldenCase is a directory with a configuration, and the observation that its golden plan is made of.
type goldenCase struct {
	name, dir string
	state     *state.State
}

func goldenCases(t *testing.T) (list []goldenCase) {
	t.Helper()
	files, err := filepath.Glob("../../../plan/testdata/*/plan.json")
	examples, err2 := filepath.Glob("../../../examples/*/plan.json")
	if err != nil || err2 != nil || len(files) < 100 {
		t.Fatalf("%d cases (%v, %v)", len(files), err, err2)
	}
	for _, file := range append(files, examples...) {
		c := goldenCase{dir: filepath.Dir(file), name: filepath.Base(filepath.Dir(file))}
		observed, err := os.ReadFile(filepath.Join(c.dir, "state.json"))
		if err = errors.Join(err, json.Unmarshal(observed, &c.state)); err != nil {
			t.Fatalf("%s: %v", c.dir, err)
		}
		list = append(list, c)
	}
	return list
}

// An interrupt in the last step of a run that was cut does not end that run. It ends the command:
// no plan follows, and no other run is waited for.
func TestAnInterruptInTheLastStepCounts(t *testing.T) {
	s := newSession(io.Discard, io.Discard)
	first, stop := s.Interrupts(&plan.Plan{})
	if err := syscall.Kill(os.Getpid(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	select {
	case <-first:
	case <-time.After(time.Minute):
		t.Fatal("nobody hears of the interrupt")
	}
	stop()
	if p, err := s.PlanToRun(t.Context(), Request{}, true); p != nil || !errors.Is(err, apply.ErrInterrupted) {
		t.Errorf("the plan %v is run (%v)", p, err)
	}
	if err := s.Pause(t.Context(), time.Minute); !errors.Is(err, apply.ErrInterrupted) {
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
	first, stop := Interrupts(&plan.Plan{})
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
		s := newSession(io.Discard, io.Discard)
		if err := s.Load(); err != nil {
			t.Fatal(err)
		}
		s.recorded = c.state
		if p, err := s.PlanToRun(t.Context(), Request{}, true); err != nil || len(p.Steps) == 0 {
			t.Fatalf("there is nothing to run: %v", err)
		}
		ctx, interrupt := context.WithCancel(t.Context())
		interrupt()
		if p, err := s.PlanToRun(ctx, Request{}, true); p != nil || !errors.Is(err, context.Canceled) {
			t.Errorf("the plan %v is run (%v)", p, err)
		}
		return
	}
	t.Fatal("there is no such case")
}

// inside makes a directory with a configuration of the manager m1 and more, and goes there.
func inside(t *testing.T, more string) {
	t.Helper()
	t.Chdir(t.TempDir())
	const m1 = `cluster "prod" {}

node "m1" {
  address = "127.0.0.1"
  role    = "manager"
  connection {
    ssh     = "root@127.0.0.1:1"
    timeout = "7m"
  }
}
`
	if err := os.WriteFile("main.rq.hcl", []byte(m1+more), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestHowLongHostsAreWaitedFor: -timeout is for every host, whatever the configuration says.
func TestHowLongHostsAreWaitedFor(t *testing.T) {
	inside(t, "\nnode \"w1\" {\n  address = \"10.0.0.21\"\n  role    = \"worker\"\n}\n")
	for flag, want := range map[time.Duration][2]time.Duration{0: {7 * time.Minute, 0}, 10 * time.Minute: {10 * time.Minute, 10 * time.Minute}} {
		s := newSession(io.Discard, io.Discard)
		s.Timeout = flag
		if err := s.Load(); err != nil {
			t.Fatal(err)
		}
		if have := [2]time.Duration{s.cfg.Node("m1").Connection.Timeout, s.cfg.Node("w1").Connection.Timeout}; have != want {
			t.Errorf("-timeout=%v: m1 and w1 have %v, want %v", flag, have, want)
		}
	}
}

// heard is what was said until somebody had enough.
type heard struct {
	strings.Builder
	enough func()
}

func (h *heard) Write(p []byte) (int, error) {
	defer h.enough()
	return h.Builder.Write(p)
}

// TestWhoIsWaitedForIsTold: a host whose login hangs is named once, however often it is looked
// at, with the time that it has.
func TestWhoIsWaitedForIsTold(t *testing.T) {
	bin := t.TempDir()
	const hangs = "#!/bin/sh\necho 'debug1: Remote protocol version 2.0, remote software version OpenSSH_9.2p1' >&2\nexec sleep 600\n"
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte(hangs), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	inside(t, "")
	ctx, enough := context.WithTimeout(t.Context(), time.Minute)
	defer enough()
	said := &heard{enough: enough}
	s := newSession(io.Discard, said)
	if err := s.Open(); err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for ctx.Err() == nil { // under load ssh may take longer than this to say anything
		_, _ = s.ObserveWith(ctx, observe.Options{HostTimeout: time.Second})
	}
	once := said.String()
	s.waitsFor("m1", 7*time.Minute)
	if text := said.String(); text != once || !strings.Contains(text, "m1 answers slowly") || !strings.Contains(text, "waits up to 7m without progress") {
		t.Errorf("it says %q", text)
	}
}

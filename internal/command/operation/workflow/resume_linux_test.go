package workflow

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/plan/document"
)

// typing is a terminal at which somebody types a line.
func typing(t *testing.T, line string) *os.File {
	t.Helper()
	person, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = person.Close() })
	if err := unix.IoctlSetPointerInt(int(person.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(person.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	terminal, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = terminal.Close() })
	if _, err := person.WriteString(line + "\n"); err != nil {
		t.Fatal(err)
	}
	return terminal
}

// TestAnInterruptedRestoreIsApprovedAgain: whoever types apply, to see what there is to do, does not go on with a
// restore that has replaced nothing yet. The plan is shown, and the cluster's name is asked for.
func TestAnInterruptedRestoreIsApprovedAgain(t *testing.T) {
	for typed, goes := range map[string]bool{"prod": true, "yes": false, "": false} {
		at := time.Now().UTC().Add(-time.Minute).Truncate(time.Second)
		id := at.Format("20060102T150405Z") + "-cccccc"
		var said bytes.Buffer
		s := withCutRun(t, &said, &document.Plan{Summary: "1 recovery, from backup " + newestBackup, PlannedAt: at,
			Recovery: &document.Recovery{ID: id, Rung: document.RungRestore, Node: "m1", Repository: "nas", Backup: newestBackup, Expires: at.Add(time.Hour)},
			Hazards:  []document.Hazard{{Code: "RQ131", Step: 2}},
			Steps: []document.Step{{ID: 1, Kind: document.Hold, Node: "m1", Risk: document.Interrupts, Recovery: id},
				{ID: 2, Kind: document.Restore, Node: "m1", Risk: document.Destructive, Recovery: id}},
		}, `"type":"begin"`, `"type":"intent","step":1`)
		runs, err := s.InterruptedRuns()
		if err != nil || len(runs) != 1 {
			t.Fatalf("%+v, %v", runs, err)
		}
		opts := execution.Options{}
		if _, err := decide(t, s, opts, runs[0]); err == nil || !strings.Contains(err.Error(), "RQ131") {
			t.Errorf("where nobody can be asked: %v", err)
		}
		s.In = typing(t, typed)
		if got, err := decide(t, s, opts, runs[0]); got != goes || !strings.Contains(said.String(), "It needs your approval again") {
			t.Errorf("%q was typed, and the run goes on: %t (%v)\n%s", typed, got, err, &said)
		}
		if hasHint := strings.Contains(said.String(), `was the cluster's name, "prod".`); hasHint != (typed == "yes") {
			t.Errorf("%q was typed, and the expected answer is named: %t\n%s", typed, hasHint, &said)
		}
	}
}

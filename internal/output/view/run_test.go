package view_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan/document"
)

const mebibyte = 1 << 20

// terminalTokens matches a control sequence or a single character.
var terminalTokens = regexp.MustCompile(`(?s)\x1b\[[AJ]|.`)

var logScreen, terminalScreen = view.Screen{}, view.Screen{Live: true, Width: 100}

// testRun is the view of a run with a clock that only the test advances.
type testRun struct {
	*view.Run
	out    strings.Builder
	width  int
	now    time.Time
	timers []func()
}

func newTestRun(s view.Screen, p *document.Plan) *testRun {
	r := &testRun{now: time.Unix(0, 0), width: s.Width}
	s.Out = &r.out
	r.Run = view.NewRun(s, p, view.Clock{
		Now:       func() time.Time { return r.now },
		AfterFunc: func(_ time.Duration, f func()) { r.timers = append(r.timers, f) },
	})
	return r
}

func (r *testRun) wait(seconds int) {
	for range seconds {
		due := r.timers
		r.now, r.timers = r.now.Add(time.Second), nil
		for _, f := range due {
			f()
		}
	}
}

func (r *testRun) start(step int) { r.Event(ports.Event{Type: ports.StepStarted, Step: step}) }

func (r *testRun) note(step int, text string) {
	r.Event(ports.Event{Type: ports.Note, Step: step, Text: text})
}

// transfer reports 10 MiB of progress in each second.
func (r *testRun) transfer(step, seconds int, o ports.Overall) {
	for range seconds {
		o.Bytes, o.Moved = o.Bytes+10*mebibyte, o.Moved+10*mebibyte
		r.Event(ports.Event{Type: ports.StepProgress, Step: step, Overall: new(o)})
		r.wait(1)
	}
}

// visible returns the lines that a terminal is left with.
func (r *testRun) visible() string {
	rows, row, column := [][]rune{nil}, 0, 0
	for _, token := range terminalTokens.FindAllString(r.out.String(), -1) {
		switch token {
		case "\x1b[J":
			rows, rows[row] = rows[:row+1], rows[row][:column]
		case "\x1b[A":
			row--
		case "\r":
			column = 0
		default:
			if token == "\n" || r.width > 0 && column == r.width {
				if row, column = row+1, 0; row == len(rows) {
					rows = append(rows, nil)
				}
			}
			if token != "\n" {
				rows[row] = slices.Replace(rows[row], column, min(column+1, len(rows[row])), []rune(token)...)
				column++
			}
		}
	}
	return strings.Join(lists.Map(rows, func(row []rune) string { return string(row) }), "\n")
}

func (r *testRun) expect(t *testing.T, want string) {
	t.Helper()
	if diff := cmp.Diff(strings.TrimPrefix(want, "\n"), r.visible()); diff != "" {
		t.Error(diff)
	}
}

func stepDone(step int, text string, routine ...string) ports.Event {
	e := ports.Event{Type: ports.StepDone, Step: step, Text: text, Routine: new(ports.Routine)}
	for _, clause := range routine {
		e.Routine.Mark(clause)
	}
	return e
}

func smallRecovery() *document.Plan {
	return &document.Plan{Steps: []document.Step{
		{ID: 1, Kind: document.Start, Node: "m1", Risk: document.Safe},
		{ID: 2, Kind: document.RestoreVolume, Node: "w1", DataRestore: &document.DataRestore{Kind: "volume", Name: "db"}},
		{ID: 3, Kind: document.AwaitServices, Node: "m1", Await: &document.ServiceWait{Services: []string{"api"}}},
	}}
}

func TestRunInALog(t *testing.T) {
	r := newTestRun(logScreen, smallRecovery())
	r.start(1)
	r.wait(3)
	r.Event(stepDone(1, "Docker is running", "Docker is running"))
	r.start(2)
	r.transfer(2, 70, ports.Overall{Total: 1000 * mebibyte})
	r.Event(stepDone(2, "Restored 2 files; the previous data is set aside in /old", "Restored 2 files"))
	r.start(3)
	r.wait(40)
	r.Event(ports.Event{Type: ports.StepProgress, Step: 3, Text: "0 of 1 service runs; api: no such image"})
	r.wait(20)
	r.Event(ports.Event{Type: ports.StepDone, Step: 3, Text: "0 of 1 service runs", FailsRun: true})
	r.Event(ports.Event{Type: ports.RunFailed, Error: "no such image"})
	r.wait(60)
	r.expect(t, `
[1/3] m1  start Docker       done in 3 s
[2/3] w1  restore volume.db  300.0 of 1000.0 MiB, 10.0 MiB/s, 70 s left
[2/3] w1  restore volume.db  600.0 of 1000.0 MiB, 10.0 MiB/s, 40 s left
[2/3] w1  restore volume.db  done in 1 min 10 s
      The previous data is set aside in /old.
[3/3] m1  wait for api       30 s elapsed
[3/3] m1  wait for api       1 min elapsed, 0 of 1 service runs
[3/3] m1  wait for api       failed after 1 min

`)
	if got, want := r.Summary(), "2 of 3 steps done in 3 min 13 s, 1 failed"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if len(r.timers) > 0 {
		t.Error("a timer outlives the run")
	}
}

func TestRunOnATerminal(t *testing.T) {
	const total, head = 1000 * mebibyte, "[2/3] w1  restore volume.db  "
	for want, c := range map[string]struct {
		moving, stalled int
		overall         ports.Overall
	}{
		"400.0 of 1000.0 MiB, 10.0 MiB/s, 60 s left":       {40, 0, ports.Overall{Total: total}},
		"400.0 MiB of 2.0 GiB, 10.0 MiB/s, 2 min left":     {40, 0, ports.Overall{Total: 2 << 30}},
		"400.0 of about 1000.0 MiB, 10.0 MiB/s, 60 s left": {40, 0, ports.Overall{Total: total, Estimated: true}},
		"100.0 of 1000.0 MiB, 10.0 MiB/s, up to 90 s left": {10, 0, ports.Overall{Total: total, Compressed: true}},
		"600.0 of 1000.0 MiB, 10.0 MiB/s, 40 s left":       {10, 0, ports.Overall{Total: total, Bytes: 500 * mebibyte}},
		"100.0 MiB, 10.0 MiB/s":                            {10, 0, ports.Overall{}},
		"20.0 of 1000.0 MiB, 10.0 MiB/s":                   {2, 0, ports.Overall{Total: total}},
		"100.0 of 1000.0 MiB":                              {10, 40, ports.Overall{Total: total}},
		"7 s elapsed":                                      {0, 7, ports.Overall{}},
	} {
		r := newTestRun(terminalScreen, smallRecovery())
		r.start(2)
		r.transfer(2, c.moving, c.overall)
		r.wait(c.stalled)
		r.expect(t, head+want)
	}
}

func TestLiveLinesFitTheTerminal(t *testing.T) {
	const head = "[2/3] w1  restore volume.db"
	for width, want := range map[int]string{
		68: head + "\n      50.0 of 1000.0 MiB, 10.0 MiB/s, 95 s left",
		80: head + "  50.0 of 1000.0 MiB, 10.0 MiB/s, 95 s left",
		20: "[2/3] w1  restore …\n      50.0 of\n      1000.0 MiB,\n      10.0 MiB/s, …",
	} {
		r := newTestRun(view.Screen{Live: true, Width: width}, smallRecovery())
		r.start(2)
		r.transfer(2, 5, ports.Overall{Total: 1000 * mebibyte})
		r.expect(t, want)
	}
}

func TestLiveLinesLeaveNothingBehind(t *testing.T) {
	screen := view.Screen{Live: true, Width: 80, LiveLines: new(view.LiveLines)}
	r := newTestRun(screen, smallRecovery())
	screen.Out = &r.out
	r.transfer(0, 1, ports.Overall{})
	r.Event(ports.Event{Type: ports.RunStarted})
	r.start(3)
	r.Event(ports.Event{Type: ports.StepProgress, Step: 3, Text: strings.Repeat("x", 73)})
	r.out.WriteString("^C")
	r.wait(1)
	screen.Prose("Another message.")
	r.wait(1)
	r.Event(stepDone(3, ""))
	r.transfer(0, 1, ports.Overall{})
	r.note(0, "")
	r.expect(t, "\n\nAnother message.\n[3/3] m1  wait for api       done in 2 s\n")
}

func TestPromptWrapsBetweenWords(t *testing.T) {
	var out strings.Builder
	view.Screen{Out: &out, Width: 50}.Prompt("\nThis plan replaces data. To run it, type the cluster's name: ")
	if want := "\nThis plan replaces data. To run it, type the\ncluster's name: "; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestBackupAfterAFailedRunIsShownAsNotRun(t *testing.T) {
	p := smallRecovery()
	p.Steps, p.FirstBackups = p.Steps[:1], []string{"state"}
	r := newTestRun(logScreen, p)
	r.Event(stepDone(1, ""))
	r.Event(ports.Event{Type: ports.RunFailed})
	r.expect(t, `
[1/2] m1  start Docker         done in <1 s
[2/2] -   make backup "state"  not run

`)
	if got, want := r.Summary(), "1 of 2 steps done in <1 s, 1 not run"; got != want || r.HasDoneAllSteps() {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSafetyBackupIsOneLineWithoutANumber(t *testing.T) {
	var out strings.Builder
	clock := view.Clock{Now: func() time.Time { return time.Time{} }, AfterFunc: func(time.Duration, func()) {}}
	step := view.BeginSafetyBackup(view.Screen{Out: &out}, "state", clock)
	sink := step.EventHandler(&document.Plan{Steps: []document.Step{{ID: 1, Kind: document.Archive, Node: "m1"}, {ID: 2, Kind: document.Verify}}})
	sink(stepDone(1, ""))
	sink(stepDone(2, "Stored backup 1"))
	sink(ports.Event{Type: ports.RunDone})
	step.End(nil)
	if want := "make backup \"state\"  done in <1 s\n  Stored backup 1.\n"; out.String() != want {
		t.Errorf("got %q, want %q", &out, want)
	}
}

func TestCompleteFoldCountsAllItsSteps(t *testing.T) {
	p := &document.Plan{}
	for id := 1; id <= 5; id++ {
		p.Steps = append(p.Steps, document.Step{ID: id, Kind: document.Promote, Node: fmt.Sprint("w", id)})
	}
	r := newTestRun(logScreen, p)
	for id, text := range []string{"", "w2 was slow", "", "", ""} {
		r.start(id + 1)
		r.wait(1)
		r.Event(stepDone(id+1, text))
	}
	if got := r.visible(); !strings.HasSuffix(got, "promote to manager (5 steps)  done in 5 s\n") || !r.HasDoneAllSteps() {
		t.Error(got)
	}
}

func TestRunUsesThePlansNumbersAndWords(t *testing.T) {
	p := serverRecovery(t)
	log, terminal := newTestRun(logScreen, p), newTestRun(view.Screen{Live: true, Width: 120}, p)
	for _, r := range []*testRun{log, terminal} {
		for _, step := range p.Steps {
			r.start(step.ID)
			r.wait(1)
			r.Event(stepDone(step.ID, ""))
		}
	}
	golden(t, filepath.Join("testdata", "plan", "server-recovery-run.txt"), log.visible())
	isProgress := func(line string) bool { return strings.Contains(line, " elapsed") }
	terminal.expect(t, strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(log.visible())), isProgress), ""))

	squeeze := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	table := squeeze(planText(view.Screen{Verbose: true}, p))
	verbose := newTestRun(view.Screen{Verbose: true}, p)
	for _, step := range p.Steps {
		verbose.out.Reset()
		verbose.Event(stepDone(step.ID, ""))
		_, rest, _ := strings.Cut(squeeze(verbose.visible()), "] ")
		words, _, _ := strings.Cut(rest, " done in")
		if row := fmt.Sprintf("%d. %s %s", step.ID, step.Kind, words); !strings.Contains(table, row) {
			t.Errorf("the plan has no row %q", row)
		}
	}
}

func TestFoldedStepsShareALine(t *testing.T) {
	p := &document.Plan{}
	for id := 1; id <= 6; id++ {
		p.Steps = append(p.Steps, document.Step{ID: id, Kind: document.Promote, Node: fmt.Sprint("w", id)})
	}
	r := newTestRun(logScreen, p)
	for id, text := range []string{"", "w2 was slow", "", ""} {
		r.start(id + 1)
		r.wait(20)
		r.Event(stepDone(id+1, text))
	}
	r.start(5)
	r.Event(ports.Event{Type: ports.StepFailed, Step: 5})
	r.expect(t, `
[2/6] w2                 promote to manager            10 s elapsed
[2/6] w2                 promote to manager            done in 20 s
      w2 was slow.
[4/6] w4                 promote to manager            10 s elapsed
[1/6] w1, w2 and 4 more  promote to manager (3 of 6 steps)  done in 1 min
[5/6] w5                 promote to manager            failed after <1 s
`)
}

func TestNotesFollowTheLineOfTheirStep(t *testing.T) {
	r := newTestRun(logScreen, smallRecovery())
	r.start(1)
	r.start(2)
	r.note(1, "the first step is quick")
	r.note(2, "w1 is slow")
	r.Event(stepDone(1, ""))
	r.wait(10)
	r.Event(ports.Event{Type: ports.Interrupted, Step: 2, Text: "Finishing this step first"})
	r.Event(stepDone(2, ""))
	r.expect(t, `
[1/3] m1  start Docker       done in <1 s
      The first step is quick.
[2/3] w1  restore volume.db  3 s elapsed
      w1 is slow.
      Finishing this step first.
[2/3] w1  restore volume.db  done in 10 s
`)
}

func TestStepErrorIsShownOnlyIfTheRunContinues(t *testing.T) {
	r := newTestRun(logScreen, smallRecovery())
	r.start(1)
	r.Event(ports.Event{Type: ports.StepFailed, Step: 1, Error: "the first error"})
	r.Event(ports.Event{Type: ports.StepSkipped, Step: 2, Omitted: true, Text: "w1 can't be reached"})
	r.start(3)
	r.Event(ports.Event{Type: ports.StepFailed, Step: 3, Error: "the second error"})
	r.Event(ports.Event{Type: ports.RunFailed, Error: "the first error"})
	r.expect(t, `
[1/3] m1  start Docker       failed after <1 s
      The first error.
[2/3] w1  restore volume.db  skipped
      w1 can't be reached.
[3/3] m1  wait for api       failed after <1 s
      The second error.

`)

	r = newTestRun(logScreen, smallRecovery())
	r.start(1)
	r.Event(ports.Event{Type: ports.StepFailed, Step: 1, Error: "the command reports this error"})
	r.Event(ports.Event{Type: ports.RunFailed, Error: "the command reports this error"})
	r.expect(t, "[1/3] m1  start Docker       failed after <1 s\n\n")
}

func TestResumedRunCountsEarlierSteps(t *testing.T) {
	r := newTestRun(logScreen, smallRecovery())
	r.Event(ports.Event{Type: ports.RunResumed, Text: "Resuming the run", DoneSteps: []int{1}})
	r.Event(ports.Event{Type: ports.StepSkipped, Step: 2})
	r.expect(t, "Resuming the run.\n[2/3] w1  restore volume.db  already done\n")
	if got := r.Summary(); !strings.HasPrefix(got, "2 of 3 steps done") {
		t.Error(got)
	}
}

func TestPreparationsShareALine(t *testing.T) {
	r, routine := newTestRun(logScreen, smallRecovery()), new(ports.Routine)
	for range 2 {
		r.Event(ports.Event{Type: ports.Note, Text: routine.Mark("Preparing volume.db"), Routine: routine})
	}
	r.transfer(2, 31, ports.Overall{})
	r.note(0, "a warning")
	r.expect(t, "Preparing the data before anything is stopped.\n      310.0 MiB, 10.0 MiB/s\nA warning.\n")
}

func TestFirstBackupAndScheduleAreNumberedSteps(t *testing.T) {
	p := smallRecovery()
	p.Steps, p.FirstBackups = p.Steps[:1], []string{"state"}
	p.LaterSchedules = []document.LaterSchedule{{Backup: "state", Node: "m1"}}
	for _, want := range []string{`2. backup    -   make backup "state"`, `3. schedule  m1  schedule backup "state"`, "Plan: 3 steps"} {
		if text := planText(logScreen, p); !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}

	r := newTestRun(logScreen, p)
	r.start(1)
	r.Event(stepDone(1, ""))
	backup := r.BeginBackupStep("state")
	r.wait(2)
	sink := backup.EventHandler(&document.Plan{Steps: []document.Step{{ID: 1, Kind: document.Archive, Node: "m1"}, {ID: 2, Kind: document.Verify}}})
	sink(ports.Event{Type: ports.RunStarted})
	sink(ports.Event{Type: ports.StepStarted, Step: 1})
	r.wait(30)
	sink(stepDone(1, "copied", "copied"))
	sink(stepDone(2, "Stored backup 1"))
	sink(ports.Event{Type: ports.RunDone})
	backup.End(nil)
	r.BeginScheduleStep().End(nil)
	r.expect(t, `
[1/3] m1  start Docker             done in <1 s
[2/3] -   make backup "state"      30 s elapsed, m1: copy the swarm state
[2/3] -   make backup "state"      done in 32 s
      Stored backup 1.

[3/3] m1  schedule backup "state"  already done
`)

	r = newTestRun(logScreen, p)
	r.BeginScheduleStep().End(errors.New("m1 can't be reached"))
	r.expect(t, "[2/3] -   make backup \"state\"      skipped\n[3/3] m1  schedule backup \"state\"  failed after <1 s\n")
}

func TestScheduledRunLogsOnlyWhatIsNotRoutine(t *testing.T) {
	p := &document.Plan{Steps: []document.Step{{ID: 1, Kind: document.Archive, Node: "m1"}, {ID: 2, Kind: document.Verify, Node: "m1"}}}
	r, routine := newTestRun(logScreen, p), new(ports.Routine)
	r.IsScheduled = true
	r.Event(ports.Event{Type: ports.RunStarted})
	r.start(1)
	r.Event(ports.Event{Type: ports.Note, Step: 1, Routine: routine, Text: routine.Mark("copied")})
	r.wait(11 * 60)
	r.Event(stepDone(1, "read"))
	r.Event(stepDone(2, "Stored backup 1"))
	r.start(1)
	r.note(1, "the copy may be inconsistent")
	r.Event(ports.Event{Type: ports.StepFailed, Step: 1, Error: "no space left"})
	r.expect(t, `
[1/2] m1  copy the swarm state            10 min elapsed
Stored backup 1.
The copy may be inconsistent.
[1/2] m1  copy the swarm state            failed after <1 s
No space left.
`)
}

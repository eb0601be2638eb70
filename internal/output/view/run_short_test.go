package view_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// runText returns the short view of events that are a second apart.
func runText(s view.Screen, p *plan.Plan, events ...ports.Event) string {
	return shown(s, func(s view.Screen) {
		run := view.NewShortRun(s, p)
		for i, e := range events {
			if e.At = time.Unix(int64(i), 0); e.Step > 0 {
				e.Kind, e.Node = string(p.Steps[e.Step-1].Kind), p.Steps[e.Step-1].Node
			}
			run.Event(e)
		}
	})
}

func stepStarted(id int) ports.Event { return ports.Event{Type: ports.StepStarted, Step: id} }

func stepDone(id int, text string, routine ...string) ports.Event {
	e := ports.Event{Type: ports.StepDone, Step: id, Text: text, Routine: new(ports.Routine)}
	for _, clause := range routine {
		e.Routine.Mark(clause)
	}
	return e
}

// volumesOfShop returns a plan that restores volumes of one application.
func volumesOfShop(names ...string) *plan.Plan {
	p := &plan.Plan{}
	for i, name := range names {
		p.Steps = append(p.Steps, plan.Step{ID: i + 1, Kind: plan.RestoreVolume, Node: "m1",
			Origin: &document.Origin{Application: "shop"}, DataRestore: &plan.DataRestore{Kind: "volume", Name: name}})
	}
	return p
}

func TestShortRunOfAServerRecovery(t *testing.T) {
	p := serverRecovery(t)
	outcomes := map[plan.Kind]string{plan.Start: "m1's engine is up", plan.RestoreVolume: "2 files are in /data",
		plan.Init: "m1 says that m1 leads at 10.0.0.1:2377, and holds all that it was made from"}
	events := []ports.Event{{Type: ports.RunStarted, Text: p.Summary}}
	for _, step := range p.Steps {
		events = append(events, stepStarted(step.ID))
		if step.Kind == plan.Prepare {
			r := new(ports.Routine)
			events = append(events, ports.Event{Type: ports.Note, Step: step.ID, Routine: r, Text: r.Mark("m1 is the sole member") +
				"; jobs that use the data, and run again before they are back: import; " + r.Mark("0 others are removed")})
		}
		events = append(events, stepDone(step.ID, outcomes[step.Kind], outcomes[step.Kind]))
	}
	events = append(events, ports.Event{Type: ports.RunDone, Text: "all steps are done"})
	text := runText(view.Screen{Width: 80}, p, events...)
	golden(t, filepath.Join("testdata", "plan", "server-recovery-run.txt"), text)

	var remaining strings.Builder
	for line := range strings.Lines(runText(view.Screen{Width: 80, Live: true}, p, events...)) {
		versions := strings.Split(line, "\r\x1b[K")
		remaining.WriteString(versions[len(versions)-1])
	}
	if remaining.String() != text {
		t.Errorf("a terminal is left with other lines than a pipe:\n%s", &remaining)
	}
}

func TestShortRunHidesNoTrouble(t *testing.T) {
	const partly = "\n    shop: restored 1 volume, but see above for volume.b\n"
	for want, end := range map[string]ports.Event{
		"[2/2] restore-volume m1     volume.b: failed: no room; no task is left" + partly: {Type: ports.StepFailed, Step: 2, Error: "no room; no task is left"},
		"volume.b: not done: left out" + partly:                                           {Type: ports.StepSkipped, Step: 2, Omitted: true, Text: "left out"},
		"volume.b: kept as it is; to replace it: x" + partly:                              stepDone(2, "kept as it is; to replace it: x"),
		"volume.b: the readable files are in /b" + partly:                                 stepDone(2, "the readable files are in /b"),
		"volume.b: the former files are in /c\n    shop: restored 2 volumes\n":            stepDone(2, "2 files are in /b; the former files are in /c", "2 files are in /b"),
		"    3 files are lost\n":                                                          {Type: ports.Note, Step: 2, Text: "3 files are lost"},
	} {
		text := runText(view.Screen{}, volumesOfShop("a", "b"), stepStarted(1), stepDone(1, ""), stepStarted(2), end)
		if !strings.HasSuffix(text, want) {
			t.Errorf("got\n%s\nwant at its end\n%s", text, want)
		}
	}
}

func TestShortRunThatIsContinued(t *testing.T) {
	text := runText(view.Screen{}, volumesOfShop("a", "b", "c"), ports.Event{Type: ports.RunResumed, Text: "goes on after 1 of 3 steps"},
		ports.Event{Type: ports.StepSkipped, Step: 3, Omitted: true, Text: "left out"}, stepStarted(2), stepDone(2, ""))
	const want = `The run goes on after 1 of 3 steps.
[3/3] restore-volume m1     volume.c: not done: left out
Bring the applications back:
  restoring data
    shop: restored 1 volume, but see above for volume.c
`
	if text != want {
		t.Error(text)
	}
}

func TestShortRunShowsProgressAcrossQuickSteps(t *testing.T) {
	p := volumesOfShop(slices.Repeat([]string{"a"}, 9)...)
	var events []ports.Event
	for _, step := range p.Steps {
		overall := &ports.Overall{Bytes: 1 << 20, Total: 2 << 20, Current: []string{"volume.a"}}
		events = append(events, stepStarted(step.ID), ports.Event{Type: ports.StepProgress, Step: step.ID, Overall: overall}, stepDone(step.ID, ""))
	}
	if text := runText(view.Screen{}, p, events...); strings.Count(text, "    50 %, 1.0 MiB of 2.0 MiB: volume.a\n") != 2 {
		t.Errorf("want two lines of progress in 27 s:\n%s", text)
	}
	if text := runText(view.Screen{Live: true}, p, events...); !strings.Contains(text, "\x1b[K    [#####-----] 1.0 MiB") {
		t.Errorf("no bar in %q", text)
	}
}

func TestPreparationsShareALine(t *testing.T) {
	r := new(ports.Routine)
	prepares := ports.Event{Type: ports.Note, Text: r.Mark("prepares a volume"), Routine: r}
	text := runText(view.Screen{}, volumesOfShop("a"), prepares, prepares, ports.Event{Type: ports.Note, Text: "a warning"})
	if text != "  preparing the data before anything is stopped\n  a warning\n" {
		t.Errorf("have %q", text)
	}
}

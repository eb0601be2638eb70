package view

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/apply/ports"
)

const mebibyte = 1 << 20

// transferred returns what a screen shows of a step that has one count a second.
func transferred(s Screen, seconds int, count func(second int64) ports.Overall) string {
	var b strings.Builder
	s.Out = &b
	r := &Run{Screen: s, Steps: 3}
	r.Event(ports.Event{Type: ports.StepStarted, Step: 1, Kind: "archive-data", Node: "m1", At: at(0)})
	for second := range seconds + 1 {
		o := count(int64(second))
		r.Event(ports.Event{Type: ports.StepProgress, Step: 1, Kind: "archive-data", Node: "m1", Overall: &o, At: at(float64(second))})
	}
	return b.String()
}

// steady moves 10 MiB a second, beside what o has done already.
func steady(o ports.Overall) func(int64) ports.Overall {
	return func(second int64) ports.Overall {
		now := o
		now.Moved = max(1, second*10*mebibyte)
		now.Bytes += now.Moved
		return now
	}
}

func TestTheBar(t *testing.T) {
	const total = 1000 * mebibyte
	stalls := func(second int64) ports.Overall { return steady(ports.Overall{Total: total})(min(second, 10)) }
	for name, c := range map[string]struct {
		seconds int
		count   func(int64) ports.Overall
		want    string
	}{
		"an estimate": {40, steady(ports.Overall{Total: total, Estimated: true, Current: []string{"volume.a"}}),
			"[1/3] [####------] 400.0 MiB of about 1000.0 MiB, 10.0 MiB/s, 60 s left: volume.a"},
		"what needed no transfer is not in the rate": {10, steady(ports.Overall{Bytes: 500 * mebibyte, Total: total}),
			"[1/3] [######----] 600.0 MiB of 1000.0 MiB, 10.0 MiB/s, 40 s left"},
		"no room for two names": {40, steady(ports.Overall{Total: total, Current: []string{"12 sources of m1", "15 sources of w1"}}),
			"[1/3] [####------] 400.0 MiB of 1000.0 MiB, 10.0 MiB/s, 60 s left: 12 sources of m1 and 1 more"},
		"compressed":   {10, steady(ports.Overall{Total: total, Compressed: true}), "[1/3] [#---------] 100.0 MiB of 1000.0 MiB, 10.0 MiB/s, up to 90 s left"},
		"no total":     {10, steady(ports.Overall{}), "[1/3] archive-data m1     100.0 MiB, 10.0 MiB/s"},
		"no data yet":  {0, steady(ports.Overall{Total: total}), "[1/3] [----------] 0 B of 1000.0 MiB"},
		"too early":    {2, steady(ports.Overall{Total: total}), "[1/3] [----------] 20.0 MiB of 1000.0 MiB, 10.0 MiB/s"},
		"all is there": {100, steady(ports.Overall{Total: total}), "[1/3] [##########] 1000.0 MiB of 1000.0 MiB, 10.0 MiB/s"},
		"stalled":      {50, stalls, "[1/3] [#---------] 100.0 MiB of 1000.0 MiB"},
	} {
		lines := strings.Split(transferred(Screen{Live: true, Width: 100}, c.seconds, c.count), "\r\x1b[K")
		if got := lines[len(lines)-1]; got != c.want {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}

func TestWithoutATerminalProgressIsALineNowAndThen(t *testing.T) {
	want := `[1/3] archive-data m1     …
[1/3] archive-data m1     10 %, 100.0 MiB of 1000.0 MiB, 10.0 MiB/s, 90 s left
[1/3] archive-data m1     20 %, 200.0 MiB of 1000.0 MiB, 10.0 MiB/s, 80 s left
`
	if d := cmp.Diff(want, transferred(Screen{}, 25, steady(ports.Overall{Total: 1000 * mebibyte}))); d != "" {
		t.Error(d)
	}
}

func TestANoteTakesThePlaceOfTheLiveLine(t *testing.T) {
	var b strings.Builder
	r := &Run{Screen: Screen{Out: &b, Live: true, Width: 100}, Steps: 1}
	r.Event(ports.Event{Type: ports.StepStarted, Step: 1, Kind: "archive-data", Node: "m1"})
	r.Event(ports.Event{Type: ports.Note, Text: "a pause"})
	if !strings.HasSuffix(b.String(), "…\r\x1b[K  a pause\n") {
		t.Errorf("the screen gets %q", b.String())
	}
}

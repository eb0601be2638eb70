package status_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plancase"
	"github.com/requeen/requeen/plan"
)

// TestAFaultIsToldOnce: why a host or a repository can't be looked at stands in one finding.
func TestAFaultIsToldOnce(t *testing.T) {
	for _, name := range plancase.Names(t) {
		var st *state.State
		r := judged(t, name, func(in *status.Input) { st = in.State })
		once := func(node string, p *state.Problem) {
			count := 0
			for _, f := range r.Findings {
				if p != nil && (f.Node == node || f.Node == "") && strings.Contains(f.Text, strings.TrimSuffix(p.Text, ".")) {
					count++
				}
			}
			if count > 1 {
				t.Errorf("%s: %q is told %d times", name, p.Text, count)
			}
		}
		for _, h := range st.Hosts {
			for _, p := range []*state.Problem{h.Problem, h.Engine.Problem, h.SwarmDir.Problem, h.SwarmDir.RaftProblem} {
				once(h.Name, p)
			}
		}
		for _, at := range st.Repositories {
			once("", at.Problem)
		}
	}
}

// TestTheCauseComesFirst: whoever reads no further than the first finding mends what the others
// follow from.
func TestTheCauseComesFirst(t *testing.T) {
	for name, first := range map[string]string{
		"all-unknown":           "m1 can't be reached: ssh: ",
		"force-unreachable":     "m2 can't be reached: ssh: ",
		"manager-away":          "m2 can't be reached: ssh: ",
		"named-unreachable":     "m2 can't be reached: ssh: ",
		"data-away":             "w1 can't be reached: ssh: ",
		"unknown-root-of-one":   "m3 may still have the complete swarm state",
		"elsewhere-survivor":    "Recovery 20250310T025000Z-c0ffee of cluster \"staging\"",
		"start-one-unreachable": "The cluster is stopped",    // and comes back without the one that is away
		"unreachable-host":      `Backup "state" is overdue`, // and is made without it
	} {
		if r := judged(t, name, nil); !strings.HasPrefix(r.Findings[0].Text, first) {
			t.Errorf("%s: the first finding is %q, want %q", name, r.Findings[0].Text, first)
		}
	}
}

// TestTheWordsOfAProblemDecideNothing: whatever a problem says, the same is told of it, once. The
// letter e is in every text, and the other words are in none.
func TestTheWordsOfAProblemDecideNothing(t *testing.T) {
	for _, name := range plancase.Names(t) {
		problems := 0
		as := told(t, name, func(int, *state.Problem) { problems++ })
		if problems == 0 {
			continue // there are no words to change
		}
		for words, change := range map[string]func(int, *state.Problem){
			"e":           func(_ int, p *state.Problem) { p.Text = "e" },
			"other words": func(i int, p *state.Problem) { p.Text = fmt.Sprintf("Qx%d zzyzx.", i) },
		} {
			if now := told(t, name, change); !slices.Equal(now, as) {
				t.Errorf("%s: where the problems say %s, this is told:\n%s\nwant:\n%s", name, words, strings.Join(now, "\n"), strings.Join(as, "\n"))
			}
		}
	}
}

// told lists what a plan and a report tell of a case whose problems have other words.
func told(t *testing.T, name string, change func(int, *state.Problem)) (list []string) {
	t.Helper()
	var in status.Input
	r := judged(t, name, func(given *status.Input) {
		in = *given
		count := 0
		for i := range in.State.Hosts {
			h := &in.State.Hosts[i]
			for _, p := range []*state.Problem{h.Problem, h.Engine.Problem, h.SwarmDir.Problem, h.SwarmDir.RaftProblem} {
				if count++; p != nil {
					change(count, p)
				}
			}
		}
		for i := range in.State.Repositories {
			if count++; in.State.Repositories[i].Problem != nil {
				change(count, in.State.Repositories[i].Problem)
			}
		}
	})
	p, err := plan.Build(plan.Input{Config: in.Config, State: in.State, Now: in.Now})
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range p.Hazards {
		list = append(list, fmt.Sprintf("hazard %s %d %s", h.Code, h.Step, h.Node))
	}
	for _, u := range p.Unmet {
		list = append(list, fmt.Sprintf("unmet %s %s", u.Code, u.Goal))
	}
	for _, f := range r.Findings {
		list = append(list, fmt.Sprintf("finding %s %s %s", f.Severity, f.Code, f.Node))
	}
	return list
}

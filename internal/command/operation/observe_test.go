package operation

import (
	"bytes"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// TestPlanOfFileIsThatOfTheLook: of every golden observation, the plan made from its
// file has the bytes of the one that is made from the look at the same moment. The
// file is found by its path, though the commands run in the configuration's
// directory.
func TestPlanOfFileIsThatOfTheLook(t *testing.T) {
	for _, c := range goldenCases(t) {
		if c.state.Cluster != "prod" {
			continue // that is refused: see observe.txtar
		}
		for i := range c.state.Repositories {
			if r := &c.state.Repositories[i]; r.URL == "" {
				r.URL = "file:///srv/backups" // which a real look always notes
			}
		}
		t.Run(c.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "observed.json")
			if err := statefile.Write(file, observe.Recorded(c.state), "0.1.0"); err != nil {
				t.Fatal(err)
			}
			t.Chdir(c.dir)
			s := newSession(io.Discard, io.Discard)
			s.State = file
			if err := s.Open(); err != nil {
				t.Fatal(err)
			}
			if s.pool != nil {
				t.Error("there is a pool of hosts")
			}
			for _, w := range []Request{{}, {Backup: true}, {Restore: "latest"}} {
				live := &Session{Options: s.Options, cfg: s.cfg}
				looked, err := live.planned(c.state, c.state.ObservedAt, w)
				if err != nil {
					t.Fatal(err)
				}
				recorded, err := s.Decide(t.Context(), w, true)
				if err != nil {
					t.Fatal(err)
				}
				want, _, err := planfile.Encode(looked)
				have, _, err2 := planfile.Encode(recorded)
				if err != nil || err2 != nil || !bytes.Equal(want, have) {
					t.Errorf("%+v: the plans differ (%v, %v)\n%s\n%s", w, err, err2, want, have)
				}
			}
		})
	}
}

// TestAHiddenLabelIsPlannedRight: a file does not tell a password in a label of w1. The plan of it changes that label
// where the plan of the look does, and there is none where the value itself is needed.
func TestAHiddenLabelIsPlannedRight(t *testing.T) {
	const name = "smtp_password"
	held := map[string]string{name: "hunter2"}
	cases := goldenCases(t)
	golden := cases[slices.IndexFunc(cases, func(c goldenCase) bool { return c.name == "reshape-joined-and-cut" })]
	t.Chdir(golden.dir)
	for what, c := range map[string]struct {
		declared, now, before map[string]string // of w1, and of the entry that it had
		refused               string
	}{
		"declared as it is": {declared: held, now: held},
		"changed":           {declared: map[string]string{name: "better"}, now: held},
		"taken away":        {declared: map[string]string{}, now: held},
		"missing":           {declared: held},
		"left as it is":     {now: held},
		"kept from before":  {before: held, refused: `The plan needs the label "smtp_password" of w1, which the observation hides`},
	} {
		s := newSession(io.Discard, io.Discard)
		if err := s.Load(); err != nil {
			t.Fatal(err)
		}
		s.cfg.Node("w1").Labels = c.declared
		st := *golden.state
		swarm := *st.Swarm
		swarm.Nodes, st.Swarm = slices.Clone(swarm.Nodes), &swarm
		for i, n := range swarm.Nodes {
			if n.Hostname == "w1" {
				swarm.Nodes[i].Labels = map[bool]map[string]string{true: c.now, false: c.before}[n.Ready()]
			}
		}
		read, err := observe.Declared(s.cfg, observe.Recorded(&st))
		if err != nil {
			t.Fatal(err)
		}
		s.recorded = read
		live, err := s.planned(&st, st.ObservedAt, Request{})
		if err != nil {
			t.Fatal(err)
		}
		p, err := s.Decide(t.Context(), Request{}, true)
		if c.refused != "" {
			if err == nil || !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%s: %v", what, err)
			}
			continue
		}
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		changes := func(p *plan.Plan) (list []plan.Step) {
			for _, step := range p.Steps {
				step.Reason = "" // which repeats a value that is lost
				list = append(list, step)
			}
			return list
		}
		if d := cmp.Diff(changes(live), changes(p)); d != "" {
			t.Errorf("%s: %s", what, d)
		}
	}
}

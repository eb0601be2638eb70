package apply_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// TestApproval: no step of today's plans is destructive, so the plan is a made
// up one.
func TestApproval(t *testing.T) {
	w := applytest.New(3)
	safe := runtest.ThePlan(w)
	p := runtest.ThePlan(w)
	p.Steps[0].Risk, p.Steps[2].Risk = document.Destructive, document.Destructive
	p.Hazards = []document.Hazard{{Code: diag.TasksOnManager, Step: 1}, {Code: diag.SingleManager}}
	need := document.CodesNeedingApproval(p)
	if !slices.Equal(need, []string{diag.TasksOnManager, "step:3"}) || len(document.CodesNeedingApproval(safe)) > 0 {
		t.Fatalf("needs %v", need)
	}
	for _, c := range []struct {
		name string
		p    *document.Plan
		a    apply.Approval
		ok   bool
	}{
		{"safe", safe, apply.Approval{}, true},
		{"nothing", p, apply.Approval{}, false},
		{"one of two", p, apply.Approval{Codes: []string{diag.TasksOnManager}}, false},
		{"both", p, apply.Approval{Codes: []string{"step:3", diag.TasksOnManager}}, true},
		{"typed", p, apply.Approval{Typed: true}, true},
		{"digest", p, apply.Approval{Digest: runtest.Digest}, true},
		{"another digest", p, apply.Approval{Digest: "sha256:00", Typed: true}, false},
		{"another digest of a safe plan", safe, apply.Approval{Digest: "sha256:00"}, false},
	} {
		err := apply.Check(c.p, runtest.Digest, c.a)
		var told *apply.NotApprovedError
		if (err == nil) != c.ok || err != nil && !errors.As(err, &told) {
			t.Errorf("%s: %v", c.name, err)
		}
		if !c.ok {
			q := runtest.Request(c.p, t.TempDir())
			q.Approval = c.a
			if _, err, _ := runtest.Start(w.Process(), q); !errors.As(err, &told) || w.Stops() > 0 {
				t.Errorf("%s: run: %v", c.name, err)
			}
		}
	}
}

// TestASwarmThatWasEmptied: its backups are suspect, each of them, until somebody says that it
// was on purpose.
func TestASwarmThatWasEmptied(t *testing.T) {
	w := applytest.New(3)
	w.Faults.Emptied = true
	for _, codes := range [][]string{nil, nil, {diag.SuspectBackup}} {
		q := runtest.Request(runtest.Build(t, w), t.TempDir())
		q.Approval.Codes = codes
		run := w.Process()
		res, err, _ := runtest.Start(run, q)
		if err != nil || len(res.Backups) != 1 || (len(res.Backups[0].Suspect) == 0) != (codes != nil) {
			t.Fatalf("%v: %v, %+v", codes, err, res.Backups)
		}
		if noted := strings.Contains(runtest.Texts(run, ports.Note), "requeen apply -backup -approve=RQ106"); noted != (codes == nil) {
			t.Errorf("%v: noted is\n%s", codes, runtest.Texts(run, ports.Note))
		}
		w.Clock.Advance(time.Minute)
	}
	if p := runtest.Build(t, w); len(p.Steps) > 0 {
		t.Errorf("then planned is %s", p.Summary)
	}
}

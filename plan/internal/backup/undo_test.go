package backup_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func TestARestoreHasAnUndoOrSaysWhyNot(t *testing.T) {
	const none = "no command undoes this restore: "
	for name, c := range map[string]struct {
		golden  string
		edit    func(*plan.Input)
		hasUndo bool
		parts   []string
		why     string
	}{
		"data is replaced": {golden: "data-restore", hasUndo: true, parts: []string{"-only=volume.pgdata"}},
		"data is missing":  {golden: "data-restore-gone"},
		"the swarm":        {golden: "data-restore-swarm", hasUndo: true},
		"an interruption":  {golden: "data-restore-cut", why: "the interrupted restore has left no backup"},
		"-skip-backup":     {golden: "data-restore", edit: func(in *plan.Input) { in.SkipBackup = true }, why: "you passed"},
		"-lock=false":      {golden: "data-restore", edit: func(in *plan.Input) { in.NoLock = true }, why: "-lock=false"},
		"-as-of": {golden: "data-restore", why: "the repositories are read-only",
			edit: func(in *plan.Input) { in.AsOf = state.TimeArgument(in.Now) }},
		"full managers": {golden: "data-restore", why: "no manager's state can be copied", edit: func(in *plan.Input) {
			for i, h := range in.State.Hosts {
				if h.Engine.ControlAvailable {
					in.State.Hosts[i].SwarmDir.FreeBytes = 3 << 20
				}
			}
		}},
		"a full repository": {golden: "data-restore", why: `repository "local" is full`,
			edit: func(in *plan.Input) { in.State.Repositories[0].Room = &state.Room{TotalBytes: 1 << 30} }},
	} {
		t.Run(name, func(t *testing.T) {
			in := lists.Find(plantest.DataRestoreCases(), func(g plantest.Golden) bool { return g.Name == c.golden }).Input(t)
			if c.edit != nil {
				c.edit(&in)
			}
			p, err := plan.Build(in)
			if err != nil || len(p.Steps) == 0 {
				t.Fatalf("the restore is not planned: %v", err)
			}
			if p.MakesUndo() != c.hasUndo || c.hasUndo && !slices.Equal(p.Undo.Parts, c.parts) {
				t.Errorf("the steps are %s, and the undo is %+v", plantest.StepsOf(p), p.Undo)
			}
			if text := plantest.AllWords(p); strings.Contains(text, none+c.why) != (c.why != "") {
				t.Errorf("want the reason %q in:\n%s", c.why, text)
			}
			codes := document.CodesNeedingApproval(p)
			if slices.Contains(codes, diag.NoUndo) != (c.why != "" && !in.SkipBackup) {
				t.Errorf("the plan needs the approvals %s", codes)
			}
		})
	}
}

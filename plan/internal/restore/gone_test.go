package restore_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// afterDeletions plans with ten days of backups, one every six hours. They have the shop, the service lone and the
// container proxy until so many backups ago; the swarm has none of them. The newest backup comes first.
func afterDeletions(t *testing.T, restore, only string, shopGone, loneGone, proxyGone int) (*document.Plan, []state.Backup) {
	t.Helper()
	in := plantest.Given(t, plantest.HeldCase("gone", "", strings.Split(only, ","), nil))
	in.Restore, in.State.Host("m1").Storage = restore, &state.Storage{}
	r, held := &in.State.Repositories[0], map[string][]state.Spec{}
	r.Backups = nil
	lone := plantest.HeldObject("service", "v9", "lone", "image=lone:1@sha256:cc", "replicas=1", "mode=replicated")
	delete(lone.Fields, "labels."+state.StackLabel)
	for i := range 40 {
		b := plantest.HeldData(time.Duration(1+6*i) * time.Hour)
		if i >= shopGone {
			held[b.ID] = plantest.Shop()
		}
		if i >= loneGone {
			held[b.ID] = append(held[b.ID], lone)
		}
		if i >= proxyGone {
			b.Containers = []state.BackupContainer{{Name: "proxy", Node: "m1", Application: "proxy", Image: "proxy:1", Origin: "c1", Running: true}}
		}
		b.Raft.Objects.Services = len(held[b.ID])
		r.Backups = append(r.Backups, b)
	}
	for range 15 {
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if p.Opens == nil {
			return p, r.Backups
		}
		in.State.Parts = append(in.State.Parts, state.Parts{Repository: r.Name, Backup: p.Opens.ID, Held: held[p.Opens.ID], Live: plantest.AlsoNode(nil)})
	}
	t.Fatal("too many backups are opened")
	return nil, nil
}

func TestDeletedPartsComeFromTheLastBackupThatHasThem(t *testing.T) {
	for only, want := range map[string]int{"application.shop": 35, "stack.shop": 35, "service.lone": 12, "application.lone": 12,
		"container.proxy": 3, "container.proxy,volume.pgdata": 3, "application.proxy": 3, "missing": 3, "application.proxy,application.lone": 12} {
		p, backups := afterDeletions(t, "latest", only, 35, 12, 3)
		if len(p.Steps) == 0 || !strings.Contains(p.Summary, backups[want].ID) {
			t.Errorf("%s: want %s: %s; %s", only, backups[want].ID, p.Summary, plantest.UnmetText(p))
		}
		if plantest.Warns(p, diag.OlderCopyUsed, "application.proxy is restored from") != (only == "application.proxy,application.lone") {
			t.Errorf("%s: %+v", only, p.Hazards)
		}
		if p, _ = afterDeletions(t, backups[0].ID, only, 35, 12, 3); only != "missing" && (len(p.Unmet) != 1 || !strings.Contains(p.Unmet[0].Remedy, "-restore="+backups[want].ID)) {
			t.Errorf("%s of the newest backup: %+v", only, p.Unmet)
		}
	}
}

func TestMissingNamesEarlierLossesOfOneWeek(t *testing.T) {
	p, backups := afterDeletions(t, "latest", "missing", 35, 12, 3)
	tasks := document.Tasks(p.Hazards, document.TaskOptional)
	if len(tasks) != 1 || tasks[0].Task.Commands != "requeen apply -restore="+backups[12].ID+" -only=service.lone" || !plantest.Warns(p, diag.OlderCopyUsed, "container.proxy") {
		t.Errorf("%+v", p.Hazards)
	}
	if p, _ = afterDeletions(t, "latest", "missing", 35, 35, 35); len(p.Steps)+len(p.Unmet) > 0 {
		t.Errorf("after eight days: %s", p.Summary)
	}
}

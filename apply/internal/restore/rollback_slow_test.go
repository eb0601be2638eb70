//go:build slow

package restore_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

const (
	oldBackup = "20260228T030000Z-bbbbbb"
	oldImage  = "shop:1"
	cache     = "container.cache@m1" // was added since the backup, as was the service worker
)

// withRollback returns an application after a bad release, and the plan that rolls it back.
func withRollback() (*applytest.World, *document.Plan) {
	w := applytest.New(3)
	w.Places = map[string]*applytest.Place{"m1 volume.pgdata": {Holds: "now"}, "m2 directory.etc": {Holds: "now"}}
	w.Apps = map[string]*applytest.App{"db": {Uses: "m1 volume.pgdata", Scale: 2}, "proxy": {Uses: "m2 directory.etc", Scale: 1}, "worker": {Uses: "m1 volume.pgdata", Scale: 1}}
	w.Containers, w.Images = map[string]*applytest.Container{cache: {Running: true}}, map[string][]string{}
	w.AddBackupOf("offsite", "state", oldBackup, "m1 volume.pgdata", "m2 directory.etc", "m1 image."+oldImage)
	p := runtest.RestorePlan(w, true)
	id, all := p.Steps[0].DataRestore.ID, []string{"db", "proxy", "worker"}
	step := func(kind document.Kind, edit func(*document.Step)) document.Step {
		s := p.Steps[0]
		s.Kind, s.Repository, s.DataRestore = kind, "offsite", &document.DataRestore{ID: id, Backup: oldBackup, Services: all}
		edit(&s)
		return s
	}
	update := func(name string) document.Step {
		return step(document.UpdateService, func(s *document.Step) {
			s.DataRestore, s.Risk, s.Objects = nil, document.Destructive, &document.ObjectsBack{Backup: oldBackup, Kind: "service", Objects: []document.ObjectBack{{Name: name, Version: 1}}}
		})
	}
	p.Steps = []document.Step{
		step(document.Quiesce, func(s *document.Step) { s.Repository = "" }),
		step(document.StopContainers, func(s *document.Step) { s.Containers = []document.ContainerWork{{Name: "cache", Start: true}} }),
		step(document.LoadImage, func(s *document.Step) {
			s.Risk, s.DataRestore = document.Destructive, &document.DataRestore{ID: id, Backup: oldBackup, Kind: state.DataImage, Name: oldImage, Replace: true}
		}),
		p.Steps[1], p.Steps[2],
		step(document.StopContainers, func(s *document.Step) { s.Containers = []document.ContainerWork{{Name: "cache"}} }),
		step(document.Adapt, func(s *document.Step) { s.Adapt = &document.Adaptation{Stopped: []string{"worker"}} }),
		update("db"), update("proxy"),
		step(document.Resume, func(s *document.Step) { s.Repository = "" }),
	}
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
	}
	p.Rollback = &document.Rollback{ID: p.PlannedAt.UTC().Format(state.IDTime) + "-aaaaaa", Backup: oldBackup, Applications: []string{"shop"}, Parts: []string{"-only=application.shop"}}
	return w, p
}

// rolledBack counts the five parts that are old: the image, two places and two specs.
func rolledBack(w *applytest.World) (old int) {
	for _, has := range []string{w.Places["m1 volume.pgdata"].Holds, w.Places["m2 directory.etc"].Holds, w.Apps["db"].Spec, w.Apps["proxy"].Spec} {
		if has == oldBackup {
			old++
		}
	}
	if slices.Contains(w.Images["m1"], oldImage) {
		old++
	}
	return old
}

func runningNow(w *applytest.World) string {
	return fmt.Sprint(w.Apps["db"].Scale, w.Apps["proxy"].Scale, w.Apps["worker"].Scale, w.Containers[cache].Running)
}

func TestARollbackThatEndsInItsStageHasNothingToUndo(t *testing.T) {
	w, p := withRollback()
	await := p.Steps[len(p.Steps)-1]
	await.ID, await.Kind, await.Await = await.ID+1, document.AwaitServices, &document.ServiceWait{Services: []string{"db"}}
	p.Steps = append(p.Steps, await)
	q, interrupt := runtest.Request(p, t.TempDir()), make(chan struct{}, 1)
	q.Approval.Typed = true
	q.Interrupt, w.Hook = interrupt, func(c applytest.Call) error {
		if c.Port == "StageData" && c.Stage == applytest.Before {
			interrupt <- struct{}{}
		}
		return nil
	}
	result, err, _ := runtest.Start(w.Process(), q)
	if !strings.Contains(fmt.Sprint(err), "repeat the whole command") || result.IsRolledBack {
		t.Errorf("rolled back: %v; %v", result.IsRolledBack, err)
	}
	w.Hook, w.Apps["db"].Crashes = nil, true
	if result, err, _ = runtest.Start(w.Process(), q); err == nil || !result.IsRolledBack {
		t.Errorf("with a service that crashes, rolled back: %v; %v", result.IsRolledBack, err)
	}
}

// A saved plan that is applied again after its undo would bring the specs back without the data.
func TestARollbackRunsOnce(t *testing.T) {
	w, p := withRollback()
	q := runtest.Request(p, t.TempDir())
	q.Approval.Typed = true
	if _, err, _ := runtest.Start(w.Process(), q); err != nil {
		t.Fatal(err)
	}
	w.Apps["db"].Spec = ""
	if _, err, _ := runtest.Start(w.Process(), q); err == nil || w.Apps["db"].Spec != "" {
		t.Errorf("the second run ends with %v, and db has the spec of %q", err, w.Apps["db"].Spec)
	}
}

// TestRollbackCutAnywhere kills a rollback at every point, or lets that point fail. Nothing runs while only a part is
// old, also after an attempt to give the run up, and the next apply finishes it.
func TestRollbackCutAnywhere(t *testing.T) {
	for name, do := range map[string]func() error{"killed": func() error { panic(runtest.Kill{}) }, "failed": func() error { return errors.New("it broke") }} {
		for at, hadFinished := 1, false; ; at++ {
			w, p := withRollback()
			q := runtest.Request(p, t.TempDir())
			q.Approval.Typed = true
			point := &runtest.Points{At: at, Do: do}
			process := w.Process()
			_, err, killed := runtest.Start(process, point.Attach(w, q))
			process.Kill()
			if w.Hook = nil; rolledBack(w) > 0 && rolledBack(w) < 5 {
				if apply.GiveUp(t.Context(), w.Process().Ports(), q) == nil || runningNow(w) != "0 0 0 false" {
					t.Fatalf("%s at %q: %d of 5 parts are old, and it was given up or runs: %s", name, point.Where, rolledBack(w), runningNow(w))
				}
				if records := w.State().Swarm.Restores; len(records) != 1 || records[0].Rollback == nil {
					t.Fatalf("%s at %q: the swarm does not know of the rollback: %+v", name, point.Where, records)
				}
			}
			if killed || err != nil {
				_, _, err = runtest.Resume(t, w, q)
			}
			hadFinished = hadFinished || strings.HasPrefix(point.Where, "journal finished") // the holders are removed after that
			if hadFinished && err != nil && strings.Contains(err.Error(), "was already applied") {
				err = nil // a rollback runs once
			}
			if err != nil || rolledBack(w) != 5 || runningNow(w) != "2 1 0 false" || len(w.Violations()) > 0 {
				t.Fatalf("%s at %q: %v; %d of 5 parts are old; running: %s; %q", name, point.Where, err, rolledBack(w), runningNow(w), w.Violations())
			}
			if point.Where == "" {
				if at < 60 {
					t.Errorf("the run has only %d points", at)
				}
				break
			}
		}
	}
}

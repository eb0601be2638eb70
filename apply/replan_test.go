package apply_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/applytest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// config declares the world's managers and one backup.
func config(w *applytest.World) *schema.Config {
	c := &schema.Config{SHA256: "c0", Cluster: schema.Cluster{Name: applytest.ClusterName},
		Repositories: []schema.Repository{{Name: "offsite", URL: "file:///backups", Plaintext: true}},
		Backups: []schema.Backup{{Name: "state", Repository: "offsite", MaxAge: 24 * time.Hour, From: schema.FromFollower,
			Consistency: schema.ConsistencyStopped}}}
	for _, h := range w.State().Hosts {
		c.Nodes = append(c.Nodes, schema.Node{Name: h.Name, Address: h.Address, Role: schema.RoleManager})
	}
	return c
}

func build(t *testing.T, w *applytest.World) *plan.Plan {
	t.Helper()
	p, err := plan.Build(plan.Input{Config: config(w), State: w.State(), Now: w.Clock.Now()})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// planAndApply plans and applies, without any journal, until nothing is left to
// do.
func planAndApply(t *testing.T, w *applytest.World, where string) {
	t.Helper()
	var log []string
	for i := 0; i < 8; i++ {
		p := build(t, w)
		if len(p.Steps) == 0 && len(p.Unmet) == 0 {
			return
		}
		for _, s := range p.Steps {
			log = append(log, fmt.Sprintf("%d: %s %s %s", i, s.Kind, s.Node, s.Run))
		}
		for _, u := range p.Unmet {
			log = append(log, fmt.Sprintf("%d: unmet %s: %s", i, u.Goal, u.Reason))
		}
		if len(p.Steps) > 0 {
			q := request(p, t.TempDir())
			q.Digest = "sha256:" + strings.Repeat(fmt.Sprint(i), 64)
			_, err, _ := start(w.Process(), q)
			var held *apply.HeldError
			if err != nil && !errors.As(err, &held) { // the lock of the killed run, until it is stale
				t.Errorf("%s: %v", where, err)
			}
		}
		w.Clock.Advance(30 * time.Second)
	}
	t.Errorf("%s: there is always more to do:\n%s", where, strings.Join(log, "\n"))
}

// TestApplyUnlocksWithoutItsUnit is a leftover that only the unlock step can
// bring back.
func TestApplyUnlocksWithoutItsUnit(t *testing.T) {
	w := cutWorld{autolock: true}.make()
	killAfter(w, "BeginBackup")
	_, _, _ = start(w.Process(), request(build(t, w), t.TempDir()))
	w.Hook = nil
	w.Clock.Advance(2 * time.Second)
	w.KillUnits()
	w.Clock.Advance(10 * time.Minute) // the rescue timer starts the engine, which nobody unlocks
	p := build(t, w)
	called := map[string]int{}
	w.Hook = func(c applytest.Call) error { called[c.Port]++; return nil }
	proc := w.Process()
	if _, err, _ := start(proc, request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if called["Unlock"] == 0 || called["StartEngine"] > 0 {
		t.Errorf("%v", called)
	}
	mustEnd(t, w, 1)
	if !strings.Contains(texts(proc, apply.Note), "it is unlocked from here") {
		t.Error(texts(proc, apply.Note))
	}
}

package engine

import (
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
)

// A label is changed from what it is at the moment of the writing: of two writers one
// reads what the other wrote.
func TestChangeLabel(t *testing.T) {
	first, conflict := swarmAt(12, false), says(500, outOfSequence)
	later := answer{body: strings.Replace(swarmAt(13, false).body, `"team": "ops"`, `"team": "others"`, 1)}
	first.next, conflict.next = &later, &answer{}
	r := newReplay(t, "1.41", map[string]answer{"GET /swarm": first, "POST /swarm/update": conflict})
	var seen []string
	if err := r.client().ChangeLabel(t.Context(), "team", func(v string) (string, bool) {
		seen = append(seen, v)
		return v + "+", true
	}); err != nil {
		t.Fatal(err)
	}
	sent := r.sent("POST /swarm/update")
	if d := cmp.Diff([]string{"ops", "others"}, seen); d != "" || at(fields(t, sent[len(sent)-1]), "Labels.team") != "others+" {
		t.Errorf("%s; sent %s", d, sent[len(sent)-1])
	}

	r = newReplay(t, "1.41", map[string]answer{"GET /swarm": swarmAt(12, false)})
	if err := r.client().ChangeLabel(t.Context(), "none", func(v string) (string, bool) { return "x", v != "" }); err != nil || len(r.sent("POST /swarm/update")) > 0 {
		t.Errorf("nothing was to be written: %v", err)
	}
}

func TestChangeLabelsRemovesEmptyOnes(t *testing.T) {
	r := newReplay(t, "1.41", map[string]answer{"GET /swarm": swarmAt(12, false), "POST /swarm/update": {}})
	change := func(map[string]string) map[string]string { return map[string]string{"team": "", "site": "a"} }
	if err := r.client().ChangeLabels(t.Context(), change); err != nil {
		t.Fatal(err)
	}
	sent := fields(t, r.sent("POST /swarm/update")[0])
	if at(sent, "Labels.team") != nil || at(sent, "Labels.site") != "a" {
		t.Errorf("sent %v", sent)
	}
}

func swarmWith(labels map[string]string, changed time.Time) swarm.Swarm {
	var s swarm.Swarm
	s.Spec.Labels, s.UpdatedAt = labels, changed
	return s
}

func TestTheClustersLockIsSeen(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 0, 9, 0, time.UTC)
	cluster := swarmWith(map[string]string{state.LockLabel: `{"number":7,"owner":"root@m3 811","run":"sha256:cd","created_at":"2026-03-01T03:00:00Z","nonce":"N","beat":2}`}, at)
	want := &state.Lock{Number: 7, Owner: "root@m3 811", Run: "sha256:cd", CreatedAt: at.Add(-9 * time.Second), AliveAt: at}
	if d := cmp.Diff(want, swarmOf(cluster).Lock); d != "" {
		t.Error(d)
	}
	for _, free := range []string{`{"number":7}`, "", "by hand"} {
		if l := swarmOf(swarmWith(map[string]string{state.LockLabel: free}, at)).Lock; l != nil {
			t.Errorf("%q: %+v", free, l)
		}
	}
}

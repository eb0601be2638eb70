package view

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// A plan without steps never says that steps were done, and names what it does not reach.
func TestNothing(t *testing.T) {
	var b bytes.Buffer
	s := Screen{Out: &b}
	s.Nothing(&document.Plan{})
	if got := b.String(); !strings.HasPrefix(got, "Nothing to do: ") {
		t.Errorf("got %q", got)
	}
	b.Reset()
	s.Nothing(&document.Plan{Away: []string{"m2"}})
	if got := b.String(); !strings.Contains(got, "m2 can't be checked") || strings.Contains(strings.ToLower(got), "nothing to do") {
		t.Errorf("got %q", got)
	}
	b.Reset()
	s.Nothing(&document.Plan{Unmet: []cluster.Unmet{{Code: "RQ209", Goal: "a backup", Reason: "No leader.", Remedy: "Bring it back."}}})
	if got := b.String(); !strings.HasPrefix(got, "Nothing was done: ") || !strings.Contains(got, "No leader [RQ209]\n  Not planned: a backup.\n  Bring it back.") {
		t.Errorf("got %q", got)
	}
}

// A plan about backups to delete says nothing of the rest, and a goal is told once for all nodes.
func TestNothingMoreThanWasLookedAt(t *testing.T) {
	var b bytes.Buffer
	Screen{Out: &b}.Plan(&document.Plan{Summary: "no backup is to be deleted"}, "sha256:00")
	if !strings.Contains(b.String(), "Nothing to do: no backup is to be deleted.\n") || strings.Contains(b.String(), "as configured") {
		t.Errorf("got %q", b.String())
	}
	b.Reset()
	goal := func(node string) cluster.Unmet {
		return cluster.Unmet{Code: "RQ224", Node: node, Goal: node + " is a manager of the swarm", Reason: node + " can't be reached.", Remedy: "Bring " + node + " back."}
	}
	Screen{Out: &b}.Plan(&document.Plan{Unmet: []cluster.Unmet{goal("m2"), goal("m3")}}, "sha256:00")
	if !strings.Contains(b.String(), "m2 can't be reached [RQ224]\n  The same is true for m3.\n") || strings.Count(b.String(), "RQ224") != 1 {
		t.Errorf("got %q", b.String())
	}
}

// A review of a plan without steps says once that there is nothing to do, and for which part.
func TestNothingIsReviewedOnce(t *testing.T) {
	for _, c := range []struct {
		targets       []string
		summary, want string
	}{
		{[]string{"m1"}, "partial, for m1 alone: nothing to do", "Partial, for m1 alone: nothing to do."},
		{nil, "no backup is to be deleted", "Nothing to do: no backup is to be deleted."},
	} {
		r := Review{Plan: &document.Plan{Targets: c.targets, Summary: c.summary}}
		if have := r.Markdown(); strings.Count(have, "\n"+c.want+"\n") != 1 {
			t.Errorf("got %q", have)
		}
	}
}

// Nodes that have other addresses in the swarm are told apart, each with its own.
func TestAnotherAddressIsToldOfEachNode(t *testing.T) {
	goal := func(node, have, declared string) cluster.Unmet {
		return cluster.Unmet{Code: "RQ218", Node: node, Goal: node + " has its declared address",
			Reason: node + " has the address " + have + " in the swarm, but is declared with " + declared + "."}
	}
	var b bytes.Buffer
	Screen{Out: &b}.Plan(&document.Plan{Unmet: []cluster.Unmet{goal("m4", "192.168.7.24", "10.0.0.14"), goal("m5", "192.168.9.35", "10.0.0.15")}}, "sha256:00")
	if !strings.Contains(b.String(), "m4 has the address 192.168.7.24") || !strings.Contains(b.String(), "m5 has the address 192.168.9.35") {
		t.Errorf("got %q", b.String())
	}
}

// A plan that replaces data says until when it may be begun, on a screen and in a review.
func TestExpiresIsTold(t *testing.T) {
	at := time.Date(2025, 3, 10, 4, 0, 0, 0, time.UTC)
	p := &document.Plan{Cluster: "prod", Expires: at, Steps: []document.Step{{ID: 1, Kind: document.RestoreVolume, Node: "w1", Risk: document.Destructive}}}
	var b bytes.Buffer
	Screen{Out: &b}.Plan(p, "sha256:00")
	if !strings.Contains(b.String(), "Valid until 2025-03-10 04:00:00 UTC, for one run") {
		t.Errorf("got %q", b.String())
	}
	if got := (Review{Plan: p}).Markdown(); !strings.Contains(got, "Valid until 2025-03-10 04:00:00 UTC, for one run.") {
		t.Errorf("got %q", got)
	}
}

// Hosts that are away for one reason are told in one line.
func TestUnseenOnce(t *testing.T) {
	var b bytes.Buffer
	Screen{Out: &b}.Unseen([]plan.Unseen{{Node: "m1", Reason: "root@10.0.0.11: no route to host"}, {Node: "m2", Reason: "root@10.0.0.12: no route to host"}, {Repository: "nas", Reason: "not mounted"}})
	if want := "Could not be checked:\n  m1: root@10.0.0.11: no route to host. The same is true for m2.\n  repository \"nas\": not mounted\n"; b.String() != want {
		t.Errorf("got %q", b.String())
	}
}

package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestNobodyJoinsAcrossClocks: to a host whose clock is far from its manager's the
// certificate that it gets is not good yet. It is not joined, which is told, and joins once the
// clock is right.
func TestNobodyJoinsAcrossClocks(t *testing.T) {
	w := runtest.Losses[0].Make()
	w.Skew("m3", 20*time.Minute)
	q, joined := runtest.Approved(runtest.RecoveryPlan(t, w), t.TempDir()), ""
	w.Hook = func(c applytest.Call) error {
		if c.Port == "JoinSwarm" && c.Stage == applytest.Before {
			joined += " " + c.Node
		}
		return nil
	}
	_, err, _ := runtest.Start(w.Process(), q)
	if err == nil || !strings.Contains(err.Error(), "The clocks of m3 and the manager m1 are too far apart") || joined != " m2" {
		t.Fatalf("joined%s: %v", joined, err)
	}
	w.Skew("m3", 0)
	w.Hook = nil
	recoverAgain(t, w, "once the clock is right", false)
}

// TestAnAutolockedClusterIsSealedAgain: a recovery opens node keys on the disk, and is not
// at its end while one lies there in clear.
func TestAnAutolockedClusterIsSealedAgain(t *testing.T) {
	w := runtest.Losses[3].Make()
	if !w.Autolock {
		t.Fatal("this loss is of another swarm")
	}
	cfg := runtest.RecoveryConfig(w)
	keep := false
	cfg.Recovery.RotateUnlockKey = &keep
	w.Hook = func(c applytest.Call) error {
		if c.Port == "JoinSwarm" && c.Stage == applytest.Before && !w.Sealed() {
			t.Errorf("%s joins while the new cluster's node key is not sealed", c.Node)
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Approved(runtest.PlanOf(t, w, cfg), t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if !w.Sealed() {
		t.Error("a node key is in clear")
	}
}

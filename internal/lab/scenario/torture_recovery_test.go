//go:build lab && torture

package scenario

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
)

// The lab's suites, by the version of their engine.
const (
	on20 = "bookworm"
	on28 = "sid"
	on29 = "moby"
	// inThreeManagers stands for 28 where TestThreeManagers runs the scenario on it anyway.
	inThreeManagers = "TestThreeManagers"
)

// recoveries are the scenarios of three managers and a worker. The seed draws one of the engines for each.
var recoveries = []struct {
	name    string
	run     func(*swarm)
	engines []string
}{
	{"a backup", func(s *swarm) { s.backsUp() }, []string{inThreeManagers, on29}},
	{"an update keeps what this client does not know", (*swarm).keepsSwapSettings, []string{on29}},
	{"a service comes back with what this client does not know", (*swarm).comesBackWithSwap, []string{on29}},
	{"every engine is stopped", (*swarm).allStopped, []string{inThreeManagers, on29}},
	{"two managers come back with new disks", (*swarm).twoReplaced, []string{inThreeManagers, on20, on29}},
	{"auto-locked: the power fails, and the key is made anew", (*swarm).lockedRotates, []string{inThreeManagers, on20}},
	{"a manager was rolled back, and its log is damaged", (*swarm).uselessStates, []string{on28, on29}},
	{"two disks are new, and a login on the third manager takes half a minute", (*swarm).slowLogin, []string{on28}},
	{"a plan from a recorded observation", (*swarm).plansWithoutHosts, []string{on28}},
	{"a manager's and a worker's engines are stopped", (*swarm).someStopped, []string{on28}},
	{"every disk is new", (*swarm).allReplaced, []string{on28, on20, on29}},
	{"a restore with running containers", (*swarm).runningContainers, []string{on28, on20, on29}},
	{"the survivors' logs differ", (*swarm).logsDiffer, []string{on28, on20}},
	{"a secret is created and the power fails", (*swarm).powerFails, []string{on28, on20}},
	{"the disk has no room for a restore", (*swarm).noRoom, []string{on28}},
	{"the furthest survivor's disk is new too", (*swarm).furthestLost, []string{on28}},
	{"a worker that writes to a share can't be reached", (*swarm).sharedPlace, []string{on28}},
	{"a destructive plan is applied twice", (*swarm).appliedTwice, []string{on28}},
	{"what can't be opened is refused, and then opens", (*swarm).refusesThenRestores, []string{on28}},
	{"auto-locked: another unlock key", (*swarm).refusesOtherKey, []string{on28}},
	{"auto-locked: the key is rotated, and the restore cut", (*swarm).rotatedAndCut, []string{on28}},
	{"auto-locked: every engine is stopped", (*swarm).lockedAllStopped, []string{on28, on20}},
	{"auto-locked: every disk is new", (*swarm).lockedAllReplaced, []string{on28, on20}},
	{"auto-locked: killed when the new key is to be delivered", (*swarm).lockedCutAtDelivery, []string{on28, on20}},
	{"every manager is fenced with its disk", plainOrLocked((*swarm).fencedReturn, (*swarm).lockedFencedReturn), []string{on28, on20}},
	{"an old majority returns", (*swarm).oldMajority, []string{on28, on20, on29}},
	{"a backup's source returns", (*swarm).sourceReturns, []string{on28, on20}},
	{"the backup's node certificate has expired", (*swarm).expiredRestored, []string{on28, on20}},
	{"every certificate has expired", plainOrLocked((*swarm).expiredEverywhere, (*swarm).expiredLocked), []string{on28, on20}},
	{"nodes that joined after the backup return", (*swarm).laterJoined, []string{on28, on20}},
	{"a majority with a newer root CA returns", (*swarm).newerRootMajority, []string{on28, on20}},
	{"taken back to before the root CA was rotated", (*swarm).newerRootAsked, []string{on28, on20}},
	{"killed after each write", func(s *swarm) { s.killedAfterEachWrite(drawnLoss(0)) }, []string{on28, on20}},
	{"killed after each step", func(s *swarm) { s.killedAfterEachStep(drawnLoss(1)) }, []string{on28, on20}},
	// These alter the hosts, so the lab is reset for the next one.
	{"every engine is stopped, and its data are in another place", (*swarm).stoppedElsewhere, []string{on28}},
	{"with sudo, out of a link", (*swarm).forcedFromLink, []string{on28, on20}},
	{"with sudo, into a mount, a link and another file system", (*swarm).restoredElsewhere, []string{on28, on20}},
	{"with sudo, out of a mount", (*swarm).forcedFromMount, []string{on28}},
	{"with the coreutils and the sudo of Ubuntu", (*swarm).rewrittenTools, []string{on29}},
}

// plainOrLocked lets the seed draw whether a scenario's swarm is auto-locked.
func plainOrLocked(plain, locked func(*swarm)) func(*swarm) {
	return func(s *swarm) { drawFrom(s.t.Name(), plain, locked)(s) }
}

// drawnLoss returns the managers that the nth scenario of a series loses. Forced clusters and restores take turns.
func drawnLoss(n int) []string {
	if (n+draw("loss", 2))%2 == 0 {
		return managerNames
	}
	return managerNames[1:]
}

// runDrawnRecoveries runs the recoveries that are drawn for an engine, in one lab.
func runDrawnRecoveries(t *testing.T, suite, version string) {
	r := newStories(t, lab.Options{Name: "r" + version, Suite: suite, Managers: 3, Workers: 1})
	if have := r.s.on("m1", "docker version -f '{{.Server.Version}}'"); !strings.HasPrefix(have, version+".") {
		t.Fatalf("the engine is of version %s", have)
	}
	for _, scenario := range recoveries {
		if drawFrom(scenario.name, scenario.engines...) == suite {
			r.tell(scenario.name, scenario.run)
		}
	}
}

func TestRecoveryOn20(t *testing.T) { runDrawnRecoveries(t, on20, "20") }
func TestRecoveryOn28(t *testing.T) { runDrawnRecoveries(t, on28, "28") }
func TestRecoveryOn29(t *testing.T) { runDrawnRecoveries(t, on29, "29") }

// TestInterruptedRecoveries disconnects hosts at points that the seed draws.
func TestInterruptedRecoveries(t *testing.T) {
	r := newStories(t, lab.Options{Name: "i28", Suite: on28, Managers: 3, Workers: 1})
	for i, c := range theCuts {
		r.tell("a step's host is disconnected "+c.name, func(s *swarm) { s.recoveryCutOff(c, drawnLoss(i)) })
	}
}

// TestRecoveryShapes recovers swarms that are not of three managers, one lab after the other.
func TestRecoveryShapes(t *testing.T) {
	seed.Report(t)
	run := func(name string, o lab.Options, scenarios ...func(*swarm)) {
		if o.Suite == "" {
			o.Suite = drawFrom(name, on28, on20)
		}
		t.Run(name, func(t *testing.T) {
			s := ofShape(t, o)
			for _, scenario := range scenarios {
				scenario(s)
			}
		})
	}
	run("a single manager with a swarm begun over its own, a damaged log, and an empty certificate", lab.Options{Name: "s1", Suite: on28, Managers: 1, Workers: 1},
		(*swarm).begunOver, (*swarm).onlyDamaged, (*swarm).onlyUncertified)
	run("a single manager with a new disk, and onto another host and address", lab.Options{Name: "sa", Managers: 1, Workers: 1},
		(*swarm).onlyReplaced, (*swarm).toAnotherAddress)
	run("five managers, three with new disks", lab.Options{Name: "s5", Managers: 5}, (*swarm).threeOfFive)
	run("two managers, one with a new disk", lab.Options{Name: "s2", Managers: 2, Workers: 1}, (*swarm).oneOfTwo)
}

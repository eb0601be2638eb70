//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
)

func TestPlainOn28(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "p28", Suite: "sid", Managers: 3, Workers: 1})
	reported(t, "backup", func(t *testing.T) { s.fresh(t).backsUp() })
	s.killed(t, 1, 3)
	reported(t, "written down by init", func(t *testing.T) { testAdopt(t, s) })
	reported(t, "status", func(t *testing.T) { testStatus(t, s) })
	reported(t, "a backup is booted", func(t *testing.T) { s.fresh(t).drills() })
	reported(t, "data of a backup is judged", func(t *testing.T) { s.fresh(t).drillsData() })
	reported(t, "a stack is deleted and brought back", func(t *testing.T) { s.fresh(t).deletedStack() })
	reported(t, "cut in the middle", func(t *testing.T) { s.fresh(t).cutInTheMiddle() })
	reported(t, "a copy of a stopped manager, made by hand, is restored onto a new host", func(t *testing.T) { s.fresh(t).imports(stoppedCopy) })
	reported(t, "a copy of a running manager, made by hand, is restored onto a new host", func(t *testing.T) { s.fresh(t).imports(runningCopy) })
	reported(t, "the copy of a running manager fails, and it notices nothing", func(t *testing.T) { s.fresh(t).liveCopyFails() })
	reported(t, "the real ports keep the fake's contract", func(t *testing.T) { s.fresh(t).keepsTheContract(t) })
	reported(t, "the unit on the host is killed", func(t *testing.T) { s.fresh(t).unitKilled() })
	reported(t, "the repository's disk is full", func(t *testing.T) { s.fresh(t).repositoryFull() })
	reported(t, "the identity is wrong", func(t *testing.T) { s.fresh(t).wrongIdentity() })
	reported(t, "systemd's start limit is used up", func(t *testing.T) { s.fresh(t).startLimit() })
	reported(t, "with sudo", func(t *testing.T) { s.fresh(t).withSudo() })
	reported(t, "a plan file was altered", func(t *testing.T) { s.fresh(t).alteredPlan() })
	reported(t, "interrupted", func(t *testing.T) { s.fresh(t).interrupted() })
	reported(t, "the quorum would be lost", func(t *testing.T) { s.fresh(t).quorumWouldBeLost() })
	reported(t, "the leader changed after the plan", func(t *testing.T) { s.fresh(t).leaderChanged() })
	reported(t, "on the manager itself", func(t *testing.T) { s.fresh(t).locally() })
	reported(t, "a hardened host, on which more than the swarm needs the engine", func(t *testing.T) { s.fresh(t).goesAlong() })
	reported(t, "planned by one host key, applied by another", func(t *testing.T) { s.fresh(t).anotherHostKey() })
	reported(t, "two nodes are one machine", func(t *testing.T) { s.fresh(t).oneMachineTwice() })
	reported(t, "two runs at once", func(t *testing.T) { s.fresh(t).twoRunsAtOnce() })
	reported(t, "a host key changed", func(t *testing.T) { s.fresh(t).hostKeyChanged() })
	reported(t, "a host is gone after the plan", func(t *testing.T) { s.fresh(t).hostGone() })
}

func TestAutolockedOn28(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "a28", Suite: "sid", Managers: 3, Workers: 1, Autolock: true})
	s.autolockedStory(t)
	t.Run("the real ports keep the fake's contract", func(t *testing.T) { s.fresh(t).keepsTheContract(t) })
	s.killed(t, 0, 2)
	t.Run("cut in the middle", func(t *testing.T) { s.fresh(t).cutInTheMiddle() })
	t.Run("the unit on the host is killed", func(t *testing.T) { s.fresh(t).unitKilled() })
	// The last: the lab does not know the new key.
	t.Run("the unlock key is rotated while the manager is down", func(t *testing.T) { s.fresh(t).keyRotated() })
}

// TestKeptOn28 tells of one swarm what its backups are good for, one story after the
// other.
func TestKeptOn28(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "t28", Suite: "sid", Managers: 3, Workers: 1})
	k := s.keptTwice()
	tell := func(name string, story func(*kept)) {
		t.Run(name, func(t *testing.T) {
			s.t = t
			story(k)
		})
	}
	tell("copies", (*kept).copies)
	tell("what differs", (*kept).differs)
	tell("data", (*kept).data)
	tell("killed while two nodes are read", (*kept).cutWhileRead)
	tell("schedules that meet", (*kept).schedules)
	tell("everything is lost", (*kept).lost)
}

func TestRecoveryOn28(t *testing.T) {
	r := newStories(t, lab.Options{Name: "r28", Suite: "sid", Managers: 3, Workers: 1})
	r.tell("every engine is stopped, and its data are in another place", (*swarm).stoppedElsewhere)
	r.tell("two managers come back with new disks", func(s *swarm) {
		s.twoReplaced()
		r.writes["force_new_cluster"] = s.journalled()
		r.steps["force_new_cluster"] = s.intents()
	})
	r.tell("every disk is new, and so is what is stored", func(s *swarm) {
		s.refusesOnEmptyDisks()
		r.writes["restore"] = s.journalled()
		r.steps["restore"] = s.intents()
	})
	r.tell("auto-locked: the power fails, and the key is made anew", (*swarm).lockedRotates)
	r.tell("a branch is planned, approved, merged and applied", (*swarm).pullRequest)
	r.tell("a manager was rolled back, and its log is damaged", (*swarm).uselessStates)
	r.tell("two disks are new, and a login on the third manager takes half a minute", (*swarm).slowLogin)
	r.tell("a fork is planned from a recorded observation", (*swarm).untrusted)
	r.tell("every engine is stopped", (*swarm).allStopped)
	r.tell("a manager's and a worker's engines are stopped", (*swarm).someStopped)
	r.tell("every disk is new", (*swarm).allReplaced)
	r.inTurn("a restore with running containers", (*swarm).runningContainers)
	r.inTurn("the survivors' logs differ", (*swarm).logsDiffer)
	r.inTurn("a secret is created and the power fails", (*swarm).powerFails)
	r.inTurn("two managers are assumed dead, and return", (*swarm).deadReturn)
	r.tell("the disk has no room for a restore", (*swarm).noRoom)
	r.tell("two managers' engines are stopped", (*swarm).twoStopped)
	r.tell("the furthest survivor's disk is new too", (*swarm).furthestLost)
	r.tell("a worker that writes to a share can't be reached", (*swarm).sharedPlace)
	r.tell("a destructive plan is applied twice", (*swarm).appliedTwice)
	r.inTurn("auto-locked: the power fails, and two disks are new", (*swarm).lockedPowerFails)
	r.more()
	r.killed("killed in a forced cluster", "m2", "m3")
	r.killedOften("killed in a forced cluster", "m2", "m3")
	r.cutOff("cut off in a forced cluster", "m2", "m3")
	r.killed("killed in a restore", "m1", "m2", "m3")
	r.killedOften("killed in a restore", "m1", "m2", "m3")
	r.cutOff("cut off in a restore", "m1", "m2", "m3")
	r.tell("with sudo, out of a mount", (*swarm).forcedFromMount) // the last, since it alters the hosts
}

// TestRecoveryShapes recovers swarms that are not of three managers, one lab after
// the other.
func TestRecoveryShapes(t *testing.T) {
	seed.Report(t)
	tell := func(name string, o lab.Options, story func(*swarm)) {
		reported(t, name, func(t *testing.T) { story(ofShape(t, o)) })
	}
	tell("a single manager with a swarm begun over its own, a damaged log, an empty certificate, and a new disk", lab.Options{Name: "s128", Suite: "sid", Managers: 1, Workers: 1}, func(s *swarm) {
		s.begunOver()
		s.onlyDamaged()
		s.onlyUncertified()
		s.onlyReplaced()
	})
	tell("a single manager, onto another host and address", lab.Options{Name: "s28", Suite: "sid", Managers: 1, Workers: 1}, (*swarm).toAnotherAddress)
	tell("five managers, three with new disks", lab.Options{Name: "s528", Suite: "sid", Managers: 5}, (*swarm).threeOfFive)
	tell("a single manager of 20.10, onto another host and address", lab.Options{Name: "s20", Suite: "bookworm", Managers: 1, Workers: 1}, (*swarm).toAnotherAddress)
	tell("two managers, one with a new disk", lab.Options{Name: "s228", Suite: "sid", Managers: 2, Workers: 1}, (*swarm).oneOfTwo)
	tell("five managers of 20.10", lab.Options{Name: "s520", Suite: "bookworm", Managers: 5}, (*swarm).threeOfFive)
	tell("a single manager of 20.10", lab.Options{Name: "s120", Suite: "bookworm", Managers: 1, Workers: 1}, (*swarm).onlyReplaced)
	tell("two managers of 20.10", lab.Options{Name: "s220", Suite: "bookworm", Managers: 2, Workers: 1}, (*swarm).oneOfTwo)
}

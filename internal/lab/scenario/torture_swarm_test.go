//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// A backupLab is a swarm of three whose backups are tested.
type backupLab int

const (
	plainOn28 backupLab = iota
	plainOn20
	autolocked
)

// drawnBackups are the scenarios that several of these labs can run. The seed draws one lab for each.
var drawnBackups = []struct {
	name string
	run  func(*swarm)
	labs []backupLab
}{
	{"written down by init", func(s *swarm) { testAdopt(s.t, s) }, []backupLab{plainOn28, plainOn20}},
	{"a stack is deleted and brought back", (*swarm).deletedStack, []backupLab{plainOn28, plainOn20}},
	{"the real ports keep the fake's contract", func(s *swarm) { s.keepsTheContract(s.t) }, []backupLab{plainOn28, autolocked}},
	{"cut in the middle", (*swarm).cutInTheMiddle, []backupLab{plainOn28, autolocked}},
	{"the unit on the host is killed", (*swarm).unitKilled, []backupLab{plainOn28, autolocked}},
	{"a copy of a stopped manager, made by hand, is restored onto a new host", func(s *swarm) { s.imports(stoppedCopy) }, []backupLab{plainOn28, plainOn20, autolocked}},
	{"a copy of a running manager, made by hand, is restored onto a new host", func(s *swarm) { s.imports(runningCopy) }, []backupLab{plainOn28, plainOn20, autolocked}},
}

// runsDrawnBackups kills a backup, and runs the scenarios that are drawn for this lab.
func (s *swarm) runsDrawnBackups(t *testing.T, here backupLab) {
	t.Run("killed after a journal write", func(t *testing.T) { s.fresh(t).killedAtADrawnWrite() })
	for _, scenario := range drawnBackups {
		if drawFrom(scenario.name, scenario.labs...) == here {
			t.Run(scenario.name, func(t *testing.T) { scenario.run(s.fresh(t)) })
		}
	}
}

func TestPlainOn28(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "p28", Suite: "sid", Managers: 3, Workers: 1})
	s.runsDrawnBackups(t, plainOn28)
	t.Run("status", func(t *testing.T) { testStatus(t, s) })
	t.Run("data of a backup is judged", func(t *testing.T) { s.fresh(t).drillsData() })
	t.Run("the copy of a running manager fails, and it notices nothing", func(t *testing.T) { s.fresh(t).liveCopyFails() })
	t.Run("the repository's disk is full", func(t *testing.T) { s.fresh(t).repositoryFull() })
	t.Run("systemd's start limit is used up", func(t *testing.T) { s.fresh(t).startLimit() })
	t.Run("with sudo", func(t *testing.T) { s.fresh(t).withSudo() })
	t.Run("interrupted", func(t *testing.T) { s.fresh(t).interrupted() })
	t.Run("the leader changed after the plan", func(t *testing.T) { s.fresh(t).leaderChanged() })
	t.Run("on the manager itself", func(t *testing.T) { s.fresh(t).locally() })
	t.Run("a hardened host, on which more than the swarm needs the engine", func(t *testing.T) { s.fresh(t).goesAlong() })
	t.Run("planned by one host key, applied by another", func(t *testing.T) { s.fresh(t).anotherHostKey() })
	t.Run("two nodes are one machine", func(t *testing.T) { s.fresh(t).oneMachineTwice() })
	t.Run("two runs at once", func(t *testing.T) { s.fresh(t).twoRunsAtOnce() })
	t.Run("a host key changed", func(t *testing.T) { s.fresh(t).hostKeyChanged() })
}

func TestAutolocked(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "auto", Suite: drawFrom("auto-locked backups", on28, on20), Managers: 3, Workers: 1, Autolock: true})
	s.autolockedStory(t)
	s.runsDrawnBackups(t, autolocked)
	// The last: the lab does not know the new key.
	t.Run("the unlock key is rotated while the manager is down", func(t *testing.T) { s.fresh(t).keyRotated() })
}

// TestShapePorts holds the ports that change a swarm's shape to a real engine: to the
// fake's contract, and by plans that are made by hand, step after step.
func TestShapePorts(t *testing.T) {
	o := drawFrom("shape ports", lab.Options{Suite: on28}, lab.Options{Suite: on20}, lab.Options{Suite: on28, Autolock: true}, lab.Options{Suite: on29})
	o.Name, o.Managers, o.Workers = "shp", 3, 2
	s := newSwarm(t, o)
	t.Run("the fake's contract", func(t *testing.T) { s.fresh(t).keepsTheShapeContract(t) })
	t.Run("a worker becomes a manager and back", func(t *testing.T) { s.fresh(t).changesRoles() })
	t.Run("the leader is given up and joins again", func(t *testing.T) { s.fresh(t).movesTheLeader() })
	t.Run("a run is cut every few seconds", func(t *testing.T) { s.fresh(t).cutWhileReshaped() })
	t.Run("services are spread again", func(t *testing.T) { s.fresh(t).spreads() })
	t.Run("settings and auto-lock", func(t *testing.T) {
		s.fresh(t).unlocks(t)
		s.setsTheSwarm()
	})
	t.Run("what would do harm is refused", func(t *testing.T) { s.fresh(t).refusesShapes() })
}

//go:build lab && torture

package scenario

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

func TestPlainOn20(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "p20", Suite: "bookworm", Managers: 3, Workers: 1})
	t.Run("opens with age, zstd and tar, and is restored by the documented procedure", func(t *testing.T) {
		b := s.fresh(t).backsUp()
		node, out, err := s.restoredByHand(s.opensByHand(b))
		if err != nil {
			t.Fatalf("the documented procedure failed: %v\n%s", err, out)
		}
		for _, kind := range []string{"service", "secret", "config"} {
			if had, has := s.namesOn("m1", kind), s.namesOn(node.Name, kind); had != has || had == "" {
				t.Errorf("%ss: the swarm has %q, the restored one %q", kind, had, has)
			}
		}
	})
	t.Run("the README's first example", func(t *testing.T) { s.fresh(t).firstExample() })
	s.runsDrawnBackups(t, plainOn20)
}

// TestRecoveryOfLiveCopies copies running managers under write load, the leader and the followers, plain
// and auto-locked. Each copy that is accepted boots, and holds what was acknowledged before it began;
// nothing was stopped. The last one of a plain swarm is restored with Docker's own commands.
func TestRecoveryOfLiveCopies(t *testing.T) {
	swarms := []lab.Options{{Suite: "sid"}, {Suite: "bookworm", Autolock: true}, {Suite: "trixie"}, {Suite: "moby", Autolock: true}}
	const rounds = 7
	o := drawFrom("live copies", swarms...)
	t.Run(o.Suite, func(t *testing.T) {
		o.Name, o.Managers, o.Workers = "l"+o.Suite[:2], 3, 1
		s := newSwarm(t, o)
		began, load := s.enginesBegan(), s.writes(t)
		copies, again, refused, dir := 0, 0, 0, ""
		for range rounds { // of three copies each
			s.fresh(t).copiesEveryManager()
			r := s.run("apply", "-auto-approve")
			list := s.backups()
			for _, b := range list {
				dir = s.holdsSince(load, b.ID)
			}
			if r.status != 0 && len(list) == len(s.members) {
				t.Errorf("every copy was accepted, and apply ended with %d", r.status)
			}
			copies += len(list)
			again += strings.Count(oneLine(r.both()), "because the copy is incomplete")
			refused += len(s.members) - len(list)
		}
		t.Logf("%d copies of running managers booted; %d were made again, and %d refused", copies, again, refused)
		if refused > copies/20 {
			t.Error("so many refused copies leave people without a backup")
		}
		load.ends()
		if now := s.enginesBegan(); now != began {
			t.Errorf("engines were stopped: they began at\n%s, and now\n%s", began, now)
		}
		s.nothingLeft()
		if o.Autolock {
			return
		}
		node, out, err := s.restoredByHand(dir)
		if err != nil || !strings.Contains(s.namesOn(node.Name, "config"), "load-") {
			t.Errorf("the copy can't be restored: %v\n%s", err, out)
		}
	})
}

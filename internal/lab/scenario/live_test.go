//go:build lab

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/raftdir"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
)

// TestRecoveryOfLiveCopies copies running managers under write load, the leader and the followers, plain
// and auto-locked. Each copy that is accepted boots, and holds what was acknowledged before it began;
// nothing was stopped. The last one of a plain swarm is restored with Docker's own commands.
func TestRecoveryOfLiveCopies(t *testing.T) {
	swarms := []lab.Options{{Suite: "sid"}, {Suite: "bookworm", Autolock: true}, {Suite: "trixie"}, {Suite: "moby", Autolock: true}}
	rounds, o := 1, swarms[0]
	if torture() {
		rounds, o = 42, swarms[turn()%len(swarms)]
	}
	reported(t, o.Suite, func(t *testing.T) {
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
			again += strings.Count(r.both(), "is copied again")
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

// copiesEveryManager has a backup of each manager, made while it runs and booted on the worker.
func (s *swarm) copiesEveryManager() {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, "lab.rq.hcl"))
	must(s.t, err)
	config, _, found := strings.Cut(string(text), "backup \"state\"")
	if !found {
		s.t.Fatalf("the configuration has no backup:\n%s", text)
	}
	for _, m := range s.members {
		config += fmt.Sprintf(`
backup "of-%[1]s" {
  repository = "local"
  max_age    = "24h"

  swarm {
    from        = %[1]q
    consistency = "live"
  }

  drill {
    every = "1h"
    on    = "w1"
  }
}
`, m)
	}
	s.configure(config)
}

// enginesBegan is when each engine was started.
func (s *swarm) enginesBegan() string {
	s.t.Helper()
	var list []string
	for _, node := range s.members {
		list = append(list, node+" "+s.on(node, "systemctl show -p ActiveEnterTimestampMonotonic -p InvocationID docker | tr '\\n' ' '"))
	}
	return strings.Join(list, "\n")
}

// holdsSince opens a backup and looks for a config that is not older than the one that the swarm had
// acknowledged when the copy began.
func (s *swarm) holdsSince(load *aWriteLoad, id string) (dir string) {
	s.t.Helper()
	repo := s.opened()
	defer repo.Close()
	b, err := repo.Get(s.ctx, id)
	must(s.t, err)
	if b.Consistency != state.CopyLive {
		s.t.Errorf("backup %s is said to be %q", id, b.Consistency)
	}
	if b.Checked == nil || b.Checked.Drill == nil || !b.Checked.Drill.Whole() || len(b.Suspect) > 0 {
		s.t.Errorf("backup %s of %s did not boot: %+v, suspect for %q", id, b.Node, b.Checked, b.Suspect)
	}
	dir = filepath.Join(s.t.TempDir(), fmt.Sprint("opened", id))
	from, err := repo.OpenObject(s.ctx, id, "swarm.tar")
	must(s.t, err)
	_, err = archive.ExtractTar(from, dir)
	must(s.t, err)
	must(s.t, from.Close())
	var key []byte
	if s.autolock {
		text, err := s.lab.UnlockKey()
		must(s.t, err)
		key = []byte(text)
	}
	specs, err := raftdir.Specs(s.ctx, filepath.Join(dir, "swarm"), key)
	must(s.t, err)
	newest := 0
	for _, spec := range specs {
		if n, err := strconv.Atoi(strings.TrimPrefix(spec.Name, "load-")); err == nil {
			newest = max(newest, n)
		}
	}
	if wanted := load.before(b.TakenAt); newest < wanted || wanted == 0 {
		s.t.Errorf("backup %s of %s holds config %d, and %d was acknowledged before it began", id, b.Node, newest, wanted)
	}
	return dir
}

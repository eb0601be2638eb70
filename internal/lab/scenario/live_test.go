//go:build lab

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir"
)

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
	b, err := repo.GetBackup(s.ctx, id)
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

//go:build lab

package scenario

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestDataIncremental protects the lab's sample through restic, and brings it back on new hosts.
func TestDataIncremental(t *testing.T) {
	s := newShop(t, lab.Options{Name: "incr", Suite: "bookworm", Managers: 1, Workers: 1})
	s.edit("\n  applications {", "\n  incremental = true\n  applications {")
	must(t, s.lab.DeployBlog(s.ctx))
	s.storesOnlyChanges()
	s.readsSnapshots()
	s.restoresAVolumeInUse()
	s.movesToNewHosts("sid")
	s.recoversEverything()
}

func (s *shop) storesOnlyChanges() {
	s.t.Helper()
	s.does("apply", "-auto-approve")
	first := s.repositoryBytes()
	s.on(s.manager, "echo tonight >/etc/traefik/tonight")
	s.does("apply", "-auto-approve", "-backup")
	if added := s.repositoryBytes() - first; added > first/10 {
		s.t.Errorf("the first night has stored %d bytes, and the second %d", first, added)
	}
	for _, o := range s.backups()[0].Stored {
		stem, _, _ := strings.Cut(o.Name, ".")
		if isOwn := slices.Contains([]string{"swarm", "config", "data", "containers"}, stem); isOwn != (o.Snapshot.ID == "") {
			s.t.Errorf("%s has the snapshot %q", o.Name, o.Snapshot.ID)
		}
	}
	if kept := s.on(s.worker, "ls /var/lib/requeen/restic"); !strings.Contains(kept, "node-"+s.worker+".") || strings.Contains(kept, "node-"+s.manager) {
		s.t.Errorf("the worker has to keep the passwords of its own data alone, and keeps:\n%s", kept)
	}
	s.nothingToDo()
}

func (s *shop) readsSnapshots() {
	s.t.Helper()
	s.prints(s.does("backup", "files", "latest", "/etc/traefik", "tonight", "-out", "-"), "tonight")
	found := s.does("backup", "find", "ONIGH")
	newest := s.backups()[0].ID
	s.prints(found, "directory./etc/traefik tonight 8 B", "in "+newest)
	s.prints(s.does("backup", "files", newest[len(newest)-6:], "/etc/traefik", "*onight"), " tonight")
	s.does("backup", "verify", "latest")
	if drill := s.does("backup", "drill", "latest", "-on", s.worker); strings.Contains(drill.stdout+drill.stderr, "are on record") {
		s.t.Error("the drill has taken the estimated size of a tree for that of its archive")
	}
}

func (s *shop) repositoryBytes() (sum int64) {
	s.t.Helper()
	must(s.t, fs.WalkDir(os.DirFS(s.repository()), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			sum += info.Size()
		}
		return err
	}))
	return sum
}

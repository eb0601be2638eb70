//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

const upkeepConfig = `cluster %q {}
node "m1" {
  address = %q
  role    = "manager"
  connection { ssh = "ssh://root@%[2]s" }
}
repository "nas" {
  url        = "file://%[3]s"
  recipients = [%[4]q]
}
repository "far" {
  url        = "file://%[3]s-far"
  recipients = [%[4]q] # far
}
backup "state" {
  copies      = ["nas", "far"]
  max_age     = "26h"
  incremental = true
  swarm { consistency = "live" }
  directory "files" {
    node = "m1"
    path = "/srv/files"
    drill { command = ["grep", "-qx", "third", "text"] }
  }
}
`

// TestIncrementalUpkeep copies and prunes without the identity, as a schedule does, and gets over a damaged pack.
func TestIncrementalUpkeep(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "upkeep", Suite: "bookworm", Managers: 1}), manager: "m1"}
	recipient, err := exec.Command("age-keygen", "-y", s.identity()).Output()
	must(t, err)
	s.configure(fmt.Sprintf(upkeepConfig, s.lab.Name(), s.address("m1"), s.repository(), strings.TrimSpace(string(recipient))))
	night := func(text string) result {
		s.on("m1", "mkdir -p /srv/files && head -c 400000 /dev/urandom >/srv/files/noise && echo "+text+" >/srv/files/text")
		return s.does("apply", "-auto-approve", "-backup")
	}
	night("first")
	first, err := filepath.Glob(filepath.Join(s.repository(), s.lab.Name(), "2*"))
	must(t, err)
	night("second")
	s.does("backup", "remove", "-auto-approve", filepath.Base(first[0]))
	nas, far := largePacks(t, s.repository()), largePacks(t, s.repository()+"-far")
	if len(nas) != 1 || len(far) != 1 {
		t.Fatalf("one night is left, and the packs are %q and %q", nas, far)
	}
	s.prints(s.does("backup", "verify", "latest"), "all files of its restic repository are unchanged")

	must(t, os.Truncate(nas[0], 350_000))
	s.refuses([]string{"does not match its checksum"}, "backup", "verify", "-repository", "nas", "latest")
	s.prints(night("third"), "New backups go into a new")
	s.does("backup", "verify", "-repository", "nas", "latest")

	s.edit("] # far", fmt.Sprintf("]\n  identity = %q", s.identity()))
	s.prints(s.does("backup", "verify", "-repository", "far", "-read-all", "latest"), "all its data was decrypted")
	s.prints(s.does("backup", "files", "-repository", "far", "latest", "files", "text", "-out", "-"), "third")
	s.prints(s.does("backup", "drill", "-repository", "far", "latest", "-on", "m1"), "and the drill command succeeded")
	s.does("backup", "remove", "-repository", "far", "-force", "-auto-approve", "latest")
	if left := largePacks(t, s.repository()+"-far"); len(left) != 1 || left[0] != far[0] {
		t.Errorf("only the second night is left, and the packs are %q", left)
	}
	s.storesDespiteDamage("data/*/*", "That affects directory.files in 1 backup")
	s.prints(s.does("backup", "list"), "partly damaged: directory.files")
	s.storesDespiteDamage("index/*", "No backup has lost data")
}

// storesDespiteDamage removes files of the newest restic repository, and expects a whole backup of the next run.
func (s *shop) storesDespiteDamage(pattern, cost string) {
	all, err := filepath.Glob(filepath.Join(s.repository(), "*.restic/*"))
	must(s.t, err)
	files, err := filepath.Glob(filepath.Join(all[len(all)-1], pattern))
	must(s.t, err)
	for _, file := range files {
		must(s.t, os.Remove(file))
	}
	s.prints(s.does("apply", "-auto-approve", "-backup"), "RQ158", cost)
	s.prints(s.does("backup", "verify", "-repository", "far", "-read-all", "latest"), "all its data was decrypted")
}

// largePacks returns the packs of a repository that hold a night's noise.
func largePacks(t *testing.T, repository string) (large []string) {
	t.Helper()
	packs, err := filepath.Glob(filepath.Join(repository, "*.restic/*/data/*/*"))
	must(t, err)
	for _, pack := range packs {
		if info, err := os.Stat(pack); err == nil && info.Size() > 300_000 {
			large = append(large, pack)
		}
	}
	return large
}

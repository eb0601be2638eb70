//go:build lab

package scenario

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/pages"
)

// backsUp plans and applies a backup, and checks what an operator relies on:
// a follower was chosen, the quorum answered all the while, the backup is
// verified, nothing is left, and the next plan is empty.
func (s *swarm) backsUp() backup {
	s.t.Helper()
	leader := s.leader()
	planned := s.run("plan", "-out", "backup.plan", "-detailed-exitcode")
	if planned.status != 2 {
		s.t.Fatalf("plan: exit %d, want 2 for steps", planned.status)
	}
	stopWatching := s.watch()
	s.does("apply", "backup.plan")
	if err := stopWatching(); err != nil {
		s.t.Errorf("while the manager was backed up: %v", err)
	}
	s.allBack()
	b := s.oneVerifiedBackup()
	if b.Node == leader {
		s.t.Errorf("the leader %s was stopped, though there were followers", leader)
	}
	if b.Autolocked != s.autolock {
		s.t.Errorf("the manifest says auto-locked %v, the swarm is %v", b.Autolocked, s.autolock)
	}
	s.nothingLeft()
	s.nothingToDo()
	s.holdsWhatTheSwarmHolds(b)
	return b
}

// holdsWhatTheSwarmHolds compares the manifest's counts with the live swarm.
func (s *swarm) holdsWhatTheSwarmHolds(b backup) {
	s.t.Helper()
	have := s.on("m1", `echo $(docker service ls -q | wc -l) $(docker secret ls -q | wc -l) $(docker config ls -q | wc -l) $(docker node ls -q | wc -l)`)
	o := b.Raft.Objects
	if got := fmt.Sprintf("%d %d %d %d", o.Services, o.Secrets, o.Configs, o.Nodes); got != have {
		s.t.Errorf("services, secrets, configs, nodes: the backup has %s, the swarm %s", got, have)
	}
}

// pageBlock gives a block of the page on restores by hand by the first
// word of its mark: what the page tells people to type is what is run here.
func (s *swarm) pageBlock(name string) string {
	s.t.Helper()
	return s.blockOf("docs/how-to/restore-by-hand.md", name)
}

func (s *swarm) blockOf(file, name string) string {
	s.t.Helper()
	page, err := pages.Read("../../../" + file)
	must(s.t, err)
	for _, b := range page.Blocks {
		if strings.HasPrefix(b.Mark, name+":") {
			return b.Text
		}
	}
	s.t.Fatalf("%s has no block %q", file, name)
	return ""
}

// opensByHand opens the newest backup as the page says, with age, zstd and tar
// alone.
func (s *swarm) opensByHand(b backup) (dir string) {
	s.t.Helper()
	s.pageBlock("given") // the names that the next line sets
	script := fmt.Sprintf("set -euo pipefail\ncluster='%s'\nidentity='%s'\nbackup=%s\n", filepath.Join(s.repository(), s.lab.Name()),
		filepath.Join(s.lab.Dir(), "identity.txt"), b.ID)
	for _, name := range []string{"list", "check", "open"} {
		script += s.pageBlock(name)
	}
	dir = s.t.TempDir()
	script += fmt.Sprintf("cp -a \"$work/swarm\" '%s'\n", dir) + s.pageBlock("clean") + "! test -e \"$work\"\n"
	out, err := exec.Command("bash", "-c", script).CombinedOutput()
	if err != nil {
		s.t.Fatalf("opening the backup by hand: %v\n%s", err, out)
	}
	for _, words := range []string{b.ID, "swarm.tar.zst.age: OK", "config.tar.zst.age: OK", "lab.rq.hcl"} {
		if !strings.Contains(string(out), words) {
			s.t.Errorf("the page's commands do not say %q:\n%s", words, out)
		}
	}
	for _, name := range []string{"certificates/swarm-node.crt", "certificates/swarm-node.key", "certificates/swarm-root-ca.crt", "raft/wal-v3-encrypted", "docker-state.json"} {
		if _, err := os.Stat(filepath.Join(dir, "swarm", name)); err != nil {
			s.t.Errorf("the backup, opened by hand: %v", err)
		}
	}
	return dir
}

// restoredByHand follows the documented procedure on a fresh node that can't
// reach the old swarm: stop, replace, start, force a new cluster.
func (s *swarm) restoredByHand(dir string) (node lab.Node, output string, err error) {
	s.t.Helper()
	node, err = s.lab.AddNode(s.ctx, "manager")
	must(s.t, err)
	must(s.t, s.lab.Cut(s.ctx, node.Name, "m1", "m2", "m3", "w1"))
	must(s.t, os.Mkdir(s.lab.Disk(node.Name, "opened"), 0o700))
	if out, err := exec.Command("cp", "-a", filepath.Join(dir, "swarm"), s.lab.Disk(node.Name, "opened")).CombinedOutput(); err != nil {
		s.t.Fatalf("taking the backup to the host: %v\n%s", err, out)
	}
	script := "set -e\nwork=/var/lib/docker/opened\naddress=" + node.Address + "\ndocker() { timeout 180 docker \"$@\" 2>&1; }\n" + s.pageBlock("restore")
	output, err = s.lab.Run(s.ctx, node.Name, script)
	return node, output, err
}

func (s *swarm) namesOn(node, kind string) string {
	s.t.Helper()
	return s.on(node, "timeout 30 docker "+kind+" ls --format '{{.Name}}' | sort | tr '\\n' ' '")
}

var unlockKeyLine = regexp.MustCompile(`(?m)^\s*unlock_key.*\n`)

// autolockedStory backs up an auto-locked swarm with the key from a live
// manager, and shows the known failure of the documented procedure.
func (s *swarm) autolockedStory(t *testing.T) {
	t.Run("backup with the key from a live manager", func(t *testing.T) {
		s.fresh(t)
		text, err := os.ReadFile(filepath.Join(s.dir, "lab.rq.hcl"))
		must(t, err)
		s.configure(unlockKeyLine.ReplaceAllString(string(text), ""))
		must(t, os.Remove(filepath.Join(s.dir, "unlock-key")))
		b := s.backsUp()
		s.keyIsNowhere()
		node, out, err := s.restoredByHand(s.opensByHand(b))
		if err == nil {
			t.Errorf("%s: the documented procedure fails on an auto-locked backup, a known fact; now it worked:\n%s", node.Name, out)
		} else if words := out + err.Error(); !strings.Contains(words, "needs to be unlocked") && !strings.Contains(words, "not a swarm manager") {
			t.Errorf("%s: the documented procedure fails on an auto-locked backup, but not in the known words: %v\n%s", node.Name, err, out)
		}
		if out, err := s.lab.Run(s.ctx, node.Name, "timeout 60 docker service ls 2>&1"); err == nil {
			t.Errorf("%s: after the documented procedure the auto-locked swarm answers:\n%s", node.Name, out)
		}
	})
	t.Run("a running manager is copied and booted, and stays unlocked", func(t *testing.T) {
		s.fresh(t).edit(`from = "follower"`, `consistency = "live"`)
		s.edit("  swarm {", "  drill {\n    every = \"7d\"\n    on    = \"m1\"\n  }\n\n  swarm {")
		began := s.enginesBegan()
		s.does("apply", "-auto-approve")
		s.booted(s.oneVerifiedBackup().ID, "m1", s.on("m1", "docker version -f '{{.Server.Version}}'"))
		if b := s.oneVerifiedBackup(); s.enginesBegan() != began {
			t.Errorf("an engine was stopped for %s", b.ID)
		}
		s.nothingLeft()
	})
	t.Run("backup verify with the configured key", func(t *testing.T) {
		s.fresh(t)
		s.backsUp()
		if r := s.does("backup", "verify", "latest"); !hasText(r.stdout, "verified: raft") {
			t.Errorf("backup verify says:\n%s", r.stdout)
		}
	})
}

// keyIsNowhere looks for the unlock key where it must not be: in the
// repository, the journal, the plan, and on the hosts' disks outside the
// engine's own memory.
func (s *swarm) keyIsNowhere() {
	s.t.Helper()
	key, err := s.lab.UnlockKey()
	must(s.t, err)
	s.standsNowhere(key)
}

// standsNowhere looks for what is secret in what requeen has written, here and on the managers.
func (s *swarm) standsNowhere(key string) {
	s.t.Helper()
	out, _ := exec.Command("grep", "-rlF", "-e", key, s.dir).CombinedOutput()
	if len(out) > 0 {
		s.t.Errorf("what is secret stands in %s", out)
	}
	for _, node := range []string{"m1", "m2", "m3"} {
		out := s.on(node, "grep -rlsF -e '"+key+"' /var/lib/requeen /run/requeen /var/log /run/systemd /etc 2>/dev/null; journalctl -q --no-pager 2>/dev/null | grep -cF -e '"+key+"' | grep -v '^0$'; true")
		// The lab itself types the key on a node at no time.
		if out != "" {
			s.t.Errorf("%s: what is secret stands in %s", node, out)
		}
	}
}

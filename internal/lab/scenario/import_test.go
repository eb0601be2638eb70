//go:build lab

package scenario

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/requeen/requeen/internal/testing/pages"
)

// Copies of a manager's state as people make them, in turn: by the manual, with the engine
// stopped, and by a script that does not care.
const (
	stoppedCopy = `set -e
		systemctl stop docker.socket docker
		tar czf /var/lib/docker/copy -C /var/lib/docker swarm
		systemctl start docker docker.socket`
	runningCopy = `tar cJf /var/lib/docker/copy /var/lib/docker/swarm 2>/dev/null || test $? = 1 # a file changed as it was read`
)

// copiedByHand makes a copy on a manager and gives the archive.
func (s *swarm) copiedByHand(node, how string) string {
	s.t.Helper()
	s.on(node, how)
	if s.autolock && how == stoppedCopy {
		must(s.t, s.lab.Unlock(s.ctx, node))
	}
	archive := filepath.Join(s.t.TempDir(), "copy")
	if out, err := exec.Command("mv", s.lab.Disk(node, "copy"), archive).CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	return archive
}

// imports restores a copy that was made by hand onto a new host, with the commands and the
// configuration of the page about it and nothing else.
func (s *swarm) imports(how string) {
	s.t.Helper()
	names := map[string]string{}
	for _, kind := range []string{"service", "secret", "config"} {
		names[kind] = s.namesOn("m1", kind)
	}
	archive := s.copiedByHand("m2", how)
	s.allBack()
	node, err := s.lab.AddNode(s.ctx, "manager")
	must(s.t, err)
	must(s.t, s.lab.Cut(s.ctx, node.Name, "m1", "m2", "m3", "w1"))

	page, err := pages.Read("../../../docs/how-to/restore-by-hand.md")
	must(s.t, err)
	for _, b := range page.Blocks {
		if strings.HasPrefix(b.Mark, "host:") {
			s.configure(strings.ReplaceAll(b.Text, "10.0.0.11", node.Address))
		}
	}
	importing := []string{"backup", "import", archive}
	if s.autolock {
		s.refuses([]string{"its unlock key is needed"}, importing...)
		importing = append(importing, "-unlock-key=unlock-key")
	}
	s.does(importing...)
	if r := s.does(importing...); !hasText(r.stdout, "nothing was stored") {
		s.t.Errorf("the second import says:\n%s", r.stdout)
	}
	must(s.t, removeIfThere(filepath.Join(s.dir, "unlock-key"))) // it lies beside the backup
	s.does("backup", "drill", "latest", "-on", "m1")             // which the page's configuration calls the new host
	s.does("apply", "-restore=latest", "-auto-approve", "-approve=RQ121,RQ125")
	for kind, had := range names {
		if has := s.namesOn(node.Name, kind); had != has || had == "" {
			s.t.Errorf("%ss: the swarm has %q, the restored one %q", kind, had, has)
		}
	}
	s.nothingToDo()
	s.partOfAnImport(node.Name, names)
}

// partOfAnImport: days later somebody removes a service with what it used, and all of it comes out of the tar.
func (s *swarm) partOfAnImport(node string, had map[string]string) {
	s.t.Helper()
	s.on(node, "docker service rm queue && docker config rm motd && docker secret rm tls-key")
	s.does("apply", "-restore=latest", "-only=missing", "-auto-approve")
	for kind, names := range had {
		if has := s.namesOn(node, kind); has != names {
			s.t.Errorf("%ss: the backup has %q, and the swarm %q", kind, names, has)
		}
	}
}

func removeIfThere(file string) error {
	err := os.Remove(file)
	if os.IsNotExist(err) {
		return nil
	}
	return err
}

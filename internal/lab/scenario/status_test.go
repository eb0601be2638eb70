//go:build lab

package scenario

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// testStatus looks at a swarm that is due, fine, degraded, masked, and fine
// again, by the exit status that monitoring sees and the words of a person.
func testStatus(t *testing.T, s *swarm) {
	s.fresh(t)
	s.says(2, "status", "is healthy: 3 of 3 managers up, quorum 2, 1 to spare", `Backup "state" is overdue`, "requeen apply")
	s.does("apply", "-auto-approve")
	s.allBack()
	s.says(0, "status -all", "no problems found, but some application data is not backed up", "image.localhost/lab-web:1", "applications {}") // the identity is at hand: it was opened after it was stored
	s.does("backup", "verify", "latest")

	follower := "m3"
	if s.leader() == follower {
		follower = "m2"
	}
	s.on(follower, "cp -a /var/lib/docker/swarm/certificates /tmp/c && mkdir /var/lib/docker/swarm.old && mv /tmp/c /var/lib/docker/swarm.old/certificates")
	s.says(0, "status -all", "/var/lib/docker/swarm.old on "+follower+" holds certificates of the swarm")
	s.on(follower, "rm -rf /var/lib/docker/swarm.old; systemctl stop docker.socket docker.service; systemctl mask docker.service")
	s.says(2, "status", "is degraded: 2 of 3 managers up, quorum 2, none to spare", "docker.service on "+follower+" is masked")
	s.on(follower, "systemctl unmask docker.service; systemctl start docker.socket docker.service")
	s.allBack()
	s.readyAgain(follower)
	s.says(0, "status", "no problems found")
}

// readyAgain waits until the swarm sees a node. Rarely an engine of 28.5.2 takes part after its start and its node stays
// down, until it is started once more.
func (s *swarm) readyAgain(node string) {
	s.t.Helper()
	ready := "for i in $(seq 40); do docker node ls --filter name=" + node + " --format '{{.Status}}' | grep -q Ready && exit 0; sleep 1; done; exit 1"
	if _, err := s.lab.Run(s.ctx, s.leader(), ready); err != nil {
		s.t.Logf("%s takes part and is seen as down: its engine is started once more", node)
		s.on(node, "systemctl restart docker.service")
		s.allBack()
	}
}

// says waits until a command ends with the status and all of the words.
func (s *swarm) says(status int, command string, words ...string) {
	s.t.Helper()
	var last result
	s.eventually(time.Minute, "requeen "+command+" to say "+strings.Join(words, ", "), func() (bool, error) {
		last = s.run(strings.Fields(command)...)
		for _, w := range words {
			if !hasText(last.stdout, w) {
				return false, nil
			}
		}
		return last.status == status, nil
	})
}

var protectedRow = regexp.MustCompile(`(?m)^(\S+) +protected +\S.* ago`)

// showsProtected expects that status succeeds and lists protected applications, with the named ones among them.
func (s *swarm) showsProtected(names ...string) {
	s.t.Helper()
	rows := protectedRow.FindAllStringSubmatch(s.does("status", "-all").stdout, -1)
	protected := lists.Map(rows, func(match []string) string { return match[1] })
	if len(rows) == 0 || slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(protected, name) }) {
		s.t.Errorf("status lists %q as protected, want at least one and %q", protected, names)
	}
}

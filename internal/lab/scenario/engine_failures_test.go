//go:build lab && torture

package scenario

import (
	"fmt"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

// TestEngineFailures has engines that don't come up, each for another cause.
func TestEngineFailures(t *testing.T) {
	r := newStories(t, lab.Options{Name: "fails", Suite: "sid", Managers: 3, Workers: 1})
	r.tell("the databases of tasks are damaged", (*swarm).tasksDamaged)
	r.tell("an auto-locked follower is rolled back", (*swarm).lockedRolledBack)
	r.tell("the same without an unlock_key", (*swarm).lockedRolledBackWithoutKey)
	r.tell("the database of networks is damaged", (*swarm).networksDamaged)
	r.tell("the cause is unknown", (*swarm).unknownCause)
	r.tell("no certificate is valid yet", (*swarm).notValidYet)
}

const startsInVain = `
	systemctl reset-failed docker.service
	systemctl start docker.socket docker.service || true`

// damagesDatabase zeroes the pages of a bolt file from one on, and starts the engine on it.
func (s *swarm) damagesDatabase(node, file string, page int) {
	s.t.Helper()
	s.on(node, stopEngine+fmt.Sprintf(`
		f=/var/lib/docker/%s
		dd if=/dev/zero of=$f bs=4096 seek=%d count=$(($(stat -c %%s $f) / 4096 - %[2]d)) conv=notrunc 2>/dev/null`, file, page)+startsInVain)
}

// plansWith waits until the plan has a text.
func (s *swarm) plansWith(text string) {
	s.t.Helper()
	s.eventually(time.Minute, "the plan to say "+text, func() (bool, error) {
		return hasText(s.run("plan", "-verbose").both(), text), nil
	})
}

// tasksDamaged has a manager that panics on its tasks.db, and a worker that refuses its own.
func (s *swarm) tasksDamaged() {
	before := s.holdings("m1")
	s.damagesDatabase("m3", "swarm/worker/tasks.db", 2)
	s.damagesDatabase("w1", "swarm/worker/tasks.db", 0)
	s.plansWith("tasks.db on m3 aside")
	s.plansWith("tasks.db on w1 aside")
	s.does("apply", "-auto-approve")
	s.recovered(before, "m1", "m2", "m3", "w1")
	must(s.t, s.lab.WaitServices(s.ctx, "m1"))
	for _, node := range []string{"m3", "w1"} {
		s.on(node, "test -s /var/lib/docker/swarm/worker/tasks.db.damaged")
	}
}

// networksDamaged has no quorum without a manager that panics on a file outside its swarm directory.
func (s *swarm) networksDamaged() {
	s.does("apply", "-auto-approve")
	s.allBack()
	s.secret("m1", "after-the-backup")
	before := s.holdings("m1")
	s.on("m2", stopEngine)
	s.on("m3", stopEngine)
	s.damagesDatabase("m1", "network/files/local-kv.db", 2)
	s.plansWith("local-kv.db on m1 aside")
	s.edit("recovery {", "recovery {\n  restore_onto = \"m1\"")
	s.refuses([]string{"local-kv.db is damaged", "nothing is replaced"}, "plan", "-restore=latest")
	s.refuses([]string{diag.NotApproved, diag.EngineFileLost}, "apply", "-auto-approve")
	s.recovers("start", "")
	s.recovered(before, "m1", "m2", "m3", "w1")
	must(s.t, s.lab.WaitServices(s.ctx, "m1"))
}

// unknownCause is an engine that is tried once, and again only after its configuration has changed.
func (s *swarm) unknownCause() {
	const file = "/etc/systemd/system/docker.service.d/broken.conf"
	before := s.holdings("m1")
	s.on("w1", stopEngine+`
		mkdir -p /etc/systemd/system/docker.service.d
		printf '[Service]\nEnvironment=DOCKER_TMPDIR=/etc/hostname/tmp\n' >`+file+`
		systemctl daemon-reload`)
	s.plansWith("Starts w1's engine")
	s.refuses([]string{"Docker does not come up on w1", "/etc/hostname"}, "apply", "-auto-approve")
	if out := s.run("plan", "-verbose").both(); hasText(out, "Starts w1's engine") || !hasText(out, "systemctl start docker") {
		s.t.Errorf("the plan after the failure:\n%s", out)
	}
	s.eventually(time.Minute, "systemd to give up", func() (bool, error) {
		return s.on("w1", "systemctl is-failed docker || true") == "failed", nil
	})
	s.on("w1", "rm "+file+" && systemctl daemon-reload")
	s.eventually(time.Minute, "a start after daemon.json has changed", func() (bool, error) {
		s.on("w1", "echo {} >/etc/docker/daemon.json")
		return hasText(s.run("plan", "-verbose").both(), "Starts w1's engine"), nil
	})
	s.does("apply", "-auto-approve")
	s.on("w1", "rm /etc/docker/daemon.json")
	s.recovered(before, "m1", "m2", "m3", "w1")
}

// lockedRolledBack has a manager that panics at each unlock, and that systemd starts again, locked.
func (s *swarm) lockedRolledBack() { s.rollsLockedFollowerBack(s.locks()) }

// lockedRolledBackWithoutKey leaves the other managers as the only source of the unlock key.
func (s *swarm) lockedRolledBackWithoutKey() {
	key := s.locks()
	s.edit(`unlock_key = file("unlock-key")`, "")
	s.rollsLockedFollowerBack(key)
}

func (s *swarm) rollsLockedFollowerBack(key string) {
	node := "m3"
	if s.leader() == node {
		node = "m2"
	}
	s.on(node, "cp -a --sparse=always /var/lib/docker/swarm /var/lib/docker/snapshot")
	for i := range 40 {
		s.secret("m1", fmt.Sprintf("since-%d", i))
	}
	before := s.holdings("m1")
	s.on(node, `systemctl stop docker.socket
		systemctl kill -s KILL docker.service
		systemctl stop docker.service
		rm -rf /var/lib/docker/swarm
		mv /var/lib/docker/snapshot /var/lib/docker/swarm`+startsInVain)
	s.plansWith("Unlocks " + node)
	s.refuses([]string{"Docker does not come up on " + node, "is out of range"}, "apply", "-auto-approve")
	s.joinsAnew(node, before)
	s.lockedAgain(key)
	s.on("m1", "docker secret ls -q --filter name=since- | xargs docker secret rm") // the next scenario uses the same names
}

// notValidYet has certificates that were issued under a clock that was a month ahead.
func (s *swarm) notValidYet() {
	ca := s.ownCA()
	before := s.holdings("m1")
	s.powerCut(managerNames, func(n string) error { return s.signsAgain(ca, s.nodeCertificate(n), time.Now().AddDate(0, 0, 120)) })
	if out := s.run("status").both(); hasText(out, "cause is gone") {
		s.t.Errorf("status:\n%s", out)
	}
	s.recovers("force_new_cluster", "")
	s.recovered(before, "w1")
}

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
	"github.com/requeen/requeen/internal/state"
)

// mailService moves 400 messages between two folders, and never rests. It counts each round in that volume, and then
// in a second one.
const mailService = `docker service create -q -d --no-resolve-image --name mail --dns 127.0.0.1 --stop-signal KILL \
	--constraint node.hostname==w1 --mount src=mail,dst=/mail --mount src=receipts,dst=/receipts ` + lab.BoxImage + ` sh -c '
	cd /mail && mkdir -p new cur
	[ -e ready ] || { for n in $(seq 400); do head -c 65536 /dev/urandom >new/$n; done; touch ready; }
	move() { for file in $1/*; do mv $file $2/; done; }
	while :; do move new cur; move cur new; echo >>rounds; echo >>/receipts/rounds; done'`

// TestFullArchives backs up a busy service without restic, in a swarm whose manager listens on its own address.
func TestFullArchives(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "archives", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(text string) { t.Log(text) }))
	s.on("w1", "docker swarm leave")
	s.on("m1", fmt.Sprintf("docker swarm leave -f && docker swarm init --advertise-addr %[1]s --listen-addr %[1]s", s.address("m1")))
	s.on("w1", s.on("m1", "docker swarm join-token worker | grep 'swarm join'"))
	s.on("m1", mailService)
	s.succeeds("w1", "test -s /var/lib/docker/volumes/receipts/_data/rounds")

	withRestic := s.env
	s.env = append(withRestic[:len(withRestic):len(withRestic)], "RQ_RESTIC=/bin/false")
	s.prints(s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"),
		"-repository", "file://"+s.repository(), "-identity", s.identity()), "has no restic", "restic/releases")
	s.adopts("written/cluster.rq.hcl")
	s.edit(initApplications, withoutImages)
	for range 3 {
		s.does("apply", "-auto-approve", "-backup")
		s.hasAllMessagesByHand()
	}
	s.does("status")
	s.applies(0, "-restore=latest", "-only=volume.mail,volume.receipts")
	s.succeeds("w1", `[ "$(cd /var/lib/docker/volumes/mail/_data && ls new cur | grep -c '^[0-9]')" = 400 ]`)

	s.isAtRiskAfter("mount -t tmpfs -o size=100M tmpfs /var/lib/requeen/reading", "Free some space")
	s.on("w1", "umount /var/lib/requeen/reading")
	s.isAtRiskAfter("mount --bind /var/lib/requeen /var/lib/requeen && mount -o remount,bind,noexec /var/lib/requeen",
		"to catch up")
	s.on("w1", "docker pause $(docker ps -q -f name=mail)")
	s.does("apply", "-auto-approve", "-backup")
	s.hasAllMessagesByHand()
	s.on("w1", "docker unpause $(docker ps -q -f name=mail) && umount -l /var/lib/requeen")

	s.env = withRestic
	s.edit(withoutImages, `
  incremental = true
  directory "memory" {
    node = "m1"
    path = "/srv/memory"
  }`)
	s.readsTmpfsAgain()
}

// hasAllMessagesByHand opens the newest backup with the manual's commands.
func (s *shop) hasAllMessagesByHand() {
	s.t.Helper()
	b, dir := s.manifest(s.backups()[0].ID), s.t.TempDir()
	rounds := map[string]int{}
	for _, name := range []string{"mail", "receipts"} {
		d := b.Source("volume." + name)
		if d == nil || d.Grade() != state.GradeGood {
			s.t.Fatalf("volume.%s is not a good copy: %+v", name, d)
		}
		const open = `mkdir "$3" && age -d -i "$1" "$2" | zstd -d | tar -x --numeric-owner --xattrs --xattrs-include='*' -C "$3"`
		archive := filepath.Join(s.repository(), s.lab.Name(), b.ID, d.Object)
		if out, err := exec.Command("sh", "-c", open, "sh", s.identity(), archive, filepath.Join(dir, name)).CombinedOutput(); err != nil {
			s.t.Fatalf("%v: %s", err, out)
		}
		text, err := os.ReadFile(filepath.Join(dir, name, "rounds"))
		must(s.t, err)
		rounds[name] = len(text)
	}
	files, err := filepath.Glob(filepath.Join(dir, "mail/*/*"))
	must(s.t, err)
	names := map[string]bool{}
	for _, file := range files {
		names[filepath.Base(file)] = true
	}
	if ahead := rounds["mail"] - rounds["receipts"]; len(files) != 400 || len(names) != 400 || ahead < 0 || ahead > 1 {
		s.t.Errorf("backup %s has %d files with %d names, and these rounds: %v", b.ID, len(files), len(names), rounds)
	}
}

// isAtRiskAfter runs a script that keeps the catch-up from running on w1.
func (s *shop) isAtRiskAfter(script, cause string) {
	s.t.Helper()
	s.on("w1", script)
	s.prints(s.run("apply", "-auto-approve", "-backup"), "volume.mail is not a point-in-time copy", cause)
	status := s.run("status")
	if status.status != 2 || !strings.Contains(status.both(), "at risk") {
		s.t.Errorf("status exits %d:\n%s", status.status, status.both())
	}
}

// readsTmpfsAgain expects each backup to have new counts from a file on tmpfs that is only written through mmap.
func (s *shop) readsTmpfsAgain() {
	s.t.Helper()
	build := exec.Command("go", "build", "-o", s.lab.Disk("m1", "instep"), "./testdata/instep")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	must(s.t, build.Run())
	s.on("m1", `cp /var/lib/docker/instep /usr/bin/ && mkdir /srv/memory && mount -t tmpfs tmpfs /srv/memory &&
		docker run -d --name counter --network none -v /usr/bin/instep:/instep:ro -v /srv/memory:/a `+lab.BoxImage+` /instep /pulse /a`)
	s.succeeds("m1", "test -s /srv/memory/counter")
	previous := ""
	for range 3 {
		s.does("apply", "-auto-approve", "-backup")
		count := s.does("backup", "files", "latest", "directory.memory", "counter", "-out", "-").stdout
		if count == previous {
			s.t.Errorf("the backup has the previous count %q", count)
		}
		previous = count
	}
}

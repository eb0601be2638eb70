//go:build lab && torture

package scenario

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/pages"
	"github.com/requeen/requeen/plan/document"
)

// harmlessSetup starts the service site, with a certificate in certbot's layout and data behind links, and the
// standalone container notes. Their image declares an anonymous volume.
const harmlessSetup = `set -e
	mkdir -p /etc/letsencrypt/live /etc/letsencrypt/archive /srv/disk1/uploads /srv/disk1/media
	echo key1 >/etc/letsencrypt/archive/privkey1.pem; ln -s ../archive/privkey1.pem /etc/letsencrypt/live/privkey.pem
	mkdir /srv/conf1 /srv/conf2; echo 1 >/srv/conf1/value; ln -s conf1 /srv/conf; ln -s conf2 /srv/conf.old
	ln -s disk1 /srv/current; ln -s disk1/media /srv/media
	docker volume create -o type=none -o o=bind -o device=/srv/media media
	docker create --name template localhost/box:1 sh; docker commit -c 'VOLUME /scratch' template localhost/site:1; docker rm template
	docker run -d --name notes --restart always --stop-signal KILL -v notes:/notes localhost/site:1 sleep 86400
	docker service create -q --no-resolve-image --restart-delay 1s --stop-signal KILL --dns 127.0.0.1 --name site \
		--mount src=rows,dst=/rows --mount src=extra,dst=/extra --mount src=media,dst=/media \
		--mount type=bind,src=/srv/current/uploads,dst=/uploads \
		--mount type=bind,src=/etc/letsencrypt/live/privkey.pem,dst=/privkey.pem,ro localhost/site:1 sleep 86400`

const (
	inSite      = "docker exec $(docker ps -qf label=com.docker.swarm.service.name=site) "
	listVolumes = "docker volume ls -q | sort"
	// A client before version 23 has no -a, and prunes named volumes without it.
	pruneAll = "docker system prune -af --volumes && { docker volume prune -af || docker volume prune -f; }"
)

type harmless struct{ *shop }

// TestRunsDoNoHarm prunes while runs keep applications stopped, and restores across links that have moved.
func TestRunsDoNoHarm(t *testing.T) {
	s := harmless{&shop{swarm: newSwarm(t, lab.Options{Name: "harm", Suite: "sid", Managers: 1}), manager: "m1"}}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", harmlessSetup)
	s.writes("1")
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit("  applications {", "  volume \"rows\" {\n    node    = \"m1\"\n    quiesce = [\"site\"]\n  }\n  applications {")
	s.edit("  applications {", "  directory \"conf\" {\n    node = \"m1\"\n    path = \"/srv/conf\"\n  }\n  applications {")
	s.applies(0)

	s.backupsSurvivePrunes()
	s.rollbackKeepsRenewedKey()
	s.movedLinksNeedApproval() // needs the backup from before the key's renewal as the latest
	s.addedWorkloadsSurvivePrunes()
	s.declaredLinksAreRecorded()
	s.recoveriesSurvivePrunes()
}

func (s harmless) writes(value string) {
	s.t.Helper()
	s.succeeds("m1", inSite+"sh -c 'for d in rows extra media uploads; do echo "+value+" >/$d/value; done'")
	s.on("m1", "docker exec notes sh -c 'echo "+value+" >/notes/value; echo "+value+" >/scratch/value'")
}

// has expects the values in rows, extra, media and uploads, the key, and those of notes. No holder may be left.
func (s harmless) has(site, notes string) {
	s.t.Helper()
	s.succeeds("m1", inSite+"true")
	if got := oneLine(s.on("m1", inSite+"cat /rows/value /extra/value /media/value /uploads/value /privkey.pem")); got != site {
		s.t.Errorf("site has %q, want %q", got, site)
	}
	if got := oneLine(s.on("m1", "docker exec notes cat /notes/value /scratch/value")); got != notes {
		s.t.Errorf("notes has %q, want %q", got, notes)
	}
	s.hasNoHolders("m1")
}

func (s *swarm) hasNoHolders(nodes ...string) {
	s.t.Helper()
	for _, node := range nodes {
		if left := s.on(node, "docker ps -a --filter name=requeen-holder --format '{{.Names}}'; docker images -q requeen-holder"); left != "" {
			s.t.Errorf("holders are left on %s: %s", node, left)
		}
	}
}

// pausesAt applies a plan, and calls during when the first step of a kind begins. The run is killed if during returns false.
func (s harmless) pausesAt(kind document.Kind, during func() bool, flags ...string) error {
	s.t.Helper()
	file, paused := filepath.Join(s.t.TempDir(), "plan"), filepath.Join(s.t.TempDir(), "paused")
	s.does(append([]string{"plan", "-out", file}, flags...)...)
	encoded, err := os.ReadFile(file)
	must(s.t, err)
	var p struct {
		Digest string
		Steps  []document.Step
	}
	must(s.t, json.Unmarshal(encoded, &p))
	step := 1 + slices.IndexFunc(p.Steps, func(s document.Step) bool { return s.Kind == kind })
	var out bytes.Buffer
	cmd := s.command([]string{fmt.Sprintf("RQ_TESTONLY_PAUSE_AFTER_JOURNAL_WRITE=step=%d:%s", step, paused)}, "apply", "-digest", p.Digest, file)
	cmd.Stdout, cmd.Stderr = &out, &out
	must(s.t, cmd.Start())
	defer func() { s.t.Logf("$ requeen apply\n%s", &out) }()
	s.eventually(4*time.Minute, "the run to pause", func() (bool, error) {
		_, err := os.Stat(paused)
		return err == nil, nil
	})
	if !during() {
		must(s.t, cmd.Process.Kill())
		return cmd.Wait()
	}
	must(s.t, os.Remove(paused))
	return cmd.Wait()
}

// prunes expects that site is stopped, and that a prune deletes only a volume that nothing has used.
func (s harmless) prunes() bool {
	s.t.Helper()
	if tasks := s.on("m1", "docker ps -qf label=com.docker.swarm.service.name=site"); tasks != "" {
		s.t.Error("site is not stopped")
	}
	before := s.on("m1", listVolumes)
	s.on("m1", "docker volume create unused && "+pruneAll)
	if after := s.on("m1", listVolumes); after != before {
		s.t.Errorf("of the volumes\n%s\na prune has left\n%s", before, after)
	}
	return true
}

func (s harmless) backupsSurvivePrunes() {
	s.on("m1", pruneAll)
	volumes := s.on("m1", listVolumes)
	must(s.t, s.pausesAt(document.Resume, func() bool {
		if now := s.on("m1", listVolumes); now != volumes {
			s.t.Errorf("the volumes were\n%s\nand with the holder they are\n%s", volumes, now)
		}
		return s.prunes()
	}, "-backup"))
	s.has("1 1 1 1 key1", "1 1")

	s.on("m1", pruneAll)
	_ = s.pausesAt(document.Resume, func() bool { return false }, "-backup")
	s.on("m1", "systemctl restart docker")
	s.succeeds("m1", "docker node ls")
	s.prunes()
	s.does("abandon", "-auto-approve")
	s.has("1 1 1 1 key1", "1 1")
}

func (s harmless) rollbackKeepsRenewedKey() {
	s.applies(0, "-backup")
	s.writes("2")
	s.on("m1", "echo key2 >/etc/letsencrypt/archive/privkey2.pem; ln -sf ../archive/privkey2.pem /etc/letsencrypt/live/privkey.pem; "+pruneAll)
	flags := []string{"-restore=latest", "-only=application.site,application.notes", "-skip-backup"}
	planned := s.does(append([]string{"plan"}, flags...)...)
	s.prints(planned, "/etc/letsencrypt/live/privkey.pem is not rolled back")
	if hasText(planned.both(), "RQ483") {
		s.t.Error("the rollback asks about a link")
	}
	must(s.t, s.pausesAt(document.Resume, s.prunes, flags...))
	s.has("1 1 1 1 key2", "1 1")
}

// addedWorkloadsSurvivePrunes rolls back past a service and a container, which stay stopped with their volumes.
func (s harmless) addedWorkloadsSurvivePrunes() {
	s.on("m1", `set -e
		docker service create -q --no-resolve-image --stop-signal KILL --dns 127.0.0.1 --name site_queue \
			--label com.docker.stack.namespace=site --mount src=jobs,dst=/data localhost/site:1 sleep 86400
		docker run -d --name cache --stop-signal KILL -l com.docker.compose.project=notes -v cached:/data localhost/site:1 sleep 86400
		echo 1 | tee /var/lib/docker/volumes/jobs/_data/value /var/lib/docker/volumes/cached/_data/value`)
	s.applies(0, "-restore=latest", "-only=application.site,application.notes", "-skip-backup")
	s.does("backup", "run", "state")
	if running := s.on("m1", "docker ps -q --filter name=^site_queue --filter name=^cache"); running != "" {
		s.t.Errorf("the added workloads still run: %s", running)
	}
	s.on("m1", pruneAll) // removes the container cache
	if got := oneLine(s.on("m1", "cat /var/lib/docker/volumes/jobs/_data/value /var/lib/docker/volumes/cached/_data/value")); got != "1 1" {
		s.t.Errorf("the stopped workloads have %q", got)
	}
	page, err := pages.Read("../../../docs/how-to/roll-back.md")
	must(s.t, err)
	removal, err := page.Marked("held-volume: run by " + s.t.Name())
	must(s.t, err)
	s.on("m1", strings.ReplaceAll(removal.Text, "VOLUME", "cached"))
	s.on("m1", "docker image prune -af") // a holder that is removed by hand leaves its empty image
	s.on("m1", "docker service rm site_queue")
	s.applies(0, "-backup")
	s.has("1 1 1 1 key2", "1 1")
	s.on("m1", "docker volume rm jobs")
	s.applies(0, "-backup")
}

// declaredLinksAreRecorded restores a directory block. The age of its link does not count.
func (s harmless) declaredLinksAreRecorded() {
	restore := []string{"apply", "-auto-approve", "-approve=RQ135", "-restore=latest", "-only=directory.conf"}
	s.on("m1", "mv -T /srv/conf.old /srv/conf")
	s.refuses([]string{"RQ483", "/srv/conf2", "empty or missing"}, restore...)
	s.on("m1", "ln -sfn conf1 /srv/conf; echo 2 >/srv/conf/value")
	s.does(restore...)
	if got := oneLine(s.on("m1", "cat /srv/conf1/value; ls /srv/conf2")); got != "1" {
		s.t.Errorf("behind the links there is %q", got)
	}
}

func (s harmless) movedLinksNeedApproval() {
	const key, uploads = "directory./etc/letsencrypt/live/privkey.pem", "directory./srv/current/uploads"
	const approveOthers = "-approve=RQ135"
	s.refuses([]string{"RQ483", "-exclude=" + key}, "apply", "-auto-approve", approveOthers, "-restore=latest", "-only="+key)

	s.on("m1", "mkdir -p /srv/disk2/uploads /srv/disk2/media; echo other | tee /srv/disk2/uploads/value /srv/disk2/media/value")
	saved := s.planFile("links.plan", "-restore=latest", "-only="+uploads)
	s.on("m1", "ln -sfn disk2 /srv/current; ln -sfn disk2/media /srv/media")
	s.refuses([]string{"RQ483", "/srv/current"}, "apply", "-digest", saved.Digest, "links.plan")
	s.refuses([]string{"RQ483", "link /srv/media"}, "apply", "-auto-approve", approveOthers, "-restore=latest", "-only=volume.media")
	s.refuses([]string{"RQ483", "link /srv/current"}, "apply", "-auto-approve", "-approve=RQ181", "-restore=latest", "-only="+uploads, "-files=value")
	const readOthers = "cat /srv/disk2/uploads/value /srv/disk2/media/value /etc/letsencrypt/archive/privkey2.pem"
	if got := oneLine(s.on("m1", readOthers)); got != "other other key2" {
		s.t.Errorf("behind the moved links there is %q", got)
	}
	s.does("apply", "-auto-approve", "-approve=RQ181,RQ483", "-restore=latest", "-only="+uploads, "-files=value")
	if got := oneLine(s.on("m1", readOthers)); got != "1 other key2" {
		s.t.Errorf("after the approved restore there is %q", got)
	}
	s.on("m1", "ln -sfn disk1 /srv/current; ln -sfn disk1/media /srv/media")

	movesLink := func() bool { s.on("m1", "ln -sfn disk2/media /srv/media"); return true }
	if s.pausesAt(document.Quiesce, movesLink, "-restore=latest", "-only=volume.media") == nil {
		s.t.Error("the run succeeds, although the link has moved after its start")
	}
	if got := oneLine(s.on("m1", readOthers)); got != "1 other key2" {
		s.t.Errorf("after a link has moved during the run there is %q", got)
	}
	s.on("m1", "ln -sfn disk1/media /srv/media")
	s.does("apply", "-auto-approve", approveOthers)
}

func (s harmless) recoveriesSurvivePrunes() {
	s.applies(0, "-backup")
	s.on("m1", `docker swarm leave --force; docker rm -f $(docker ps -aq); docker volume rm $(docker volume ls -q)
		rm -r /srv/disk1 /srv/current /srv/media /etc/letsencrypt`)
	must(s.t, s.pausesAt(document.Resume, s.prunes))
	s.has("1 1 1 1 key2", "1 1")
}

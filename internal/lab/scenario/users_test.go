//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// usersScript lays out a directory of which a container and a service use parts through volumes, and a directory of a user.
const usersScript = `set -e
	mkdir -p /srv/site/busy /srv/site/jobs /home/u/wiki/pages
	echo old | tee /srv/site/index /srv/site/busy/file /srv/site/jobs/file /home/u/wiki/pages/file
	chown -R 1000:1001 /home/u; chmod 750 /home/u/wiki
	for name in busy jobs; do docker volume create -o type=none -o o=bind -o device=/srv/site/$name $name; done
	run() { name=$1; shift; docker run -d --stop-signal KILL --name $name "$@" localhost/box:1 sleep 86400; }
	run files -v /srv/site:/data
	run busy -v busy:/data
	run wiki -v /home/u/wiki/pages:/data
	run watcher --label io.requeen.backup=false -v /var/lib/docker/volumes:/volumes:ro
	docker service create -q --no-resolve-image --stop-signal KILL --name jobs --mount src=jobs,dst=/data localhost/box:1 sleep 86400`

// mounterScript starts a process outside Docker that has mounted a directory in a namespace of its own.
func mounterScript(dir string) string {
	return `mkdir -p /mnt/own && systemd-run --unit=mounter unshare --mount sh -c "mount --bind ` + dir + ` /mnt/own && touch /run/mounted && exec sleep 86400" &&
		until rm /run/mounted 2>/dev/null; do sleep 0.1; done`
}

// TestUsersOfAPlace restores a directory that others have mounted, or that holds a repository, and cleans up.
func TestUsersOfAPlace(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "users", Suite: "sid", Managers: 1}), manager: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", usersScript)
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)
	site := []string{"-restore=latest", "-only=directory./srv/site"}

	s.on("m1", "echo new | tee /srv/site/index /srv/site/busy/file /srv/site/jobs/file && "+mounterScript("/srv/site/busy"))
	s.prints(s.applies(1, site...), "RQ421", "(sleep)", "No service was stopped")
	s.on("m1", "systemctl stop mounter && mkdir /srv/site/backups && touch /srv/site/backups/.requeen")
	s.prints(s.applies(1, site...), "holds the repository /srv/site/backups")
	s.on("m1", "rm -r /srv/site/backups")
	s.refuses([]string{"RQ281", "busy"}, "plan", "-restore=latest", "-only=application.files")
	s.applies(0, site...)
	if seen := s.on("m1", "for c in busy $(docker ps -q -f name=jobs); do docker exec $c sh -c 'cat /data/file; echo later >/data/file'; done; cat /srv/site/*/file"); seen != "old\nold\nlater\nlater" {
		t.Errorf("the users of the volumes and the host see %q", seen)
	}

	cleanup := []string{"host", "cleanup", "-without-copy", "-auto-approve"}
	s.on("m1", mounterScript("$(echo /srv/site.requeen-*)/busy"))
	s.prints(s.does(cleanup...), "was kept: process")
	s.on("m1", "systemctl stop mounter && cd /srv/site.requeen-* && touch busy/.requeen")
	s.prints(s.does(cleanup...), "was kept: it holds the repository")
	s.on("m1", "rm /srv/site.requeen-*/busy/.requeen")
	s.prints(s.does(cleanup...), "was deleted")

	s.on("m1", "docker rm -f wiki && rm -r /home/u")
	s.applies(0, "-restore=latest", "-only=application.wiki")
	if seen := s.on("m1", "stat -c '%u:%g %a' /home/u /home/u/wiki"); seen != "1000:1001 755\n1000:1001 750" {
		t.Errorf("the directories above the data have %q", seen)
	}
}

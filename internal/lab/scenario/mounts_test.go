//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

const wikiVolumeScript = `docker volume create -o type=none -o o=bind -o device=/mnt/nas/wiki wiki`

// mountsScript lays out an application with a second disk, a share and a cache in its directory, a log directory,
// certbot's links, and a link to a release.
const mountsScript = `set -e
	mkdir -p /srv/app/data/disk /srv/app/cache /var/lib/docker/disk /var/log/blog /srv/scratch /opt/site/releases/5
	mount --bind /var/lib/docker/disk /srv/app/data/disk
	echo index >/srv/app/index; echo note >/srv/app/data/note; echo disk >/srv/app/data/disk/file
	echo left | tee /srv/app/cache/file /var/log/blog/log /srv/scratch/file
	chown 70:71 /var/log/blog /srv/app/cache /srv/app/data; chmod 750 /var/log/blog /srv/app/data; chmod 2770 /srv/app/cache
	echo release >/opt/site/releases/5/page; ln -s releases/5 /opt/site/current
	for tree in /etc/letsencrypt /etc/acme; do
		mkdir -p $tree/live/x $tree/archive/x
		echo cert >$tree/archive/x/cert1.pem; ln -s ../../archive/x/cert1.pem $tree/live/x/cert.pem
	done
	service() {
		name=$1; shift
		docker service create -dq --no-resolve-image --stop-signal KILL --name $name "$@" localhost/box:1 sleep 86400
	}
	here='--constraint node.role==manager' bind=--mount=type=bind
	service app $here $bind,src=/srv/app,dst=/app $bind,src=/opt/site/current,dst=/site
	service blog $here $bind,src=/var/log/blog,dst=/log $bind,src=/srv/app/cache,dst=/cache
	service scratch $here --label io.requeen.backup=false $bind,src=/srv/scratch,dst=/scratch
	service certbot $here $bind,src=/etc/letsencrypt,dst=/certs
	service proxy $here $bind,src=/etc/letsencrypt/live/x/cert.pem,dst=/one.pem $bind,src=/etc/acme/live/x/cert.pem,dst=/two.pem
	service wiki --mode global --mount src=wiki,dst=/wiki`

// mountsSeenScript prints what the applications see, and the links.
const mountsSeenScript = `set -e
	inside() { task=$(docker ps -q --filter "name=^$1\."); shift; docker exec $task "$@"; }
	inside app cat /app/index /app/data/note /app/data/disk/file /app/media/photo /site/page
	inside app stat -c '%u:%g %a' /app/data
	inside blog stat -c '%u:%g %a' /log /cache
	inside blog find /log /cache -type f
	inside scratch find /scratch -type f
	inside proxy cat /one.pem /two.pem
	inside wiki cat /wiki/page
	readlink /opt/site/current /etc/letsencrypt/live/x/cert.pem /etc/acme/live/x/cert.pem`

const wikiPageScript = `docker exec $(docker ps -q --filter name=^wiki) cat /wiki/page`

// sharingShop is a swarm with a share.
type sharingShop struct {
	*shop
	nas   string // the directory of the share on this machine
	stops []func()
}

func (s *sharingShop) mounts(node, dir, point string) {
	s.t.Helper()
	stop, err := s.lab.MountShare(s.ctx, node, dir, point, func(line string) { s.t.Log(line) })
	must(s.t, err)
	s.stops = append(s.stops, stop)
}

func (s *sharingShop) mountsShares() {
	s.t.Helper()
	s.mounts(s.manager, s.nas, "/mnt/nas")
	s.mounts(s.worker, s.nas, "/mnt/nas")
	s.on(s.manager, "mkdir -p /srv/app/media && mount --bind /mnt/nas/media /srv/app/media")
}

func (s *sharingShop) stopsShares() {
	for _, stop := range s.stops {
		stop()
	}
	s.stops = nil
}

func (s *sharingShop) writesShare(text string) {
	s.t.Helper()
	for _, file := range []string{"media/photo", "wiki/page"} {
		must(s.t, os.MkdirAll(filepath.Dir(filepath.Join(s.nas, file)), 0o755))
		must(s.t, os.WriteFile(filepath.Join(s.nas, file), []byte(text+"\n"), 0o644))
	}
}

// sees asserts that the applications have their data, that the excluded directories are empty, and that the share has a text.
func (s *sharingShop) sees(shared string) {
	s.t.Helper()
	want := strings.Join([]string{"index", "note", "disk", shared, "release", "70:71 750", "70:71 750", "70:71 2770", "cert", "cert", shared,
		"releases/5", "../../archive/x/cert1.pem", "../../archive/x/cert1.pem"}, "\n")
	s.succeeds(s.manager, mountsSeenScript)
	if have := s.on(s.manager, mountsSeenScript); have != want {
		s.t.Errorf("the applications see\n%s\nwant\n%s", have, want)
	}
}

// TestRecoveryOfMounts recovers bind mounts with other file systems, shares, links and excluded directories: with the
// share intact, and with the share lost.
func TestRecoveryOfMounts(t *testing.T) {
	s := &sharingShop{shop: &shop{swarm: newSwarm(t, lab.Options{Name: "mnt", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}, nas: filepath.Join(t.TempDir(), "nas")}
	t.Cleanup(s.stopsShares)
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.writesShare("old")
	s.mountsShares()
	s.on(s.worker, wikiVolumeScript)
	s.on(s.manager, wikiVolumeScript+"\n"+mountsScript)
	s.succeeds(s.manager, mountsSeenScript)
	s.succeeds(s.worker, wikiPageScript)
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address(s.manager), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit(initApplications, `
  applications {
    exclude = ["directory./var/log/blog", "directory./srv/app/cache"]
  }`)
	s.applies(0)
	shown := s.does("backup", "show", "-all", "latest")
	s.prints(shown, "directory./srv/app/data/disk", "directory./srv/app/media", "/var/log/blog on")
	if hasText(shown.both(), "volume.wiki@") {
		t.Error("the volume on the share was read once for each node")
	}

	s.writesShare("new")
	s.on(s.manager, "rm /srv/app/index /srv/app/data/note /var/log/blog/log /srv/scratch/file")
	s.applies(0, "-restore=latest", "-only=directory./srv/app")
	s.on(s.manager, "grep -x left /srv/app/cache/file && rm /srv/app/cache/file") // excluded, so it has stayed
	s.sees("new")

	s.on(s.manager, "umount /srv/app/data/disk")
	s.prints(s.applies(1, "-backup"), "directory./srv/app/data/disk", "its file system is not mounted")
	s.on(s.manager, "mount --bind /var/lib/docker/disk /srv/app/data/disk")
	s.applies(0, "-backup")

	s.stopsShares()
	s.movesToNewHosts("sid")
	refused := s.run("plan")
	s.prints(refused, "at /mnt/nas on", "at /srv/app/media on", "mount --bind /mnt/nas /mnt/nas")
	if refused.status != 1 {
		t.Errorf("the plan without the shares exits with %d", refused.status)
	}
	s.mountsShares()
	s.prints(s.applies(0), "6 of 6 services")
	s.sees("new")
	s.succeeds(s.worker, wikiPageScript+" | grep -x new")
	s.nothingToDo()

	s.stopsShares()
	s.movesToNewHosts("sid")
	s.on(s.manager, "for dir in /mnt/nas /srv/app/media; do mkdir -p $dir && mount --bind $dir $dir; done")
	s.on(s.worker, "mkdir -p /mnt/nas/wiki && mount --bind /mnt/nas /mnt/nas")
	// The recovery fills the local disk of one node, so the global service lacks its data on the other.
	const lacksWiki = "lacks volume.wiki on w1"
	s.prints(s.does("plan"), lacksWiki, "apply will succeed only if")
	s.prints(s.applies(1), lacksWiki)
	s.sees("new")
	s.on(s.manager, "docker service update -q --constraint-add node.role==manager wiki")
	s.applies(0)
	s.sees("new")
}

//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// webRootScript runs a site that mounts a web root, an uploader that mounts a directory in it, and a container that
// records its hostname in its volume, as the member of a replica set does.
const webRootScript = `set -e
	mkdir -p /srv/www/uploads && echo kept >/srv/www/uploads/photo && echo index >/srv/www/index && chmod -R a+rX /srv/www
	run() { docker run -d --dns 127.0.0.1 --stop-signal KILL --restart always --name "$@"; }
	run site --user 33:33 -v /srv/www:/www localhost/box:1 sleep 86400
	run uploader -v /srv/www/uploads:/uploads localhost/box:1 sleep 86400
	run member -v member:/data localhost/box:1 sh -c '[ -e /data/name ] || hostname >/data/name; exec sleep 86400'`

func TestRestoresInAWebRootAndOfAMember(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "www", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", webRootScript)
	first := "-restore=" + realHost{s}.firstBackup()

	s.on("m1", "echo secret >/srv/www/uploads/shell && chmod 644 /srv/www/uploads/shell")
	s.prints(s.run("plan", first, "-only=application.uploader"), "inside a mount of site")
	s.applies(0, first, "-only=application.uploader")
	s.succeeds("m1", "grep -x secret /srv/www/uploads.requeen-*/shell && docker exec site grep -x kept /www/uploads/photo")
	if seen := s.on("m1", "docker exec site grep -rs secret /www || true"); seen != "" {
		t.Errorf("the site can read what was set aside: %s", seen)
	}

	s.on("m1", "docker rm -f member && docker volume rm member")
	s.applies(0, first, "-only=missing")
	s.succeeds("m1", `docker exec member sh -c 'grep -x "$(hostname)" /data/name'`)
}

//go:build lab && torture

package scenario

import (
	"crypto/rand"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

// leftBehindScript starts a service with a volume, a directory and a mount point, each with a file of four bytes.
const leftBehindScript = `set -e
	mkdir -p /srv/site /srv/disk /mnt/disk && mount --bind /mnt/disk /srv/disk && docker volume create notes
	for dir in $places; do echo old >$dir/file; chown 1000:1001 $dir; chmod 750 $dir; done
	docker service create -q --no-resolve-image --dns 127.0.0.1 --stop-signal KILL --name app --constraint node.role==manager --mount src=notes,dst=/notes \
		--mount type=bind,src=/srv/site,dst=/site --mount type=bind,src=/srv/disk,dst=/disk localhost/box:1 sleep 86400`

// TestLeftBehindCopies measures a host's copies, sets them aside, restores into their places, and cleans up.
func TestLeftBehindCopies(t *testing.T) {
	const places = "places='/var/lib/docker/volumes/notes/_data /srv/site /srv/disk'; "
	sources := []string{"volume.notes", "directory./srv/site", "directory./srv/disk"}
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "leftbehind", Managers: 1, Workers: 1}), manager: "m1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", places+leftBehindScript)
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.applies(0)

	cfg, ds := schema.Load(s.dir, schema.Options{Environ: os.Environ()})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	pool, err := host.NewPool(observe.Targets(cfg), host.Options{SSHConfigPath: s.lab.SSHConfig(), HelperPathList: program})
	must(t, err)
	defer func() { _ = pool.Close() }()
	observed := func() state.Host {
		st, err := observe.Read(s.ctx, cfg, pool, observe.Options{Storage: true})
		must(t, err)
		return lists.Find(st.Hosts, func(h state.Host) bool { return h.SwarmDir.HasRaft })
	}
	world, h := effects.New(effectsOf(cfg, pool)), observed()
	at := ports.Shape{Cluster: cfg.Cluster.Name, Node: h.Name, Token: max(h.RunToken, 1), Host: h}
	id := layout.NewBackupID(time.Now(), rand.Reader)
	for _, source := range sources {
		var used *ports.DataUsedError
		if _, err := world.Restores.SetAside(s.ctx, at, id, source); !errors.As(err, &used) {
			t.Fatalf("%s in use: %v", source, err)
		}
	}
	if len(h.Storage.Copies) > 0 {
		t.Errorf("at home there are copies: %+v", h.Storage.Copies)
	}
	s.on("w1", "mkdir -p /srv/site /srv/disk")
	s.on("m1", "docker service update -q --constraint-rm node.role==manager --constraint-add node.role==worker app")

	before := observed().Storage
	for _, source := range sources {
		if c := before.Copy(source); c == nil || c.IsEmpty || c.Bytes != 4 || c.ChangedAt.IsZero() {
			t.Errorf("%s is measured as %+v", source, c)
		}
		paths, err := world.Restores.SetAside(s.ctx, at, id, source)
		if err != nil || len(paths) != 1 || s.on("m1", "cat "+paths[0]+"/file") != "old" {
			t.Fatalf("%s: %q, %v", source, paths, err)
		}
	}
	after := observed().Storage
	for _, source := range sources {
		if c := after.Copy(source); c == nil || !c.IsEmpty {
			t.Errorf("%s is then measured as %+v", source, c)
		}
	}
	if seen := s.on("m1", places+"stat -c '%u:%g %a' $places | uniq"); seen != "1000:1001 750" {
		t.Errorf("the empty places have %q", seen)
	}
	s.prints(s.run("status"), "set aside 3 directories", "left behind")

	s.on("m1", "docker service update -q --constraint-rm node.role==worker --constraint-add node.role==manager app")
	s.applies(0, "-restore=latest", "-only=application.app")
	s.prints(s.does("host", "cleanup", "-without-copy", "-auto-approve"), "left behind", "was deleted")
	if seen := s.on("m1", places+"for dir in $places; do cat $dir/file; done; find /srv /var/lib/docker/volumes -name '*.requeen-*'"); seen != "old\nold\nold" {
		t.Errorf("after a restore and a clean-up: %q", seen)
	}
}

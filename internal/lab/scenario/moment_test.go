//go:build lab && torture

package scenario

import (
	"encoding/binary"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

// counter is a swarm whose application writes to several sources in step, through mmap.
type counter struct {
	*shop
	container string
}

// counterSources are in the order in which they are written to. A schedule's unit may not write to /home.
var counterSources = []string{"volume.first", "/home/app", "/srv/btrfs/data", "directory./srv/xfs/the%20$data", "volume.last"}

// counterService has its program in /etc.
const counterService = `mkdir -p /home/app /srv/btrfs/data '/srv/xfs/the $data/shared' && chmod 2775 '/srv/xfs/the $data/shared'
	cp /var/lib/docker/instep /etc/instep
	docker service create -q -d --no-resolve-image --no-healthcheck --name counter --user 0 --entrypoint /instep \
		--mount type=bind,src=/etc/instep,dst=/instep,ro --mount src=first,dst=/a --mount type=bind,src=/home/app,dst=/b \
		--mount type=bind,src=/srv/btrfs/data,dst=/c --mount 'type=bind,src=/srv/xfs/the $data,dst=/d' --mount src=last,dst=/e \
		` + lab.Image + ` /b/pulse /a /b /c /d /e`

const copiesDisk = "/var/lib/requeen/reading"

// slowPause freezes the disk of the helper's copies in a pause, while /run/slow exists.
const slowPause = `docker=/usr/bin/docker && mv "$docker" "$docker.real" && cat >"$docker" <<-'END' && chmod +x "$docker"
	#!/bin/sh
	"$0.real" "$@" || exit
	case " $* " in *' pause '*) ! [ -e /run/slow ] || fsfreeze -f ` + copiesDisk + ` ;; *' unpause '*) fsfreeze -u ` + copiesDisk + ` 2>/dev/null || : ;; esac
	END`

// TestOneMoment backs up an application that never rests, on a plain file system, on btrfs and on XFS.
func TestOneMoment(t *testing.T) {
	c := &counter{shop: &shop{swarm: newSwarm(t, lab.Options{Name: "moment", Suite: "bookworm", Managers: 1}), manager: "m1"}}
	t.Cleanup(func() { _, _ = c.lab.Run(c.ctx, "m1", "docker ps -q -f status=paused | xargs -r docker unpause") })
	c.starts()
	c.initialises()
	c.edit("\n  applications {", "\n  incremental = true\n  applications {\n pause_max = \"30s\"\n")
	c.wasPaused(c.does("apply", "-auto-approve"))
	c.isOfOneMoment()
	c.isOfOneMomentByASchedule()
	c.leavesAnotherPauseAlone()
	c.on("m1", "touch /run/slow")
	c.endsThePauseWhenKilled()
	c.storesWhatWasTooSlow()
	c.pausesOnlyForADatabaseWhenLive()
	c.sparesAContainerWithAHealthCheck()
}

func (c *counter) starts() {
	c.t.Helper()
	must(c.t, lab.Install(c.ctx, map[string]string{"mkfs.btrfs": "btrfs-progs", "mkfs.xfs": "xfsprogs"}, func(text string) { c.t.Log(text) }))
	for dir, kind := range map[string]string{"/srv/btrfs": "btrfs", "/srv/xfs": "xfs", copiesDisk: "xfs"} { // m1 has no loop devices
		const script = `truncate -s 2G "$2" && mkfs.$1 -q "$2" >&2 && losetup --find --show "$2"`
		out, err := exec.Command("sh", "-c", script, "sh", kind, filepath.Join(c.t.TempDir(), kind)).Output()
		must(c.t, err)
		device := strings.TrimSpace(string(out))
		c.t.Cleanup(func() { must(c.t, exec.Command("losetup", "--detach", device).Run()) })
		numbers, err := exec.Command("stat", "-c", "0x%t 0x%T", device).Output()
		must(c.t, err)
		c.on("m1", fmt.Sprintf("mkdir -p %s && mknod /dev/%s-disk b %s && mount /dev/%[2]s-disk %[1]s", dir, filepath.Base(dir), strings.TrimSpace(string(numbers))))
	}
	build := exec.Command("go", "build", "-o", c.lab.Disk("m1", "instep"), "./testdata/instep")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	must(c.t, build.Run())
	c.on("m1", slowPause)
	c.on("m1", counterService)
	c.succeeds("m1", "test -s /var/lib/docker/volumes/last/_data/counter")
	c.container = c.on("m1", "docker ps -q -f name=counter")
}

// countsOn expects the same task to be at work, and no copy to be left.
func (c *counter) countsOn() {
	c.t.Helper()
	c.succeeds("m1", `[ "$(cksum </home/app/counter; sleep 0.1)" != "$(cksum </home/app/counter)" ]`)
	if now := c.on("m1", "docker ps -q -f name=counter; ls /var/lib/requeen/reading"); now != c.container {
		c.t.Errorf("want the container %s alone, got:\n%s", c.container, now)
	}
}

func (c *counter) hasCountersInStep() {
	c.t.Helper()
	var counts []uint64
	for _, source := range counterSources {
		counts = append(counts, binary.NativeEndian.Uint64([]byte(c.does("backup", "files", "latest", source, "counter", "-out", "-").stdout)))
	}
	slices.Reverse(counts)
	if !slices.IsSorted(counts) || counts[len(counts)-1] > counts[0]+1 {
		c.t.Errorf("the counters are of several moments: %v", counts)
	}
}

// wasPaused expects a run to report the counter's pause, and its backup to have both volumes from a pause.
func (c *counter) wasPaused(run result) {
	c.t.Helper()
	c.prints(run, "Paused counter.1.")
	b := c.manifest(c.backups()[0].ID)
	for _, id := range []string{"volume.first", "volume.last"} {
		if d := b.Source(id); d == nil || d.Consistency != state.DataPaused || d.Disturbed {
			c.t.Errorf("%s is not from a pause: %+v", id, d)
		}
	}
}

// hasDisturbedCopies expects the newest backup to record that sources, named by the ends of their IDs, changed while
// they were read.
func (s *swarm) hasDisturbedCopies(sources ...string) {
	s.t.Helper()
	b := s.manifest(s.backups()[0].ID)
	for _, source := range sources {
		isDisturbed := func(d state.BackupData) bool { return strings.HasSuffix(d.ID(), source) && d.Disturbed }
		if !slices.ContainsFunc(b.Data, isDisturbed) {
			s.t.Errorf("backup %s has no disturbed copy of %s: %+v", b.ID, source, b.Data)
		}
	}
}

// hasCopiesBy expects each source in the newest backup to have a database that was copied by the source's method.
func (s *swarm) hasCopiesBy(methodBySource map[string]string) {
	s.t.Helper()
	b := s.manifest(s.backups()[0].ID)
	for source, method := range methodBySource {
		hasMethod := func(db state.Database) bool { return db.Method == method }
		if d := b.Source(source); d == nil || !slices.ContainsFunc(d.Databases, hasMethod) {
			s.t.Errorf("%s has no database that was copied by the method %q: %+v", source, method, d)
		}
	}
}

func (c *counter) isOfOneMoment() {
	c.t.Helper()
	c.hasCountersInStep()
	if text := c.does("backup", "list", "-json").stdout; strings.Contains(text, `"disturbed"`) {
		c.t.Error("each backup has to be undisturbed")
	}
	c.countsOn()
}

func (c *counter) isOfOneMomentByASchedule() {
	c.t.Helper()
	c.sharedRepositoryAnew()
	c.edit("incremental = true\n", "incremental = true\n"+scheduleBlock("m1"))
	c.does("apply", "-auto-approve")
	c.on("m1", "systemctl stop "+c.scheduleUnit()+".timer")
	old, err := filepath.Glob(filepath.Join(c.repository(), c.lab.Name(), "2*"))
	must(c.t, err)
	for _, dir := range old {
		must(c.t, os.RemoveAll(dir))
	}
	log := c.on("m1", "systemctl start "+c.scheduleUnit()+".service; journalctl -o cat -u "+c.scheduleUnit()+".service")
	c.t.Log(log)
	c.isOfOneMoment()
	c.edit(scheduleBlock("m1"), "")
}

func (c *counter) sharedRepositoryAnew() {
	c.t.Helper()
	must(c.t, os.RemoveAll(c.repository()))
	c.sharedRepository("m1")
}

func (c *counter) leavesAnotherPauseAlone() {
	c.t.Helper()
	c.on("m1", "docker pause "+c.container+" && touch /home/app/counter")
	c.does("apply", "-auto-approve", "-backup")
	c.on("m1", "docker unpause "+c.container) // which fails for one that runs
}

func (c *counter) endsThePauseWhenKilled() {
	c.t.Helper()
	run := c.command(nil, "apply", "-auto-approve", "-backup")
	must(c.t, run.Start())
	c.succeeds("m1", `[ -n "$(docker ps -q -f status=paused)" ]`)
	must(c.t, run.Process.Kill())
	_ = run.Wait()
	killed := time.Now()
	c.succeeds("m1", `[ -z "$(docker ps -q -f status=paused)" ]`)
	if took := time.Since(killed); took > 10*time.Second {
		c.t.Errorf("the pause has outlasted requeen by %s", took)
	}
}

func (c *counter) storesWhatWasTooSlow() {
	c.t.Helper()
	c.on("m1", "rm /run/slow")
	c.does("apply", "-auto-approve") // the run that was killed
	c.on("m1", "touch /run/slow")
	c.edit(`"30s"`, `"5s"`)
	slow := c.does("apply", "-auto-approve", "-backup")
	c.prints(slow, "Raise pause_max")
	c.hasDisturbedCopies(counterSources...) // also those that had a quiet instant before the pause
	c.countsOn()
	c.nothingToDo()
	planned := c.run("plan", "-restore=latest", "-only=volume.first")
	c.prints(planned, c.backups()[0].ID+" may be damaged: it has changed while it was read")
}

func (c *counter) pausesOnlyForADatabaseWhenLive() {
	c.t.Helper()
	c.on("m1", `rm /run/slow && printf 'SQLite format 3\0%4080s' '' >/home/app/main.db`)
	c.edit(`pause_max = "5s"`, `consistency = "live"`)
	c.prints(c.does("apply", "-auto-approve", "-backup"), "Paused counter.1.")
	c.hasCopiesBy(map[string]string{"directory./home/app": state.ByPause})
	c.countsOn()
}

// A proxy drops the route of such a container from a pause until its next probe. The site shares its program with the
// counter, and so its moment: the counter is paused while the site writes on.
func (c *counter) sparesAContainerWithAHealthCheck() {
	c.t.Helper()
	c.edit("applications {\n consistency = \"live\"", "applications {")
	c.on("m1", "docker run -d --name site --health-cmd true --user 0 --entrypoint /instep -v /etc/instep:/instep:ro -v site:/a "+lab.Image+" /a/pulse /a")
	c.succeeds("m1", "test -s /var/lib/docker/volumes/site/_data/counter")
	since := c.on("m1", "date +%s")
	run := c.does("apply", "-auto-approve", "-backup")
	c.prints(run, "site is not paused")
	c.hasDisturbedCopies("volume.site")
	c.wasPaused(run)
	c.hasCountersInStep()
	if events := c.on("m1", "docker events --since "+since+" --until $(date +%s) -f container=site -f event=pause"); events != "" {
		c.t.Errorf("the container was paused: %s", events)
	}
}

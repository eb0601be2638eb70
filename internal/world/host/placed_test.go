//go:build slow

package host

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// startsOn has the engine's unit start it on a data root.
func (f *fakeHost) startsOn(root string) {
	write(f.t, f.path("units/docker.service.LoadState"), "loaded\n", 0o644)
	write(f.t, f.path("units/docker.service.show"), shown(dockerCom+" --data-root="+root), 0o644)
}

// A stopped engine's swarm directory is looked for where its unit puts it, and is unknown
// where that disagrees with the configuration or the disk.
func TestProbeOfAStoppedEngine(t *testing.T) {
	f := newFakeHost(t)
	root, usual := f.path("docker"), f.path("usual")
	write(t, f.path("units/docker.service.LoadState"), "loaded\n", 0o644)
	write(t, f.path("empty/x"), "", 0o644)
	started := func(options string) {
		file := f.path("default docker")
		write(t, file, "# How the engine is called\r\nDOCKER_OPTS=\""+options+"\"\r\n", 0o644)
		write(t, f.path("units/docker.service.show"), shown(debian, "EnvironmentFiles="+file+" (ignore_errors=yes)", "EnvironmentFiles="+f.path("gone")+"* (ignore_errors=yes)"), 0o644)
	}
	look := f.look
	unknown := func(what string, facts Facts, text, remedy string) {
		t.Helper()
		d := facts.Host.SwarmDir
		if d.Presence != state.Unknown || d.Path != "" || d.Problem == nil || facts.DataRoot != "" || len(facts.CertificatePEM) > 0 ||
			!strings.Contains(d.Problem.Text, text) || !strings.Contains(d.Problem.Remedy, remedy) {
			t.Errorf("%s: %+v, %+v", what, d, d.Problem)
		}
	}

	started("--debug --data-root=" + root)
	if facts := look(""); facts.Host.SwarmDir.Presence != state.Present || facts.DataRoot != root || facts.Host.SwarmDir.Path != root+"/swarm" {
		t.Errorf("by its environment file: %+v in %s", facts.Host.SwarmDir, facts.DataRoot)
	}
	if facts := look(root); !facts.RootTold || facts.Host.SwarmDir.Presence != state.Present {
		t.Errorf("as configured: %+v", facts.Host.SwarmDir)
	}
	unknown("another one is configured", look(f.path("empty")), "but docker.service keeps its engine's data in "+root, `data_root = "`+root+`"`)

	started("--data-root=" + f.path("empty"))
	if facts := look(""); facts.Host.SwarmDir.Presence != state.Absent {
		t.Errorf("an empty disk: %+v", facts.Host.SwarmDir)
	}
	write(t, usual+"/swarm/raft/x", "", 0o644)
	for _, asked := range []string{"", f.path("empty")} {
		if facts := look(asked); facts.Host.SwarmDir.Presence != state.Absent || !slices.Equal(facts.OtherRoots, []string{usual}) {
			t.Errorf("an old one beside it, declared %q: %+v, %s", asked, facts.Host.SwarmDir, facts.OtherRoots)
		}
	}

	write(t, f.path("bin/systemd-escape"), "#!/bin/sh\necho disk.mount\n", 0o755)
	write(t, f.path("units/disk.mount.LoadState"), "loaded\n", 0o644)
	if d := look(f.path("empty")).Host.SwarmDir; d.Presence != state.Unknown || !strings.Contains(d.Problem.Text, "is not mounted, and disk.mount mounts it") {
		t.Errorf("a disk that is not mounted: %+v, %+v", d, d.Problem)
	}
	write(t, f.path("units/disk.mount"), "active\n", 0o644)

	write(t, f.path("units/docker.service.show"), shown("/usr/local/bin/start-docker --fast"), 0o644)
	unknown("by a script", look(""), "docker.service starts /usr/local/bin/start-docker", "data_root = "+AnyRoot)
	if facts := look(f.path("empty")); facts.RootTold || !slices.Equal(facts.OtherRoots, []string{usual}) {
		t.Errorf("by a script, and another is configured: %+v", facts)
	}
	facts, err := f.host.Probe(context.Background(), ProbeOptions{EngineRoot: root, Cluster: "prod"})
	if err != nil || facts.Host.SwarmDir.Presence != state.Present {
		t.Errorf("the engine itself tells it: %+v, %v", facts.Host.SwarmDir, err)
	}
}

// TestAnEngineBesideItsDisk: an engine that starts before the disk with its data is mounted makes an
// empty swarm directory below the mount point, which says nothing of the state on the disk.
func TestAnEngineBesideItsDisk(t *testing.T) {
	f := newFakeHost(t)
	root := f.path("empty")
	if err := os.MkdirAll(root+"/swarm", 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, f.path("bin/systemd-escape"), "#!/bin/sh\necho disk.mount\n", 0o755)
	write(t, f.path("units/disk.mount.LoadState"), "loaded\n", 0o644)
	look := func() state.SwarmDir {
		t.Helper()
		facts, err := f.host.Probe(context.Background(), ProbeOptions{EngineRoot: root, Cluster: "prod"})
		if err != nil {
			t.Fatal(err)
		}
		return facts.Host.SwarmDir
	}
	if d := look(); d.Presence != state.Unknown || d.Problem == nil || !strings.Contains(d.Problem.Text, "is not mounted, and disk.mount mounts it") {
		t.Errorf("not mounted: %+v, %+v", d, d.Problem)
	}
	write(t, f.path("units/disk.mount"), "active\n", 0o644)
	if d := look(); !d.Bare() {
		t.Errorf("mounted, and in no swarm: %+v, %+v", d, d.Problem)
	}
	for _, dir := range []string{"/swarm/certificates", "/swarm/raft"} { // whose log has a disk of its own
		if err := os.MkdirAll(root+dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if d := look(); d.Presence != state.Present {
		t.Errorf("without a log: %+v, %+v", d, d.Problem)
	}
	write(t, f.path("units/disk.mount"), "inactive\n", 0o644)
	if d := look(); d.Presence != state.Unknown || d.Problem == nil || !strings.Contains(d.Problem.Text, "the raft log is, is not mounted") {
		t.Errorf("the log's disk is not mounted: %+v, %+v", d, d.Problem)
	}
}

// The snap is found where no other engine's unit is there, and where it is the one that runs.
func TestProbeFindsTheSnap(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("bin/snap"), "#!/bin/sh\necho \""+f.path("docker")+"\"\n", 0o755)
	write(t, f.path("units/snap.docker.dockerd.service.LoadState"), "loaded\n", 0o644)
	write(t, f.path("units/snap.docker.dockerd.service.show"), shown(snap), 0o644)
	write(t, f.path("units/docker.service"), "inactive\n", 0o644)
	look := func() state.Host {
		facts, err := f.host.Probe(context.Background(), ProbeOptions{Cluster: "prod"})
		if err != nil {
			t.Fatal(err)
		}
		return facts.Host
	}
	if h := look(); h.Service.Unit != snapUnit || h.SwarmDir.Presence != state.Present {
		t.Errorf("alone: %+v, %+v", h.Service, h.SwarmDir)
	}
	write(t, f.path("units/docker.service.LoadState"), "loaded\n", 0o644)
	write(t, f.path("units/docker.service.show"), shown(dockerCom), 0o644)
	if h := look(); h.SwarmDir.Presence != state.Unknown || h.SwarmDir.Problem == nil || !strings.Contains(h.SwarmDir.Problem.Remedy, "engine { service = ") {
		t.Errorf("two that are down: %+v, %+v", h.SwarmDir, h.SwarmDir.Problem)
	}
	for _, leftover := range []string{snapUnit, "docker.service"} {
		write(t, f.path("units/docker.service.UnitFileState"), "enabled\n", 0o644)
		write(t, f.path("units/"+snapUnit+".UnitFileState"), "enabled\n", 0o644)
		write(t, f.path("units/"+leftover+".UnitFileState"), "disabled\n", 0o644)
		if h := look(); h.Service.Unit == leftover || h.SwarmDir.Problem != nil && strings.Contains(h.SwarmDir.Problem.Text, "both") {
			t.Errorf("%s is a leftover: %+v, %+v", leftover, h.Service, h.SwarmDir.Problem)
		}
	}
	write(t, f.path("units/snap.docker.dockerd.service"), "active\n", 0o644)
	if h := look(); h.Service.Unit != snapUnit || h.SwarmDir.Presence != state.Present {
		t.Errorf("it runs: %+v, %+v", h.Service, h.SwarmDir)
	}
}

// Without a unit nothing tells where an engine would keep its data; without an engine there
// are none.
func TestPlacedWithoutAUnit(t *testing.T) {
	for name, c := range map[string]struct {
		of     startedBy
		seen   state.Presence
		want   state.Presence
		remedy string
	}{
		"no engine":              {startedBy{}, state.Absent, state.Absent, ""},
		"a unit of another name": {startedBy{installed: true}, state.Absent, state.Unknown, "engine { service = "},
		"masked":                 {startedBy{masked: true}, state.Absent, state.Unknown, "systemctl unmask"},
		"masked, with its state": {startedBy{masked: true}, state.Present, state.Present, ""},
	} {
		f := Facts{DataRoot: defaultRoot, started: c.of, Host: state.Host{SwarmDir: state.SwarmDir{Presence: c.seen}}}
		f, err := (&Host{}).placed(t.Context(), ProbeOptions{}, f, nil, nil)
		d := f.Host.SwarmDir
		if err != nil || d.Presence != c.want || (d.Problem != nil) != (c.remedy != "") || d.Problem != nil && !strings.Contains(d.Problem.Remedy, c.remedy) {
			t.Errorf("%s: %+v, %+v, %v", name, d, d.Problem, err)
		}
	}
}

// TestNoRemedyLeadsAwayFromTheState: an upgrade has taken data-root out of the engine's configuration, and the node's
// block names the place where the state is.
func TestNoRemedyLeadsAwayFromTheState(t *testing.T) {
	f := newFakeHost(t)
	empty := f.path("empty")
	if err := os.MkdirAll(empty+"/swarm", 0o700); err != nil { // as an engine makes it that starts there
		t.Fatal(err)
	}
	f.startsOn(empty)
	d := f.look(f.path("docker")).Host.SwarmDir
	if d.Presence != state.Unknown || d.Problem == nil || strings.Contains(d.Problem.Remedy, empty) || !strings.Contains(d.Problem.Remedy, "Set data-root back to "+f.path("docker")) {
		t.Errorf("%+v, %+v", d, d.Problem)
	}
}

// TestAnEngineWithRemappedUsers: it ran before userns-remap was configured, and has left a swarm directory beside the
// one in use: an empty one, or that of a swarm which it was in then.
func TestAnEngineWithRemappedUsers(t *testing.T) {
	f := newFakeHost(t)
	root := f.path("engine")
	at := root + "/165536.165536"
	if err := os.MkdirAll(root+"/swarm", 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, at+"/swarm/certificates/swarm-node.crt", "x", 0o644)
	write(t, at+"/swarm/raft/wal-v3-encrypted/0.wal", "x", 0o600)
	write(t, f.path("daemon.json"), `{"userns-remap": "default"}`, 0o644)
	f.startsOn(root)
	for _, left := range []string{"an empty one", "an old swarm's"} {
		for _, asked := range []string{"", root, at} {
			if d := f.look(asked).Host.SwarmDir; d.Presence != state.Present || d.Path != at+"/swarm" {
				t.Errorf("%s, declared %q: %+v, %+v", left, asked, d, d.Problem)
			}
		}
		write(t, root+"/swarm/raft/wal-v3-encrypted/0.wal", "x", 0o600)
	}
}

// TestADiskThatNothingDeclares: neither fstab nor a mount unit names the disk that the swarm's state is on, and it is
// not mounted after a reboot. It was noted when the last backup was made.
func TestADiskThatNothingDeclares(t *testing.T) {
	f := newFakeHost(t)
	root, note := f.path("docker"), f.path("state/swarm_mount")
	write(t, f.path("bin/systemd-escape"), "#!/bin/sh\necho disk.mount\n", 0o755)
	write(t, f.path("bin/df"), dfOfDocker, 0o755)
	f.mounts(root)
	f.noteDisk()
	if err := os.Rename(root, f.path("disk")); err != nil {
		t.Fatal(err)
	}
	f.mounts()
	look := func() state.SwarmDir {
		t.Helper()
		facts, err := f.host.Probe(context.Background(), ProbeOptions{EngineRoot: root, Cluster: "prod"})
		if err != nil {
			t.Fatal(err)
		}
		return facts.Host.SwarmDir
	}
	for _, made := range []string{"", "/swarm", "/swarm/raft"} { // by an engine that starts, and where the log alone has that disk
		if err := os.MkdirAll(root+made, 0o700); err != nil {
			t.Fatal(err)
		}
		f.noteDisk() // it is not forgotten by that
		if d := look(); d.Presence != state.Unknown || d.Problem == nil || !strings.Contains(d.Problem.Text, root+", on which it was at the last backup, is not mounted") ||
			!strings.HasSuffix(d.Problem.Remedy, ": rm "+note) {
			t.Errorf("%q: %+v, %+v", made, d, d.Problem)
		}
	}
	if err := os.Remove(note); err != nil { // as the remedy says of a disk that is gone for good
		t.Fatal(err)
	}
	if d := look(); !d.Bare() {
		t.Errorf("the disk is given up: %+v, %+v", d, d.Problem)
	}
}

// TestADiskThatAUnitMounts is missed by that unit: who takes it out of fstab has said that it is gone for good.
func TestADiskThatAUnitMounts(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("bin/systemd-escape"), "#!/bin/sh\necho disk.mount\n", 0o755)
	write(t, f.path("units/disk.mount.FragmentPath"), "/run/systemd/generator/disk.mount\n", 0o644)
	write(t, f.path("state/swarm_mount"), "/old\n", 0o644)
	f.mounts(f.path("docker"))
	f.noteDisk()
	if _, err := os.Stat(f.path("state/swarm_mount")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("it is noted all the same: %v", err)
	}
}

// TestASubvolumeIsNoDisk: df names one that nothing mounts as it names a mount point.
func TestASubvolumeIsNoDisk(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("bin/systemd-escape"), "#!/bin/sh\necho disk.mount\n", 0o755)
	write(t, f.path("bin/df"), dfOfDocker, 0o755)
	f.mounts("/")
	f.noteDisk()
	if _, err := os.Stat(f.path("state/swarm_mount")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("it is noted as a disk: %v", err)
	}
}

// dfOfDocker says that the data root is where a file system begins.
const dfOfDocker = `#!/bin/sh
case "$*" in *=target*) printf 'Mounted on\n%s\n' "$FAKE/docker" ;; *) PATH=$REAL_PATH exec df "$@" ;; esac
`

// mounts has the kernel tell that these are mounted, and nothing else.
func (f *fakeHost) mounts(points ...string) {
	table := ""
	for _, at := range points {
		table += "21 1 0:30 / " + at + " rw - zfs pool rw\n"
	}
	write(f.t, f.path("mounts"), table, 0o644)
	f.host.Env = append(f.host.Env, "mount_table="+f.path("mounts"))
}

func (f *fakeHost) noteDisk() {
	f.t.Helper()
	if err := f.host.NoteDisk(context.Background(), f.path("docker/swarm")); err != nil {
		f.t.Fatal(err)
	}
}

// TestASubvolumeOnADiskThatNothingDeclares: what has to be mounted is the disk above it.
func TestASubvolumeOnADiskThatNothingDeclares(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("bin/systemd-escape"), "#!/bin/sh\necho disk.mount\n", 0o755)
	write(t, f.path("bin/df"), dfOfDocker, 0o755)
	f.mounts("/", f.dir)
	f.noteDisk()
	if have, err := os.ReadFile(f.path("state/swarm_mount")); string(have) != f.dir+"\n" {
		t.Errorf("%q is noted, %v", have, err)
	}
}

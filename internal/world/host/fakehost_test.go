//go:build slow

package host

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/hosttest"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// fakeHost is a "host" whose systemd is a pair of scripts: units are files that
// hold their state, and every call and its environment is recorded.
type fakeHost struct {
	t    *testing.T
	dir  string
	host *Host
	run  BackupRun
}

// fakeSystemctl knows start limits as systemd does: a service that was started
// is not started again before reset-failed.
const fakeSystemctl = `#!/bin/sh
echo "systemctl $*" >>"$FAKE/calls"
export -p >>"$FAKE/env"
U=$FAKE/units
verb=$1
shift
state() {
	s=inactive
	[ ! -s "$U/$1" ] || read -r s <"$U/$1"
	echo "$s"
}
case $verb in
is-active)
	[ "$1" = --quiet ] && shift
	for unit; do
		s=$(state "$unit")
		echo "$s"
	done
	[ "$s" = active ] ;;
show)
	next=
	case "$*" in *LoadState*)
		for unit; do
			case $unit in -p | [A-Z]*) continue ;; esac
			[ -z "$next" ] || echo
			next=1
			[ ! -f "$U/$unit.show" ] || printf '%s\n' "$(cat "$U/$unit.show")"
			case "$*" in *'-p Id '*) printf 'Id=%s\n' "$unit" ;; esac
			for prop in LoadState UnitFileState TriggeredBy; do
				value=
				[ ! -f "$U/$unit.$prop" ] || read -r value <"$U/$unit.$prop"
				printf '%s=%s\n' $prop "$value"
			done
			printf 'ActiveState='
			state "$unit"
		done
		exit ;;
	esac
	for a; do unit=$a; done
	case "$*" in
	*'ActiveState --value'*) state "$unit" ;;
	*FragmentPath*) cat "$U/$unit.FragmentPath" 2>/dev/null ;;
	*RequiredBy*) printf "ActiveState="; state "$unit"; cat "$U/$unit.along" 2>/dev/null ;;
	"-p Listen $unit") cat "$U/$unit.listen" 2>/dev/null ;;
	"-p ActiveState $unit") printf 'ActiveState='; state "$unit" ;;
	*) printf "ActiveState="; state "$unit"; cat "$U/invocation" ;;
	esac ;;
stop)
	if [ -f "$FAKE/stop-fails" ]; then exit 1; fi
	for u; do
		if [ -f "$U/$u.pid" ]; then
			kill "$(cat "$U/$u.pid")" 2>/dev/null
			while [ "$(state "$u")" = active ]; do sleep 0.01; done
		fi
		echo inactive >"$U/$u"
		for other in $(cat "$U/$u.along" 2>/dev/null); do
			[ ! -f "$U/${other#*=}" ] || echo inactive >"$U/${other#*=}"
		done
	done ;;
start)
	[ "$1" != --no-block ] || shift
	for u; do
		case $u in *.service)
			if [ -f "$U/$u.started" ]; then echo "start request repeated too quickly" >&2; exit 1; fi
			touch "$U/$u.started"
			if [ -s "$FAKE/start-fails" ]; then
				tail -c +2 "$FAKE/start-fails" >"$FAKE/s"
				mv "$FAKE/s" "$FAKE/start-fails"
				echo failed >"$U/$u"
				exit 1
			fi
			echo x >>"$U/invocation" ;;
		esac
		echo active >"$U/$u"
	done ;;
restart) [ ! -f "$FAKE/no-timer" ] && echo active >"$U/$1" ;;
cat) for u; do cat "$U/$u.text" && echo; done ;;
is-enabled) if [ -f "$FAKE/not-enabled" ]; then echo disabled; else echo enabled; fi ;;
reset-failed) for u; do rm -f "$U/$u.started"; done ;;
esac
`

const fakeSystemdRun = `#!/bin/sh
echo "systemd-run $*" >>"$FAKE/calls"
if [ -f "$FAKE/run-fails" ]; then exit 1; fi
case "$(cat "$FAKE/systemd-run-lacks" 2>/dev/null) $*" in
--collect*' --collect '*) echo "systemd-run: unrecognized option '--collect'" >&2; exit 1 ;;
esac
timer=
while :; do
	case $1 in
	--on-active=*) timer=1 ;;
	--unit=*) unit=${1#--unit=} ;;
	-*) ;;
	*) break ;;
	esac
	shift
done
if [ -n "$timer" ]; then
	echo active >"$FAKE/units/$unit.timer"
	exit
fi
echo active >"$FAKE/units/$unit"
(
	"$@" </dev/null >>"$FAKE/unit.out" 2>&1 &
	echo $! >"$FAKE/units/$unit.pid"
	wait
	rm -f "$FAKE/units/$unit.pid"
	echo inactive >"$FAKE/units/$unit"
) </dev/null >/dev/null 2>&1 &
`

// fakeCp copies unless it is told to fail, to wait for a signal, or to let
// somebody start the engine meanwhile.
const fakeCp = `#!/bin/sh
echo "cp $*" >>"$FAKE/calls"
for a; do target=$a; done
if [ -f "$FAKE/cp-fails" ]; then touch "$target/half"; echo "No space left on device" >&2; exit 1; fi
if [ -p "$FAKE/cp-waits" ]; then touch "$target/half"; exec cat "$FAKE/cp-waits"; fi
if [ -f "$FAKE/cp-meddles" ]; then echo x >>"$FAKE/units/invocation"; fi
if [ -f "$FAKE/cp-starts" ]; then echo active >"$FAKE/units/docker.service"; fi
PATH=$REAL_PATH exec cp "$@"
`

// fakeDocker is the engine's own client: the running containers are lines in a file, and
// one on a network of the swarm starts once the swarm answers.
const fakeDocker = `#!/bin/sh
[ "$1 $2" = "-H unix://$(cat "$FAKE/engine-listens" 2>/dev/null || echo /run/docker.sock)" ] || exit 1
shift 2
case $1 in
ps) cat "$FAKE/containers" 2>/dev/null ;;
info) cat "$FAKE/swarm-state" 2>/dev/null ;;
start)
	echo "docker $*" >>"$FAKE/calls"
	if [ -f "$FAKE/no-swarm" ]; then rm "$FAKE/no-swarm"; echo "the network can't be attached" >&2; exit 1; fi
	case $2 in removed*) echo "Error response from daemon: No such container: $2" >&2; exit 1 ;; esac
	echo "$2" >>"$FAKE/containers-up" ;;
esac
`

// fakeRestorecon is SELinux's, on a file system that keeps no labels.
const fakeRestorecon = `#!/bin/sh
echo "restorecon $*" >>"$FAKE/calls"
echo "restorecon: Could not set context for $2: Operation not supported" >&2
exit 255
`

// relabelled asserts that what was put into a place has the labels of that place, without
// which an enforcing SELinux keeps engine and containers from it.
func (f *fakeHost) relabelled(place string) {
	f.t.Helper()
	if !strings.Contains(read(f.t, f.path("calls")), "restorecon -R "+place+"\n") {
		f.t.Errorf("%s keeps the labels of where it was made", place)
	}
}

// itself is the test binary, the helper of all fake hosts. It is compressed once, which takes a second.
var itself = helperFile{path: NewHelperBinaryFinder("").runningBinary.path}

func newFakeHost(t *testing.T) *fakeHost {
	t.Helper()
	t.Parallel()
	f := &fakeHost{t: t, dir: t.TempDir()}
	write(t, f.path("bin/systemctl"), fakeSystemctl, 0o755)
	write(t, f.path("bin/systemd-run"), fakeSystemdRun, 0o755)
	write(t, f.path("bin/cp"), fakeCp, 0o755)
	write(t, f.path("bin/docker"), fakeDocker, 0o755)
	write(t, f.path("bin/restorecon"), fakeRestorecon, 0o755)
	write(t, f.path("bin/sync"), "#!/bin/sh\n[ \"$1\" != -f ] || shift\n[ -e \"$1\" ]\n", 0o755) // a busy disk takes seconds
	hosttest.FakeID(t, f.path("bin"))
	write(t, f.path("machine-id"), "machine1\n", 0o644)
	for _, u := range []string{"docker.service", "docker.socket"} {
		write(t, f.path("units/"+u), "active\n", 0o644)
	}
	write(t, f.path("units/invocation"), "x\n", 0o644)
	write(t, f.path("calls"), "", 0o644)
	const crt = "a certificate\n"
	write(t, f.path("docker/swarm/certificates/swarm-node.crt"), crt, 0o644)
	write(t, f.path("docker/swarm/raft/wal-v3-encrypted/0-0.wal"), strings.Repeat("\x00", 1<<20)+"log", 0o600)
	sum := sha256.Sum256([]byte(crt))
	p, err := NewPool([]ssh.Target{{Name: "m1", Local: true}}, Options{
		testOnlyStateDir: f.path("state"), testOnlyRunDir: f.path("run"),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	p.helpers.runningBinary = &itself
	f.host, _ = p.Host("m1")
	f.host.Env = []string{
		"FAKE=" + f.dir, "REAL_PATH=" + os.Getenv("PATH"), "PATH=" + f.path("bin") + ":" + os.Getenv("PATH"),
		"machine_file=" + f.path("machine-id"), "units_dir=" + f.path("etc"), "stamps_dir=" + f.path("stamps"),
		"usual_roots=" + f.path("usual"), "daemon_json=" + f.path("daemon.json"), "engine_programs=" + f.path("dockerd"), "users_run=" + f.path("users"),
	}
	f.run = BackupRun{
		ID: "20260102T030405Z-abcdef", Cluster: "prod", Backup: "state", Repository: "offsite",
		SwarmID: "swarm1", NodeID: "node1", MachineID: "machine1", CertificateSHA256: hex.EncodeToString(sum[:]),
		Service: "docker.service", Socket: "docker.socket", SwarmDir: f.path("docker/swarm"),
		Token: 7, DownMax: 2 * time.Minute,
	}
	t.Cleanup(func() { f.idle() })
	return f
}

func (f *fakeHost) path(name string) string { return filepath.Join(f.dir, name) }

// stuck is what a script does that waits for a share of FUSE whose server is gone: it can't be
// killed, and keeps its output open.
func (f *fakeHost) stuck() string {
	f.t.Cleanup(func() {
		pids, _ := os.ReadFile(f.path("stuck"))
		for _, pid := range strings.Fields(string(pids)) {
			if n, err := strconv.Atoi(pid); err == nil {
				_ = syscall.Kill(n, syscall.SIGKILL)
			}
		}
	})
	return `setsid sh -c 'echo $$ >>"$0"; exec sleep 1000' ` + scripts.Quote(f.path("stuck"))
}

func (f *fakeHost) runDir() string { return f.path("state/runs/" + f.run.ID) }

func (f *fakeHost) unit() string { return "requeen-backup-" + f.run.ID + ".service" }

func (f *fakeHost) is(unit string) string {
	b, _ := os.ReadFile(f.path("units/" + unit))
	return strings.TrimSpace(string(b))
}

// idle waits until the unit has ended.
func (f *fakeHost) idle() {
	eventually(f.t, "the unit ends", func() bool { return f.is(f.unit()) != "active" })
}

func (f *fakeHost) begin() {
	f.t.Helper()
	if err := f.host.BeginBackup(context.Background(), f.run); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fakeHost) status() state.HostRun {
	f.t.Helper()
	r, found, err := f.host.BackupStatus(context.Background(), f.run.ID)
	if err != nil || !found {
		f.t.Fatalf("status: found %v, %v", found, err)
	}
	return r
}

// rescue does what the timer does when its time has come.
func (f *fakeHost) rescue() {
	f.t.Helper()
	cmd := exec.Command("/bin/sh", f.runDir()+"/unit.sh", "rescue")
	cmd.Env = append(os.Environ(), f.host.Env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		f.t.Fatalf("rescue: %v: %s", err, out)
	}
}

// up asserts that the engine and its socket are as they were before.
func (f *fakeHost) up() {
	f.t.Helper()
	if f.is("docker.service") != "active" || f.is("docker.socket") != "active" {
		f.t.Errorf("service %s, socket %s", f.is("docker.service"), f.is("docker.socket"))
	}
	if s := f.is("requeen-rescue-" + f.run.ID + ".timer"); s == "active" {
		f.t.Error("the rescue timer is still armed")
	}
}

// phases are the words of the run's status file.
func (f *fakeHost) phases() string {
	var words []string
	for _, line := range strings.Split(strings.TrimSpace(read(f.t, f.runDir()+"/status")), "\n") {
		word, _, _ := strings.Cut(line, " ")
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

// fakeEngine is locked until the key comes.
type fakeEngine struct {
	key      string
	status   int // when not 0, the answer to the right key
	unlocked atomic.Int32
}

func (e *fakeEngine) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b := make([]byte, 4096)
	n, _ := r.Body.Read(b)
	switch {
	case !strings.Contains(string(b[:n]), `"`+e.key+`"`):
		http.Error(w, "no", http.StatusUnauthorized)
	case e.status != 0:
		http.Error(w, "no", e.status)
	default:
		e.unlocked.Add(1)
	}
}

//go:build slow

package host

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
)

// liveHost has a running manager's directory, with a snapshot and what a copy leaves out.
func liveHost(t *testing.T) *fakeHost {
	t.Helper()
	f := newFakeHost(t)
	f.run.Live = true
	write(t, f.path("docker/swarm/raft/snap-v3-encrypted/0-0.snap"), "snapshot", 0o600)
	write(t, f.path("docker/swarm/raft/wal-v3-encrypted/1.tmp"), "the next segment", 0o600)
	write(t, f.path("docker/swarm/worker/tasks.db"), "in use", 0o600)
	write(t, f.path("docker/swarm/state.json"), "[]", 0o600)
	return f
}

// TestLiveBackupRun: the engine is never stopped, started or asked, and no timer is armed.
func TestLiveBackupRun(t *testing.T) {
	f := liveHost(t)
	f.begin()
	f.idle()
	if got, want := f.phases(), "prepared begun copying copied done"; got != want {
		t.Fatalf("phases %q, want %q\n%s", got, want, read(t, f.path("unit.out")))
	}
	f.up()
	r := f.status()
	if r.Phase != state.PhaseCopied || !r.Live || !r.CopyIntact || r.CopyBytes == 0 || r.TakenAt().IsZero() || !r.StoppedAt.IsZero() || r.TimerArmed {
		t.Errorf("status %+v", r)
	}
	for _, call := range strings.Split(read(t, f.path("calls")), "\n") {
		if strings.Contains(call, "docker.service") && (strings.HasPrefix(call, "systemctl st") || strings.HasPrefix(call, "systemctl re")) || strings.Contains(call, "--on-active") {
			t.Errorf("it calls %s", call)
		}
	}
	got := f.copyOf()
	for name, want := range map[string]bool{"swarm/certificates/swarm-node.crt": true, "swarm/raft/snap-v3-encrypted/0-0.snap": true, "swarm/raft/wal-v3-encrypted/0-0.wal": true,
		"swarm/state.json": true, "swarm/raft/wal-v3-encrypted/1.tmp": false, "swarm/worker/tasks.db": false} {
		if _, there := got[name]; there != want {
			t.Errorf("%s is in the copy: %v", name, there)
		}
	}
	if err := f.host.BeginBackup(context.Background(), f.run); err != nil { // the copy was of no use: once more
		t.Fatal(err)
	}
	f.idle()
	if again := f.status(); !again.CopyIntact || !again.TakenAt().After(r.TakenAt()) {
		t.Errorf("the second copy: %+v", again)
	}
	if err := f.host.RemoveRun(context.Background(), f.run.ID, 7); err != nil {
		t.Error(err)
	}
}

// TestLiveCopyIsOfOneState: the engine makes a snapshot and takes old segments away while it is
// copied, its keys change, or it is upgraded. The copy is made again, and given up where that never ends.
func TestLiveCopyIsOfOneState(t *testing.T) {
	for name, c := range map[string]struct {
		change string // of the copied directory, at each copy of the log
		phases string
	}{
		"a snapshot":        {`[ -e "$s/raft/snap-v3-encrypted/1-1.snap" ] || echo new >"$s/raft/snap-v3-encrypted/1-1.snap"`, "prepared begun copying copying copied done"},
		"the node key":      {`[ -e "$s/certificates/swarm-node.key" ] || echo new >"$s/certificates/swarm-node.key"`, "prepared begun copying copying copied done"},
		"the engine's run":  {`[ -e "$s/upgraded" ] || { touch "$s/upgraded"; echo x >>"$FAKE/units/invocation"; }`, "prepared begun copying copying copied done"},
		"a segment, always": {`echo >"$s/raft/wal-v3-encrypted/$$.wal"`, "prepared begun" + strings.Repeat(" copying", 10) + " failed"},
	} {
		t.Run(name, func(t *testing.T) {
			f := liveHost(t)
			write(t, f.path("bin/cp"), "#!/bin/sh\ns='"+f.path("docker/swarm")+"'\nPATH=$REAL_PATH cp \"$@\"\ncode=$?\ncase $* in *wal-v3*) "+c.change+" ;; esac\nexit $code\n", 0o755)
			f.begin()
			f.idle()
			if got := f.phases(); got != c.phases {
				t.Errorf("phases %q, want %q\n%s", got, c.phases, read(t, f.path("unit.out")))
			}
			f.up()
			if _, err := os.Stat(f.runDir() + "/copy/swarm"); (err == nil) != f.status().CopyIntact {
				t.Errorf("a copy that was given up is left: %v", err)
			}
		})
	}
}

// TestLiveCopyThatFails leaves the engine alone and nothing on the full disk, which may take no word of it.
func TestLiveCopyThatFails(t *testing.T) {
	for name, c := range map[string]struct{ cp, says string }{
		"cp says why":        {"echo 'cp: no space left on device' >&2", "cp: no space left"},
		"nothing fits there": {`echo full >"$FAKE/full"`, "no space is left in "},
		"cp says nothing":    {":", "it gave no reason"},
	} {
		t.Run(name, func(t *testing.T) {
			f := liveHost(t)
			write(t, f.path("bin/cp"), "#!/bin/sh\n"+c.cp+"\nexit 1\n", 0o755)
			write(t, f.path("bin/df"), "#!/bin/sh\n[ -e \"$FAKE/full\" ] && printf 'Avail\\n20480\\n' && exit\nPATH=$REAL_PATH exec df \"$@\"\n", 0o755)
			f.begin()
			f.idle()
			f.up()
			if r := f.status(); r.Phase != state.PhaseFailed || !strings.Contains(r.Failure, c.says) || r.CopyBytes != 0 {
				t.Errorf("%+v", r)
			}
		})
	}
}

// TestALiveCopyOutlivesItsUnit: the host goes down, or somebody stops the unit, once the copy is whole. It is said
// to be good, and so it has to be there.
func TestALiveCopyOutlivesItsUnit(t *testing.T) {
	f := liveHost(t)
	write(t, f.path("bin/date"), "#!/bin/sh\ncase $(tail -n 1 "+scripts.Quote(f.runDir()+"/status")+") in copied*) kill \"$PPID\" ;; esac\nPATH=$REAL_PATH exec date \"$@\"\n", 0o755)
	f.begin()
	f.idle()
	f.up()
	if r := f.status(); r.Phase != state.PhaseFailed || !r.CopyIntact || r.CopyBytes == 0 {
		t.Errorf("%+v", r)
	}
}

//go:build slow

package host

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

func TestHoldKeepsTheEngineDown(t *testing.T) {
	o := newOperation(t)
	for range 2 {
		o.hold()
		o.down()
		if r := o.recovery(); r.Phase != state.RecoveryHeld || !r.Held || r.Aside != "" || r.Staged != "" {
			t.Errorf("%+v", r)
		}
	}
	o.want("the swarm directory", o.swarm, oldFiles...)
	conf := read(t, o.path("systemd/docker.socket.d/50-requeen-hold.conf"))
	if !strings.Contains(conf, "\nConditionPathExists=!"+o.path("state/recoveries/r1/hold")+"\n") {
		t.Errorf("the drop-in is %q", conf)
	}
	// The drop-in must count before anything is stopped.
	o.order("systemctl daemon-reload", "systemctl stop docker.socket docker.service")
}

func TestLiftGivesBackWhatHoldTook(t *testing.T) {
	o := newOperation(t)
	o.hold()
	for range 2 {
		o.lift()
		o.up()
		if r := o.recovery(); r.Phase != state.RecoveryLifted || r.Held {
			t.Errorf("%+v", r)
		}
	}
	if !exists(o.path("systemd/docker.service.d/10-other.conf")) || exists(o.path("systemd/docker.service.d/50-requeen-hold.conf")) || exists(o.path("systemd/docker.socket.d")) {
		t.Error("drop-ins of others are gone, or ours are left")
	}
	if err := o.host.Hold(context.Background(), o.s); !errors.Is(err, ErrGuard) {
		t.Errorf("held again by a recovery that is over: %v", err)
	}
	o.up()
	o.s.ID = "r2"
	o.hold()
	o.down()
}

// After a start that fails three times an engine can be lifted again.
func TestLiftTriesAgain(t *testing.T) {
	o := newOperation(t)
	o.hold()
	write(t, o.path("start-fails"), "xx", 0o644)
	o.lift()
	o.up()
}

func TestAnEngineThatIgnoresTermIsKilled(t *testing.T) {
	o := newOperation(t)
	write(t, o.path("deaf"), "", 0o644)
	o.host.Env = append(o.host.Env, "stop_seconds=0.5")
	o.hold()
	o.down()
	o.order("systemctl stop docker.socket docker.service", "systemctl kill --kill-who=main -s KILL docker.service")
}

func TestHoldDisarmsADeadRunsTimer(t *testing.T) {
	o := newOperation(t)
	o.copying()
	if err := o.host.Hold(context.Background(), o.s); !errors.Is(err, ErrRunInFlight) {
		t.Errorf("while a backup works: %v", err)
	}
	if exists(o.path("state/recoveries")) || o.is("requeen-rescue-"+o.run.ID+".timer") != "active" {
		t.Error("something was done all the same")
	}
	o.kill()
	o.hold()
	if o.is("requeen-rescue-"+o.run.ID+".timer") == "active" {
		t.Error("the rescue timer is still armed")
	}
	o.lift()
	o.up()
	if r := o.status(); r.Phase != state.PhaseStarted {
		t.Errorf("the backup run is %+v", r)
	}
}

func TestFenceTakesTheRaftState(t *testing.T) {
	for name, layout := range layouts {
		t.Run(name, func(t *testing.T) {
			o := newOperation(t)
			base := layout(o)
			for range 2 {
				if got := o.fence(); got != base {
					t.Errorf("set aside in %s, want %s", got, base)
				}
				o.down()
				o.want("the swarm directory", o.swarm, "certificates/swarm-node.crt", "certificates/swarm-node.key",
					"certificates/swarm-root-ca.crt", "state.json", "worker/tasks.db")
				o.want("the set-aside", base, "certificates/swarm-node.crt", "certificates/swarm-node.key", "certificates/swarm-root-ca.crt",
					"docker-state.json", "raft/snap-v3-encrypted/1.snap", "raft/wal-v3-encrypted/0-0.wal", "raft/wal-v3-encrypted/0.tmp")
				if r := o.recovery(); r.Phase != state.RecoveryFenced || !r.Held || r.Aside != base {
					t.Errorf("%+v", r)
				}
			}
			if inside := strings.HasSuffix(base, "/.requeen-r1"); inside != exists(o.path("state/recoveries/r1/certificates/swarm-node.key")) {
				t.Errorf("set aside inside: %v, and the certificates outside: %v", inside, !inside)
			}
			o.lift()
			o.up()
		})
	}
}

// TestFenceStopsNoEngineWithoutASwarm: one that runs with an empty disk is held, and runs on. One that
// is in a swarm all the same, since its directory was removed while it ran, is stopped.
func TestFenceStopsNoEngineWithoutASwarm(t *testing.T) {
	for says, stopped := range map[string]bool{"inactive": false, "active": true, "": true} {
		t.Run("it says "+says, func(t *testing.T) {
			o := newOperation(t)
			o.emptied()
			write(t, o.path("swarm-state"), says+"\n", 0o644)
			for range 2 {
				if aside := o.fence(); aside != "" {
					t.Errorf("%s was set aside", aside)
				}
				if r := o.recovery(); r.Phase != state.RecoveryFenced || !r.Held {
					t.Errorf("%+v", r)
				}
				o.runs(!stopped)
			}
			o.lift()
			o.up()
			if calls := read(t, o.path("calls")); strings.Contains(calls, "systemctl start docker") != stopped {
				t.Errorf("the engine was started again, or not:\n%s", calls)
			} else if strings.Contains(calls, "daemon-reload") != stopped {
				t.Errorf("running containers lose their GPUs when systemd reads its units:\n%s", calls)
			}
		})
	}
}

// TestAJoinIsAskedForAgain: its engine gave it up once the certificates were set aside and the host was
// let go, and all that comes before a join is done again. The engine has left that join, and erased all
// that lay in the swarm directory: also what was set aside inside a mount point.
func TestAJoinIsAskedForAgain(t *testing.T) {
	for name, layout := range layouts {
		t.Run(name, func(t *testing.T) {
			o := newOperation(t)
			layout(o)
			o.fence()
			o.must(o.host.SetCertificatesAside(context.Background(), o.s))
			o.want("the swarm directory", o.swarm, "state.json", "worker/tasks.db")
			o.lift()
			left, err := os.ReadDir(o.swarm)
			o.must(err)
			for _, f := range left {
				o.must(os.RemoveAll(o.swarm + "/" + f.Name()))
			}
			o.must(o.host.SetCertificatesAside(context.Background(), o.s))
			o.lift()
			o.up()
		})
	}
}

// layouts put the swarm directory where it can be, and tell where its things are
// set aside.
var layouts = map[string]func(*operation) string{
	"beside": func(o *operation) string { return o.swarm + ".requeen-r1" },
	"inside a mount point": func(o *operation) string {
		o.mounted()
		return o.swarm + "/.requeen-r1"
	},
	"beyond a link": func(o *operation) string {
		o.must(os.MkdirAll(o.path("data"), 0o755))
		o.must(os.Rename(o.swarm, o.path("data/the swarm")))
		o.must(os.Symlink(o.path("data/the swarm"), o.swarm))
		return o.path("data/the swarm.requeen-r1")
	},
	"beyond a link, inside a mount point with a space": func(o *operation) string {
		o.must(os.MkdirAll(o.path("data"), 0o755))
		o.must(os.Rename(o.swarm, o.path("data/the swarm")))
		o.must(os.Symlink(o.path("data/the swarm"), o.swarm))
		link := o.swarm
		o.swarm = o.path("data/the swarm")
		o.mounted()
		o.swarm = link
		return o.path("data/the swarm/.requeen-r1")
	},
}

// TestAFenceThatWasCutBeforeItMovedAnything: the directory is whole, and plans start it.
func TestAFenceThatWasCutBeforeItMovedAnything(t *testing.T) {
	o := newOperation(t)
	o.hold()
	status := o.path("state/recoveries/r1/status")
	write(t, status, read(t, status)+"fencing 1 \n", 0o600)
	o.lift()
	o.up()
	o.want("the swarm directory", o.swarm, oldFiles...)
}

func TestReplaceNodeKey(t *testing.T) {
	o := newOperation(t)
	key := []byte("unsealed verysecret\n")
	replace := func(key []byte) error { return o.host.ReplaceNodeKey(context.Background(), o.s, key) }
	if err := replace(key); !errors.Is(err, ErrGuard) {
		t.Errorf("not held: %v", err)
	}
	aside := o.fence()
	for range 2 {
		o.must(replace(key))
		if got := read(t, o.swarm+"/certificates/swarm-node.key"); got != string(key) {
			t.Errorf("the key is %q", got)
		}
		if got := read(t, aside+"/certificates/swarm-node.key"); got != "old key\n" {
			t.Errorf("the key set aside is %q", got)
		}
	}
	if info, err := os.Stat(o.swarm + "/certificates/swarm-node.key"); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	for _, name := range []string{"calls", "env", "state/recoveries/r1/meta", "state/recoveries/r1/status"} {
		if strings.Contains(read(t, o.path(name)), "verysecret") {
			t.Errorf("the key is in %s", name)
		}
	}
	err := o.host.refused(o.host.Run(context.Background(), withStdin(o.host.surgeryCommand(o.s, scripts.ReplaceNodeKey, "20"), "cut")))
	if !errors.Is(err, ErrGuard) || read(t, o.swarm+"/certificates/swarm-node.key") != string(key) {
		t.Errorf("a cut key: %v", err)
	}
	o.want("the certificates", o.swarm+"/certificates", "swarm-node.crt", "swarm-node.key", "swarm-root-ca.crt")
}

func withStdin(c ssh.Command, text string) ssh.Command {
	c.Stdin = strings.NewReader(text)
	return c
}

func TestRemoveAside(t *testing.T) {
	o := newOperation(t)
	aside := o.fence()
	write(t, o.swarm+".bak/raft/x", "", 0o600)
	o.must(os.Symlink(o.swarm+".bak", o.swarm+".requeen-link"))
	remove := func(path string) error {
		return o.host.RemoveAside(context.Background(), AsideRemoval{Cluster: "prod", Token: 7, MachineID: "machine1", SwarmDir: o.swarm, Path: path})
	}
	if err := remove(aside); !errors.Is(err, ErrHeld) {
		t.Errorf("while the host is held: %v", err)
	}
	for _, path := range []string{o.swarm, o.swarm + ".bak", o.swarm + ".requeen-", o.swarm + ".requeen-r1/raft", o.path("other.requeen-r1"),
		o.swarm + ".requeen-link", o.swarm + ".requeen-r1/../swarm", "/"} {
		if err := remove(path); err == nil {
			t.Errorf("%s: removed", path)
		}
	}
	o.want("the set-aside", o.swarm+".bak", "raft/x")
	if !exists(aside + "/raft") {
		t.Fatal("the set-aside is gone")
	}
	o.lift()
	write(t, o.swarm+".requeen-r1.part.00/x", "", 0o600)
	o.must(remove(aside))
	if exists(aside) || !exists(o.path("state/recoveries/r1/meta")) {
		t.Error("the set-aside is left, or the recovery is forgotten while something of it is left")
	}
	for range 2 {
		o.must(remove(o.swarm + ".requeen-r1.part.00"))
	}
	if exists(o.path("state/recoveries/r1")) || exists(o.swarm+".requeen-r1.part.00") || !exists(o.swarm+"/certificates") {
		t.Error("the recovery is left, or the swarm directory is gone")
	}
	o.lift() // lifted and forgotten
}

func TestStartEngineOnAHostWithoutRuns(t *testing.T) {
	o := newOperation(t)
	start := EngineStart{MachineID: "machine1", Service: "docker.service", Socket: "docker.socket", Cluster: "prod", Token: 7,
		CertificateSHA256: o.s.CertificateSHA256, SwarmDir: o.swarm}
	stop := func() {
		write(t, o.path("units/docker.service"), "failed\n", 0o644)
		write(t, o.path("units/docker.socket"), "inactive\n", 0o644)
	}
	stop()
	for range 2 {
		o.must(o.host.StartEngine(context.Background(), start))
		o.up()
	}
	lost := errors.New("the lock is lost")
	start.Restart, start.Confirm = true, func(context.Context) error { return lost }
	if err := o.host.StartEngine(context.Background(), start); !errors.Is(err, lost) {
		t.Errorf("a restart by a run that has lost its lock: %v", err)
	}
	o.up()
	start.Confirm = nil
	o.must(o.host.StartEngine(context.Background(), start))
	o.up()
	start.Restart = false
	stop()
	start.CertificateSHA256 = "00"
	if err := o.host.StartEngine(context.Background(), start); !errors.Is(err, ErrGuard) || o.is("docker.service") == "active" {
		t.Errorf("another certificate: %v", err)
	}
	start.CertificateSHA256 = ""
	o.hold()
	if err := o.host.StartEngine(context.Background(), start); !errors.Is(err, ErrHeld) {
		t.Errorf("a held engine: %v", err)
	}
	o.down()
}

// TestAHostThatSomebodyJoinedIsLetGo: it was in no swarm, and somebody joins it by hand while it is held. Its engine
// has a certificate then that the run did not see, and would not start after a reboot. Where somebody has removed the
// hold, too, the recovery comes to its end all the same.
func TestAHostThatSomebodyJoinedIsLetGo(t *testing.T) {
	for name, removed := range map[string]bool{"held": false, "no longer held": true} {
		t.Run(name, func(t *testing.T) {
			o := newOperation(t)
			old := o.path("joined")
			if err := os.Rename(o.swarm, old); err != nil {
				t.Fatal(err)
			}
			o.s.CertificateSHA256 = ""
			write(t, o.path("swarm-state"), "inactive\n", 0o644)
			o.fence()
			o.up()
			if err := os.RemoveAll(o.swarm); err != nil {
				t.Fatal(err)
			}
			if err := os.Rename(old, o.swarm); err != nil {
				t.Fatal(err)
			}
			write(t, o.path("swarm-state"), "active\n", 0o644)
			if removed {
				if err := os.Remove(o.path("state/recoveries/" + o.s.ID + "/hold")); err != nil {
					t.Fatal(err)
				}
			}
			o.lift()
			o.up()
			if r := o.recovery(); r.Held || r.Phase != state.RecoveryLifted {
				t.Errorf("it would not start after a reboot, or the recovery is not over: %+v", r)
			}
		})
	}
}

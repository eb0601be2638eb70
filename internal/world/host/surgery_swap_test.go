//go:build slow

package host

import (
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestSwap(t *testing.T) {
	for name, layout := range layouts {
		t.Run(name, func(t *testing.T) {
			o := newOperation(t)
			base := layout(o)
			link, _ := os.Readlink(o.swarm)
			o.stage()
			o.up() // staging needs no hold
			o.hold()
			o.stage()
			if r := o.recovery(); r.Staged != base+".new" || r.Aside != "" || r.Phase != state.RecoveryHeld {
				t.Errorf("%+v", r)
			}
			for range 2 {
				if got := o.swap(); got != base {
					t.Errorf("set aside in %s, want %s", got, base)
				}
				o.want("the swarm directory", o.swarm, preparedFiles...)
				o.want("the set-aside", base, oldFiles...)
				if r := o.recovery(); r.Phase != state.RecoverySwapped || !r.Held || r.Aside != base || r.Staged != "" {
					t.Errorf("%+v", r)
				}
				o.down()
			}
			if now, _ := os.Readlink(o.swarm); now != link {
				t.Errorf("the link leads to %q, it led to %q", now, link)
			}
			o.relabelled(strings.TrimSuffix(strings.TrimSuffix(base, ".requeen-r1"), "/"))
			o.stage() // nothing to stage any more
			o.lift()
			o.up()
			o.want("the swarm directory", o.swarm, preparedFiles...)
		})
	}
}

// TestARestoreStopsNoEngineWithoutASwarm: one that runs with an empty disk gets its new directory as it runs,
// and its containers go on. What is found to be in a swarm after all is stopped first.
func TestARestoreStopsNoEngineWithoutASwarm(t *testing.T) {
	for then, stopped := range map[string]bool{"inactive": false, "active": true, "": true} {
		t.Run("then it says "+then, func(t *testing.T) {
			o := newOperation(t)
			o.emptied()
			o.stage()
			write(t, o.path("swarm-state"), "inactive\n", 0o644)
			for range 2 {
				o.hold()
				o.up()
			}
			write(t, o.path("swarm-state"), then+"\n", 0o644)
			for range 2 {
				o.swap()
				o.want("the swarm directory", o.swarm, preparedFiles...)
				if r := o.recovery(); r.Phase != state.RecoverySwapped || !r.Held {
					t.Errorf("%+v", r)
				}
				o.runs(!stopped)
			}
			o.lift()
			o.up()
			if calls := read(t, o.path("calls")); strings.Contains(calls, "systemctl stop docker") != stopped {
				t.Errorf("the engine was stopped, or not:\n%s", calls)
			}
		})
	}
}

// cutInSwap leaves the host as it is where it went down while the prepared directory was put in place.
func (o *operation) cutInSwap(moved string) {
	o.t.Helper()
	o.stage()
	o.hold()
	status := o.path("state/recoveries/r1/status")
	write(o.t, status, read(o.t, status)+"swapping 1 \n", 0o600)
	if moved != "nothing" {
		o.must(os.Rename(o.swarm, o.swarm+".requeen-r1"))
	}
	if moved == "both" {
		o.must(os.Rename(o.swarm+".requeen-r1.new", o.swarm))
	}
}

// TestASwapThatWasCutIsEndedByOthers: the host went down while the prepared directory was put in place, and
// who goes on has nothing but what the host tells.
func TestASwapThatWasCutIsEndedByOthers(t *testing.T) {
	for _, moved := range []string{"nothing", "the old one", "both"} {
		t.Run(moved, func(t *testing.T) {
			o := newOperation(t)
			o.cutInSwap(moved)
			if r := o.recovery(); r.Phase != state.RecoverySwapping || !r.Held {
				t.Errorf("%+v", r)
			}
			seen := func() { o.s.CertificateSHA256 = o.look(o.path("docker")).Host.SwarmDir.CertificateSHA256 }
			seen()
			o.swap()
			o.want("the set-aside", o.swarm+".requeen-r1", oldFiles...)
			if r := o.recovery(); r.Phase != state.RecoverySwapped || r.Staged != "" {
				t.Errorf("%+v", r)
			}
			seen()
			o.lift()
			o.up()
			o.want("the swarm directory", o.swarm, preparedFiles...)
		})
	}
}

// TestAHostThatWasCutInItsSwapCanJoin: the others have made a cluster without it.
func TestAHostThatWasCutInItsSwapCanJoin(t *testing.T) {
	for _, moved := range []string{"nothing", "the old one", "both"} {
		t.Run(moved, func(t *testing.T) {
			o := newOperation(t)
			o.cutInSwap(moved)
			o.s.CertificateSHA256 = o.look(o.path("docker")).Host.SwarmDir.CertificateSHA256
			o.fence()
			o.lift()
			o.up()
		})
	}
}

// TestASwapWhoseDirectoriesAreGone: the data disk was replaced since, and the recovery prepares the host anew.
func TestASwapWhoseDirectoriesAreGone(t *testing.T) {
	o := newOperation(t)
	o.cutInSwap("the old one")
	o.must(os.RemoveAll(o.swarm + ".requeen-r1"))
	o.must(os.RemoveAll(o.swarm + ".requeen-r1.new"))
	o.s.CertificateSHA256 = ""
	o.stage()
	o.swap()
	o.want("the swarm directory", o.swarm, preparedFiles...)
}

func TestSwapOnAnEmptyHost(t *testing.T) {
	for _, dir := range []string{"no", "an empty"} {
		t.Run(dir+" directory", func(t *testing.T) {
			o := newOperation(t)
			o.emptied()
			if dir == "no" {
				o.must(os.RemoveAll(o.path("docker")))
			} else {
				o.must(os.Mkdir(o.swarm, 0o700))
			}
			o.hold()
			if aside := o.fence(); aside != "" {
				t.Errorf("nothing is set aside in %s", aside)
			}
			o.stage()
			for range 2 {
				if aside := o.swap(); aside != "" {
					t.Errorf("nothing is set aside in %s", aside)
				}
			}
			o.want("the swarm directory", o.swarm, preparedFiles...)
			o.lift()
		})
	}
}

// What a recovery has put in place and somebody has removed since is put there again.
func TestSwapOfWhatIsGoneSince(t *testing.T) {
	for name, layout := range layouts {
		for _, gone := range []string{"all", "raft", "certificates"} {
			if gone != "all" && name != "beside" {
				continue
			}
			t.Run(name+", without "+gone, func(t *testing.T) {
				o := newOperation(t)
				base := layout(o)
				o.hold()
				o.stage()
				o.swap()
				left, err := os.ReadDir(o.swarm)
				o.must(err)
				for _, f := range left {
					if f.Name() == gone || gone == "all" && !strings.HasPrefix(f.Name(), ".requeen-") {
						o.must(os.RemoveAll(o.swarm + "/" + f.Name()))
					}
				}
				o.s.CertificateSHA256 = o.look(o.path("docker")).Host.SwarmDir.CertificateSHA256
				o.stage()
				o.swap()
				o.want("the swarm directory", o.swarm, preparedFiles...)
				if r := o.recovery(); r.Phase != state.RecoverySwapped || !r.Held || r.Aside != base {
					t.Errorf("%+v", r)
				}
				o.lift()
			})
		}
	}
}

// A host on which the same recovery had fenced what it now replaces keeps all of
// both.
func TestSwapAfterFence(t *testing.T) {
	o := newOperation(t)
	base := o.fence()
	o.stage()
	o.swap()
	o.want("the swarm directory", o.swarm, preparedFiles...)
	o.want("the set-aside", base, append([]string{"certificates.1/swarm-node.crt", "certificates.1/swarm-node.key",
		"certificates.1/swarm-root-ca.crt"}, oldFiles...)...)
}

//go:build slow

package host

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// leftOf is everything that a recovery has on the host, its hold and its directories.
func (o *operation) leftOf() []string {
	var left []string
	for _, pattern := range []string{o.path("state/recoveries/*"), o.path("state/recoveries/.new.*"), o.swarm + ".requeen-*", o.swarm + "/.requeen-*", o.path("systemd/*/50-requeen-hold.conf")} {
		list, _ := filepath.Glob(pattern)
		left = append(left, list...)
	}
	return left
}

// TestGiveUp: however far a recovery has come that has replaced nothing, the host is as it
// was before, and its engine runs.
func TestGiveUp(t *testing.T) {
	ctx := context.Background()
	for name, come := range map[string]func(*operation){
		"not begun":       func(*operation) {},
		"staged":          func(o *operation) { o.stage() },
		"held":            func(o *operation) { o.hold() },
		"staged and held": func(o *operation) { o.stage(); o.hold() },
		"inside":          func(o *operation) { o.mounted(); o.stage(); o.hold() },
		"an upload that was cut": func(o *operation) {
			_ = o.host.Stage(ctx, o.s, 1, bytes.NewReader(prepared(t)[:2000]))
		},
		"the engine does not start at first": func(o *operation) {
			o.hold()
			write(o.t, o.path("start-fails"), "xxx", 0o644)
			if err := o.host.GiveUp(ctx, o.s); err == nil {
				o.t.Error("nobody said that the engine does not start")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOperation(t)
			come(o)
			for range 2 {
				o.must(o.host.GiveUp(ctx, o.s))
				o.up()
				o.want("the swarm directory", o.swarm, oldFiles...)
				if left := o.leftOf(); len(left) > 0 {
					t.Errorf("left: %q", left)
				}
			}
		})
	}
}

// TestGiveUpRefusesWhatWasReplaced: what is in the place is not what was there before.
func TestGiveUpRefusesWhatWasReplaced(t *testing.T) {
	for name, come := range map[string]func(*operation){
		"fenced":  func(o *operation) { o.fence() },
		"swapped": func(o *operation) { o.stage(); o.hold(); o.swap() },
		"certificates aside": func(o *operation) {
			o.hold()
			o.must(o.host.SetCertificatesAside(context.Background(), o.s))
			o.s.CertificateSHA256 = ""
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := newOperation(t)
			come(o)
			before := files(t, o.path("docker"))
			if err := o.host.GiveUp(context.Background(), o.s); !errors.Is(err, ErrGuard) || !strings.Contains(err.Error(), "set state aside") {
				t.Errorf("got %v", err)
			}
			o.down()
			o.want("the data root", o.path("docker"), before...)
		})
	}
}

// TestARefusedRecoveryLeavesNothing: for want of room, before the upload and in the middle
// of it, also where an earlier try had come further.
func TestARefusedRecoveryLeavesNothing(t *testing.T) {
	full := map[string]func(*operation){
		"little room": func(o *operation) {
			write(o.t, o.path("bin/df"), "#!/bin/sh\necho 1000 3 3\n", 0o755)
		},
		"the disk fills up": func(o *operation) {
			write(o.t, o.path("bin/tar"), "#!/bin/sh\ncat >/dev/null\necho 'tar: x: Cannot write: No space left on device' >&2\nexit 2\n", 0o755)
		},
	}
	for name, fill := range full {
		for _, again := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, staged before %v", name, again), func(t *testing.T) {
				o := newOperation(t)
				if again {
					o.stage()
				}
				fill(o)
				if err := o.host.Stage(context.Background(), o.s, 1, bytes.NewReader(prepared(t))); !errors.Is(err, ErrNoRoom) {
					t.Errorf("got %v", err)
				}
				if left := o.leftOf(); len(left) > 0 {
					t.Errorf("left: %q", left)
				}
			})
		}
	}
}

// TestTheNextRecoveryClearsUp what an earlier one of the same cluster has prepared and
// never used, and nothing else.
func TestTheNextRecoveryClearsUp(t *testing.T) {
	o := newOperation(t)
	o.stage()
	o.s.Cluster = "test"
	o.s.ID = "r2"
	o.stage()
	o.s.Cluster, o.s.ID = "prod", "r3"
	o.stage()
	if exists(o.swarm+".requeen-r1.new") || exists(o.path("state/recoveries/r1")) {
		t.Error("the first is left")
	}
	if !exists(o.swarm+".requeen-r2.new") || !exists(o.path("state/recoveries/r2")) {
		t.Error("what another cluster prepared is gone")
	}
	o.hold()
	o.swap()
	o.lift()
	o.s.ID, o.s.CertificateSHA256 = "r4", fmt.Sprintf("%x", sha256.Sum256([]byte(read(t, o.swarm+"/certificates/swarm-node.crt"))))
	o.hold()
	if !exists(o.path("state/recoveries/r3")) || !exists(o.swarm+".requeen-r3") {
		t.Error("what a recovery set aside is gone")
	}
}

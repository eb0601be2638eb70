//go:build slow

package host

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
)

// withRestic gives a fake host a restic that prints a version, or none for "".
func (f *fakeHost) withRestic(version string) {
	f.host.Env = append(f.host.Env, "restic_name=its-restic")
	if version != "" {
		write(f.t, f.path("bin/its-restic"), "#!/bin/sh\necho restic "+version+" compiled with go1.19.8 on linux/arm64\n", 0o755)
	}
}

func TestAHostKeepsItsOwnRestic(t *testing.T) {
	f := newFakeHost(t)
	f.withRestic("0.19.0")
	if path, err := f.host.EnsureRestic(t.Context()); err != nil || path != f.path("bin/its-restic") {
		t.Errorf("got %q, %v", path, err)
	}
	facts, err := f.host.Probe(t.Context(), ProbeOptions{DataRoot: f.path("docker")})
	if want := (state.Restic{Version: "0.19.0", System: "linux/arm64"}); err != nil || facts.Host.Restic != want {
		t.Errorf("the probe saw %+v, %v", facts.Host.Restic, err)
	}
}

func TestAHostWithAnOldResticGetsOurs(t *testing.T) {
	f := newFakeHost(t)
	f.withRestic("0.12.1")
	path, err := f.host.EnsureRestic(t.Context())
	if err != nil || !strings.HasPrefix(path, f.path("state/restic-")) {
		t.Fatalf("got %q, %v", path, err)
	}
	out, err := exec.CommandContext(t.Context(), path, "version").Output()
	if got := state.ParseResticVersion(string(out)); err != nil || got != f.host.pool.LocalRestic() {
		t.Errorf("the copy says %q, %v", out, err)
	}
}

func TestAHostThatCanHaveNoRestic(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(f *fakeHost) localRestic
		want    string
	}{
		"none here": {func(f *fakeHost) localRestic { return findLocalRestic(f.path("nothing")) }, "RQ_RESTIC="},
		"a script here": {func(f *fakeHost) localRestic {
			write(f.t, f.path("wrapper"), "#!/bin/sh\nexec restic \"$@\"\n", 0o755)
			return findLocalRestic(f.path("wrapper"))
		}, "or later on m1. "},
		"another architecture": {func(f *fakeHost) localRestic {
			write(f.t, f.path("bin/uname"), "#!/bin/sh\necho Linux mips\n", 0o755)
			return findLocalRestic("")
		}, "linux/mips"},
		"one that fails there": {func(*fakeHost) localRestic {
			return localRestic{Restic: findLocalRestic("").Restic, binary: &helperFile{path: "/bin/false"}}
		}, "does not run on the host"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeHost(t)
			f.withRestic("")
			f.host.pool.localRestic = sync.OnceValue(func() localRestic { return c.prepare(f) })
			f.host.pool.localRestic()
			_, err := f.host.EnsureRestic(t.Context())
			var d diag.Diagnostic
			if !errors.As(err, &d) || d.Code != diag.ResticMissing || !strings.Contains(d.Detail+d.Remedy, c.want) {
				t.Errorf("got %v, want %s with %q", err, diag.ResticMissing, c.want)
			}
			if left, _ := os.ReadDir(f.path("state")); len(left) > 0 {
				t.Errorf("left on the host: %v", left)
			}
		})
	}
}

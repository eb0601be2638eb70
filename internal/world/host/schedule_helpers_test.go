//go:build slow

package host

import (
	"debug/elf"
	"errors"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

func TestHelpersAreCarriedWithoutBeingRun(t *testing.T) {
	f := newFakeSSH(t)
	arm := tinyProgram(t, elf.EM_AARCH64, "v1.2.0")
	write(t, f.Path("here/bin/requeen-linux-arm64"), arm, 0o755)
	small := tinyCommand(t, elf.EM_AARCH64, "v1.2.0", "requeen-host")
	write(t, f.Path("here/bin/requeen-host-linux-arm64"), small, 0o755)
	if err := os.Symlink(itself.path, f.Path("here/bin/requeen")); err != nil {
		t.Fatal(err)
	}
	h := f.host(t, ssh.Target{}, Options{})
	h.pool.helpers = installedIn(f.Path("here"), "")
	h.pool.helpers.hostProgramDigests = []string{digestOf(small)}
	list, err := h.UploadHelpersForPlatforms(t.Context(), []string{"linux/arm64"})
	if err != nil {
		t.Fatal(err)
	}
	carried := map[string]string{}
	for line := range strings.Lines(string(list)) {
		name, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		carried[name] = read(t, path)
	}
	if !maps.Equal(carried, map[string]string{"requeen-linux-arm64": arm, "requeen-host-linux-arm64": small}) {
		t.Errorf("carried %q", list)
	}
	if _, err := h.UploadHelpersForPlatforms(t.Context(), []string{"linux/riscv64"}); !errors.As(err, new(*HelperError)) {
		t.Errorf("one that is not there: %v", err)
	}
}

func TestAHelperThatIsThereTakesOneCommand(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, ssh.Target{}, Options{})
	if _, err := h.EnsureHelper(t.Context()); err != nil {
		t.Fatal(err)
	}
	counter := f.Path("uname calls")
	write(t, f.Path("bin/uname"), "#!/bin/sh\necho >>'"+counter+"'\nexec /bin/uname \"$@\"\n", 0o755)
	h.helperPath = ""
	h.lastUploadProgressAt.Store(nil)
	if _, err := h.EnsureHelper(t.Context()); err != nil || !h.Took().IsZero() {
		t.Fatalf("%v, last upload at %v", err, h.Took())
	}
	if calls := strings.Count(read(t, counter), "\n"); calls != 1 {
		t.Errorf("%d commands have asked for the platform", calls)
	}
}

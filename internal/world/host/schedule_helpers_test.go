//go:build slow

package host

import (
	"debug/elf"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

func TestHelpersAreCarriedWithoutBeingRun(t *testing.T) {
	f := newFakeSSH(t)
	arm := tinyProgram(t, elf.EM_AARCH64, "v1.2.0")
	write(t, f.Path("here/bin/requeen-linux-arm64"), arm, 0o755)
	h := f.host(t, ssh.Target{}, Options{})
	h.pool.helpers = installedIn(f.Path("here"), "")
	list, err := h.UploadHelpersForPlatforms(t.Context(), []string{"linux/arm64"})
	if err != nil {
		t.Fatal(err)
	}
	name, path, _ := strings.Cut(strings.TrimSpace(string(list)), " ")
	if content, err := os.ReadFile(path); name != "requeen-linux-arm64" || string(content) != arm {
		t.Errorf("carried %q: %v", list, err)
	}
	if _, err := h.UploadHelpersForPlatforms(t.Context(), []string{"linux/riscv64"}); !errors.As(err, new(*HelperError)) {
		t.Errorf("one that is not there: %v", err)
	}
}

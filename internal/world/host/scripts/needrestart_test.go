package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestNeedrestartSparesTheUnits(t *testing.T) {
	dir := t.TempDir()
	for _, at := range []string{dir + "/absent", dir} {
		cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", GuardPrelude+`dir=$1; lock_host`, "sh", t.TempDir())
		cmd.Env = []string{"needrestart_dir=" + at}
		if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
			t.Fatalf("%v: %s", err, out)
		}
	}
	files, _ := filepath.Glob(dir + "/*")
	if len(files) != 1 || !strings.HasSuffix(files[0], ".conf") {
		t.Fatalf("files: %q", files)
	}
	if text, err := os.ReadFile(files[0]); err != nil || !strings.Contains(string(text), "qr(^requeen-)") {
		t.Errorf("%v: %s", err, text)
	}
	for name, script := range map[string]string{"drill": StartDrill, "drill of data": StartDataDrill, "sandbox": StartSandbox} {
		if !strings.Contains(script, "\nspare_units\n") {
			t.Errorf("the %s takes no lock, and does not spare its unit", name)
		}
	}
}

package scripts

import (
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// Units go where they can be written: a system made from an image has its own directory of them
// read-only. Who is not root finds /etc to be so.
func TestUnitDirectory(t *testing.T) {
	for at, want := range map[string]string{"/etc": "/etc.control", "/nonexistent": "/nonexistent"} {
		cmd := exec.Command("/bin/sh", "-c", JoinEmbeddedScripts("unit_directory")+`unit_directory; echo "$units"`)
		cmd.Dir, cmd.Env = "/", []string{"units_dir=" + at}
		if os.Getuid() == 0 {
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		}
		if out, err := cmd.Output(); strings.TrimSpace(string(out)) != want || err != nil {
			t.Errorf("%s: %q, %v", at, out, err)
		}
	}
}

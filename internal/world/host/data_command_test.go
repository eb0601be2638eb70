//go:build slow

package host

import (
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// TestACommandMayLeaveSomethingRunning: a database that the command after the data has started
// holds its output for as long as it lives, and writes on. sshd does not end the session before.
func TestACommandMayLeaveSomethingRunning(t *testing.T) {
	f := newFakeSSH(t)
	machine := t.TempDir() + "/machine-id"
	write(t, machine, "machine1\n", 0o644)
	write(t, f.Path("rc"), "export machine_file="+machine+"\n"+
		`{ sh -c "$1" 2>&1 1>&3 | cat >&2; } 3>&1; exit`+"\n", 0o644)
	for name, h := range map[string]*Host{"here": newFakeHost(t).host, "by ssh": f.host(t, ssh.Target{}, Options{})} {
		pid := t.TempDir() + "/pid"
		t.Cleanup(func() {
			text, _ := os.ReadFile(pid)
			if n, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
				_ = syscall.Kill(n, syscall.SIGKILL)
			}
		})
		g := Guard{Cluster: "prod", Token: 7, MachineID: "machine1"}
		began := time.Now()
		if err := h.RunCommand(t.Context(), g, []string{"sh", "-c", `{ sleep 3; echo a line of its log >&2; : >"$0.lives"; exec sleep 100; } & echo $! >"$0"`, pid}, 50); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if took := time.Since(began); took > 50*time.Second {
			t.Errorf("%s: it was waited for, %v", name, took)
		}
		eventually(t, name+": what was left running writes and lives", func() bool { _, err := os.Stat(pid + ".lives"); return err == nil })
		if err := h.RunCommand(t.Context(), g, []string{"sh", "-c", "echo no room >&2; exit 3"}, 50); err == nil || !strings.Contains(err.Error(), "it failed on m1: no room") {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

//go:build slow

package host

import (
	"bufio"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
)

// TestADrillEndsWithoutWhoeverWantedIt: the line to its host is lost, which the host's sshd may not notice for hours.
// What the drill has in memory, or in clear on the disk, goes all the same, and the next one is not refused for it.
func TestADrillEndsWithoutWhoeverWantedIt(t *testing.T) {
	f, _ := drillHost(t)
	write(t, f.path("bin/mount"), "#!/bin/sh\n", 0o755)
	write(t, f.path("bin/dockerd"), "#!/bin/sh\nexec sleep 90\n", 0o755)
	write(t, f.path("from/swarm/raft/log"), "entries", 0o600)
	archive, err := exec.Command("tar", "-C", f.path("from"), "-cf", "-", "swarm").Output()
	if err != nil {
		t.Fatal(err)
	}
	size := strconv.Itoa(len(archive))
	piece := size + "\n" + string(archive)
	for name, c := range map[string]struct {
		unit string
		args []string
		sent []byte
		says string // before the line is lost
	}{
		"an engine runs":          {scripts.DrillUnitScript, []string{f.path("bin/dockerd"), size}, archive, "up"},
		"an engine's state comes": {scripts.DrillUnitScript, []string{f.path("bin/dockerd"), size}, archive[:700], ""},
		"data are judged":         {scripts.DataDrillUnitScript, []string{"100", "sleep", "90"}, []byte(piece + "0\nwhole\n"), "unpacked"},
		"data come":               {scripts.DataDrillUnitScript, []string{"100", "sleep", "90"}, []byte(piece[:700]), ""},
		"no further piece comes":  {scripts.DataDrillUnitScript, []string{"100", "sleep", "90"}, []byte(piece), ""},
		"data were not whole yet": {scripts.DataDrillUnitScript, []string{"100", "sleep", "90"}, []byte(piece + "0\n"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			at, err := os.MkdirTemp("", "rq") // t.TempDir can be too long for a socket
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = os.RemoveAll(at) })
			listener, err := net.Listen("unix", filepath.Join(at, "engine.sock"))
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()
			cmd := exec.Command("/bin/sh", append([]string{"-c", c.unit, "requeen"}, c.args...)...)
			cmd.Env = append(append(cmd.Environ(), f.host.Env...), "drill_run="+at, "drill_scratch="+at, "drill_silence=5", "drill_stall=5")
			cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
			stdin, err := cmd.StdinPipe() // which stays open
			if err != nil {
				t.Fatal(err)
			}
			said, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			end := func() { _ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // as systemd does with what is left of a unit
			defer end()
			late := time.AfterFunc(time.Minute, func() {
				t.Error("it waits on")
				end()
			})
			defer late.Stop()
			if _, err := stdin.Write(c.sent); err != nil {
				t.Fatal(err)
			}
			if c.says != "" {
				if line, err := bufio.NewReader(said).ReadString('\n'); err != nil || line != c.says+"\n" {
					t.Errorf("it says %q, %v", line, err)
				}
			}
			_, _ = cmd.Process.Wait()
		})
	}
}

// TestADrillReadsItsArchiveInAnyLanguage: systemd gives each unit the host's own, in which dd may begin with a word.
func TestADrillReadsItsArchiveInAnyLanguage(t *testing.T) {
	f, _ := drillHost(t)
	dd, err := exec.LookPath("dd")
	if err != nil {
		t.Fatal(err)
	}
	write(t, f.path("bin/dd"), "#!/bin/sh\n[ \"$LC_ALL\" != C ] || exec "+dd+" \"$@\"\n"+dd+" \"$@\" 2>/dev/null\necho '输入了 1+0 块记录' >&2\n", 0o755)
	cmd := exec.Command("/bin/sh", "-c", scripts.JoinEmbeddedScripts("drill_apart")+`arriving 70000`)
	cmd.Env = append(append(cmd.Environ(), f.host.Env...), "LC_ALL=", "LANG=zh_CN.UTF-8")
	archive := strings.Repeat("entries", 10000)
	cmd.Stdin = strings.NewReader(archive)
	if came, err := cmd.Output(); err != nil || string(came) != archive {
		t.Errorf("%d of %d bytes came: %v", len(came), len(archive), err)
	}
}

//go:build lab && torture

package scenario

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// armHost makes a node say that it is an arm64 machine. Its kernel gets no handler for such programs: chmod, which
// requeen calls on a program that has arrived whole, leaves a script in its place that runs it through qemu.
const armHost = `mkdir -p /usr/local/bin && cd /usr/local/bin
cat >uname <<'end'
#!/bin/sh
/bin/uname "$@" | sed s/x86_64/aarch64/
end
cat >chmod <<'end'
#!/bin/sh
case $2 in */.helper.*)
	mv "$2" /var/lib/docker/arrived
	/bin/chmod 700 /var/lib/docker/arrived
	printf '#!/bin/sh\necho "$2" >>/run/emulated\nexec /var/lib/docker/qemu /var/lib/docker/arrived "$@"\n' >"$2" ;;
esac
exec /bin/chmod "$@"
end
/bin/chmod 755 uname chmod`

// TestArchitectures has an amd64 machine work with arm64 hosts, and an arm64 machine with amd64 hosts.
func TestArchitectures(t *testing.T) {
	qemu := findQemu(t)
	arm := filepath.Join(t.TempDir(), "requeen-linux-arm64")
	build := exec.Command("go", "build", "-ldflags", "-s -w", "-o", arm, "github.com/requeen/requeen/cmd/requeen")
	build.Env = append(os.Environ(), "CGO_ENABLED=0", "GOARCH=arm64")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	content, err := os.ReadFile(arm)
	must(t, err)
	sum := fmt.Sprintf("%x  -", sha256.Sum256(content))
	s := newSwarm(t, lab.Options{Name: "arch", Suite: "bookworm", Managers: 1, Workers: 1, Autolock: true})

	s.backUpFromArm(qemu, arm)

	copyProgram(t, qemu, s.lab.Disk("m1", "qemu"))
	s.on("m1", armHost)
	beside := filepath.Join(filepath.Dir(program), "requeen-linux-arm64")
	if out := strings.Join(strings.Fields(s.run("plan", "-backup").both()), " "); !strings.Contains(out, "RQ211") || !strings.Contains(out, beside) {
		t.Errorf("the plan does not name %s", beside)
	}
	copyProgram(t, arm, beside)
	t.Cleanup(func() { _ = os.Remove(beside) })
	s.does("apply", "-backup", "-auto-approve")
	if got := s.on("m1", "sha256sum </var/lib/docker/arrived; grep -x unlock /run/emulated; docker info -f '{{.Swarm.LocalNodeState}}'"); got != sum+"\nunlock\nactive" {
		t.Errorf("the arm64 program has not unlocked the manager:\n%s", got)
	}
	s.on("m1", "rm /usr/local/bin/uname /usr/local/bin/chmod")

	must(t, os.CopyFS(s.lab.Disk("m1", "repository"), os.DirFS(s.repository())))
	must(t, os.RemoveAll(s.repository()))
	s.sharedRepository("m1")
	s.edit(`backup "state" {`+"\n", `backup "state" {`+"\n  schedule {\n    at = \"03:10\"\n    on = \"m1\"\n  }\n")
	s.does("apply", "-auto-approve")
	s.on("w1", armHost)
	s.does("apply", "-auto-approve")
	if got := s.on("m1", "cat /var/lib/requeen/schedules/*/files/requeen-linux-arm64 | sha256sum"); got != sum {
		t.Errorf("the schedule has not taken the worker's program along: %s", got)
	}
	s.does("plan", "-detailed-exitcode")
}

// backUpFromArm makes a backup with the arm64 program, which reads the raft log itself and sends the amd64 one.
// It starts its own file again to guard the plaintext. So ssh, which it calls before, puts a script there.
func (s *swarm) backUpFromArm(qemu, arm string) {
	s.t.Helper()
	prefix := s.t.TempDir()
	installed := filepath.Join(prefix, "bin", "requeen")
	copyProgram(s.t, arm, installed)
	copyProgram(s.t, program, filepath.Join(prefix, "lib", "requeen", "requeen-linux-amd64"))
	ssh, err := exec.LookPath("ssh")
	must(s.t, err)
	for name, script := range map[string]string{
		"emulated": fmt.Sprintf(`exec %q %q "$@"`, qemu, arm),
		"bin/ssh":  fmt.Sprintf("mv %q %q 2>/dev/null\nexec %q \"$@\"", filepath.Join(prefix, "emulated"), installed, ssh),
	} {
		must(s.t, os.WriteFile(filepath.Join(prefix, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755))
	}
	cmd := exec.CommandContext(s.ctx, qemu, installed, "apply", "-auto-approve")
	cmd.Dir, cmd.Env = s.dir, append(s.env[:len(s.env):len(s.env)], "PATH="+filepath.Dir(installed)+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	s.t.Logf("$ requeen apply   # on arm64\n%s", out)
	must(s.t, err)
	s.does("backup", "verify", "latest")
}

func findQemu(t *testing.T) string {
	t.Helper()
	path, err := exec.LookPath("qemu-aarch64-static")
	if err != nil {
		t.Fatal("This test needs qemu. Install it: apt-get install --no-install-recommends qemu-user-static")
	}
	return path
}

func copyProgram(t *testing.T, from, to string) {
	t.Helper()
	if out, err := exec.Command("install", "-D", from, to).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

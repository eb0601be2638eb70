//go:build lab && torture

package scenario

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestPackage installs the Debian package on a manager that has nothing of requeen, writes the swarm down there, and backs it up.
func TestPackage(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "pkg", Suite: "bookworm", Managers: 1})
	clone, here := filepath.Join(t.TempDir(), "clone"), s.lab.Disk("m1", "package")
	for _, command := range [][]string{
		{"git", "clone", "-q", "../../..", clone},
		{"make", "-C", clone, "package", "TARGETS=linux/" + runtime.GOARCH},
		{"sh", "-c", `mkdir -p "$1" && cp "$0"/dist/*.deb "$1/requeen.deb"`, clone, here},
	} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", strings.Join(command, " "), err, out)
		}
	}
	// The same commit gives the same bytes, so the list of what is inside tells the commit's time and not that of the build.
	if out, err := exec.Command("sh", "-c", `cd "$0" && grep -q "\"timestamp\": \"$(TZ=UTC git log -1 --date=format-local:%FT%TZ --format=%cd)\"" dist/*.cdx.json`, clone).CombinedOutput(); err != nil {
		t.Errorf("what is inside is told with another time than the commit's: %v\n%s", err, out)
	}
	s.on("m1", "dpkg -i /var/lib/docker/package/requeen.deb")
	for _, file := range []string{"man1/requeen-apply.1.gz", "bash-completion/completions/requeen"} {
		if out := s.on("m1", "dpkg -L requeen"); !strings.Contains(out, file) {
			t.Errorf("the package has no %s:\n%s", file, out)
		}
	}
	other := map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	if out := s.on("m1", "find /usr/lib/requeen -type f -perm 755 -printf '%f\\n' | sort | xargs"); out !=
		"requeen-host-linux-amd64 requeen-host-linux-arm64 requeen-linux-"+other {
		t.Errorf("the package's programs for other hosts are %q", out)
	}
	if out, err := exec.Command("sh", "-c", `tar -tzf "$0"/dist/*.tar.gz | grep -E '/requeen((-host)?-linux-.*)?$'`, clone).Output(); err != nil ||
		len(strings.Fields(string(out))) != 4 || !strings.Contains(string(out), "/requeen-linux-"+other) {
		t.Errorf("the archive's programs are %q: %v", out, err)
	}
	if out := s.on("m1", "dpkg-query -W -f '${Recommends}' requeen"); !strings.Contains(out, "ca-certificates") {
		t.Errorf("the package recommends %q: no repository on the internet is trusted without certificates", out)
	}
	if out := s.on("m1", "find /usr/bin/requeen -size -80000000c"); out == "" {
		t.Error("the program takes 80 MB or more: go tool nm -size -sort size tells what by")
	}
	s.on("m1", "mkdir /root/swarm && cd /root/swarm && requeen keygen -out key && "+
		`requeen init -from local -identity key -recipient "$(grep -o 'age1[0-9a-z]*' key | head -n 1)" -repository file:///backups`)
	s.on("m1", "cd /root/swarm && requeen apply -auto-approve && requeen plan -detailed-exitcode")
	s.on("m1", "dpkg --purge requeen && ! command -v requeen")
}

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// packagers stand in for what builds and packs a release. nfpm writes the version of a pre-release with a ~.
var packagers = map[string]string{
	"git": `if [ "$1" = tag ]; then printf '%s\n' $GIT_TAGS; else echo 1; fi`,
	"go": `case $1 in
env) echo amd64 ;;
install) cp "${0%/*}/$(basename "${2%@*}")" "$GOBIN" ;;
build)
	echo "$*" >built-with
	while [ "$1" != -o ]; do shift; done
	mkdir -p "${2%/*}" && cp "${0%/*}/requeen" "$2" ;;
esac`,
	"requeen": `[ "$1" != man ] || echo page >"$3/requeen.1"`,
	"cyclonedx-gomod": `while [ "$1" != -output ]; do shift; done
echo '{}' >"$2"`,
	"nfpm": `echo "$ARCH" >"dist/requeen_0.1.0~rc.1_$ARCH.$5"`,
}

// buildPackages runs the packaging script with packagers in a new directory, and returns that.
func buildPackages(t *testing.T, version, gitTags string) string {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{
		"LICENSE": "license", "README.md": "readme",
		"CHANGELOG.md": "# Changelog\n\n## 0.3.0\n\n### Upgrade steps\n\n## 0.2.0\n",
	}
	for _, name := range []string{"internal/packaging/build.sh", "internal/packaging/host-programs.sh"} {
		script, err := os.ReadFile(filepath.Join(repositoryRoot, name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(script)
	}
	for name, text := range packagers {
		files["bin/"+name] = "#!/bin/sh\n" + text + "\n"
	}
	for name, text := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "internal/packaging/build.sh"), "tags", "flags")
	cmd.Env = append(os.Environ(), "PATH="+filepath.Join(dir, "bin")+":"+os.Getenv("PATH"), "TARGETS=linux/amd64",
		"VERSION="+version, "GIT_TAGS="+gitTags, "GO=go")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

func TestVersionOfPackages(t *testing.T) {
	for _, c := range []struct{ version, gitTags, want string }{
		{"", "", "0.3.0"},
		{"", "v0.3.0-rc.1", "0.3.0-rc.1"},
		{"", "v0.2.1 v0.2.1-rc.1", "0.2.1"},
		{"1.0.0", "v0.3.0", "1.0.0"},
	} {
		dir := buildPackages(t, c.version, c.gitTags)
		arguments, err := os.ReadFile(filepath.Join(dir, "built-with"))
		if err != nil || !strings.Contains(string(arguments), "-X main.version="+c.want+" ") {
			t.Errorf("%+v: go %s: %v", c, arguments, err)
		}
		if _, err := os.Stat(filepath.Join(dir, "dist", "requeen_"+c.want+"_linux_amd64.tar.gz")); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// TestChecksumsNameTheFilesOfAPreRelease as they can be downloaded: GitHub makes a dot of each ~ in a name.
func TestChecksumsNameTheFilesOfAPreRelease(t *testing.T) {
	dir := buildPackages(t, "0.1.0-rc.1", "")
	sums, err := os.ReadFile(filepath.Join(dir, "dist", "SHA256SUMS"))
	if err != nil || strings.Contains(string(sums), "~") || !strings.Contains(string(sums), "  requeen_0.1.0.rc.1_amd64.deb\n") {
		t.Errorf("%v\n%s", err, sums)
	}
	check := exec.CommandContext(t.Context(), "sha256sum", "-c", "SHA256SUMS")
	check.Dir = filepath.Join(dir, "dist")
	if out, err := check.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestAReleaseHasTheHostProgramsThatItIsLinkedWith(t *testing.T) {
	dir := buildPackages(t, "1.0.0", "")
	arguments, err := os.ReadFile(filepath.Join(dir, "built-with"))
	if err != nil || !regexp.MustCompile(`linkedHostProgramDigests=\w{64},\w{64} `).Match(arguments) {
		t.Errorf("go %s: %v", arguments, err)
	}
	listing, err := exec.CommandContext(t.Context(), "tar", "-tzf", dir+"/dist/requeen_1.0.0_linux_amd64.tar.gz").Output()
	for _, name := range []string{"requeen-host-linux-amd64", "requeen-host-linux-arm64"} {
		if err != nil || !strings.Contains(string(listing), "/"+name+"\n") {
			t.Errorf("the archive lacks %s: %v\n%s", name, err, listing)
		}
	}
}

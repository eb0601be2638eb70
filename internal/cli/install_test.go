package cli

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestInstallPutsCompletionWhereShellsLook: fish reads nothing below /usr/local where XDG_DATA_DIRS is unset, as
// over ssh, and Debian's zsh no site-functions below /usr.
func TestInstallPutsCompletionWhereShellsLook(t *testing.T) {
	zsh := "/usr/share/zsh/site-functions/_requeen"
	if _, err := os.Stat("/etc/debian_version"); err == nil {
		zsh = "/usr/share/zsh/vendor-completions/_requeen"
	}
	help := newCompletionCommand(&app{}).Long
	for prefix, want := range map[string][]string{
		"/usr/local":   {"/usr/local/share/zsh/site-functions/_requeen", "/etc/fish/completions/requeen.fish"},
		"/usr":         {zsh, "/usr/share/fish/vendor_completions.d/requeen.fish"},
		"/home/.local": {"/home/.local/share/bash-completion/completions/requeen", "/home/.local/share/fish/vendor_completions.d/requeen.fish"},
	} {
		out, err := exec.CommandContext(t.Context(), "make", "-n", "-C", repositoryRoot, "install", "DESTDIR=/staged", "PREFIX="+prefix).CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		for _, file := range want {
			if !strings.Contains(string(out), " > /staged"+file+"\n") {
				t.Errorf("PREFIX=%s does not write %s:\n%s", prefix, file, out)
			}
			if prefix == "/usr/local" && !strings.Contains(help, " > "+file) {
				t.Errorf("the help of completion does not name %s, where every system's shell looks", file)
			}
		}
	}
}

// TestInstalledFilesCanBeRead by everybody, also where root's umask keeps new files to himself.
func TestInstalledFilesCanBeRead(t *testing.T) {
	dir := t.TempDir()
	for name, script := range map[string]string{
		"go":                       `case $* in "env GOOS") echo linux ;; "env GOARCH") echo amd64 ;; env*) echo go99.0 ;; esac`,
		"requeen-linux-arm64":      "",
		"requeen-host-linux-amd64": "",
		"requeen-host-linux-arm64": "",
		"requeen":                  "[ \"$1\" != man ] || { mkdir -p \"$3\" && echo page >\"$3/requeen.1\"; }",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	staged := filepath.Join(dir, "staged")
	out, err := exec.CommandContext(t.Context(), "sh", "-c", `umask 077; exec make -C "$0" install GO="$1/go" BIN="$1/requeen" DESTDIR="$1/staged"`, repositoryRoot, dir).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	others, _ := fs.Glob(os.DirFS(staged+"/usr/local/lib/requeen"), "*")
	if strings.Join(others, " ") != "requeen-host-linux-amd64 requeen-host-linux-arm64 requeen-linux-arm64" {
		t.Errorf("the programs for other hosts are %q", others)
	}
	files := 0
	err = filepath.WalkDir(filepath.Join(staged, "usr"), func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err == nil && info.Mode().Perm()&0o044 != 0o044 {
			t.Errorf("%s has the mode %v", path, info.Mode())
		}
		if !d.IsDir() {
			files++
		}
		return err
	})
	if err != nil || files < 4 {
		t.Errorf("%d files, %v\n%s", files, err, out)
	}
}

// TestReleaseHasNotes: the file of notes that the workflow gives to a release is there.
func TestReleaseHasNotes(t *testing.T) {
	workflow, err := os.ReadFile(filepath.Join(repositoryRoot, ".github", "workflows", "release.yml"))
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile(`gh release create .* --notes-file (\S+) `).FindSubmatch(workflow)
	if named == nil {
		t.Fatal("the workflow gives a release no notes")
	}
	if notes, err := os.ReadFile(filepath.Join(repositoryRoot, string(named[1]))); err != nil || len(notes) == 0 {
		t.Errorf("%s: %d bytes, %v", named[1], len(notes), err)
	}
}

// TestReleaseIsBuiltWithTheNewestPatch of Go: go.mod names the first of its line, which lacks every later mend of
// TLS and certificates.
func TestReleaseIsBuiltWithTheNewestPatch(t *testing.T) {
	workflow, err := os.ReadFile(filepath.Join(repositoryRoot, ".github", "workflows", "release.yml"))
	if err != nil {
		t.Fatal(err)
	}
	module, err := os.ReadFile(filepath.Join(repositoryRoot, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	line := regexp.MustCompile(`(?m)^go (\d+\.\d+)`).FindSubmatch(module)
	if line == nil || !strings.Contains(string(workflow), `go-version: "`+string(line[1])+`" `) {
		t.Errorf("the release is not built with the newest Go %s", line)
	}
}

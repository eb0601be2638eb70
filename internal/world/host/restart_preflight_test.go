package host

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/host/scripts"
)

func TestCommandCheck(t *testing.T) {
	dir := t.TempDir()
	for name, file := range map[string]struct {
		text string
		mode os.FileMode
	}{
		"good":  {"#! /bin/sh -e\ntouch ran\n", 0o755},
		"plain": {"touch ran\n", 0o644},
		"dos":   {"#!/bin/sh\r\n", 0o755},
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(file.text), file.mode); err != nil {
			t.Fatal(err)
		}
	}
	for command, problem := range map[string]string{
		"./good $(touch ran) 'it''s'":       "",
		"sh plain":                          "",
		"sh -c ./missing":                   "",
		"touch new && ./new":                "",
		"cd /opt; ./missing":                "",
		"no-such-program || ./good":         "",
		"PATH=/opt no-such-program":         "",
		"./install-$VERSION":                "",
		"A=$B no-such-program":              "",
		"retry () { true; }; retry":         "",
		"for i in 1; do true; done":         "",
		"(./missing)":                       "",
		"./missing":                         "./missing does not exist",
		"A=b ./missing -y || exit 1":        "./missing does not exist",
		"no-such-program; true":             "no-such-program is not found",
		"./plain && true":                   "./plain is not executable",
		"/bin/sh missing.sh":                "missing.sh does not exist",
		"A=b sh -e missing.sh":              "missing.sh does not exist",
		"sh -eu -o noglob -x -- missing.sh": "missing.sh does not exist",
		"A='b c' D=\"e\" sh missing.sh":     "missing.sh does not exist",
		"sh -e plain":                       "",
		"sh -eo noglob plain":               "",
		"sh -ec ./missing":                  "",
		"sh -e -c ./missing":                "",
		"sh -es missing":                    "",
		"./dos":                             "carriage return",
		"echo 'open":                        "can't parse",
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", CommandCheck(command))
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if (err != nil) != (problem != "") || !strings.Contains(string(out), problem) {
			t.Errorf("%s: %v, %q; want %q", command, err, out, problem)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "ran")); err == nil {
		t.Error("a check has run its command")
	}
}

func TestNeedsRestarting(t *testing.T) {
	for dnf, want := range map[string]struct{ isRequired, isUnknown bool }{
		"echo 'Reboot should not be necessary.'":                           {},
		"echo 'Reboot is required to fully utilize these updates.'; false": {isRequired: true},
		"echo 'No such command: needs-restarting.' >&2; false":             {isUnknown: true},
	} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "dnf() { "+dnf+"; }\n"+scripts.AskNeedsRestarting).Output()
		if err != nil {
			t.Fatal(err)
		}
		if isRequired, err := parseNeedsRestarting(string(out)); isRequired != want.isRequired || (err != nil) != want.isUnknown {
			t.Errorf("%s: %t, %v", dnf, isRequired, err)
		}
	}
}

package cmdline

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/cmdline/cmdlinetest"
)

func TestAShellPassesEveryValueOnUnchanged(t *testing.T) {
	for _, name := range append(cmdlinetest.Paths, `/srv/it's "a\b" *|#~`, "/srv/a; requeen plan -chdir=b -as-of=c") {
		r := ApplyRestore("2026-03-10 14:00", name, "b").Excluding(name).WithFiles(name, "c").OntoNode(name)
		want := []string{"-chdir=" + name, "apply", "-as-of=" + name, "-restore=2026-03-10 14:00", "-onto=" + name,
			"-only=" + name + ",b", "-exclude=" + name, "-files=" + name, "-files=c"}
		invocation := Invocation{Chdir: name, AsOf: name}
		whole := r.Command(invocation)
		for _, line := range []string{whole, invocation.WithGlobalFlags(r.String()), invocation.WithGlobalFlags(whole)} {
			if got := cmdlinetest.ShellWords(t, line); !slices.Equal(got, want) {
				t.Errorf("%s:\n got %q\nwant %q", line, got, want)
			}
		}
	}
}

func TestACommandGetsOnlyTheFlagsThatApplyToIt(t *testing.T) {
	for line, want := range map[string]string{
		"requeen apply -backup":                    "requeen -chdir=d apply -backup",
		"requeen backup run daily":                 "requeen -chdir=d backup run daily",
		"requeen backup files B volume.a":          "requeen -chdir=d backup files -as-of=T B volume.a",
		"requeen show a.plan":                      "requeen -chdir=d show a.plan",
		"docker start a && requeen status; rm b":   "docker start a && requeen -chdir=d status; rm b",
		"requeen -chdir=DIR backup list -as-of 3d": "",
		"requeen backup list '-as-of=1 d' --chdir": "",
		"requeen explain recovery":                 "",
		"docker exec requeen status":               "",
		"rm 'a; requeen status'":                   "",
	} {
		if got := (Invocation{Chdir: "d", AsOf: "T"}).WithGlobalFlags(line); got != want && (want != "" || got != line) {
			t.Errorf("%s: got %s", line, got)
		}
	}
}

func TestStoredPartsKeepRenamesAndLists(t *testing.T) {
	got := PlanRestore("B").WithStoredParts([]string{"-only=volume.a=b,volume.c", "-exclude=image.*", "-only=stack.d"})
	if want := "requeen plan -restore=B -only=volume.a=b,volume.c,stack.d -exclude='image.*'"; got.String() != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

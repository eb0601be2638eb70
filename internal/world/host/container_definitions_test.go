//go:build slow

package host

import (
	"os"
	"testing"
)

func TestAHostKeepsTheDefinitionsOfStoppedContainers(t *testing.T) {
	f := newFakeHost(t)
	const web, db = `{"Env":["A= \\n $x %s"]}` + "\n", `{"Name":"db"}` + "\n"
	if err := f.host.SaveContainerDefinitions(t.Context(), []string{"web", "db"}, web+db); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(f.path("state/stopped/web")); err != nil || info.Mode().Perm() != 0o600 {
		t.Error(info, err)
	}
	if err := f.host.DeleteContainerDefinitions(t.Context(), []string{"db"}); err != nil {
		t.Fatal(err)
	}
	if got, err := f.host.ReadContainerDefinitions(t.Context(), []string{"web", "db"}); got != web || err != nil {
		t.Errorf("it keeps %q: %v", got, err)
	}
	if err := f.host.DeleteContainerDefinitions(t.Context(), []string{"../format"}); err == nil {
		t.Error("a path passes for a name")
	}
}

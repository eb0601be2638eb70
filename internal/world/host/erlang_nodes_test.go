package host

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestErlangNodesAreKnownByTheirFolders(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a b*")
	for _, folder := range strings.Fields(`mnesia/rabbit@mq1/quorum mnesia/rabbit@mq1-plugins-expand mnesia/rabbit@localhost mnesia/emqx@10.0.0.2
		Mnesia.app@mq2 rabbit@mq3 alice@example.com volume/_data/mnesia/rabbit@deep`) {
		if err := os.MkdirAll(filepath.Join(dir, folder), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	later := time.Now().Add(time.Hour).Truncate(time.Second)
	if err := os.Chtimes(filepath.Join(dir, "mnesia/rabbit@mq1/quorum"), later, later); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "sh", "-c", findErlangNodeDirsScript, "sh", dir, dir+"/missing").Output()
	found := parseErlangNodes(string(out))
	isNamed := func(n ErlangNodeDir, name string) bool { return n.ErlangNodeName == name && n.SearchedDirectory == dir }
	if err != nil || !slices.EqualFunc(found, []string{"rabbit@mq1", "app@mq2", "rabbit@mq3"}, isNamed) || found[0].ChangedAtUnixSeconds != float64(later.Unix()) {
		t.Errorf("found %+v, %v", found, err)
	}
}

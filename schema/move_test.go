package schema

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
)

func TestViewsOfAMove(t *testing.T) {
	const text = `cluster "c" {}
node "old" {
  address = "10.0.0.1"
  role    = "manager"
}
node "new" {
  address  = "10.0.0.2"
  role     = "manager"
  replaces = ["old"]
}
recovery { restore_onto = "new" }
`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "a.rq.hcl"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	before, ds := Load(dir, Options{})
	if len(ds) > 0 {
		t.Fatal(ds)
	}
	for _, view := range []struct {
		cfg     *Config
		nodes   []string
		onto    string
		isWhole bool
	}{
		{before.DuringMove(), []string{"new", "old"}, "old", true},
		{before.AfterMove(), []string{"new"}, "new", false},
		{before, []string{"old"}, "old", true},
	} {
		nodes := lists.Map(view.cfg.Nodes, func(n Node) string { return n.Name })
		if !slices.Equal(nodes, view.nodes) || view.cfg.Recovery.RestoreOnto != view.onto || view.cfg.MovesWholeSwarm() != view.isWhole {
			t.Errorf("nodes %v, restored onto %s, whole %t; want %v, %s, %t", nodes, view.cfg.Recovery.RestoreOnto, view.cfg.MovesWholeSwarm(), view.nodes, view.onto, view.isWhole)
		}
	}
}

package operation

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/verdict"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

func TestChooseCluster(t *testing.T) {
	with := func(name, node string) StoredCluster {
		return StoredCluster{name, state.Backup{ID: "b", Nodes: []state.BackupNode{{Name: node}}}}
	}
	for title, c := range map[string]struct {
		other StoredCluster
		want  string
	}{
		"other nodes":    {with("blog", "vps2"), "shop"},
		"the same nodes": {with("blog", "vps1"), ""},
		"unreadable":     {StoredCluster{Name: "blog"}, ""},
	} {
		name, err := chooseCluster([]StoredCluster{c.other, with("shop", "vps1")}, []schema.NewHost{{Node: "vps1"}})
		if name != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: %q, %v", title, name, err)
		}
	}
}

func TestNamesakesShareNoRun(t *testing.T) {
	s := openSession(t, io.Discard, &schema.Config{Cluster: schema.Cluster{Name: "swarm"}})
	raw, digest, err := planfile.Encode(&plan.Plan{FormatVersion: plan.FormatVersion, Cluster: "swarm", SwarmID: "own", Fingerprint: plan.Fingerprint{SwarmID: "replaced"}})
	if err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(s.journal, "swarm", digest, raw, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	if err := j.Append(journal.Record{Type: journal.Begin}); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]int{"own": 1, "replaced": 1, "": 1, "other": 0} {
		s.cfg.Cluster.ID = id
		if runs, err := s.cutRuns(); err != nil || len(runs) != want {
			t.Errorf("the swarm %q has %d runs: %v", id, len(runs), err)
		}
	}
}

func TestNamesakesShareNoHistory(t *testing.T) {
	s := openSession(t, io.Discard, &schema.Config{Cluster: schema.Cluster{Name: "swarm"}})
	for _, id := range []string{"", "first", "second", "", "first", "second"} {
		s.cfg.Cluster.ID = id
		s.writeHistory(verdict.Night{Cluster: "swarm", Block: "state"}, verdict.History{})
	}
	for file, want := range map[string]string{"notified:swarm:state.json": "first", "notified:swarm:state:second.json": "second"} {
		if text, err := os.ReadFile(filepath.Join(s.journal, file)); !strings.Contains(string(text), want) {
			t.Errorf("%s holds %s: %v", file, text, err)
		}
	}
}

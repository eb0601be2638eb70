package backup

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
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
		name, err := onlyClusterMatchingHosts([]StoredCluster{c.other, with("shop", "vps1")}, []schema.NewHost{{Node: "vps1"}})
		if name != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: %q, %v", title, name, err)
		}
	}
}

func TestNoBackupIsChosenAmongSeveralSwarms(t *testing.T) {
	repo, _ := putInto(t, "file://"+t.TempDir(), "20260301T031000Z-0a1b2c", "")
	if err := checkOneSwarmPerClusterName(t.Context(), repo); err != nil {
		t.Errorf("with one swarm: %v", err)
	}
	const other = "20260302T031000Z-0a1b2c"
	w, err := repo.Create(t.Context(), other)
	if err == nil {
		_, err = w.Put(t.Context(), "config.tar", bytes.NewReader(make([]byte, 1024)), nil)
	}
	if err == nil {
		err = w.Commit(t.Context(), state.Backup{Kind: state.KindRegular, SwarmID: "second", TakenAt: state.Backup{ID: other}.Taken(), UploadedAt: time.Now()})
	}
	if err != nil {
		t.Fatal(err)
	}
	var d diag.Diagnostic
	if err := checkOneSwarmPerClusterName(t.Context(), repo); !errors.As(err, &d) || !strings.Contains(d.Detail, other) || !strings.Contains(d.Detail, "20260301T031000Z") {
		t.Errorf("with two swarms: %v", err)
	}
}

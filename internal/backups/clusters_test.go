package backups

import (
	"testing"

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
		name, err := chooseCluster([]StoredCluster{c.other, with("shop", "vps1")}, []schema.NewHost{{Node: "vps1"}})
		if name != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s: %q, %v", title, name, err)
		}
	}
}

package applications

import (
	"fmt"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// runOnShare adds a service that mounts a path of the share at /nas. Paths have to be added in sorted order.
func (s *stack) runOnShare(name, dir, node string) *state.Application {
	a, storage := s.run(name, state.MountBind, dir, node), s.on(node)
	p := &storage.Paths[len(storage.Paths)-1]
	p.Mount, p.Server = "/nas", "nfs4 nas:/x /"
	if name == "db" {
		storage.Containers[len(storage.Containers)-1].ID = name
		storage.Databases = []state.LocalDatabase{{Kind: state.PostgreSQL, Container: name, Paths: []string{dir}}}
	}
	return a
}

func TestSourcesInsideAnotherMountOnAShare(t *testing.T) {
	const outer = "/nas on a for [tool], 0 databases, without "
	for name, c := range map[string]struct {
		add  func(*stack)
		want []string
	}{
		"a database on another node": {func(s *stack) { s.runOnShare("db", "/nas/db", "b") },
			[]string{outer + "[/db]", "/nas/db on b for [db], 1 databases, without []"}},
		"a database on the same node": {func(s *stack) { s.runOnShare("db", "/nas/db", "a") },
			[]string{outer + "[/db]", "/nas/db on a for [db], 1 databases, without []"}},
		"a database with the same mount": {func(s *stack) { s.runOnShare("db", "/nas", "b") },
			[]string{"/nas on b for [db tool], 1 databases, without []"}},
		"a reader": {func(s *stack) { s.runOnShare("web", "/nas/site", "b").Mounts[0].ReadOnly = true },
			[]string{"/nas on a for [tool web], 0 databases, without []"}},
		"a part of a database": {func(s *stack) {
			s.runOnShare("db", "/nas/db", "b")
			s.runOnShare("shipper", "/nas/db/pg_wal", "a")
		}, []string{outer + "[/db]", "/nas/db on b for [db shipper], 1 databases, without []"}},
		"a node that is down": {func(s *stack) {
			s.runOnShare("db", "/nas/db", "b")
			s.Nodes[1].Host.Storage = nil
			s.PreviouslyDiscoveredSources = []state.BackupData{{Kind: state.DataDirectory, Name: "/nas/db", Node: "b", Found: true, Shared: true,
				Layout: &state.Layout{Real: "/nas/db", Outer: "/nas"}}}
		}, []string{outer + "[/db]", "/nas/db on b for [db], 0 databases, without []"}},
	} {
		s := newStack()
		s.runOnShare("tool", "/nas", "a")
		c.add(s)
		var got []string
		for _, d := range DiscoverSources(s.DiscoveryInput).SourcesIncludedBy(schema.Backup{Applications: &schema.Applications{Images: schema.ImagesNone}}) {
			got = append(got, fmt.Sprintf("%s on %s for %v, %d databases, without %v", d.Name, d.ReadFromNodeName, d.Services, len(d.Databases), d.ExcludeFilePatterns))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestACopyThatIsLeftBehindIncludesNoLiveData(t *testing.T) {
	list := mergeNestedSources([]Source{
		{Kind: state.DataDirectory, Name: "/srv@a", VolumePathOrImageReference: "/srv", ReadFromNodeName: "a", IsOutdatedCopyOnOtherNode: true},
		{Kind: state.DataDirectory, Name: "/srv/db", VolumePathOrImageReference: "/srv/db", ReadFromNodeName: "a"},
	})
	if len(list) != 2 {
		t.Errorf("the sources are %+v", list)
	}
}

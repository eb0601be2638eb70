package restoring

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

func TestAnApplicationWaitsOnlyForItsOwnData(t *testing.T) {
	mounts := func(kind, source string) []state.DataMount { return []state.DataMount{{Type: kind, Source: source}} }
	s := Standing{
		Services: []state.Application{
			{Name: "blog", Mounts: mounts(state.MountVolume, "posts")},
			{Name: "media_db", Stack: "media", Mounts: mounts(state.MountVolume, "index")},
			{Name: "media_web", Stack: "media", Mounts: mounts(state.MountBind, "/srv/films")},
			{Name: "linked", Mounts: mounts(state.MountBind, "/films")},
			{Name: "server"}, {Name: "client"}, {Name: "running"},
		},
		Waiting: []string{"blog", "media_db", "media_web", "linked", "server", "client"},
		Back:    []*plan.DataRestore{{Kind: "volume", Name: "posts", Volume: "posts"}, {Kind: "volume", Name: "index", Volume: "index"}},
		Pending: []*plan.DataRestore{{Path: "/srv/films"}, {Dump: &state.Dump{Service: "server"}, Services: []string{"client"}}},
		Aliases: map[string][]string{"/films": {"/srv/films"}},
	}
	services, sources := s.Startable()
	if !slices.Equal(services, []string{"blog"}) || !slices.Equal(sources, []string{"volume.posts"}) {
		t.Errorf("starts %v with %v, want blog with volume.posts", services, sources)
	}
}

package restoring

import (
	"fmt"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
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
		Back:    []*document.DataRestore{{Kind: "volume", Name: "posts", Volume: "posts"}, {Kind: "volume", Name: "index", Volume: "index"}},
		Pending: []*document.DataRestore{{Path: "/srv/films"}, {Dump: &state.Dump{Service: "server"}, Services: []string{"client"}}},
		Aliases: map[string][]string{"/films": {"/srv/films"}},
	}
	services, sources := s.Startable()
	if !slices.Equal(services, []string{"blog"}) || !slices.Equal(sources, []string{"volume.posts"}) {
		t.Errorf("starts %v with %v, want blog with volume.posts", services, sources)
	}
}

func TestWaves(t *testing.T) {
	for name, c := range map[string]struct {
		megabytes []int64
		want      string
	}{
		"small sources of two nodes go ahead": {[]int64{1}, "[[1]]"},
		"one larger source goes ahead":        {[]int64{40}, "[[40]]"},
		"small ones go together":              {[]int64{1, 2, 3}, "[[1 2 3]]"},
		"nobody waits for a large one":        {[]int64{1, 2, 10_000, 3}, "[[1 2] [10000] [3]]"},
		"a wave is bounded":                   {[]int64{250, 250, 250, 250, 250}, "[[250 250 250 250] [250]]"},
	} {
		var steps []document.Step
		for _, size := range c.megabytes {
			for _, node := range []string{"m1", "w1"} {
				steps = append(steps, document.Step{Node: node, DataRestore: &document.DataRestore{Bytes: size << 20}})
			}
		}
		sizes := lists.Map(Waves(steps)["w1"], func(wave []document.Step) []int64 {
			return lists.Map(wave, func(s document.Step) int64 { return s.DataRestore.Bytes >> 20 })
		})
		if got := fmt.Sprint(sizes); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	if waves := Waves([]document.Step{{Node: "w1", DataRestore: &document.DataRestore{Bytes: 1 << 20}}}); len(waves) > 0 {
		t.Errorf("one small source has no step of its own: %v", waves)
	}
}

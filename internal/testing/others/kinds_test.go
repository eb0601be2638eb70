package others

import (
	"testing"

	"github.com/requeen/requeen/schema"
)

// work is a kind of run, with the world that it needs.
type work struct {
	name string
	make func(*scene)
	wish wish
}

var works = []work{
	{name: "backup", make: func(s *scene) { s.past(3) }},
	{name: "copies", make: func(s *scene) {
		s.past(4, "nas")
		b := s.cfg.Backup("state")
		b.Copies, b.Keep = []string{"offsite", "nas"}, &schema.Keep{Last: 2}
	}},
	{name: "data", make: func(s *scene) { s.past(3) }, wish: wish{restore: "latest", only: []string{"volume.pgdata", "directory.etc"}}},
	{name: "restore", make: func(s *scene) {
		s.past(2)
		s.w.Places[database].Holds = ""
		for _, m := range []string{"m1", "m2", "m3"} {
			s.w.Wipe(m)
		}
	}},
	{name: "rollback", make: func(s *scene) { s.past(2) }, wish: wish{restore: "latest"}},
	{name: "force", make: func(s *scene) {
		s.past(2)
		s.w.Orphan("m2")
		s.w.Crash("m3")
	}},
}

// scene makes the world of a kind of run.
func (k work) scene(t testing.TB, root string) *scene {
	s := newScene(t, root)
	k.make(s)
	return s
}

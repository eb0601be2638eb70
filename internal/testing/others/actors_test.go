package others

import (
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/schema"
)

// actor is somebody else who acts once. then is what he does when the run has ended, on the
// machine where it was begun, and later what follows before the world comes to rest; nil is
// nothing. Only after one who leaves something to decide may a service
// wait for that.
type actor struct {
	name   string
	before func(*scene) // the run begins
	acts   func(*scene)
	then   func(*user)
	later  func(*scene)
	leaves bool // something to decide
}

var actors = []actor{
	{name: "nobody", acts: func(*scene) {}},

	{name: "scales db up", acts: func(s *scene) { s.scale("db", 3) }, leaves: true},
	{name: "removes db", acts: func(s *scene) {
		delete(s.w.Apps, "db")
		delete(s.wanted, "db")
	}, later: (*scene).undeclare},
	{name: "deploys the stack", acts: (*scene).deploy},

	{name: "edits the configuration", acts: func(s *scene) {
		edited := *s.cfg
		edited.SHA256, s.cfg = "edited", &edited
	}},

	{name: "plans anew elsewhere", acts: func(s *scene) { _, _ = s.user("colleague").apply(wish{}) }},
	{name: "asks for a backup elsewhere", acts: func(s *scene) { _, _ = s.user("colleague").apply(wish{backup: true}) }},
	{name: "changes his mind", acts: func(*scene) {}, then: func(u *user) { _ = u.abandon() }},
	{name: "gives the run up elsewhere", acts: func(s *scene) { _ = s.user("colleague").abandon() }, then: func(u *user) { _ = u.s.user("colleague").abandon() }},
	{name: "goes home until tomorrow", acts: func(*scene) {}, then: func(u *user) { u.s.w.Clock.Advance(20 * time.Hour) }},
	{name: "schedule on the same machine", acts: func(*scene) {}, then: func(u *user) { _ = u.scheduled("shop") }},
	{name: "schedule in the same repository", acts: func(s *scene) { _ = s.user("m3").backup("weekly") }},
	{name: "schedule in another repository", acts: func(s *scene) { _ = s.user("m2").backup("shop") }},
	{name: "restores data elsewhere", acts: func(s *scene) {
		_, _ = s.user("colleague").apply(wish{restore: "latest", only: []string{"volume.pgdata"}})
	}},

	{name: "m1 dies and comes back", acts: func(s *scene) { s.w.Crash("m1") }, later: func(s *scene) { s.w.Boot("m1") }},
	{name: "m2 dies and comes back", acts: func(s *scene) { s.w.Crash("m2") }, later: func(s *scene) { s.w.Boot("m2") }},
	{name: "m3 dies", acts: func(s *scene) { s.w.Crash("m3") }, leaves: true},
	{name: "w1 dies", acts: func(s *scene) { s.w.Crash("w1") }, leaves: true},
	{name: "w1 dies and comes back", acts: func(s *scene) { s.w.Crash("w1") }, later: func(s *scene) { s.w.Boot("w1") }},

	{name: "nas is not mounted for a while", acts: func(s *scene) { s.w.SetAway("nas", "it is not the repository that it was") }, later: func(s *scene) { s.w.SetAway("nas", "") }},
	{name: "offsite is away for a while", acts: func(s *scene) { s.w.SetAway("offsite", "503 Service Unavailable") }, later: func(s *scene) { s.w.SetAway("offsite", "") }},
	{name: momentary, acts: func(s *scene) {
		s.w.SetAway("offsite", "503 Slow Down")
		s.soon = func() { s.w.SetAway("offsite", "") }
	}},
}

// momentary is over with the next call: no swarm stays down for it.
const momentary = "offsite is away for a moment"

// undeclare takes the database out of the configuration.
func (s *scene) undeclare() {
	edited := *s.cfg
	edited.SHA256 = "without the database"
	edited.Backups = slices.Clone(s.cfg.Backups)
	for i, b := range edited.Backups {
		edited.Backups[i].Data = slices.DeleteFunc(slices.Clone(b.Data), func(d schema.Data) bool { return d.Name == "pgdata" })
	}
	s.cfg = &edited
}

// scale is docker service scale.
func (s *scene) scale(name string, to int) {
	if a := s.w.Apps[name]; a != nil {
		a.Scale, a.ByHand, s.wanted[name] = to, true, to
	}
}

// deploy is docker stack deploy: every service has the scale and the labels of the file.
func (s *scene) deploy() {
	for name, scale := range s.file {
		a := s.w.Apps[name]
		if a == nil {
			s.w.AddApplication(name, scale)
			a = s.w.Apps[name]
			a.Uses = map[string]string{"db": database, "proxy": settings}[name]
		}
		a.Scale, a.ByHand, a.Recorded, a.Waits = scale, true, "", ""
		if p := s.w.Places[a.Uses]; p.Holds == "" {
			p.Holds = "begun anew"
		}
	}
	s.wanted = maps.Clone(s.file)
}

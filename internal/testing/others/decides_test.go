package others

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// What the words leave to a person, as they say it.
var (
	restoreOnto = regexp.MustCompile(`restore_onto = "(\w+)"`)
	goWithout   = regexp.MustCompile(`-exclude=([\w.,/:]*\w)`)
	giveUp      = regexp.MustCompile(`RQ188:([\w./]*\w)`)
)

// decides does what the words leave to a person, once the world is as it stays: who is gone for
// good is named in the configuration, and services run without the data that can't come. After
// that nothing is down, whatever is said of it.
func (s *scene) decides(u *user, words string) {
	w := wish{}
	for range 8 {
		down := s.down()
		if down == "" {
			return
		}
		onto := restoreOnto.FindStringSubmatch(words)
		var without []string
		for _, m := range goWithout.FindAllStringSubmatch(words, -1) {
			without = append(without, strings.Split(m[1], ",")...)
		}
		without = slices.DeleteFunc(without, func(source string) bool { return slices.Contains(w.exclude, source) })
		var lost []string
		for _, m := range giveUp.FindAllStringSubmatch(words, -1) {
			if !slices.Contains(w.givenUp, m[1]) {
				lost = append(lost, m[1])
			}
		}
		switch dead := s.dead(); {
		case strings.Contains(words, "recovery { assume_dead }") && !slices.Equal(dead, s.cfg.Recovery.AssumeDead):
			s.recovery().AssumeDead = dead
		case onto != nil && s.cfg.Recovery.RestoreOnto != onto[1]:
			s.recovery().RestoreOnto = onto[1]
		case strings.Contains(words, "plan with the same -restore again") && w.restore == "":
			w.restore = "latest"
		case len(without)+len(lost) > 0:
			w.exclude, w.givenUp = append(w.exclude, without...), append(w.givenUp, lost...)
		default:
			s.fail("nothing says how it runs again: %s is down; %s", down, words)
			return
		}
		s.tell("%s is down, and %s decides: %+v, %+v", down, u.name, w, *s.cfg.Recovery)
		if p, err := u.applyFile(w); err == nil && len(p.Steps) == 0 {
			words = notReached(p)
			continue
		}
		if s.w.State().Swarm != nil {
			w.restore = ""
		}
		words, _ = s.settle(u)
	}
	if down := s.down(); down != "" {
		s.fail("it stays down, whatever is decided: %s; %s", down, words)
	}
}

// down is what is to run and does not, "" for nothing.
func (s *scene) down() string {
	if s.w.State().Swarm == nil {
		return "the swarm"
	}
	var list []string
	for name := range s.wanted {
		if a := s.w.Apps[name]; a == nil || a.Scale == 0 {
			list = append(list, name)
		}
	}
	slices.Sort(list)
	return strings.Join(list, " and ")
}

// dead are the hosts that can't be reached.
func (s *scene) dead() (names []string) {
	for _, h := range s.w.State().Hosts {
		if h.Looked != state.Present {
			names = append(names, h.Name)
		}
	}
	return names
}

// recovery is the recovery block, to be edited.
func (s *scene) recovery() *schema.Recovery {
	edited, recovery := *s.cfg, *s.cfg.Recovery
	edited.SHA256, edited.Recovery = s.cfg.SHA256+"+", &recovery
	s.cfg = &edited
	return &recovery
}

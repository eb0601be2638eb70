package others

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/plan/document"
)

// world is one of those that are tried.
type world struct {
	work    work
	actor   actor
	at      int  // the call of the first run at which he acts
	cut     bool // the run is cut there
	journal bool // who goes on has its journal
}

func (v world) String() string {
	how := "goes on"
	if v.cut {
		how = "cut"
	}
	if !v.journal {
		how += ", no journal"
	}
	return fmt.Sprintf("%s/%s/%d/%s", v.work.name, v.actor.name, v.at, how)
}

// places are the calls of a run at which somebody may act: each in its step, and with every
// also those that only ask again.
func (k work) places(t testing.TB, root string, every bool) []int {
	s := k.scene(t, filepath.Join(root, "whole"))
	defer os.RemoveAll(s.journals)
	s.act = func() {}
	if _, err := s.user("operator").apply(k.wish); err != nil {
		t.Fatalf("%s, with nobody else: %v", k.name, err)
	}
	var list []int
	seen := map[string]bool{}
	for i, place := range s.places {
		if every || !seen[place] {
			list = append(list, i+1)
		}
		seen[place] = true
	}
	return list
}

// try lets the actor act, and everybody do what he is told to until nothing is left to do.
func (v world) try(t testing.TB, root string) *scene {
	s := v.work.scene(t, filepath.Join(root, "world"))
	defer os.RemoveAll(s.journals)
	s.at, s.cut, s.act = v.at, v.cut, func() { v.actor.acts(s) }
	if v.actor.before != nil {
		v.actor.before(s)
	}
	operator := s.user("operator")
	_, failure := operator.apply(v.work.wish)
	if s.act != nil {
		t.Fatalf("%s: the run has no such call", v)
	}
	s.over() // the run may have made no further call
	if v.actor.name == momentary && !v.cut && s.holds && s.w.State().Swarm == nil {
		s.fail("the swarm is down after a moment without a repository")
	}
	if v.actor.name == momentary && failure != nil && strings.Contains(failure.Error(), "was not touched") {
		_, _ = operator.apply(v.work.wish) // the error says to restore again once the cause is fixed
	}
	if v.actor.then != nil {
		v.actor.then(operator)
	}
	if !v.journal {
		operator = s.user("another machine")
	}
	words, err := s.settle(operator)
	if v.actor.later != nil {
		s.serves(words)
		v.actor.later(s)
		words, err = s.settle(operator)
	}
	s.serves(words)
	s.tidy(words)
	if err != nil {
		s.fail("it never comes to rest: %v", err)
	}
	if down := s.down(); down != "" && !v.actor.leaves {
		s.fail("nothing was taken away for good, and it is down: %s; %s", down, words)
	}
	s.decides(operator, words)
	return s
}

// settle types requeen apply until nothing is left to do. Where that fails again and again it
// types what it is told to: requeen plan -out FILE, and requeen apply FILE. It gives what the
// last plan says is not as it is to be.
func (s *scene) settle(u *user) (words string, err error) {
	var w wish
	failed := 0
	for range 10 {
		s.w.Clock.Advance(5 * time.Minute)
		apply := u.apply
		if failed > 1 {
			apply = u.applyFile
		}
		p, wrong := apply(w)
		w = wish{}
		if wrong != nil {
			failed, err = failed+1, wrong
			continue
		}
		words, err = notReached(p), errors.New("there is always more to do")
		switch {
		case strings.Contains(words, "Plan with the same -restore again") && failed < 5:
			w.restore, failed = "latest", failed+1
		case len(p.Steps) == 0:
			return words, nil
		}
	}
	p, wrong := u.plan(wish{})
	if wrong != nil {
		return words, wrong
	}
	return err.Error() + notReached(p), err
}

// notReached is what a plan says is not as it is to be, and what it is to mend.
func notReached(p *document.Plan) string {
	words := unmetWords(p)
	for _, h := range p.Hazards {
		words += "; " + h.Text
	}
	for _, step := range p.Steps {
		words += "; " + step.Reason
		if r := step.DataRestore; r != nil {
			words += " " + strings.Join(r.Services, " ")
		}
	}
	return words
}

// hows are the ways in which a run goes on after another has acted.
var hows = []world{{journal: true}, {cut: true, journal: true}, {cut: true}}

// findings are broken rules, of each kind the first with how often it was found.
type findings struct {
	keys  []string
	first map[string]string
	count map[string]int
}

func (f *findings) add(v world, s *scene) {
	for _, wrong := range slices.Compact(slices.Sorted(slices.Values(s.wrong))) {
		rule, _, _ := strings.Cut(wrong, ":")
		key := v.work.name + ", " + v.actor.name + ": " + rule
		if f.count == nil {
			f.first, f.count = map[string]string{}, map[string]int{}
		}
		if f.count[key]++; f.count[key] == 1 {
			f.keys = append(f.keys, key)
			f.first[key] = fmt.Sprintf("%s at %s: %s\n    %s", v, s.where, wrong, s.story())
		}
	}
}

func (f *findings) report(t *testing.T) {
	for _, key := range f.keys {
		t.Errorf("%s (%d times), first in %s", key, f.count[key], f.first[key])
	}
}

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/verdict"
)

// statusDrills writes what the applications' drills have shown: those without a proof first, then the oldest proofs.
func (s Screen) statusDrills(now time.Time, list []verdict.Application, all bool) {
	isProved := func(a verdict.Application) bool { return a.Drills.Result == state.Proved }
	drilled, rest := lists.Filter(list, func(a verdict.Application) bool { return a.Drills.Result != "" }), ""
	if len(drilled) == 0 {
		return
	}
	slices.SortStableFunc(drilled, func(a, b verdict.Application) int {
		return cmp.Or(boolInt(isProved(a))-boolInt(isProved(b)), a.Drills.ProvedAt.Compare(b.Drills.ProvedAt))
	})
	taken := lists.Count(list, func(a verdict.Application) bool { return a.State != verdict.LeftOut })
	s.printf("%s\n", s.paint(bold, fmt.Sprintf("Drills: %d of %d proved", lists.Count(list, isProved), taken)))
	if !all && len(drilled) > mostRows+1 {
		drilled, rest = drilled[:mostRows], fmt.Sprintf("and %d more", len(drilled)-mostRows)
	}
	for _, a := range drilled {
		s.hanging("  ", plain(strings.TrimSuffix(a.Name+": "+a.Drills.Text(verdict.Ago(now))+": "+a.Drills.Reason, ": ")))
	}
	s.more("  ", rest, "-all")
	s.printf("\n")
}

func (m *metrics) drills(list []verdict.Application) {
	proved := lists.Filter(list, func(a verdict.Application) bool { return !a.Drills.ProvedAt.IsZero() })
	m.family("requeen_application_proved_timestamp_seconds", "When the application last came back from a backup in a drill.")
	for _, a := range proved {
		m.sample(seconds(a.Drills.ProvedAt), "application", a.Name)
	}
	m.family("requeen_application_proved_duration_seconds", "How long it took to come back in that drill.")
	for _, a := range proved {
		m.sample(a.Drills.BackSeconds, "application", a.Name)
	}
}

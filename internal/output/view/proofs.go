package view

import (
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/rules/verdict"
)

// statusDrills sums up the applications' last drills. all adds a line for each.
func (s Screen) statusDrills(r *status.Report, all bool) {
	if text := r.DrillSummary(); text != "" {
		s.hanging("", plain(text))
	}
	for _, a := range r.Protection {
		if all && a.Drills.Result != "" {
			s.hanging("  ", plain(strings.TrimSuffix(a.Name+": "+a.Drills.Text(verdict.Ago(r.ObservedAt))+": "+a.Drills.Reason, ": ")))
		}
	}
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

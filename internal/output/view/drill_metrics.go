package view

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/verdict"
)

func (m *metrics) writeDrillMetrics(list []verdict.Application) {
	proved := lists.Filter(list, func(a verdict.Application) bool { return !a.Drills.ProvedAt.IsZero() })
	m.family("requeen_application_proved_timestamp_seconds",
		"When the application last came back from a backup in a drill.")
	for _, a := range proved {
		m.sample(seconds(a.Drills.ProvedAt), "application", a.Name)
	}
	m.family("requeen_application_proved_duration_seconds", "How long it took to come back in that drill.")
	for _, a := range proved {
		m.sample(a.Drills.BackSeconds, "application", a.Name)
	}
}

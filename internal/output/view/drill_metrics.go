package view

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/verdict"
)

func (m *metrics) writeDrillMetrics(list []verdict.Application) {
	proved := lists.Filter(list, func(a verdict.Application) bool { return !a.Drills.ProvedAt.IsZero() })
	m.family("requeen_application_proved_timestamp_seconds",
		"When a drill last restored the application successfully.")
	for _, a := range proved {
		m.sample(seconds(a.Drills.ProvedAt), "application", a.Name)
	}
	m.family("requeen_application_proved_duration_seconds", "How long the application's restore took in that drill.")
	for _, a := range proved {
		m.sample(a.Drills.BackSeconds, "application", a.Name)
	}
}

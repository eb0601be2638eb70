package view

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

func TestStorageAdviceAppearsWhenItMatters(t *testing.T) {
	for name, c := range map[string]struct {
		bytes                   int64
		code                    string
		all, downloads, breakIn bool
	}{
		"small":            {bytes: 7 << 10},
		"large":            {bytes: 50e9, downloads: true},
		"all":              {bytes: 7 << 10, all: true, downloads: true, breakIn: true},
		"vanished backups": {code: diag.BackupsVanished, breakIn: true},
	} {
		r := &status.Report{Findings: []status.Finding{{Code: c.code}}, Repositories: []status.Repository{
			{Downloads: status.Downloads{Runs: c.bytes}, Safety: &state.Safety{Result: state.SafetyDeletable}},
		}}
		text := layout.Document{statusStorageParagraphs(r, c.all)}.Text(layout.TextOptions{Width: 200})
		if strings.Contains(text, "Downloads") != c.downloads || strings.Contains(text, "break-in") != c.breakIn {
			t.Errorf("%s: %s", name, text)
		}
	}
}

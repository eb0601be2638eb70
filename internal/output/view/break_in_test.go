package view

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

func TestRestoreCommandsKeepAsOf(t *testing.T) {
	out := &strings.Builder{}
	Screen{Out: out}.WriteFoundFiles([]FoundFile{{LastBackup: "b"}}, false, "requeen apply -as-of=/then")
	Screen{Out: out}.WriteTableRestoreCommand(&RowCountHistory{Source: "volume.db", Spans: []RowCountSpan{{}}}, state.Backup{ID: "b"}, "", " -as-of=/then")
	if text := out.String(); !strings.Contains(text, "apply -as-of=/then -restore=b ") || !strings.HasSuffix(text, "-only=volume.db -as-of=/then\n") {
		t.Error(text)
	}
}

func TestStatusNamesEarlierDamage(t *testing.T) {
	out := &strings.Builder{}
	Screen{Out: out}.Status(&status.Report{Cluster: "prod", Findings: []status.Finding{{Severity: status.Note, Code: diag.SourcesDamaged}}}, false)
	if !strings.HasPrefix(out.String(), "Cluster prod: the newest backup is good, but earlier backups are damaged") {
		t.Error(out)
	}
}

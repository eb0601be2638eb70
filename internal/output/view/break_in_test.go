package view

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

func TestRestoreCommandsKeepAsOf(t *testing.T) {
	out := &strings.Builder{}
	screen := Screen{Out: out, Invocation: cmdline.Invocation{AsOf: "/then"}}
	screen.WriteFoundFiles([]FoundFile{{Version: Version{Source: "volume.files"}, LastBackup: "b"}}, false)
	screen.WriteTableRestoreCommand(&RowCountHistory{Source: "volume.db", Spans: []RowCountSpan{{}}}, state.Backup{ID: "b"}, true)
	if text := out.String(); strings.Count(text, "requeen apply -as-of=/then -restore=b -only=volume.") != 2 {
		t.Error(text)
	}
	if text := out.String(); !strings.Contains(text, "requeen apply -as-of=/then -restore=TIME -only=volume.db") {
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

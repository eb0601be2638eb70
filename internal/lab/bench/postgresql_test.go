package main

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

func TestFallbackIsNotMeasured(t *testing.T) {
	for method, isAccepted := range map[string]bool{database.ByBackupAPI: true, database.ByBaseBackup: false} {
		data := state.BackupData{Kind: state.DataVolume, Name: "data_postgres", Databases: []state.Database{{Method: method}}}
		err := checkMethods(state.Backup{Data: []state.BackupData{data}}, []string{database.ByBackupAPI})
		if (err == nil) != isAccepted {
			t.Errorf("a copy by %s: %v", method, err)
		}
	}
}

func TestPageShowsPostgreSQLOnceMeasured(t *testing.T) {
	var r Results
	if page, err := r.page(); err != nil || strings.Contains(page, byPgBackRest) {
		t.Errorf("the page without results (%v):\n%s", err, page)
	}
	r.put(Section{Name: sectionPostgreSQL,
		Rows: []Row{compared("its restore", "s", []float64{2}, byPgBackRest, []float64{1}, nil)}})
	if page, err := r.page(); err != nil || !strings.Contains(page, "| its restore (one round) | 2 s | pgBackRest: 1 s |") {
		t.Errorf("the page with results (%v):\n%s", err, page)
	}
}

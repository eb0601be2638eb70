package status_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

func TestUnverifiedPagesAreANote(t *testing.T) {
	copyOf := func(method string, pages *state.PageCheck) state.BackupData {
		d := state.BackupData{Kind: state.DataVolume, Name: "pg", Volume: "pg", Node: "m1",
			Instances: []state.Instance{{Kind: state.PostgreSQL, Directory: ".", Mark: "one"}}}
		if method != "" {
			d.Databases = []state.Database{{Kind: state.PostgreSQL, Name: "db", Directory: ".", Method: method, Pages: pages}}
		}
		return d
	}
	verified, withoutChecksums := copyOf(state.ByBaseBackup, &state.PageCheck{}), copyOf(state.ByBaseBackup, nil)
	paused, stopped, quiesced := copyOf(state.ByPause, nil), copyOf("", nil), copyOf("", nil)
	quiesced.Consistency = state.DataQuiesced
	for name, test := range map[string]struct {
		earlier, newest state.BackupData
		cause           string
		isAlwaysShown   bool
	}{
		"verified":                 {paused, verified, "", false},
		"paused":                   {verified, paused, "login", true},
		"always paused":            {paused, paused, "login", true},
		"stopped":                  {verified, stopped, "not running", true},
		"files without a server":   {stopped, stopped, "", false},
		"without checksums":        {withoutChecksums, withoutChecksums, "no data checksums", false},
		"paused without checksums": {withoutChecksums, paused, "no data checksums", false},
		"quiesced":                 {quiesced, quiesced, "quiesce", false},
	} {
		r := judged(t, "fresh", func(in *status.Input) {
			backups := in.State.Repositories[0].Backups
			earlier := backups[0]
			earlier.TakenAt = earlier.TakenAt.Add(-time.Hour)
			earlier.ID, earlier.Data = "0"+earlier.ID[1:], []state.BackupData{test.earlier}
			backups[0].Data = []state.BackupData{test.newest}
			in.State.Repositories[0].Backups = []state.Backup{backups[0], earlier}
		})
		isNote := func(f status.Finding) bool {
			return strings.Contains(f.Text, "not verified the pages") && strings.Contains(f.Text, test.cause)
		}
		_, all := r.MergedFindings(true)
		_, shown := r.MergedFindings(false)
		if slices.ContainsFunc(all, isNote) != (test.cause != "") || slices.ContainsFunc(shown, isNote) != test.isAlwaysShown {
			t.Errorf("%s: the notes are %+v, and with -all %+v", name, shown, all)
		}
	}
}

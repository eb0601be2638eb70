package backup

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

func TestTheRemedyOfAFailedDumpKeepsItsTime(t *testing.T) {
	at := time.Date(2027, time.January, 4, 10, 41, 30, 0, time.UTC)
	for want, source := range map[string]state.BackupData{
		"volume.pg=pg_copy":              {Kind: state.DataVolume, Name: "pg", Found: true},
		"directory./srv/pg=/srv/pg_copy": {Kind: state.DataDirectory, Name: "/srv/pg", Found: true},
	} {
		held := storedDatabase{backupID: "b", source: source, replay: &wal.Replay{Target: at}}
		if got := held.remedyWithoutDump(); !strings.HasSuffix(got, "-restore="+state.TimeArgument(at)+" -only="+want) {
			t.Errorf("%s: %s", want, got)
		}
	}
}

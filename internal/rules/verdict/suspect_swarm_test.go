package verdict

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestCopiesBesideASuspectSwarmStateAreABaseline(t *testing.T) {
	wiki := func(bytes int64) []state.BackupData {
		return []state.BackupData{{Kind: state.DataVolume, Name: "wiki", Node: "m1", Found: true, Bytes: bytes}}
	}
	nobodyAccepts := func(string) bool { return false }
	for reason, isBaseline := range map[string]bool{
		"it holds 1 service, backup x held 9":   true,
		"the swarm was created at another time": false,
	} {
		earlier := []state.Backup{
			{Backup: "state", TakenAt: time.Unix(0, 0)},
			{Backup: "state", TakenAt: time.Unix(86400, 0), Suspect: []string{reason}, Data: wiki(10 << 20)},
		}
		emptied := MarkSuspectCopies(wiki(1024), "state", earlier, nobodyAccepts)
		if emptied[0].IsSuspect() != isBaseline {
			t.Errorf("%s: the emptied copy is marked %q", reason, emptied[0].Suspect)
		}
		earlier = append(earlier, state.Backup{Backup: "state", TakenAt: time.Unix(2*86400, 0), Suspect: []string{reason}, Data: emptied})
		if d := MarkSuspectCopies(wiki(1024), "state", earlier, func(string) bool { return true })[0]; d.IsSuspect() {
			t.Errorf("%s: the accepted loss is marked %q", reason, d.Suspect)
		}
	}
}

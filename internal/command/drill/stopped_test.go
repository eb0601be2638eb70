package drill

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestStoppedDatabases(t *testing.T) {
	running, stopped := []state.Instance{{Mark: "1"}}, []state.Instance{{Mark: "2"}}
	servers := []state.Database{{Kind: state.PostgreSQL}}
	b := state.Backup{Data: []state.BackupData{
		{Kind: state.DataVolume, Name: "running", Found: true, Instances: running, Databases: servers},
		{Kind: state.DataVolume, Name: "copy", Found: true, Instances: running},
		{Kind: state.DataVolume, Name: "declared", Instances: stopped},
		{Kind: state.DataVolume, Name: "stopped", Found: true, Instances: stopped},
		{Kind: state.DataVolume, Name: "uploads", Found: true},
	}}
	if got := SourceIDsWithStoppedDatabase(b); !slices.Equal(got, []string{"volume.stopped"}) {
		t.Errorf("got %q", got)
	}
}

package restore_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestARecoveryNamesWhatDatabasesComeBackWithout(t *testing.T) {
	p := recoveryWithPaths(t, []string{"directory./srv/db m1"}, func(b *state.Backup) {
		b.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: state.ByBaseBackup, Lacks: "its replication slots"}}
		b.Homeless = []state.Database{{Kind: "redis", Name: "shop_queue"}}
	})
	for _, want := range []string{"PostgreSQL of shop_db comes back without its replication slots", "has no data of Redis of shop_queue"} {
		if !strings.Contains(fmt.Sprint(p.Hazards), want) {
			t.Errorf("no hazard says %q: %+v", want, p.Hazards)
		}
	}
}

func TestTheSlotsOfRestoredStandbysAreNotLeftToDo(t *testing.T) {
	p := recoveryWithPaths(t, []string{"directory./srv/db m1", "directory./srv/standby m1"}, func(b *state.Backup) {
		for i, lacks := range []string{"its replication slots", ""} {
			b.Data[i].Databases = []state.Database{{Kind: state.PostgreSQL, Name: fmt.Sprint("db", i), Method: state.ByBaseBackup, Lacks: lacks}}
			b.Data[i].Instances = []state.Instance{{Kind: state.PostgreSQL, Mark: "one"}}
		}
	})
	if all := fmt.Sprint(p.Hazards); strings.Contains(all, "without its replication slots") || !strings.Contains(all, "only the replication slots of its standbys") {
		t.Error(all)
	}
}

package source

import (
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

func TestACopyIsGoodAlthoughDragonflyHasNotSaved(t *testing.T) {
	for kind, want := range map[string]state.Grade{"dragonfly": state.GradeGood, "mosquitto": state.GradeStale} {
		out := ports.StoredData{Data: state.BackupData{Kind: state.DataVolume, Name: "keys", Found: true}}
		unsaved := foundDatabase{Database: state.Database{Kind: kind, Name: "shop_keys", Method: state.ByOldSnapshot}}
		recordDatabaseResults(&out, []foundDatabase{unsaved}, nil)
		if out.Data.Grade() != want || (len(out.Data.UnsafeStores) == 1) != (want == state.GradeGood) {
			t.Errorf("%s: the copy is %+v", kind, out.Data)
		}
	}
}

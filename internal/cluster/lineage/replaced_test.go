package lineage

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

const forced, restored = "20260310T120000Z-aaaaaa", "20260310T130000Z-bbbbbb"

func TestOnlyARecordResolvesTwoEpochsWithOneParent(t *testing.T) {
	l := Lineage{}
	l.AddObservedHost(forced, "", "m1", true)
	l.AddObservedHost(restored, "", "m2", true)
	if got := l.EpochsWithoutSuccessor(); len(got) != 2 {
		t.Errorf("without a record: %q", got)
	}
	l.AddReplacedEpochs(restored, []string{forced})
	if got := l.EpochsWithoutSuccessor(); !slices.Equal(got, []string{restored}) {
		t.Errorf("with a record: %q", got)
	}
}

func TestARestoreOnOtherHostsReplacesNoEpoch(t *testing.T) {
	backups := []state.Backup{{ID: "first", Address: "10.0.0.1:2377"}, {ID: "later", Epoch: forced, Address: "10.0.0.1:2377"}}
	for declared, want := range map[string][]string{"10.0.0.1": {forced}, "10.9.9.9": nil} {
		l := New(Input{Repositories: []*state.Repository{{Backups: backups}},
			IsDeclaredAddress: func(address string) bool { return address == declared }})
		if got := l.DeclaredEpochsBeside(""); !slices.Equal(got, want) {
			t.Errorf("a restore on %s replaces %q, want %q", declared, got, want)
		}
	}
}

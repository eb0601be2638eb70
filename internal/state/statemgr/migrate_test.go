package statemgr

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
)

// These labels are in the format of the releases without a state record.
const (
	releasedHomes = `{"hosts":[{"name":"w1","node_id":"n1"},{"name":"w2"}],"data":[{"service":"db","id":"volume.pg","hosts":[1],"others":[0],"is_undecided":true}]}`
	releasedOwed  = `{"debts":[{"name":"db","action":"restored","replicas":1}],"given_up":["volume.old"],"reverted":[{"id":"volume.pg","outdated_at":"2025-03-10T03:00:00Z"}]}`
)

func TestLegacyLabelsAreImportedOnce(t *testing.T) {
	want := []state.DataHome{{Service: "db", ID: "volume.pg", IsUndecided: true,
		Hosts: []state.HomeHost{{Name: "w2"}}, Others: []state.HomeHost{{Name: "w1", NodeID: "n1"}},
		Roles: []state.HomeRole{{Node: "w1", Role: state.CopyVisited}}}}
	f := &fakeSwarm{labels: labels{legacyHomesLabel: releasedHomes, legacyPendingLabel: releasedOwed}}
	if homes, _ := PredictAfterRecovery(nil, "s", f.labels); !cmp.Equal(want, homes) {
		t.Errorf("a recovery would start with %+v", homes)
	}
	for _, later := range []labels{nil, {legacyHomesLabel: "", legacyPendingLabel: "{"}} {
		maps.Copy(f.labels, later)
		f.update(t, noChange)
		swarm := f.observe().Swarm
		if diff := cmp.Diff(want, swarm.Homes) + cmp.Diff(releasedOwed, swarm.Owed.Label()); diff != "" {
			t.Error(diff)
		}
		if len(f.labels) != 1 || swarm.Record.Serial != 1 {
			t.Errorf("the labels are %v", f.labels)
		}
	}
}

func TestOutdatedRolesAreNotWrittenBack(t *testing.T) {
	f := &fakeSwarm{labels: labels{state.StateRecordLabel: `{"version":1,"serial":1,"lineage":"s/1","homes":{"hosts":[{"name":"w1"}],
		"data":[{"service":"db","id":"volume.pg","others":[0],"roles":[{"node":"w1","role":"visited"}]}]}}`}}
	f.update(t, noChange)
	if text := f.labels[state.StateRecordLabel]; strings.Contains(text, "roles") {
		t.Errorf("the record is %s", text)
	}
}

func TestFaultsStoredAsTextGetTheirSources(t *testing.T) {
	for text, want := range map[string][][]string{
		"Service web on w1 has no files at /data, and had some at the backup. To restore them again:\n" +
			"$ requeen apply -restore=B -only=volume.web@w1": {{"volume.web@w1"}},
		"Service web on w1 sees another owner of /data than user 33, who had it at the backup. On w1:\n" +
			"$ chown -hR --from=7 33 /var/lib/docker/volumes/web/_data": {{"volume.web", "volume.web@w1"}},
		"The copy of volume.uploads is incomplete. An older backup has the files.\n\n" +
			"Service web on w1 can't use the volume backup, whose owner is no user of its container.": {
			{"volume.uploads"}, {"volume.backup", "volume.backup@w1"}},
	} {
		owed := state.Owed{Debts: []state.Debt{{Fault: text, IsFaultOfData: true}}}
		f := &fakeSwarm{labels: labels{legacyPendingLabel: owed.Label()}}
		faults := f.observe().Swarm.Owed.Debts[0].Faults
		isAsWanted := func(f state.Fault, sources []string) bool { return f.IsOfData() && slices.Equal(f.Sources, sources) }
		if !slices.EqualFunc(faults, want, isAsWanted) {
			t.Errorf("%q has become %+v", text, faults)
		}
	}
}

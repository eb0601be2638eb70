package binding

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
)

func rolesOf(b Binding) map[string]Role {
	roles := map[string]Role{}
	for _, c := range b.Copies {
		roles[c.Host.Name] = c.Role
	}
	return roles
}

// The records are as they are stored. Those that have only flags, or outdated roles, are migrated first.
func TestStoredRecords(t *testing.T) {
	const onW1, others = `"hosts":[{"name":"w1","node_id":"1"}]`, `,"others":[{"name":"w2","node_id":"2"},{"name":"w3","node_id":"3"}]`
	const storedRoles = `,"roles":[{"node":"w2","role":"visited"},{"node":"w3","role":"visited"}]`
	for name, c := range map[string]struct {
		record string
		want   map[string]Role
	}{
		"at home":       {onW1, map[string]Role{"w1": Home}},
		"former homes":  {onW1 + others + `,"is_accepted":true`, map[string]Role{"w1": Home, "w2": WritesGivenUp, "w3": WritesGivenUp}},
		"away":          {onW1 + others + `,"is_undecided":true`, map[string]Role{"w1": Home, "w2": LastUsedOutsideHome, "w3": WritesGivenUp}},
		"moved by hand": {onW1 + others + `,"is_undecided":true,"is_moved_by_hand":true`, map[string]Role{"w1": Home, "w2": PossiblyMovedByHand, "w3": WritesGivenUp}},
		"unseen writes": {onW1 + others + `,"is_undecided":true,"has_unseen_writes":true`, map[string]Role{"w1": Home, "w2": Diverged, "w3": Diverged}},
		"a spare":       {onW1 + `,"spares":[{"name":"w2","node_id":"2"}]`, map[string]Role{"w1": Home, "w2": FormerReplicaHome}},
		"replaced":      {onW1 + `,"directories":[{"node":"w1","identity":{"inode":"1"},"fault":"replaced"}]`, map[string]Role{"w1": Missing}},
		"mounted late":  {onW1 + `,"directories":[{"node":"w1","identity":{"inode":"1"},"fault":"mounted_late"}]`, map[string]Role{"w1": Home}},
		"a share": {`"hosts":null,"directories":[{"node":"w1","identity":{"share":"nfs nas:/x"}},{"node":"w2","fault":"not_mounted"}]`,
			map[string]Role{"w1": Home, "w2": Missing}},

		"its schedule has left the roles alone": {onW1 + others + storedRoles + `,"is_undecided":true`, map[string]Role{"w1": Home, "w2": LastUsedOutsideHome, "w3": LastUsedOutsideHome}},
		"its schedule has seen another visit": {onW1 + others + `,"roles":[{"node":"w3","role":"visited"}],"is_undecided":true`,
			map[string]Role{"w1": Home, "w2": LastUsedOutsideHome, "w3": WritesGivenUp}},
		"its schedule has seen a copy made by hand": {onW1 + others + storedRoles + `,"is_undecided":true,"is_moved_by_hand":true`,
			map[string]Role{"w1": Home, "w2": PossiblyMovedByHand, "w3": WritesGivenUp}},
		"its schedule has ended the alarm": {onW1 + others + storedRoles, map[string]Role{"w1": Home, "w2": WritesGivenUp, "w3": WritesGivenUp}},
		"its schedule has found unseen writes": {onW1 + others + storedRoles + `,"is_undecided":true,"has_unseen_writes":true`,
			map[string]Role{"w1": Home, "w2": Diverged, "w3": Diverged}},
		"a release that knows of no unseen writes has ended the alarm": {
			onW1 + others + `,"roles":[{"node":"w2","role":"diverged"}],"has_unseen_writes":true`, map[string]Role{"w1": Home, "w2": Diverged, "w3": WritesGivenUp}},
	} {
		t.Run(name, func(t *testing.T) {
			var records []state.DataHome
			if err := json.Unmarshal([]byte("[{"+c.record+"}]"), &records); err != nil {
				t.Fatal(err)
			}
			statemgr.MigrateEntries(records, nil)
			record := records[0]
			b := FromRecord(record)
			if diff := cmp.Diff(c.want, rolesOf(b)); diff != "" {
				t.Error(diff)
			}
			stored := b.ToRecord(Verdict{FaultyDirectories: record.Directories})
			if diff := cmp.Diff(record.Hosts, stored.Hosts) + cmp.Diff(record.Directories, stored.Directories); diff != "" {
				t.Errorf("the next record has other homes: %s", diff)
			}
			if stored.HasUnseenWrites != record.HasUnseenWrites || stored.IsUndecided != (record.IsUndecided || record.HasUnseenWrites) {
				t.Errorf("the next record has other flags: %+v", stored)
			}
		})
	}
}

func TestABindingSurvivesItsRecord(t *testing.T) {
	for _, role := range []Role{FormerReplicaHome, LastUsedOutsideHome, PossiblyMovedByHand, Diverged, HasUnexplainedWrites, WritesGivenUp} {
		for _, cause := range []NewDataCause{ByApproval, ByRedeployment} {
			b := Binding{Service: "db", SourceID: "directory./srv/db", LastRestoreID: "20260105T100000Z", NewDataCause: cause, NewDataSince: noon,
				WritesReviewedAt: noon, ServiceCreatedAt: noon.Add(-time.Hour), ServiceDefinedAt: noon, Writers: state.WrittenByOtherPrograms,
				Copies: []Copy{{w1, Missing, oldDirectory, state.DirectoryRecreated}, {Host: w2, Role: role}, {Host: w3, Role: WritesGivenUp}}}
			if !role.isLastUsedCopy() {
				b.ServiceDefinedAt = time.Time{} // It is only stored while it matters.
			}
			records := []state.DataHome{b.ToRecord(Verdict{})}
			statemgr.MigrateEntries(records, nil)
			if diff := cmp.Diff(b, FromRecord(records[0])); diff != "" {
				t.Errorf("%s, %s: %s", role, cause, diff)
			}
		}
	}
}

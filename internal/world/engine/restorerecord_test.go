package engine

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
)

// withLabels is a swarm whose spec has labels.
func withLabels(t *testing.T, labels map[string]string) answer {
	t.Helper()
	text, err := json.Marshal(labels)
	if err != nil {
		t.Fatal(err)
	}
	return answer{body: fmt.Sprintf(`{"ID": "c1", "Version": {"Index": 12}, "Spec": {"Labels": %s}}`, text)}
}

// sentRestores are the records in an update of the swarm's spec.
func sentRestores(t *testing.T, r *replay) []state.RestoreRecord {
	t.Helper()
	sent := r.sent("POST /swarm/update")
	if len(sent) != 1 {
		t.Fatalf("the swarm was updated %d times", len(sent))
	}
	labels := map[string]string{}
	for k, v := range at(fields(t, sent[0]), "Labels").(map[string]any) {
		labels[k] = v.(string)
	}
	if labels[state.EpochLabel] != "e1" {
		t.Errorf("the epoch became %q", labels[state.EpochLabel])
	}
	return state.RestoreRecords(labels)
}

// TestRecordRestore: the swarm's own spec says which scale a service is to have, also of one
// that has lost the label which says so.
func TestRecordRestore(t *testing.T) {
	record := state.RestoreRecord{ID: "r1", Backup: "b1", Repository: "local", Sources: []string{"volume.pgdata"}}
	old := record
	old.Services, old.WithheldAt = map[string]string{"web": "4", "gone": "1"}, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	name, value := old.Label()
	waits := `, "io.requeen.scale-waits": "` + record.Waits() + `"`
	for what, tt := range map[string]struct {
		labels, mode string // of the service
		there        bool   // the record
		want         map[string]string
	}{
		"running":                           {"", replicated, false, map[string]string{"web": "3"}},
		"at 0 since a cut":                  {`, "io.requeen.scale": "5"`, `"Replicated": {"Replicas": 0}`, false, map[string]string{"web": "5"}},
		"withheld, and has lost all labels": {"", `"Replicated": {"Replicas": 0}`, true, map[string]string{"web": "4", "gone": "1"}},
		"withheld, and its label was lost":  {waits, `"Replicated": {"Replicas": 0}`, true, map[string]string{"web": "4", "gone": "1"}},
		"global":                            {"", `"Global": {}`, false, map[string]string{"web": "global"}},
		"a job":                             {"", `"ReplicatedJob": {"TotalCompletions": 3}`, false, nil},
	} {
		labels := map[string]string{state.EpochLabel: "e1"}
		if tt.there {
			labels[name] = value
		}
		r := newReplay(t, "1.51", map[string]answer{"GET /services": servicesAt(33, tt.labels, tt.mode, ""), "GET /swarm": withLabels(t, labels), "POST /swarm/update": {}})
		got, err := r.client().RecordRestore(t.Context(), record, []string{"web", "nowhere"})
		if err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		if len(tt.want) > 0 && !cmp.Equal(tt.want, got.Services) {
			t.Errorf("%s: the scales are %v", what, got.Services)
		}
		if cmp.Equal(tt.want, old.Services) { // it stands there already
			if n := len(r.sent("POST /swarm/update")); n > 0 {
				t.Errorf("%s: the swarm is updated %d times for nothing", what, n)
			}
			continue
		}
		if written := sentRestores(t, r); len(written) != 1 || len(written[0].Services) != len(tt.want) || tt.there != written[0].WithheldAt.Equal(old.WithheldAt) {
			t.Errorf("%s: written is %+v", what, written)
		}
	}
}

// TestRestoreIsForgottenLast: what is recorded of a restore changes alone, and is removed
// without anything else of the swarm's.
func TestRestoreIsForgottenLast(t *testing.T) {
	one, other := state.RestoreRecord{ID: "r1", Backup: "b1", Sources: []string{"volume.a"}}, state.RestoreRecord{ID: "r2", Backup: "b1", Sources: []string{"volume.b"}}
	labels := map[string]string{state.EpochLabel: "e1"}
	for _, r := range []state.RestoreRecord{one, other} {
		name, value := r.Label()
		labels[name] = value
	}
	at := time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC)
	withheld, ending := one, one
	withheld.WithheldAt, ending.Ending = at.Truncate(time.Second), true
	for what, tt := range map[string]struct {
		call func(*Client) error
		want []state.RestoreRecord
	}{
		"withheld":  {func(c *Client) error { return c.RestoreWithheld(t.Context(), "r1", at) }, []state.RestoreRecord{withheld, other}},
		"ending":    {func(c *Client) error { return c.RestoreEnding(t.Context(), "r1") }, []state.RestoreRecord{ending, other}},
		"forgotten": {func(c *Client) error { return c.ForgetRestores(t.Context(), "r1", "r0") }, []state.RestoreRecord{other}},
	} {
		r := newReplay(t, "1.51", map[string]answer{"GET /swarm": withLabels(t, labels), "POST /swarm/update": {}})
		if err := tt.call(r.client()); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		if diff := cmp.Diff(tt.want, sentRestores(t, r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", what, diff)
		}
	}
	r := newReplay(t, "1.51", map[string]answer{"GET /swarm": withLabels(t, labels), "POST /swarm/update": {}})
	if err := r.client().RestoreEnding(t.Context(), "begun by the first version"); err != nil || len(r.sent("POST /swarm/update")) > 0 {
		t.Errorf("a restore without a record: %v", err)
	}
}

package statemgr

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
)

type labels = map[string]string

// fakeSwarm has the managers m1 and m2, and the worker w1.
type fakeSwarm struct {
	labels  labels
	copies  [3]string
	updates int
}

var hostNames = []string{"m1", "m2", "w1"}

func (f *fakeSwarm) UpdateLabels(_ context.Context, _ *state.State, change func(labels) labels) error {
	if changed := change(f.labels); len(changed) > 0 {
		maps.Copy(f.labels, changed)
		maps.DeleteFunc(f.labels, func(name, value string) bool { _, isChanged := changed[name]; return isChanged && value == "" })
		f.updates++
	}
	return nil
}

func (f *fakeSwarm) WriteRecordCopy(_ context.Context, _ string, h state.Host, text string) error {
	f.copies[slices.Index(hostNames, h.Name)] = text
	return nil
}

func (f *fakeSwarm) observe() *state.State {
	st := &state.State{Swarm: &state.Swarm{ID: "s", CreatedAt: time.Unix(1, 0), RecordLabels: StateRecordLabelsOnly(f.labels),
		Nodes: []state.SwarmNode{{ID: "m1", Reachability: "reachable"}, {ID: "m2", Reachability: "reachable"}, {ID: "w1"}}}}
	for i, name := range hostNames {
		h := state.Host{Name: name, Looked: state.Present, Engine: state.Engine{NodeID: name}, RecordCopy: f.copies[i]}
		st.Hosts = append(st.Hosts, h)
	}
	PopulateSwarmFromRecord(st)
	return st
}

func (f *fakeSwarm) update(t *testing.T, change func(*Record)) {
	t.Helper()
	if err := (RecordWriter{Backend: f}).Update(t.Context(), f.observe(), change); err != nil {
		t.Fatal(err)
	}
	if !(RecordWriter{}).IsUpToDate(f.observe(), noChange) {
		t.Errorf("another update is needed after %v", f.labels)
	}
}

func noChange(*Record) {}

func stored(epoch string, serial int) string {
	return fmt.Sprintf(`{"version":1,"serial":%d,"lineage":"s/1","epoch":%q}`, serial, epoch)
}

func TestNewestVersionCounts(t *testing.T) {
	in := func(epoch, record string) labels {
		return labels{state.EpochLabel: epoch, state.StateRecordLabel: record}
	}
	for name, c := range map[string]struct {
		labels labels
		copies [3]string
		epoch  string
		serial uint64
	}{
		"erased labels":           {labels{}, [3]string{stored("e1", 3), stored("e1", 4)}, "e1", 4},
		"restored swarm":          {in("e2", stored("e1", 2)), [3]string{"", stored("e1", 4)}, "e2", 4},
		"off during a recovery":   {in("e2", stored("e2", 3)), [3]string{stored("e1", 9)}, "e2", 3},
		"the same, then erased":   {labels{}, [3]string{stored("e1", 9), stored("e2", 3)}, "e2", 3},
		"host from another swarm": {in("", stored("", 2)), [3]string{`{"version":2,"serial":9,"lineage":"s/2"}`}, "", 2},
		"manager from a trial":    {in("", stored("", 2)), [3]string{stored("e9", 9)}, "", 2},
		"worker from a trial":     {labels{}, [3]string{stored("", 2), "", stored("e9", 2)}, "", 2},
		"one damaged copy":        {labels{}, [3]string{"{", stored("", 2)}, "", 2},
	} {
		t.Run(name, func(t *testing.T) {
			f := &fakeSwarm{labels: c.labels, copies: c.copies}
			if s := f.observe().Swarm; s.Record.Status != state.RecordPresent || s.Record.Serial != c.serial || s.Epoch != c.epoch {
				t.Fatalf("read %+v in epoch %q", s.Record, s.Epoch)
			}
			f.update(t, noChange)
			text := f.labels[state.StateRecordLabel]
			if f.labels[state.EpochLabel] != c.epoch || f.copies != [3]string{text, text, c.copies[2]} {
				t.Errorf("wrote %+v", f)
			}
		})
	}
}

func TestUnusableRecordNeedsForce(t *testing.T) {
	const newer = `{"version":2,"serial":9,"lineage":"s/1","homes":7}`
	for name, c := range map[string]struct {
		labels labels
		copy   string
		want   state.RecordStatus
	}{
		"truncated":     {labels{state.StateRecordLabel: `{"version":1`}, stored("", 2), state.RecordUnreadable},
		"no version":    {labels{state.StateRecordLabel: `{}`}, "", state.RecordUnreadable},
		"unlisted host": {labels{state.StateRecordLabel: `{"version":1,"serial":1,"homes":{"data":[{"hosts":[0]}]}}`}, "", state.RecordUnreadable},
		"the only copy": {labels{}, "{", state.RecordUnreadable},
		"legacy homes":  {labels{legacyHomesLabel: "{"}, "", state.RecordUnreadable},
		"legacy checks": {labels{legacyPendingLabel: "{"}, "", state.RecordUnreadable},
		"move":          {labels{state.MoveLabel: "{"}, "", state.RecordUnreadable},
		"newer label":   {labels{state.StateRecordLabel: newer}, newer, state.RecordNewer},
		"newer copy":    {labels{state.StateRecordLabel: stored("", 2)}, newer, state.RecordNewer},
	} {
		t.Run(name, func(t *testing.T) {
			f := &fakeSwarm{labels: c.labels, copies: [3]string{c.copy}}
			refusal, _ := errors.AsType[*UnusableRecordError](RecordWriter{Backend: f}.Update(t.Context(), f.observe(), noChange))
			if refusal == nil || refusal.Info.Status != c.want || f.updates > 0 || f.copies[0] != c.copy {
				t.Fatalf("refusal %v, swarm %+v", refusal, f)
			}
			err := RecordWriter{Backend: f, MayOverwriteUnusableRecord: true}.Update(t.Context(), f.observe(), noChange)
			if info := f.observe().Swarm.Record; err != nil || info.Status != state.RecordPresent {
				t.Errorf("after forcing: %+v, %v", info, err)
			}
		})
	}
}

func TestUnknownFieldsSurvive(t *testing.T) {
	f := &fakeSwarm{labels: labels{state.StateRecordLabel: `{"version":1,"serial":1,"lineage":"s/1","x1":18446744073709551615,
		"pending":{"x2":2,"debts":[{"name":"a","gone":1},{"name":"b","replicas":2,"x3":3}]},
		"homes":{"hosts":[{"name":"w1","x4":4}],"data":[{"service":"b","id":"volume.v","hosts":[0],"x5":{"y":5}}]}}`}}
	f.update(t, func(r *Record) {
		r.Pending.Debts = []state.Debt{{Name: "b"}}
		r.Homes[0].Hosts, r.Homes[0].Others = []state.HomeHost{{Name: "w2"}}, r.Homes[0].Hosts
	})
	text := f.labels[state.StateRecordLabel]
	for _, want := range []string{`"x1":18446744073709551615`, `"x2":2`, `"b","x3":3`, `"w1","x4":4`, `"x5":{"y":5}`} {
		if !strings.Contains(text, want) {
			t.Errorf("%s is missing from %s", want, text)
		}
	}
	if strings.Contains(text, "gone") || strings.Contains(text, "replicas") {
		t.Errorf("removed fields are back in %s", text)
	}
}

func TestUpdateKeepsConcurrentChanges(t *testing.T) {
	f := &fakeSwarm{labels: labels{}}
	stale := f.observe()
	for _, id := range []string{"a", "b"} {
		add := func(r *Record) { r.Pending.GivenUp = append(r.Pending.GivenUp, id) }
		if err := (RecordWriter{Backend: f}).Update(t.Context(), stale, add); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff([]string{"a", "b"}, f.observe().Swarm.Owed.GivenUp); diff != "" {
		t.Error(diff)
	}
}

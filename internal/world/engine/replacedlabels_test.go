package engine

import (
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// TestAPipelineDeclinesNoRestore: a service is kept from starting until its data are back, and a pipeline
// replaces its labels meanwhile. Nobody has said that it is to run on what is there, which may be half of
// its data, or nothing: that is said by taking io.requeen.scale-waits off, and leaving io.requeen.scale.
func TestAPipelineDeclinesNoRestore(t *testing.T) {
	l := newLiving(t, "", replicated, "")
	c := l.client()
	r := state.RestoreRecord{ID: "20260309T020000Z-aaaaaa", Backup: "20260309T010000Z-bbbbbb", Repository: "nas", Replace: true,
		Sources: []string{"directory.etc", "volume.pgdata"}, Services: map[string]string{"web": "3"}, WithheldAt: time.Date(2026, 3, 9, 2, 0, 0, 0, time.UTC)}
	if err := c.WithholdService(t.Context(), "web", r.Waits(), "3"); err != nil {
		t.Fatal(err)
	}
	seen := func() *state.State {
		t.Helper()
		web, err := c.ServiceScale(t.Context(), "web")
		if err != nil {
			t.Fatal(err)
		}
		return &state.State{Swarm: &state.Swarm{Services: []state.ServiceScale{web.ServiceScale}, Restores: []state.RestoreRecord{r}}}
	}
	if plan.Declined(seen(), r.ID) {
		t.Fatal("declined before anybody did anything")
	}
	replaced := fields(t, mustJSON(t, l.specs[len(l.specs)-1]))
	replaced["Labels"] = map[string]any{"com.docker.stack.namespace": "shop"}
	l.answers["POST /services/s1/update"].took(mustJSON(t, replaced))
	if plan.Declined(seen(), r.ID) {
		t.Error("a pipeline has replaced the labels, and the restore counts as declined: its run ends, and the next plan starts the service on what is there")
	}
	if woken := plan.AtRest(seen()); len(woken) > 0 {
		t.Errorf("every run that comes by gives %v the scale back, as forgotten by a run that died, while the data are not back", woken)
	}
}

// TestARestoreThatGoesOnKnowsTheScale: a restore was cut, and a pipeline has replaced the labels of its
// service twice since. A colleague goes on with it from another machine. The swarm's own record has the
// scale, and the plan's quiesce step writes 0 over it.
func TestARestoreThatGoesOnKnowsTheScale(t *testing.T) {
	l := newLiving(t, "", replicated, "")
	l.answers["GET /swarm"] = withLabels(t, nil)
	l.answers["POST /swarm/update"] = answer{body: `{}`, took: func(body string) {
		labels := map[string]string{}
		for k, v := range at(fields(t, body), "Labels").(map[string]any) {
			labels[k] = v.(string)
		}
		l.answers["GET /swarm"] = withLabels(t, labels)
	}}
	c := l.client()
	r := state.RestoreRecord{ID: "20260309T020000Z-aaaaaa", Backup: "20260309T010000Z-bbbbbb", Repository: "nas", Replace: true, Sources: []string{"volume.pgdata"}}
	withhold := func() state.RestoreRecord { // as scaling.Scaler.Withhold does
		t.Helper()
		record, err := c.RecordRestore(t.Context(), r, []string{"web"})
		if err == nil {
			err = c.WithholdService(t.Context(), "web", r.Waits(), record.Services["web"])
		}
		if err == nil {
			err = c.RestoreWithheld(t.Context(), r.ID, time.Date(2026, 3, 9, 2, 0, 0, 0, time.UTC))
		}
		if err != nil {
			t.Fatal(err)
		}
		return record
	}
	if first := withhold(); first.Services["web"] != "3" {
		t.Fatalf("recorded is %v", first.Services)
	}
	for range 2 {
		replaced := fields(t, mustJSON(t, l.specs[len(l.specs)-1]))
		replaced["Labels"] = map[string]any{"com.docker.stack.namespace": "shop"}
		l.answers["POST /services/s1/update"].took(mustJSON(t, replaced))
	}
	record := withhold()
	if err := c.ReleaseService(t.Context(), "web", record.Services["web"], "", r.ID); err != nil {
		t.Fatal(err)
	}
	if n := at(l.specs[len(l.specs)-1], "Mode.Replicated.Replicas"); n != 3.0 {
		t.Errorf("the restore is at its end, and web is to have %v tasks: it had 3", n)
	}
}

// restoring is a living service in a swarm that keeps labels, with what scaling.Scaler.Withhold does to it.
func restoring(t *testing.T, mode string) (l *living, withhold func(r state.RestoreRecord, inPlaceOf ...string) state.RestoreRecord) {
	t.Helper()
	l = newLiving(t, "", mode, "")
	l.answers["GET /swarm"] = withLabels(t, nil)
	l.answers["POST /swarm/update"] = answer{body: `{}`, took: func(body string) {
		labels := map[string]string{}
		for k, v := range at(fields(t, body), "Labels").(map[string]any) {
			labels[k] = v.(string)
		}
		l.answers["GET /swarm"] = withLabels(t, labels)
	}}
	c := l.client()
	return l, func(r state.RestoreRecord, inPlaceOf ...string) state.RestoreRecord {
		t.Helper()
		record, err := c.RecordRestore(t.Context(), r, []string{"web"}, inPlaceOf...)
		if err == nil {
			err = c.WithholdService(t.Context(), "web", r.Waits(), record.Services["web"])
		}
		if err == nil {
			err = c.RestoreWithheld(t.Context(), r.ID, time.Date(2026, 3, 9, 2, 0, 0, 0, time.UTC))
		}
		if err == nil {
			err = c.ForgetRestores(t.Context(), inPlaceOf...)
		}
		if err != nil {
			t.Fatal(err)
		}
		return record
	}
}

// replaceLabels is what a pipeline does that sets the labels and leaves scale and constraints alone.
func replaceLabels(t *testing.T, l *living) {
	t.Helper()
	replaced := fields(t, mustJSON(t, l.specs[len(l.specs)-1]))
	replaced["Labels"] = map[string]any{"com.docker.stack.namespace": "shop"}
	l.answers["POST /services/s1/update"].took(mustJSON(t, replaced))
}

// TestAnotherRestoreInItsPlaceKnowsTheScale: a restore was cut, and a pipeline has replaced the labels of its
// service once. The operator asks for another backup, and that restore takes the place of the first. The first
// one's record has the scale. The second records 0, removes that record, and ends as done with no task.
func TestAnotherRestoreInItsPlaceKnowsTheScale(t *testing.T) {
	l, withhold := restoring(t, replicated)
	first := state.RestoreRecord{ID: "20260309T020000Z-aaaaaa", Backup: "20260309T010000Z-bbbbbb", Repository: "nas", Replace: true, Sources: []string{"volume.pgdata"}}
	if r := withhold(first); r.Services["web"] != "3" {
		t.Fatalf("recorded is %v", r.Services)
	}
	replaceLabels(t, l)
	second := first
	second.ID, second.Backup = "20260309T030000Z-cccccc", "20260308T010000Z-dddddd"
	record := withhold(second, first.ID)
	if err := l.client().ReleaseService(t.Context(), "web", record.Services["web"], "", first.ID, second.ID); err != nil {
		t.Fatal(err)
	}
	if n := at(l.specs[len(l.specs)-1], "Mode.Replicated.Replicas"); n != 3.0 {
		t.Errorf("the second restore is at its end, and web is to have %v tasks: it had 3 (recorded was %v)", n, record.Services)
	}
}

// TestAGlobalServiceWithReplacedLabelsIsAtRest: a global service is kept from starting by a constraint, and a
// pipeline replaces its labels. It has no task, and counts as one that somebody has let run: the restore stops
// there as stale, with its services down, and the next plan says that the data may be newer than the backup.
func TestAGlobalServiceWithReplacedLabelsIsAtRest(t *testing.T) {
	l, withhold := restoring(t, `"Global": {}`)
	r := state.RestoreRecord{ID: "20260309T020000Z-aaaaaa", Backup: "20260309T010000Z-bbbbbb", Repository: "nas", Replace: true, Sources: []string{"volume.pgdata"}}
	withhold(r)
	replaceLabels(t, l)
	web, err := l.client().ServiceScale(t.Context(), "web")
	if err != nil {
		t.Fatal(err)
	}
	records, err := l.client().RestoreRecords(t.Context())
	if err != nil || len(records) != 1 {
		t.Fatal(records, err)
	}
	sw := state.Swarm{Services: []state.ServiceScale{web.ServiceScale}, Restores: records}
	if again := sw.RunAgain(records[0]); len(again) > 0 {
		t.Errorf("%v counts as running again, and its constraints are %v", again, at(l.specs[len(l.specs)-1], "TaskTemplate.Placement.Constraints"))
	}
}

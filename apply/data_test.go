package apply_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/applytest"
	"github.com/requeen/requeen/plan"
)

// withData is a world with an application, and the plan of a backup that takes its volume.
func withData(edit func(*plan.DataSource)) (*applytest.World, *plan.Plan) {
	w := applytest.New(3)
	w.AddApplication("db", 3)
	p := thePlan(w)
	source := plan.DataSource{Kind: "volume", Name: "pgdata", Node: "m2", Volume: "pgdata", Consistency: "quiesced", Quiesce: []string{"db"}, TimeoutSeconds: 600}
	if edit != nil {
		edit(&source)
	}
	command := func(name string) []plan.DataCommand {
		return []plan.DataCommand{{Source: source.ID(), Node: "m2", Args: []string{name}, TimeoutSeconds: 60}}
	}
	services, sources := []string{"db"}, []plan.DataSource{source}
	var steps []plan.Step
	add := func(kind plan.Kind, work plan.DataWork) {
		steps = append(steps, plan.Step{Kind: kind, Node: "m2", NodeID: "node2", Backup: "state", Repository: "offsite", Reason: "because", Risk: plan.Safe,
			Margin: plan.Margin{Managers: 3, Up: 3, Quorum: 2}, TimeoutSeconds: 700, Data: &work})
	}
	add(plan.Quiesce, plan.DataWork{Services: services, Commands: command("checkpoint"), Sources: sources})
	add(plan.ArchiveData, plan.DataWork{Services: services, Sources: sources})
	add(plan.Resume, plan.DataWork{Services: services, Commands: command("tell"), Sources: sources})
	p.Steps = append(steps, p.Steps...)
	for i := range p.Steps {
		p.Steps[i].ID = i + 1
	}
	return w, p
}

func theBackup(t *testing.T, w *applytest.World, where string) {
	t.Helper()
	for _, wrong := range append(w.End(1), w.AtScale()...) {
		t.Errorf("%s: %s", where, wrong)
	}
	list := w.State().Repositories[0].Backups
	if len(list) != 1 || len(list[0].Data) != 1 || list[0].Data[0].Missing || list[0].Data[0].Object == "" {
		t.Errorf("%s: the backup does not hold the volume: %+v", where, list)
		return
	}
	if before := list[0].TakenAt.Sub(list[0].Data[0].TakenAt); before > time.Hour {
		t.Errorf("%s: the volume was read %s before the manager was stopped", where, before)
	}
}

func TestDataIsReadWhileItsServiceIsDown(t *testing.T) {
	w, p := withData(nil)
	res, err, _ := start(w.Process(), request(p, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	theBackup(t, w, "at the end")
	if have := strings.Join(w.Commands(), " "); have != "checkpoint tell" {
		t.Errorf("commands that ran: %s", have)
	}
	if d := res.Backups[0].Data[0]; d.Volume != "" || len(d.Quiesced) != 0 || d.Files != 3 {
		t.Errorf("the manifest tells %+v", d)
	}
}

func TestDataThatCantBeRead(t *testing.T) {
	for name, goesOn := range map[string]bool{"fail": false, "continue": true} {
		t.Run(name, func(t *testing.T) {
			w, p := withData(func(s *plan.DataSource) { s.Continue = goesOn })
			w.Unread = map[string]bool{"volume.pgdata": true}
			process := w.Process()
			res, err, _ := start(process, request(p, t.TempDir()))
			for _, wrong := range w.AtScale() {
				t.Error(wrong)
			}
			if !goesOn {
				var told *apply.RunError
				if !errors.As(err, &told) || told.Diag.Code != "RQ430" || w.Stops() != 0 {
					t.Errorf("%v, %d stops", err, w.Stops())
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if d := w.State().Repositories[0].Backups[0].Data; len(d) != 1 || !d[0].Missing || d[0].Failure != "" {
				t.Errorf("the manifest tells %+v", d)
			}
			if d := w.State().Repositories[0].Backups[0].Data[0]; d.Skipped {
				t.Error("it was tried, and is said not to have been")
			}
			id := res.Backups[0].ID
			if left := res.LeftOut[id]; len(left) != 1 || left[0].Source != "volume.pgdata" || left[0].Node != "m2" || left[0].Reason == "" {
				t.Errorf("left out is %+v", res.LeftOut)
			}
			if end := texts(process, apply.RunDone); !strings.Contains(end, "Backup "+id+" was made without volume.pgdata of m2") || !strings.Contains(end, "no backup holds it") {
				t.Errorf("the run ends with %s", end)
			}
		})
	}
}

// TestWhatAFailedBackupReadGoesFirst: it takes as much room as the data that are to be read now. It
// goes while the services still run.
func TestWhatAFailedBackupReadGoesFirst(t *testing.T) {
	w, p := withData(nil)
	w.Unread = map[string]bool{"volume.pgdata": true}
	q := request(p, t.TempDir())
	for _, try := range []string{"the first", "the next"} {
		var ports []string
		w.Hook = func(c applytest.Call) error {
			if c.Stage == applytest.Before {
				ports = append(ports, c.Port)
			}
			return nil
		}
		if _, err, _ := start(w.Process(), q); err == nil {
			t.Fatal("data that can't be read were read")
		}
		if swept, rests := slices.Index(ports, "Sweep"), slices.Index(ports, "QuiesceService"); swept < 0 || rests < swept {
			t.Errorf("%s try: it is swept at %d, and the service comes to rest at %d: %v", try, swept, rests, ports)
		}
		w.Clock.Advance(3 * time.Hour)
	}
}

// TestServicesLeftAtRest is a plan that finds what a cut run left, without its journal.
func TestServicesLeftAtRest(t *testing.T) {
	w, p := withData(nil)
	killAfter(w, "StoreData")
	_, _, _ = start(w.Process(), request(p, t.TempDir()))
	w.Hook = nil
	if len(w.AtScale()) == 0 {
		t.Fatal("nothing was left at rest")
	}
	left := thePlan(w)
	left.Steps = []plan.Step{{ID: 1, Kind: plan.Resume, Node: "m1", NodeID: "node1", Repository: "offsite", Reason: "because", Risk: plan.Safe, TimeoutSeconds: 300,
		Data: &plan.DataWork{Services: []string{"db"}}}}
	if _, err, _ := start(w.Process(), request(left, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range w.AtScale() {
		t.Error(wrong)
	}
}

package backup_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

func TestDataIsReadWhileItsServiceIsDown(t *testing.T) {
	w, p := runtest.WithData(func(s *document.DataSource) { s.Volume = "shop_pgdata" }) // which its label does not tell
	res, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	runtest.TheBackup(t, w, "at the end")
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
			w, p := runtest.WithData(func(s *document.DataSource) { s.Continue = goesOn })
			w.Unread = map[string]bool{"volume.pgdata": true}
			process := w.Process()
			res, err, _ := runtest.Start(process, runtest.Request(p, t.TempDir()))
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
			if end := runtest.Texts(process, ports.RunDone); !strings.Contains(end, "Backup "+id+" was made without volume.pgdata on m2") || !strings.Contains(end, "no backup contains it") {
				t.Errorf("the run ends with %s", end)
			}
		})
	}
}

// TestWhatAFailedBackupReadGoesFirst: it takes as much room as the data that are to be read now. It
// goes while the services still run.
func TestWhatAFailedBackupReadGoesFirst(t *testing.T) {
	w, p := runtest.WithData(nil)
	w.Unread = map[string]bool{"volume.pgdata": true}
	q := runtest.Request(p, t.TempDir())
	for _, try := range []string{"the first", "the next"} {
		var ports []string
		w.Hook = func(c applytest.Call) error {
			if c.Stage == applytest.Before {
				ports = append(ports, c.Port)
			}
			return nil
		}
		if _, err, _ := runtest.Start(w.Process(), q); err == nil {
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
	w, p := runtest.WithData(nil)
	runtest.KillAfter(w, "StoreData")
	_, _, _ = runtest.Start(w.Process(), runtest.Request(p, t.TempDir()))
	w.Hook = nil
	if len(w.AtScale()) == 0 {
		t.Fatal("nothing was left at rest")
	}
	left := runtest.ThePlan(w)
	left.Steps = []document.Step{{ID: 1, Kind: document.Resume, Node: "m1", NodeID: "node1", Repository: "offsite", Reason: "because", Risk: document.Safe, TimeoutSeconds: 300,
		Data: &document.DataWork{Services: []string{"db"}}}}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(left, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	for _, wrong := range w.AtScale() {
		t.Error(wrong)
	}
}

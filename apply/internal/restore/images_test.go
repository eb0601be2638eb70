package restore_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

func TestAnImageThatFailsLeavesItsApplicationAlone(t *testing.T) {
	for _, verb := range []string{"loaded", "pulled"} {
		t.Run(verb, func(t *testing.T) {
			w := applytest.New(3)
			w.Places = map[string]*applytest.Place{"m1 volume.pgdata": {Holds: "now"}, "m2 directory.etc": {Holds: "now"}}
			w.Apps = map[string]*applytest.App{"db": {Uses: "m1 volume.pgdata", Scale: 2}, "proxy": {Uses: "m2 directory.etc", Scale: 1}}
			w.Images, w.Damaged = map[string][]string{}, "db:1"
			w.AddBackupOf("offsite", "state", "20260228T030000Z-bbbbbb", "m1 volume.pgdata", "m2 directory.etc", "m1 image.db:1")
			p := runtest.RestorePlan(w, true)
			p.Images = []document.ServiceImage{{Service: "db", Reference: "db:1", Nodes: []string{"m1"}, Pull: "db:1", Required: verb == "pulled"}}
			if load := p.Steps[1]; verb == "loaded" {
				load.Kind, load.DataRestore = document.LoadImage, &document.DataRestore{ID: load.DataRestore.ID, Backup: load.DataRestore.Backup, Kind: state.DataImage, Name: "db:1"}
				p.Steps = slices.Insert(p.Steps, 1, load)
			}
			for i := range p.Steps {
				p.Steps[i].ID, p.Steps[i].Origin = i+1, nil
			}
			q := runtest.Request(p, t.TempDir())
			q.Approval.Typed = true
			if _, err, _ := runtest.Start(w.Process(), q); err == nil || !strings.Contains(err.Error(), "can't be "+verb) {
				t.Errorf("the run ends with %v", err)
			}
			if own, other := w.Places["m1 volume.pgdata"].Holds, w.Places["m2 directory.etc"].Holds; own != "now" || other == "now" || w.Apps["db"].Scale != 2 {
				t.Errorf("db has %d tasks and the data of %s, proxy those of %s", w.Apps["db"].Scale, own, other)
			}
		})
	}
}

package restore_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

var waveVolumes = []string{"a", "b", "c", "d"}

// withWave returns a swarm whose services each use an empty volume of m1, and the plan that fills these volumes.
func withWave() (*applytest.World, *document.Plan) {
	w := applytest.New(3)
	w.Places, w.Apps = map[string]*applytest.Place{}, map[string]*applytest.App{}
	var places []string
	for _, name := range waveVolumes {
		place := "m1 volume." + name
		w.Places[place], w.Apps[name], places = &applytest.Place{}, &applytest.App{Uses: place, Scale: 1}, append(places, place)
	}
	w.AddBackupOf("offsite", "state", "20260228T030000Z-bbbbbb", places...)
	p := runtest.RestorePlan(w, false)
	quiesce, volume, release := p.Steps[0], p.Steps[1], p.Steps[3]
	quiesce.DataRestore.Services, release.DataRestore.Services = waveVolumes, waveVolumes
	p.Steps = []document.Step{quiesce}
	for _, name := range waveVolumes {
		r := *volume.DataRestore
		r.Name, r.Volume, r.Services = name, name, []string{name}
		volume.ID, volume.DataRestore = len(p.Steps)+1, &r
		p.Steps = append(p.Steps, volume)
	}
	release.ID = len(p.Steps) + 1
	p.Steps = append(p.Steps, release)
	return w, p
}

// filledVolumes returns the volumes that hold the backup.
func filledVolumes(w *applytest.World) []string {
	return slices.DeleteFunc(slices.Clone(waveVolumes), func(name string) bool {
		return w.Places["m1 volume."+name].Holds != "20260228T030000Z-bbbbbb"
	})
}

func TestAWaveNeedsNoCallForEachSource(t *testing.T) {
	w, p := withWave()
	w.Places["m1 volume.c"].Holds = "now"
	alone := 0
	w.Hook = func(c applytest.Call) error {
		if c.Port == "RestoreData" && c.Stage == applytest.Before {
			alone++
		}
		return nil
	}
	if _, err, _ := runtest.Start(w.Process(), runtest.Request(p, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	if got := filledVolumes(w); !slices.Equal(got, []string{"a", "b", "d"}) || w.Places["m1 volume.c"].Holds != "now" {
		t.Errorf("filled are %q, and c holds %q", got, w.Places["m1 volume.c"].Holds)
	}
	if alone != 1 {
		t.Errorf("%d sources had a call of their own; only the one with data needs it", alone)
	}
}

func TestASourceThatItsWaveLeavesOutReportsWhy(t *testing.T) {
	w, p := withWave()
	w.Places["m1 volume.b"].Stranger = "psql"
	q := runtest.Request(p, t.TempDir())
	_, err, _ := runtest.Start(w.Process(), q)
	var failed *apply.RunError
	if !errors.As(err, &failed) || failed.Diag.Code != diag.DataUsed || slices.Contains(filledVolumes(w), "b") {
		t.Fatalf("filled are %q, and the run ends with: %v", filledVolumes(w), err)
	}
	w.Places["m1 volume.b"].Stranger = ""
	if _, _, err := runtest.Resume(t, w, q); err != nil || !slices.Equal(filledVolumes(w), waveVolumes) {
		t.Errorf("filled are %q, and the next run ends with: %v", filledVolumes(w), err)
	}
}

func TestAWaveInterruptedAnywhere(t *testing.T) {
	for at := 1; ; at++ {
		w, p := withWave()
		q := runtest.Request(p, t.TempDir())
		point := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
		_, err, killed := runtest.Start(w.Process(), point.Attach(w, q))
		if !killed {
			if err != nil || at < 20 {
				t.Fatalf("%d points, %v", at-1, err)
			}
			return
		}
		if _, _, err := runtest.Resume(t, w, q); err != nil {
			t.Fatalf("interrupted at %s: %v", point.Where, err)
		}
		if got := filledVolumes(w); !slices.Equal(got, waveVolumes) || w.Restores() != len(waveVolumes) {
			t.Errorf("interrupted at %s: filled are %q, after %d transfers", point.Where, got, w.Restores())
		}
		for name, a := range w.Apps {
			if a.Scale != 1 || a.Waits != "" || len(w.Places[a.Uses].Asides) > 0 {
				t.Errorf("interrupted at %s: %s is %+v, its place %+v", point.Where, name, a, w.Places[a.Uses])
			}
		}
	}
}

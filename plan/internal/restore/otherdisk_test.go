package restore_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestAVolumeIsNotRefusedForAnotherDisk: a volume lies below the engine's data root, which may have a disk of
// its own.
func TestAVolumeIsNotRefusedForAnotherDisk(t *testing.T) {
	in, former := plantest.CutRestore(t)
	in.Restore, in.Only = former.Backup, former.Sources
	d := &in.State.Host("w1").SwarmDir
	d.FreeBytes, d.TotalBytes = 2_000_000_000, 8_000_000_000 // of /
	d.RootFreeBytes, d.RootTotalBytes = 500_000_000_000, 900_000_000_000
	for i := range in.State.Repositories[0].Backups[0].Data {
		in.State.Repositories[0].Backups[0].Data[i].Bytes = 5_000_000_000
	}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if plantest.StepsOf(p) != plantest.RestoreWithUndo {
		t.Errorf("planned is %q: %+v", plantest.StepsOf(p), p.Unmet)
	}
}

// TestARestoreNeedsRoomForItsNotes: the engine's disk has room, and the one on which requeen keeps what it does is full.
func TestARestoreNeedsRoomForItsNotes(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("full", "", nil, nil))
	for i := range in.State.Hosts {
		d := &in.State.Hosts[i].SwarmDir
		d.FreeBytes, d.TotalBytes = 0, 8_000_000_000
		d.RootFreeBytes, d.RootTotalBytes = 500_000_000_000, 900_000_000_000
	}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	noRoom := func(u cluster.Unmet) bool { return u.Code == diag.NoRoom }
	if slices.Contains(plantest.KindsOf(p), document.Restore) || !slices.ContainsFunc(p.Unmet, noRoom) {
		t.Errorf("planned is %q: %+v", plantest.StepsOf(p), p.Unmet)
	}
}

package backup_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
)

// TestTheLastCopyOfOneMomentIsNotPruned: a pipeline has started the database while the last backup read its volume,
// so that this copy is of no one moment and may not open. The copy of the night before was read while the database
// was stopped. It has to stay until another one is.
func TestTheLastCopyOfOneMomentIsNotPruned(t *testing.T) {
	disturbed, whole := plantest.MadeWith(2*time.Hour), plantest.MadeWith(26*time.Hour)
	disturbed.Data, whole.Data = slices.Clone(disturbed.Data), slices.Clone(whole.Data)
	disturbed.Data[0].Consistency, disturbed.Data[0].Disturbed = state.DataLive, true
	whole.Data[0].Consistency = state.DataQuiesced
	in := plantest.Database(t, 1, disturbed, whole)
	in.Config.Backups[0].Data[0].Quiesce = []string{"db"}
	if ids := removed(plantest.Built(t, in.Config, in.State)); slices.Contains(ids, whole.ID) {
		t.Errorf("%s is the only one with a volume of one moment, and removed are %v", whole.ID, ids)
	}
}

// TestLatestTellsOfDataOfNoOneMoment: the database is restored out of such a copy, and a whole one is a day older.
// Whoever reads the plan has to know before the database refuses to start, or starts with half of its writes.
func TestLatestTellsOfDataOfNoOneMoment(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("disturbed", "", []string{"volume.pgdata"}, nil))
	r := &in.State.Repositories[0]
	whole := plantest.HeldData(29 * time.Hour)
	whole.ID = "20250301T000000Z-0a1b2c"
	r.Backups[0].Data = slices.Clone(r.Backups[0].Data)
	d := &r.Backups[0].Data[0]
	d.Consistency, d.Disturbed = state.DataLive, true
	r.Backups = append(r.Backups, whole)
	p, err := plan.Build(in)
	if err != nil || len(p.Steps) == 0 {
		t.Fatal(err, plantest.InLines(p))
	}
	if plantest.StepsWithoutUndo(p)[1].DataRestore.Backup == whole.ID {
		return
	}
	said := ""
	for _, h := range p.Hazards {
		said += h.Code + " " + h.Text + "\n"
	}
	for _, s := range p.Steps {
		said += s.Reason + "\n"
	}
	if !strings.Contains(said, whole.ID) && !strings.Contains(said, "had tasks") && !strings.Contains(said, "changed") && !strings.Contains(said, "one moment") {
		t.Errorf("the plan says nothing of it:\n%s", said)
	}
}

// TestTheNewestCopyOfAVolumeStaysThoughItWasDisturbed: a pipeline deploys at night, so that the copies of the last
// month were disturbed. Then the volume's node dies, and the backups go on without it. The newest copy has a month
// of writes that the last one of one moment lacks. Nothing newer holds the volume: both have to stay.
func TestTheNewestCopyOfAVolumeStaysThoughItWasDisturbed(t *testing.T) {
	without, disturbed, whole := plantest.MadeWithout(2*time.Hour, true), plantest.MadeWith(26*time.Hour), plantest.MadeWith(30*24*time.Hour)
	disturbed.Data, whole.Data = slices.Clone(disturbed.Data), slices.Clone(whole.Data)
	disturbed.Data[0].Consistency, disturbed.Data[0].Disturbed = state.DataLive, true
	whole.Data[0].Consistency = state.DataQuiesced
	in := plantest.Database(t, 1, without, disturbed, whole)
	in.Config.Backups[0].Data[0].Quiesce = []string{"db"}
	ids := removed(plantest.Built(t, in.Config, in.State))
	if slices.Contains(ids, disturbed.ID) {
		t.Errorf("%s is the newest copy of the volume, by 29 days, and removed are %v", disturbed.ID, ids)
	}
	if slices.Contains(ids, whole.ID) {
		t.Errorf("%s is the last copy of one moment, and removed are %v", whole.ID, ids)
	}
}

// TestLatestBesideAnEmptyDirectory: two sources are asked for, of which one has always been empty. The newest copy of
// the other was disturbed, or is empty, and the backup of the night before has a good one.
func TestLatestBesideAnEmptyDirectory(t *testing.T) {
	for name, spoil := range map[string]func(*state.BackupData){
		"disturbed": func(d *state.BackupData) { d.Consistency, d.Disturbed = state.DataLive, true },
		"emptied":   func(d *state.BackupData) { d.Files, d.Bytes = 1, 1024 },
	} {
		t.Run(name, func(t *testing.T) {
			in := plantest.Given(t, plantest.HeldCase("empty", "", []string{"volume.pgdata", "directory.traefik"}, nil))
			r := &in.State.Repositories[0]
			whole := plantest.HeldData(29 * time.Hour)
			whole.ID = "20250301T000000Z-0a1b2c"
			r.Backups = append(r.Backups, whole)
			for i := range r.Backups {
				b := &r.Backups[i]
				b.Data = slices.Clone(b.Data)
				b.Data[1].Files, b.Data[1].Bytes = 1, 1024
			}
			spoil(&r.Backups[0].Data[0])
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			text := plantest.InLines(p)
			for _, h := range p.Hazards {
				text += "\n" + h.Code + " " + h.Text
			}
			for _, s := range p.Steps {
				if s.DataRestore != nil && s.DataRestore.Name == "pgdata" && s.DataRestore.Backup != whole.ID {
					t.Errorf("volume.pgdata comes out of %s, and %s has a good copy:\n%s", s.DataRestore.Backup, whole.ID, text)
				}
			}
			if !strings.Contains(text, "pgdata") {
				t.Errorf("nothing is restored:\n%s", text)
			}
		})
	}
}

// TestAGoodCopyIsNotSaidToBeDamaged: two sources are asked for, of which one has always been empty. The newest backup
// was made without the empty one, and its copy of the other is good. The plan must not say that it may be damaged.
func TestAGoodCopyIsNotSaidToBeDamaged(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("empty", "", []string{"volume.pgdata", "directory.traefik"}, nil))
	r := &in.State.Repositories[0]
	older := plantest.HeldData(29 * time.Hour)
	older.ID = "20250301T000000Z-0a1b2c"
	older.Data[1].Files, older.Data[1].Bytes = 1, 1024
	r.Backups[0].Data = slices.Clone(r.Backups[0].Data)
	without := &r.Backups[0].Data[1]
	*without = state.BackupData{Kind: without.Kind, Name: without.Name, Node: without.Node, Missing: true, Failure: "m1 could not be reached"}
	r.Backups = append(r.Backups, older)
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range p.Hazards {
		if strings.Contains(h.Text, "may be damaged") {
			t.Errorf("nothing in %s was disturbed, and the plan says: %s", r.Backups[0].ID, h.Text)
		}
	}
}

// TestThePruneLeavesTheGoodCopyThatAPlanRestores: the newest copy of a database was disturbed, so that a plan of half an
// hour ago restores the good one before it. A backup has been made since. The plan still holds for half an hour, and
// its backup has to be there.
func TestThePruneLeavesTheGoodCopyThatAPlanRestores(t *testing.T) {
	since, disturbed, whole := plantest.MadeWith(15*time.Minute), plantest.MadeWith(5*time.Hour), plantest.MadeWith(29*time.Hour)
	disturbed.Data = slices.Clone(disturbed.Data)
	disturbed.Data[0].Consistency, disturbed.Data[0].Disturbed = state.DataLive, true
	in := plantest.Database(t, 1, since, disturbed, whole)
	in.Config.Backups[0].Data[0].Quiesce = []string{"db"}
	if ids := removed(plantest.Built(t, in.Config, in.State)); slices.Contains(ids, whole.ID) {
		t.Errorf("a plan of the last hour restores %s, and removed are %v", whole.ID, ids)
	}
}

package restore_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// crashedUpgrade returns a backup of a database on the image db:15, and a later one in which it can't start on another.
func crashedUpgrade(st *state.State, reference string) *twoBackups {
	b := &twoBackups{night: plantest.WithFound(st, 5*time.Hour, "volume.db m1"), hourly: plantest.WithFound(st, time.Hour, "volume.db m1")}
	b.night.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "db", Image: "sha256:15"}}
	b.hourly.Data[0].Suspect, b.hourly.Data[0].Crashing = "holds a database that can't start", []string{"db"}
	for backup, image := range map[*state.Backup]*state.BackupImage{&b.night: {Reference: "localhost/db:15", ID: "sha256:15"}, &b.hourly: {Reference: reference, ID: "sha256:17"}} {
		d := backup.Data[0]
		backup.Data = append(backup.Data, state.BackupData{Kind: state.DataImage, Name: image.Reference, Node: d.Node, NodeID: d.NodeID, Found: true, Object: d.Object, Image: image})
	}
	b.hourly.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{{Name: "db", Image: reference, Mode: state.ModeReplicated, Replicas: 1}}}}
	b.parts = state.Parts{Repository: "local", Backup: b.night.ID,
		Held: []state.Spec{plantest.HeldObject("service", "v1", "db", "image=localhost/db:15", "mode=replicated")},
		Live: []state.Spec{plantest.HeldObject("service", "v1", "db", "image="+reference, "mode=replicated")}}
	return b
}

func TestADatabaseComesFromTheBackupOfItsFiles(t *testing.T) {
	for name, c := range map[string]struct {
		reference, want, warning string
		edit                     func(*twoBackups)
	}{
		"another tag":  {reference: "localhost/db:17", want: "db night, localhost/db:17 hourly, localhost/db:15 night, db night"},
		"the same tag": {reference: "localhost/db:15", want: "localhost/db:15 night, db night"},
		"another node": {reference: "localhost/db:17", want: "localhost/db:17 hourly, localhost/db:15 night, db night", warning: "Its placement has changed",
			edit: func(b *twoBackups) {
				b.parts.Live[0].Fields["constraints"] = state.SpecField{Value: "node.labels.db==2"}
			}},
	} {
		cfg, st := plantest.EmptyManagers()
		b := crashedUpgrade(st, c.reference)
		if c.edit != nil {
			c.edit(b)
		}
		plantest.Keep(st, b.hourly, b.night)
		st.Parts = []state.Parts{b.parts}
		p := plantest.Restoring(t, cfg, st, "", "")
		if have := b.origins(p); have != c.want || plantest.Warns(p, diag.ServiceWontRun, "keeps its newer definition. "+c.warning) != (c.warning != "") {
			t.Errorf("%s: have %s, want %s\n%s", name, have, c.want, plantest.AllWords(p))
		}
	}
}

func TestADatabaseContainerComesFromTheBackupOfItsFiles(t *testing.T) {
	cfg, st := plantest.EmptyManagers()
	b := crashedUpgrade(st, "localhost/db:17")
	b.hourly.Opening.Store.Applications = nil
	for _, backup := range []*state.Backup{&b.night, &b.hourly} {
		backup.Containers = []state.BackupContainer{plantest.HeldContainer("db", "m1", nil)}
		backup.Containers[0].Image = backup.Data[1].Name
	}
	plantest.Keep(st, b.hourly, b.night)
	p := plantest.Restoring(t, cfg, st, "", "")
	var backups []string
	for _, s := range p.Steps {
		if s.Kind == document.RestoreContainers {
			backups = append(backups, s.Containers[0].Backup)
		}
	}
	if strings.Join(backups, " ") != b.night.ID || !strings.Contains(b.origins(p), "localhost/db:15 night") {
		t.Errorf("the container comes from %v, with %s\n%s", backups, b.origins(p), plantest.InLines(p))
	}
}

func TestAnInterruptedRecoveryStillDefinesItsDatabase(t *testing.T) {
	var b *twoBackups
	p, err := plan.Build(plantest.Given(t, plantest.Holding("older", "", "applications {}\n", func(st *state.State) {
		b = crashedUpgrade(st, "localhost/db:17")
		plantest.Keep(st, b.hourly, b.night)
		r := state.RestoreRecord{ID: plantest.EpochA, Backup: b.hourly.ID, Repository: "local", Sources: []string{"image.localhost/db:15", "volume.db"}, NewerSpecs: true,
			Borrowed: map[string]string{"image.localhost/db:15": b.night.ID, "volume.db": b.night.ID}, Services: map[string]string{"db": "1"}}
		st.Swarm.Restores, st.Parts, st.Swarm.Applications = []state.RestoreRecord{r}, []state.Parts{b.parts}, b.hourly.Opening.Applications()
		st.Swarm.Epoch = r.ID
		st.Swarm.Services = []state.ServiceScale{{Name: "db", Mode: state.ModeReplicated, Scale: "1", Waits: r.Waits()}}
	})))
	if err != nil {
		t.Fatal(err)
	}
	if have := b.origins(p); have != "db night, localhost/db:15 night, db night" {
		t.Errorf("have %s\n%s", have, plantest.InLines(p))
	}
}

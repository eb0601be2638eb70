package restore_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestLatestTakesPartsOfAnImport: somebody has deleted a secret, and an old tar was imported to bring it back.
func TestLatestTakesPartsOfAnImport(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"secret.db_password"}, nil))
	in.State.Repositories[0].Backups[0].Kind = state.KindImported
	p, err := plan.Build(in)
	if err != nil || p.Opens == nil {
		t.Errorf("the only backup is an import, and it is not opened (%v):\n%s", err, plantest.InLines(p))
	}
}

// TestLatestLooksFurtherThanTenBackups: backups are made each hour, and the loss is noticed the next day.
func TestLatestLooksFurtherThanTenBackups(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"secret.db_password"}, nil))
	r := &in.State.Repositories[0]
	whole := r.Backups[0]
	for i := range 24 {
		b := whole
		b.TakenAt = whole.TakenAt.Add(-time.Duration(i+1) * time.Hour)
		b.ID = fmt.Sprintf("%s-0000%02x", b.TakenAt.UTC().Format("20060102T150405Z"), i)
		r.Backups = append(r.Backups, b)
	}
	oldest := r.Backups[len(r.Backups)-1].ID
	for range 30 {
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if p.Opens == nil {
			if have := plantest.InLines(p); have != "create secret db_password safe" && !strings.Contains(have, "older") {
				t.Errorf("%s holds it, and the plan says:\n%s", oldest, have)
			}
			return
		}
		held := plantest.Shop()[:2]
		if p.Opens.ID == oldest {
			held = plantest.Shop()
		}
		in.State.Parts = append(in.State.Parts, state.Parts{Repository: p.Opens.Repository, Backup: p.Opens.ID, Held: held, Live: plantest.AlsoNode(nil)})
	}
}

// TestRenamedSecretOfAStack: the plan of stack.shop was refused for a secret with another value, with the remedy
// -only=secret.shop_key=shop_key_old. It is typed beside the stack. The service gets the wrong value, of which
// nothing is said; where the swarm has no such secret, the run fails after it has made the rest.
func TestRenamedSecretOfAStack(t *testing.T) {
	only := []string{"stack.shop", "secret.shop_key=shop_key_old"}
	other := plantest.Shop()[1]
	other.ID, other.Fields = "s9", map[string]state.SpecField{"data": {SHA256: "x"}}
	if have := plantest.InLines(brings(t, only, nil, []state.Spec{other})); !strings.Contains(have, "current secret shop_key has a different value") {
		t.Errorf("nothing says that shop_web gets another value than it had:\n%s", have)
	}
	have := plantest.InLines(brings(t, only, nil, nil))
	alone := strings.ReplaceAll(have, "shop_key as shop_key_old", "")
	if strings.Contains(have, "create service shop_web") && !strings.Contains(alone, "shop_key") {
		t.Errorf("shop_web refers to secret shop_key, which nothing makes:\n%s", have)
	}
}

// TestRemedyOfAStackWithAnotherSecret: what is typed next has to bring the stack back.
func TestRemedyOfAStackWithAnotherSecret(t *testing.T) {
	other := plantest.Shop()[1]
	other.ID, other.Fields = "s9", map[string]state.SpecField{"data": {SHA256: "x"}}
	old := plantest.Shop()[1]
	old.Name, old.ID = "shop_key_old", "s10" // the remedy was followed
	have := plantest.InLines(brings(t, []string{"stack.shop"}, nil, []state.Spec{other, old}))
	if n := strings.Count(have, "another value") + strings.Count(have, "a different value") + strings.Count(have, "which differs"); n != 1 {
		t.Errorf("the other value is told %d times:\n%s", n, have)
	}
	if !strings.Contains(have, "create service shop_web") && !strings.Contains(have, "-exclude=secret.shop_key") {
		t.Errorf("the same remedy again, and the stack stays away:\n%s", have)
	}
}

// postgres is a service whose volume the backup holds, too.
func postgres() state.Spec {
	db := plantest.HeldObject("service", "v2", "db_postgres", "image=postgres:17@sha256:bb", "replicas=1", "mode=replicated", "mounts=volume db_pgdata -> /var/lib/postgresql/data")
	db.Fields["labels."+state.StackLabel], db.Volumes = state.SpecField{Value: "db"}, []string{"db_pgdata"}
	return db
}

// TestServiceWithoutItsVolume: a colleague has removed the stack and its volume. Alone, the service would make
// an empty volume, and no later plan would restore any data.
func TestServiceWithoutItsVolume(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"stack.db"}, func(st *state.State, _ *state.Backup) {
		st.Host("w1").Volumes = []state.Volume{{Name: "db_pgdata", Looked: state.Absent}}
		st.Swarm.Services = nil
	}))
	b := in.State.Repositories[0].Backups[0]
	in.State.Parts = []state.Parts{{Repository: in.State.Repositories[0].Name, Backup: b.ID, Held: append(plantest.Shop(), postgres()), Live: plantest.AlsoNode(plantest.Shop())}}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if have := plantest.Brought(p); !strings.Contains(have, "volume.pgdata on w1, resume, "+string(document.CreateObjects)) {
		t.Errorf("the volume does not come back before its service: %s", have)
	}
}

// TestLatestWithAVolume: the stack was removed and its volume was not, so that the newest backup has the volume and
// no service.
func TestLatestWithAVolume(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"stack.db", "volume.pgdata"}, func(st *state.State, _ *state.Backup) { st.Swarm.Services = nil }))
	r := &in.State.Repositories[0]
	newest, older := r.Backups[0], plantest.HeldData(29*time.Hour)
	older.ID = "20250301T000000Z-0a1b2c"
	r.Backups = append(r.Backups, older)
	in.State.Parts = []state.Parts{{Repository: r.Name, Backup: newest.ID, Held: plantest.Shop(), Live: plantest.AlsoNode(plantest.Shop())},
		{Repository: r.Name, Backup: older.ID, Held: append(plantest.Shop(), postgres()), Live: plantest.AlsoNode(plantest.Shop())}}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if have := plantest.InLines(p); !strings.Contains(have, "create service db_postgres") && !strings.Contains(have, older.ID) {
		t.Errorf("%s holds both, and the plan says:\n%s", older.ID, have)
	}
}

// TestNoNodeMeetsAllConstraints: each constraint is met by a node, and none is by a node that takes tasks and meets
// the others.
func TestNoNodeMeetsAllConstraints(t *testing.T) {
	node := func(name, role, availability string, labels ...string) state.Spec {
		n := plantest.HeldObject("node", name+"id", name, append(labels, "role="+role, "availability="+availability)...)
		n.Drivers = []string{"network overlay"}
		return n
	}
	for name, now := range map[string][]state.Spec{
		"the only node with the label is a manager": {node("m1", "manager", "active", "labels.db=yes"), node("w2", "worker", "active")},
		"the only node that fits is drained":        {node("w3", "worker", "drain", "labels.db=yes"), node("w2", "worker", "active")},
	} {
		in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"service.shop_web"}, nil))
		held := plantest.Shop()
		held[3].Constraints = []string{"node.role==worker", "node.labels.db==yes"}
		r := in.State.Repositories[0]
		in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: held, Live: now}}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if have := plantest.InLines(p); !strings.Contains(have, "will not start") {
			t.Errorf("%s, and nothing says that shop_web stays pending:\n%s", name, have)
		}
	}
}

// TestLatestPassesADamagedBackup: the newest backup can't be opened, and the one before has the secret.
func TestLatestPassesADamagedBackup(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"secret.db_password"}, nil))
	r := &in.State.Repositories[0]
	older := r.Backups[0]
	older.ID, older.TakenAt = "20250301T000000Z-0a1b2c", older.TakenAt.Add(-24*time.Hour)
	r.Backups = append(r.Backups, older)
	in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Damaged: true, Problem: &state.Problem{Text: "its archive is damaged"}}}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if have := plantest.InLines(p); (p.Opens == nil || p.Opens.ID != older.ID) && !strings.Contains(have, older.ID) {
		t.Errorf("%s is whole, and the plan says:\n%s", older.ID, have)
	}
}

// TestLatestWaitsForABackupThatCouldNotBeRead: a storage that is busy now says nothing of the newest backup. An
// older one would bring an older service back.
func TestLatestWaitsForABackupThatCouldNotBeRead(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"secret.db_password"}, nil))
	r := &in.State.Repositories[0]
	older := r.Backups[0]
	older.ID, older.TakenAt = "20250301T000000Z-0a1b2c", older.TakenAt.Add(-24*time.Hour)
	r.Backups = append(r.Backups, older)
	in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Problem: &state.Problem{Text: "503 Slow Down"}}}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if have := plantest.InLines(p); p.Opens != nil || len(p.Steps) > 0 || !strings.Contains(have, "503 Slow Down") {
		t.Errorf("it opens %+v, and the plan says:\n%s", p.Opens, have)
	}
}

package restore_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// brings plans what -only names out of the newest backup; now is what the swarm holds.
func brings(t *testing.T, only, exclude []string, now []state.Spec) *document.Plan {
	t.Helper()
	g := plantest.HeldCase("objects", "", only, nil)
	g.Exclude = exclude
	in := plantest.Given(t, g)
	b := in.State.Repositories[0].Backups[0]
	first, err := plan.Build(in)
	if err != nil || first.Opens == nil || first.Opens.ID != b.ID {
		t.Fatalf("it does not ask for the backup first: %+v, %v", first, err)
	}
	in.State.Parts = []state.Parts{{Repository: first.Opens.Repository, Backup: b.ID, Held: plantest.Shop(), Live: plantest.AlsoNode(now)}}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestObjectsComeBack: what is asked for comes back in the order of its needs, what is there stays, and
// what can't be is said before anything runs.
func TestObjectsComeBack(t *testing.T) {
	with := func(i int, edit func(*state.Spec)) []state.Spec {
		list := plantest.Shop()
		edit(&list[i])
		return list
	}
	taken := plantest.HeldObject("service", "v9", "other")
	taken.Ports = []string{"8080/tcp"}
	near := plantest.HeldObject("network", "n9", "other_net")
	near.Subnets = []string{"10.0.0.0/16"}
	whole := "create network shop_net safe\ncreate secret shop_key safe\ncreate service shop_web safe"
	for _, c := range []struct {
		name          string
		only, exclude []string
		now           []state.Spec
		want          string
	}{
		{"a stack", []string{"stack.shop"}, nil, nil, whole},
		{"a service brings what it needs", []string{"service.*"}, nil, nil, whole},
		{"all that lacks", []string{"missing"}, []string{"stack.shop"}, nil, "create secret db_password safe"},
		{"nothing lacks", []string{"missing"}, nil, plantest.Shop(), ""},
		{"all is there", []string{"stack.shop", "secret.db_password"}, nil, plantest.Shop(), ""},
		{"a name that nothing has", []string{"secret.db_pasword"}, nil, nil, "RQ237 Backup ID does not hold secret.db_pasword. Nothing is changed. Did you mean secret.db_password? If not, to see what a backup holds: requeen backup show"},
		{"a service that differs", []string{"service.shop_web"}, nil, with(3, func(s *state.Spec) { s.Version, s.Fields["replicas"] = 7, state.SpecField{Value: "1"} }),
			"update-service service shop_web destructive\nRQ138 shop_web: replicas: 1 becomes 3."},
		{"a secret with another value", []string{"secret.shop_key"}, nil, with(1, func(s *state.Spec) { s.Fields["data"] = state.SpecField{SHA256: "x"} }), "another value, and a secret can't be changed. shop_web uses it."},
		{"under another name", []string{"secret.shop_key=key_old"}, nil, plantest.Shop(), "create secret shop_key as key_old safe"},
		{"a port that is taken", []string{"stack.shop"}, nil, []state.Spec{taken}, "RQ237 Service shop_web publishes port 8080/tcp, which other uses now."},
		{"a subnet that is taken", []string{"network.shop_net"}, nil, []state.Spec{near}, "create network shop_net safe\nRQ139 Network shop_net gets another subnet, because network other_net now uses its old one, 10.0.3.0/24."},
	} {
		p := brings(t, c.only, c.exclude, c.now)
		have := strings.ReplaceAll(plantest.InLines(p), p.Fingerprint.NewestBackups[0].ID, "ID")
		if c.want == "" && have != "" || !strings.Contains(have, c.want) {
			t.Errorf("%s:\n%s\nwant\n%s", c.name, have, c.want)
		}
		if c.want == "" && !strings.HasPrefix(p.Summary, "nothing to do: the swarm ") {
			t.Errorf("%s: %s", c.name, p.Summary)
		}
	}
}

// TestObjectsOfAnOlderBackup: the newest backup was made after the loss, and the one before has it.
func TestObjectsOfAnOlderBackup(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"secret.db_password"}, nil))
	r := &in.State.Repositories[0]
	older := r.Backups[0]
	older.ID, older.TakenAt = "20250301T000000Z-0a1b2c", older.TakenAt.Add(-24*time.Hour)
	r.Backups = append(r.Backups, older)
	in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: plantest.Shop()[:1]}}
	p, err := plan.Build(in)
	if err != nil || p.Opens == nil || p.Opens.ID != older.ID {
		t.Fatalf("the older one is not asked for: %+v, %v", p.Opens, err)
	}
	in.State.Parts = append(in.State.Parts, state.Parts{Repository: r.Name, Backup: older.ID, Held: plantest.Shop()})
	if p, err = plan.Build(in); err != nil || plantest.InLines(p) != "create secret db_password safe" || p.Steps[0].Objects.Backup != older.ID {
		t.Errorf("%s, %v", plantest.InLines(p), err)
	}
}

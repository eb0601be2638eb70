package shape_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// replacedMember has two Redis servers of one stack, and an empty host in place of that of the first. groups are their answers.
func replacedMember(t *testing.T, groups ...string) *team {
	t.Helper()
	w := newTeam(t)
	w.label("w1", "db")
	w.deploy("cache_east", "east", byLabel, "w1")
	w.deploy("cache_west", "west", []string{"node.hostname==w2"}, "w2")
	w.backUp()
	for i, service := range []string{"cache_east", "cache_west"} {
		d := &w.st.Repositories[0].Backups[0].Data[i]
		d.Application, d.Member = "cache", &state.Membership{Kind: "redis", Service: service, Group: groups[i]}
	}
	w.kill("w1")
	w.remove("w1")
	w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`)
	return w
}

func TestAnOldMemberNeedsAnApproval(t *testing.T) {
	for name, edit := range map[string]func(*team){
		"it is restored":             func(*team) {},
		"it is left empty":           func(w *team) { w.exclude, w.accepted = []string{"volume.east"}, []string{"volume.east"} },
		"the living one has stopped": func(w *team) { w.st.Host("w2").Storage.Containers = nil },
	} {
		w := replacedMember(t, "a", "a")
		edit(w)
		p := w.plan()
		if !slices.Contains(document.CodesNeedingApproval(p), diag.OldMemberReturns) || !strings.Contains(outcomesOf(p), "cache_west "+string(document.Affected)) {
			t.Fatalf("%s: the plan needs %v, and says %s", name, document.CodesNeedingApproval(p), outcomesOf(p))
		}
		if s := p.Stores[0]; s.BackupBlock == "" || len(s.Living) != 1 || s.Living[0].Node != "w2" {
			t.Errorf("%s: the living member is not backed up first: %+v", name, s)
		}
	}
	if p := replacedMember(t, "a", "b").plan(); len(p.Stores)+len(document.CodesNeedingApproval(p)) > 0 {
		t.Errorf("two unrelated servers are one store: %+v", p.Stores)
	}
}

// withRoles makes the two servers of replacedMember a primary and its secondary. lost is the role of the one that returns.
func withRoles(t *testing.T, kind, lost, living string) *team {
	t.Helper()
	w := replacedMember(t, "a", "a")
	for i, role := range []string{lost, living} {
		m := w.st.Repositories[0].Backups[0].Data[i].Member
		m.Kind, m.Role = kind, role
	}
	return w
}

func TestOnlyAnOldPrimaryOfPostgreSQLNeedsAnApproval(t *testing.T) {
	if p := withRoles(t, state.PostgreSQL, "primary", "secondary").plan(); !slices.Contains(document.CodesNeedingApproval(p), diag.OldMemberReturns) {
		t.Errorf("an old primary needs only %v", document.CodesNeedingApproval(p))
	}
	if p := withRoles(t, state.PostgreSQL, "secondary", "primary").plan(); len(p.Stores) != 1 || len(p.Stores[0].Unaffected) != 1 || len(document.CodesNeedingApproval(p)) > 0 {
		t.Errorf("a standby needs %v, and the run judges %+v", document.CodesNeedingApproval(p), p.Stores)
	}
}

// runningPair has two running members of one database on w1, with the given roles.
func runningPair(t *testing.T, kind string, roles ...string) *team {
	t.Helper()
	w := newTeam(t)
	w.deploy("db_east", "east", []string{"node.hostname==w1"}, "w1")
	w.deploy("db_west", "west", []string{"node.hostname==w1"}, "w1")
	w.backUp()
	for i, service := range []string{"db_east", "db_west"} {
		d := &w.st.Repositories[0].Backups[0].Data[i]
		d.Application, d.Member = "db", &state.Membership{Kind: kind, Service: service, Role: roles[i], Group: "a"}
		if kind == "mariadb" {
			d.Databases = []state.Database{{Kind: kind, Name: service, Method: "mariadb-backup"}}
		}
	}
	return w
}

func (w *team) planRestore(only ...string) *document.Plan {
	in := w.input()
	in.Restore, in.Only = w.st.Repositories[0].Backups[0].ID, only
	return w.build(in)
}

func TestAMemberThatItsPeerWouldOverwriteIsRefused(t *testing.T) {
	running := func(*team) {}
	for name, c := range map[string]struct {
		kind, restored, other string
		edit                  func(*team)
		isRefused             bool
	}{
		"Galera":                   {"mariadb", "peer", "peer", running, true},
		"a replica":                {"mariadb", "secondary", "primary", running, true},
		"a replica of Redis":       {"redis", "secondary", "primary", running, true},
		"the primary of MongoDB":   {"mongodb", "primary", "secondary", running, true},
		"the primary of MariaDB":   {"mariadb", "primary", "secondary", running, false},
		"the rebuild of a standby": {"postgresql", "secondary", "primary", running, false},
		"it is down":               {"mariadb", "peer", "peer", func(w *team) { w.st.Host("w1").Storage.Containers[0].Running = false }, false},
		"its peer is down":         {"mariadb", "peer", "peer", func(w *team) { w.st.Host("w1").Storage.Containers[1].Running = false }, false},
		"its data is missing": {"mariadb", "peer", "peer", func(w *team) {
			storage := w.st.Host("w1").Storage
			storage.Volumes, storage.Containers = storage.Volumes[1:], storage.Containers[1:]
		}, false},
	} {
		w := runningPair(t, c.kind, c.restored, c.other)
		c.edit(w)
		p := w.planRestore("volume.east")
		if isRefused := strings.Contains(plantest.UnmetText(p), "undoes the restore"); isRefused != c.isRefused || isRefused != (len(p.Steps) == 0) {
			t.Errorf("%s: the steps are %s; %s", name, plantest.StepsOf(p), plantest.UnmetText(p))
		} else if isRefused && !strings.HasSuffix(plantest.UnmetWith(p, diag.DataUnfit).Remedy, "-only=volume.east,volume.west") {
			t.Errorf("%s: the remedy is %q", name, plantest.UnmetWith(p, diag.DataUnfit).Remedy)
		}
		if all := w.planRestore("volume.east", "volume.west"); len(all.Steps) == 0 {
			t.Errorf("%s: all members are refused: %s", name, plantest.UnmetText(all))
		}
	}
}

func TestTheResultDependsOnAMariaDBReplica(t *testing.T) {
	p := runningPair(t, "mariadb", "primary", "secondary").planRestore("volume.east", "volume.west")
	if on := p.ExpectedResultIfStepsSucceed().DependsOn; !slices.Equal(on, []string{"db_west"}) || !p.Stores[0].ReloadsReplicas {
		t.Errorf("the result depends on %v, for %+v", on, p.Stores)
	}
}

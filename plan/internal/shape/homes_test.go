package shape_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func (w *team) cluster() *cluster.Cluster {
	in := w.input()
	return cluster.Join(in.Config, in.State)
}

// record writes the homes into the swarm's label, as the end of a run does.
func (w *team) record() {
	w.st.Swarm.Homes = w.cluster().Homes.All().ToRecord()
}

// redeploy starts the only service on other nodes. Its former copies stay.
func (w *team) redeploy(mounted string, nodes ...string) *swarm.ServiceSpec {
	name := w.services[0].Spec.Name
	w.services, w.tasks = nil, nil
	for _, h := range lists.Filter(w.st.Hosts, func(h state.Host) bool { return h.Storage != nil }) {
		h.Storage.Containers = nil
	}
	return w.deploy(name, mounted, nil, nodes...)
}

// restored notes a finished restore of the volume keys on a host.
func (w *team) restored(node, source string) {
	h := w.st.Host(node)
	h.DataRestores = append(h.DataRestores, state.HostRestore{ID: plantest.ObservedAt.Format(state.IDTime) + "-aaaaaa." + state.SourceKeyOnHost(source),
		Place: "/var/lib/docker/volumes/keys/_data", Phase: state.RestoreDone})
}

// getsID gives the worker of the first task another node ID.
func (w *team) getsID(node, id string) {
	entry := *plantest.Member(w.st, node)
	plantest.Member(w.st, node).Status, entry.ID = "down", id
	w.st.Swarm.Nodes = append(w.st.Swarm.Nodes, entry)
	w.st.Host(node).Engine.NodeID, w.st.Host(node).SwarmDir.NodeID = id, id
	w.tasks[0].NodeID = id
}

func recordedOnW1(t *testing.T) *team {
	t.Helper()
	w := newTeam(t)
	w.deploy("redis", "keys", nil, "w1")
	w.backUp()
	w.record()
	return w
}

func hostNames(hosts []state.HomeHost) string {
	return strings.Join(lists.Map(hosts, func(h state.HomeHost) string { return h.Name }), ",")
}

func TestOnlyARestoreOrAnApprovalChangesAHome(t *testing.T) {
	strays := func(w *team) { w.redeploy("keys", "w2") }
	givesUp := func(w *team) { w.st.Swarm.Owed = &state.Owed{GivenUp: []string{"volume.keys"}} }
	for name, c := range map[string]struct {
		change     func(*team)
		home, away string
	}{
		"nothing happens":                 {func(*team) {}, "w1", ""},
		"the swarm moves the service":     {strays, "w1", "w2"},
		"a backup has the other copy":     {func(w *team) { strays(w); w.st.Host("w1").Storage.Volumes = nil; w.backUp(); w.record() }, "w1", "w2"},
		"the home is dead":                {func(w *team) { w.kill("w1"); strays(w); w.record() }, "w1", "w2"},
		"the data are given up":           {func(w *team) { strays(w); givesUp(w) }, "w2", ""},
		"given up while it is at home":    {givesUp, "w1", ""},
		"given up while the home is down": {func(w *team) { w.kill("w1"); givesUp(w) }, "w1", ""},
		"a restore":                       {func(w *team) { strays(w); w.restored("w2", "volume.keys") }, "w2", ""},
		"a restore of the other copy":     {func(w *team) { w.restored("w2", "volume.keys@w2") }, "w1", ""},
		"single files are put back": {func(w *team) {
			strays(w)
			w.restored("w2", "volume.keys")
			w.st.Host("w2").DataRestores[0].IsPartial = true
		}, "w1", "w2"},
		"a move has returned": {func(w *team) {
			w.restored("w2", "volume.keys")
			w.st.Swarm.Move = &state.Move{ID: "m", Phase: state.MoveReturning}
			w.record()
			w.st.Swarm.Move = nil
		}, "w1", ""},
		"a second replica": {func(w *team) { w.redeploy("keys", "w1", "w2") }, "w1", "w2"},
		"0 replicas":       {func(w *team) { w.redeploy("keys"); w.record() }, "w1", ""},
		"its stack is removed and deployed again": {func(w *team) { w.services, w.tasks = nil, nil; w.record(); w.deploy("cache", "keys", nil, "w2") }, "w1", "w2"},
		"the other copy is excluded": {func(w *team) {
			w.config = strings.Replace(w.config, "applications {}", `applications { exclude = ["volume.keys@w2"] }`, 1)
			strays(w)
		}, "w1", "w2"},
		"an accepted replica goes again": {func(w *team) {
			w.redeploy("keys", "w1", "w2")
			givesUp(w)
			w.record()
			w.st.Swarm.Owed = nil
			w.redeploy("keys", "w1")
			w.record()
			strays(w)
		}, "w1", "w2"},
		"an accepted replica goes and comes again": {func(w *team) {
			w.redeploy("keys", "w1", "w2")
			givesUp(w)
			w.record()
			w.st.Swarm.Owed = nil
			w.redeploy("keys", "w1")
			w.record()
			w.redeploy("keys", "w1", "w2")
		}, "w1,w2", ""},
		"a rejoin":       {func(w *team) { w.getsID("w1", "second") }, "w1", ""},
		"a new hostname": {func(w *team) { w.st.Host("w1").Hostname, plantest.Member(w.st, "w1").Hostname = "full", "full" }, "w1", ""},
		"a twin from one template": {func(w *team) {
			w.st.Host("w2").MachineID = w.st.Host("w1").MachineID
			w.kill("w1")
			w.remove("w1")
			strays(w)
		}, "w1", "w2"},
		"a new host under the same name":      {func(w *team) { w.getsID("w1", "second"); w.st.Host("w1").MachineID = "another" }, "w1", "w1"},
		"no record, and the backup disagrees": {func(w *team) { w.st.Swarm.Homes = nil; strays(w) }, "w1", "w2"},
		"no record, and no backup":            {func(w *team) { w.st.Swarm.Homes = nil; plantest.Keep(w.st); strays(w) }, "w2", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := recordedOnW1(t)
			c.change(w)
			homes := w.cluster().Homes.All()
			if len(homes) != 1 || hostNames(homes[0].Hosts) != c.home || hostNames(homes[0].MisplacedHosts) != c.away {
				t.Fatalf("want the home %q and the service away on %q: %+v", c.home, c.away, homes)
			}
			isAway := func(t document.Trouble) bool { return t.Code == diag.DataLeftBehind && t.Fails }
			if p := w.plan(); slices.ContainsFunc(p.Troubles, isAway) != (c.away != "") {
				t.Errorf("the plan has the troubles %+v", p.Troubles)
			}
		})
	}
}

func plannedSources(p *document.Plan) (list []string) {
	for _, s := range lists.Filter(p.Steps, func(s document.Step) bool { return s.Data != nil }) {
		for _, d := range s.Data.Sources {
			marks := map[bool]string{d.IsLeftBehind: " left", d.AwayOn != "": " away", d.IsAccepted: " accepted"}
			list = append(list, d.ID()+" on "+d.Node+marks[true])
		}
	}
	return lists.SortedUnique(list)
}

func TestTheHomesCopyKeepsItsNameInBackups(t *testing.T) {
	w := recordedOnW1(t)
	w.redeploy("keys", "w2")
	if got := strings.Join(plannedSources(w.plan()), "; "); got != "volume.keys on w1 away; volume.keys@w2 on w2 left" {
		t.Errorf("while it is away: %s", got)
	}
	w.st.Swarm.Owed = &state.Owed{GivenUp: []string{"volume.keys"}}
	w.record()
	w.st.Swarm.Owed = nil
	if got := strings.Join(plannedSources(w.plan()), "; "); got != "volume.keys on w2 accepted; volume.keys@w1 on w1 left" {
		t.Errorf("once that is accepted: %s", got)
	}
	if old := w.cluster().Locator.UnusedCopiesOutsideHomes(); len(old) != 1 || old[0].Node.Declared.Name != "w1" {
		t.Errorf("the old copies are %+v", old)
	}
}

func TestAMoveSetsNoCopyAsideThatMayStillCount(t *testing.T) {
	old := state.MovedCopy{Source: "volume.keys", Node: "w1"}
	for name, change := range map[string]func(*team){
		"the service is on the old node":     func(w *team) { w.redeploy("keys", "w1") },
		"the home has lost its volume":       func(w *team) { w.st.Host("w2").Storage.Volumes = nil },
		"the home is dead":                   func(w *team) { w.kill("w2") },
		"another service has its home there": func(w *team) { w.deploy("other", "keys", nil, "w1") },
		"a stopped container mounts it": func(w *team) {
			w.st.Host("w1").Storage.Containers = []state.LocalContainer{{Name: "job", Mounts: []state.DataMount{{Type: state.MountVolume, Source: "keys"}}}}
		},
		"it is shared storage":     func(w *team) { w.st.Host("w1").Storage.Volumes[0].Shared = true },
		"the move did not take it": func(w *team) { w.st.Swarm.Move.OldCopies = nil },
	} {
		w := recordedOnW1(t)
		w.restored("w2", "volume.keys")
		w.redeploy("keys", "w2")
		w.record()
		move := &state.Move{Phase: state.MoveRetiring, Nodes: []state.MovedNode{{Name: "w1", To: "w2"}}, OldCopies: []state.MovedCopy{old}}
		w.st.Swarm.Move = move
		if why := w.cluster().Moves.ReasonToKeepOldCopy(move, old); why != "" {
			t.Fatalf("the moved copy stays, because %s", why)
		}
		if change(w); w.cluster().Moves.ReasonToKeepOldCopy(move, old) == "" {
			t.Errorf("%s: the copy is set aside", name)
		}
	}
}

func TestGoingBackLeavesTheOtherCopyAlone(t *testing.T) {
	w := recordedOnW1(t)
	w.redeploy("keys", "w2")
	w.record()
	spec := w.redeploy("keys", "w1")
	if !document.AnyFails(w.plan().Troubles) {
		t.Fatal("the swarm has ended the alarm, and nobody has decided")
	}
	spec.TaskTemplate.Placement.Constraints = []string{"node.hostname==w1"}
	if p := w.plan(); len(p.Troubles) > 0 || strings.Contains(plantest.AllWords(p), "aside") {
		t.Errorf("the troubles are %+v, and the plan says:\n%s", p.Troubles, plantest.AllWords(p))
	}
	w.record()
	spec.TaskTemplate.Placement.Constraints = nil
	if p := w.plan(); len(p.Troubles) > 0 || len(w.cluster().Locator.UnusedCopiesOutsideHomes()) != 1 {
		t.Errorf("without the tie the troubles are %+v, and the other copies %+v", p.Troubles, w.cluster().Locator.UnusedCopiesOutsideHomes())
	}
	w.remove("w2")
	if p := w.plan(); shapeSteps(p) == "" || len(p.Unmet) > 0 {
		t.Errorf("the other copy keeps its node in the swarm: %+v", p.Unmet)
	}
}

// withOldCopy gives w2 and the backup an old copy, which no release has marked.
func withOldCopy(w *team) {
	w.st.Host("w2").Storage.Volumes = []state.LocalVolume{{Name: "keys", Driver: "local"}}
	b := plantest.WithFound(w.st, time.Hour, "volume.keys w1", "volume.keys@w2 w2")
	plantest.Keep(w.st, b)
}

func restoredSources(p *document.Plan) string {
	steps := lists.Filter(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume })
	return strings.Join(lists.Map(steps, func(s document.Step) string { return s.DataRestore.Name + " on " + s.Node }), "; ")
}

func TestAnOldCopyIsNotRestored(t *testing.T) {
	w := recordedOnW1(t)
	withOldCopy(w)
	for _, node := range []string{"w1", "w2"} {
		w.kill(node)
		w.remove(node)
	}
	w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w2"]`)
	w.boot("w4", "w4", "10.0.0.24", "worker", `replaces = ["w1"]`)
	if p := w.plan(); restoredSources(p) != "keys on w4" || outcomesOf(p) != "redis restored w4" {
		t.Errorf("two dead workers: %s; %s; %+v", restoredSources(p), outcomesOf(p), p.Unmet)
	}
}

func TestAnOldCopyOnTheSuccessorIsReplacedOnlyOnRequest(t *testing.T) {
	w := recordedOnW1(t)
	w.redeploy("keys", "w2")
	w.record()
	w.redeploy("keys", "w1").TaskTemplate.Placement.Constraints = []string{"node.hostname==w1"}
	w.record()
	withOldCopy(w)
	w.kill("w1")
	w.remove("w1")
	w.write("node \"w2\" {\n  address = \"10.0.0.22\"\n  role = \"worker\"\n  replaces = [\"w1\"]\n}\n")
	if p := w.plan(); unmetCodes(p) != diag.DataStayBehind || !strings.Contains(plantest.AllWords(p), "-only=volume.keys") {
		t.Errorf("want a refusal that prints the restore:\n%s", plantest.AllWords(p))
	}
	in := w.input()
	in.Restore, in.Only = "latest", []string{"volume.keys"}
	if p := w.build(in); restoredSources(p) != "keys on w2" {
		t.Errorf("the plan restores %q; %s; %+v\n%s", restoredSources(p), outcomesOf(p), p.Troubles, plantest.AllWords(p))
	}
}

func TestARestoreGoesWhereTheServiceRuns(t *testing.T) {
	w := recordedOnW1(t)
	withOldCopy(w)
	w.redeploy("keys", "w2")
	in := w.input()
	in.Restore, in.Only = "latest", []string{"volume.keys"}
	if p := w.build(in); restoredSources(p) != "keys on w2" {
		t.Errorf("the plan restores %q; %+v", restoredSources(p), p.Unmet)
	}
}

func TestAServiceAtZeroReplicasKeepsItsNode(t *testing.T) {
	w := recordedOnW1(t)
	w.redeploy("keys")
	if p := w.plan(); len(p.Applications)+len(p.Unmet) > 0 {
		t.Fatalf("without a change: %+v; %+v", p.Applications, p.Unmet)
	}
	w.remove("w1")
	refused := w.plan()
	if shapeSteps(refused) != "" || unmetCodes(refused) != diag.DataStayBehind {
		t.Fatalf("it is not refused: %s; %+v", plantest.StepsOf(refused), refused.Unmet)
	}
	w.exclude = []string{"volume.keys"}
	if p := w.plan(); shapeSteps(p) == "" || len(p.GivenUp) > 0 { // only an approval gives the data up
		t.Errorf("without the data: %s; given up are %v", plantest.StepsOf(p), p.GivenUp)
	}
	w.exclude = nil
	w.write(refused.Unmet[0].HCL)
	if p := w.plan(); p.Move == nil || len(p.Unmet) > 0 {
		t.Errorf("with\n%s\nthe plan is no copy ahead: %s; %+v", refused.Unmet[0].HCL, plantest.StepsOf(p), p.Unmet)
	}
}

func TestNoReplicaIsSentAwayFromItsOwnVolume(t *testing.T) {
	w := newTeam(t)
	w.deploy("kv", "part-{{.Task.Slot}}", nil, "w1", "w2")
	w.st.Host("w1").Storage.Volumes[0].Name, w.st.Host("w2").Storage.Volumes[0].Name = "part-1", "part-2"
	w.record()
	w.redeploy("part-{{.Task.Slot}}", "w2", "w2").TaskTemplate.Placement.Constraints = []string{"node.hostname==w2"}
	w.requiresRemedy(t, "replica 1 on w1", "--constraint-rm node.hostname==w2 kv", "pause w2", "docker stop kv.1.", "active w2")
	w.st.Host("w2").Storage.Volumes = append(w.st.Host("w2").Storage.Volumes, state.LocalVolume{Name: "part-1", Driver: "local"})
	w.record()
	w.redeploy("part-{{.Task.Slot}}", "w1", "w2")
	if p := w.plan(); len(p.Troubles) != 1 || p.Troubles[0].Remedy != "" || p.Troubles[0].GiveUp == "" {
		t.Errorf("once the replica is back, want only an approval: %+v", p.Troubles)
	}
}

func TestReplicasGoBackWithOneUpdate(t *testing.T) {
	w := newTeam(t)
	w.deploy("db", "rows", nil, "w1", "w2")
	w.record()
	w.redeploy("rows", "m1", "w2").UpdateConfig = &swarm.UpdateConfig{Order: swarm.UpdateOrderStartFirst}
	w.requiresRemedy(t, "--constraint-add 'node.hostname!=m1'", "--update-order stop-first db")
}

// requiresRemedy requires one trouble, whose remedy has some parts, is no shell loop and scales nothing.
func (w *team) requiresRemedy(t *testing.T, parts ...string) {
	t.Helper()
	troubles := w.plan().Troubles
	if len(troubles) != 1 {
		t.Fatalf("the troubles are %+v", troubles)
	}
	has := func(part string) bool { return strings.Contains(troubles[0].Remedy, part) }
	if lists.Count(parts, has) < len(parts) || has("; do ") || has("scale") {
		t.Errorf("want %q in the remedy:\n%s", parts, troubles[0].Remedy)
	}
}

func TestARebootOfTheOtherNodeDecidesNothing(t *testing.T) {
	w := recordedOnW1(t)
	w.redeploy("keys", "w2")
	w.record()
	w.redeploy("keys", "w1").TaskTemplate.Placement.Constraints = []string{"node.role==worker"}
	w.kill("w2")
	if p := w.plan(); !document.AnyFails(p.Troubles) {
		t.Errorf("the troubles are %+v", p.Troubles)
	}
}

func TestDataAreBroughtOnlyFromABackupWithTheirLastWrites(t *testing.T) {
	w := recordedOnW1(t)
	w.redeploy("keys", "w2")
	printsRestore := func() bool { return strings.Contains(fmt.Sprint(w.plan().Troubles), "-restore=") }
	if printsRestore() {
		t.Error("the backup is from before the service has left")
	}
	b := plantest.WithFound(w.st, time.Hour, "volume.keys w1", "volume.keys@w2 w2")
	b.Data[0].AwayOn, b.Data[1].IsLeftBehind = "w2", true
	if plantest.Keep(w.st, b); !printsRestore() {
		t.Errorf("no restore in %v", w.plan().Troubles)
	}
	if w.st.Host("w1").Storage.Copies = []state.LocalCopy{{ID: "volume.keys", ChangedAt: plantest.ObservedAt}}; printsRestore() {
		t.Error("the home has been written to since the backup")
	}
}

// The service's trouble ends when the service stops or is removed. The record of the loss lasts until a restore or an approval.
func TestTheLossOfAStraysDataIsRecorded(t *testing.T) {
	w := recordedOnW1(t)
	w.kill("w1")
	w.remove("w1")
	w.redeploy("keys", "w2")
	w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`)
	p := w.plan()
	if len(p.Troubles) != 1 || p.Troubles[0].Name != "redis" || !p.Troubles[0].Fails {
		t.Errorf("the plan has the troubles %+v", p.Troubles)
	}
	recordsLoss := func(s document.Step) bool {
		return s.Await != nil && strings.Contains(strings.Join(s.Await.Lacks, " "), "-only=volume.keys")
	}
	if !slices.ContainsFunc(p.Steps, recordsLoss) {
		t.Error("no step records the loss")
	}
}

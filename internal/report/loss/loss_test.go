package loss_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/report/loss"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// team is a swarm of three managers and some workers, whose backup finds the applications.
type team struct{ plan.Input }

func newTeam(t *testing.T, workers int) team {
	text := strings.Replace(plantest.Ruled(3, plantest.AllRungs, "  prune_nodes = true\n"), "  swarm {", "  applications {}\n  swarm {", 1)
	w := team{plan.Input{Config: plantest.LoadText(t, text), State: plantest.Observed(3), Now: plantest.ObservedAt}}
	for i := 2; i <= workers; i++ {
		name, address := fmt.Sprint("w", i), fmt.Sprint("10.0.1.", i)
		w.Config.Nodes = append(w.Config.Nodes, schema.Node{Name: name, Address: address, Role: schema.RoleWorker})
		w.State.Hosts = append(w.State.Hosts, plantest.Host(name, address, "worker"))
		w.State.Swarm.Nodes = append(w.State.Swarm.Nodes, state.SwarmNode{ID: plantest.IDOf(name), Hostname: name, Role: "worker", Availability: "active", Status: "ready", Addr: address})
	}
	for i := range w.State.Hosts {
		w.State.Hosts[i].Storage = &state.Storage{}
	}
	return w
}

// deploy runs a service with a volume of its name.
func (w team) deploy(name, node string, constraints ...string) {
	a, storage := plantest.RunningOn(name, node), w.State.Host(node).Storage
	a.Constraints, a.Mounts = constraints, []state.DataMount{{Type: state.MountVolume, Source: name}}
	w.State.Swarm.Applications = append(w.State.Swarm.Applications, a)
	storage.Volumes = append(storage.Volumes, state.LocalVolume{Name: name, Driver: "local"})
	storage.Containers = append(storage.Containers, state.LocalContainer{Service: name, Running: true, Mounts: a.Mounts})
	slices.SortFunc(storage.Volumes, func(a, b state.LocalVolume) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(w.State.Swarm.Applications, func(a, b state.Application) int { return strings.Compare(a.Name, b.Name) })
}

// backUp stores hourly backups of all volumes.
func (w team) backUp(count int) {
	var sources []string
	for _, h := range w.State.Hosts {
		sources = append(sources, lists.Map(h.Storage.Volumes, func(v state.LocalVolume) string { return "volume." + v.Name + " " + h.Name })...)
	}
	var list []state.Backup
	for age := range count {
		b := plantest.WithFound(w.State, time.Duration(age)*time.Hour+10*time.Minute, sources...)
		for i, d := range b.Data {
			b.Data[i].Machine = state.MachineMark(w.State.Host(d.Node).MachineID)
		}
		list = append(list, b)
	}
	plantest.Keep(w.State, list...)
}

// install puts a schedule in force.
func (w team) install(every time.Duration) {
	b := &w.Config.Backups[0]
	b.Schedule = &schema.Schedule{On: "m1", Every: every}
	w.State.Host("m1").Schedules = []state.HostSchedule{{Cluster: "prod", Backup: b.Name, Timer: "active", Protection: protection.Summarize(w.Config, b)}}
}

// shop has a database that is tied to w1, a cache that is not, and a wiki in the zone with two managers.
func shop(t *testing.T) team {
	w := newTeam(t, 2)
	w.deploy("shop", "w1", "node.hostname==w1")
	w.Config.Cluster.Durable = []string{"volume.cache"}
	w.deploy("cache", "w1", "node.role==worker")
	w.deploy("wiki", "m2", "node.hostname==m2")
	for _, name := range []string{"m1", "m2"} {
		plantest.Member(w.State, name).Labels = map[string]string{"zone": "a"}
	}
	w.backUp(1)
	w.install(time.Hour)
	return w
}

// printed returns the lines of a table, with single blanks.
func printed(list []document.Loss) string {
	rows, notes := view.HostLossRows(list, plantest.ObservedAt, false)
	table := strings.Join(lists.Map(rows, func(cells []string) string { return strings.Join(cells, " ") }), "\n")
	return "\n" + strings.Join(append([]string{table}, notes...), "\n! ")
}

func TestRows(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(team)
		here string
		want []string
	}{
		"all has a way back": {func(team) {}, "", []string{
			"m1, m3 or w2 works keep running - a new host\n",
			"m2 works wiki stops up to 1 h a new host\n",
			"w1 works cache starts empty on w2; shop stops up to 1 h a new host, then -restore\n",
			"zone a no quorum wiki stops up to 1 h new hosts, force_new_cluster\n",
			"all hosts gone cache, shop and wiki stop up to 1 h new hosts, restore\n"}},
		"another node has an old copy": {func(w team) {
			w.State.Host("w2").Storage.Volumes = []state.LocalVolume{{Name: "cache", Driver: "local"}}
		}, "",
			[]string{"w1 works cache starts on old data on w2; shop stops"}},
		"the services of a stack differ": {func(w team) {
			w.State.Swarm.Application("cache").Stack, w.State.Swarm.Application("shop").Stack = "store", "store"
		}, "", []string{"w1 works cache starts empty on w2; shop stops", "all hosts gone store and wiki stop"}},
		"recoveries are not allowed": {func(w team) { w.Config.Recovery = nil }, "", []string{
			"zone a no quorum wiki stops up to 1 h refused by recovery.allow", "stop up to 1 h refused by recovery.allow", "m2 works wiki stops up to 1 h a new host\n"}},
		"no identity is declared": {func(w team) { w.Config.Repositories[0].Identity = "" }, "", []string{"wiki stops up to 1 h refused RQ225", "force_new_cluster; fails with"}},
		"the identity's variable is not set": {func(w team) { w.Config.Repositories[0].Identity, w.Config.Repositories[0].IsIdentityUnset = "", true },
			"", []string{"shop stops up to 1 h a new host"}},
		"the unlock key is not known": {func(w team) { plantest.Autolock(w.State) }, "", []string{"no quorum wiki stops up to 1 h refused RQ"}},
		"there is no backup":          {func(w team) { plantest.Keep(w.State) }, "", []string{"m2 works wiki stops no backup of volume.wiki", "and 1 more refused RQ"}},
		"there is no schedule":        {func(w team) { w.State.Host("m1").Schedules = nil }, "", []string{"wiki stops the last 10 min; grows without a schedule"}},
		"the repository is on a node": {func(team) {}, "m2", []string{"m2 works wiki stops no backup of volume.wiki refused", "shop stops up to 1 h a new host"}},
		"it is declared to survive": {func(w team) { w.Config.Repositories[0].SurvivesHostLoss = true }, "m2",
			[]string{"m2 works wiki stops up to 1 h a new host\n"}},
		"the only key is on a node": {func(w team) { w.State.Repositories[0].IdentityOnlyOn = []string{"m2"} }, "",
			[]string{"m2 works wiki stops no backup of volume.wiki refused RQ118", "shop stops up to 1 h a new host"}},
		"a node serves the bucket": {func(w team) {
			w.Config.Repositories[0].URL = "s3://b/p?endpoint=http://" + w.State.Host("m2").Address + ":9000"
		}, "",
			[]string{"m2 works wiki stops no backup of volume.wiki refused", "shop stops up to 1 h a new host"}},
		"a service waits for a drained node": {func(w team) {
			plantest.Member(w.State, "m2").Availability = "drain"
			wiki := w.State.Swarm.Application("wiki")
			wiki.Constraints, wiki.Tasks = state.WithHome(nil, state.Home(plantest.IDOf("m2"))), []state.PlannedTask{{Slot: 1, FormerNodeID: plantest.IDOf("m2")}}
		}, "", []string{"m2 works wiki stays down up to 1 h a new host; fails with RQ231"}},
		"a manager is dead already": {func(w team) { plantest.Lose(w.State, "m3") }, "", []string{"m1 no quorum keep running - a new host, force_new_cluster", "new hosts, restore"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := shop(t)
			w.State.ObservedOn = c.here
			c.edit(w)
			before := string(plantest.Must(json.Marshal(w.State)))
			table, err := loss.Predict(w.Input)
			if err != nil {
				t.Fatal(err)
			}
			got := printed(table.Losses) + "\n"
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("no %q in:\n%s", want, got)
				}
			}
			if strings.Contains(got, "new-") {
				t.Errorf("an invented hostname is in:\n%s", got)
			}
			if string(plantest.Must(json.Marshal(w.State))) != before {
				t.Error("the observation has changed")
			}
		})
	}
}

func TestChanges(t *testing.T) {
	block := func(w team, name string) *schema.Node {
		return lists.FindPointer(w.Config.Nodes, func(n *schema.Node) bool { return n.Name == name })
	}
	for name, c := range map[string]struct {
		edit func(*team)
		want string
	}{
		"nothing":                {func(*team) {}, ""},
		"time passes":            {func(w *team) { w.Now = w.Now.Add(72 * time.Hour) }, ""},
		"a label without effect": {func(w *team) { block(*w, "w2").Labels = map[string]string{"disk": "ssd"} }, ""},
		"a manager is demoted":   {func(w *team) { block(*w, "m3").Role = schema.RoleWorker }, "worse m1, worse m2, worse a"},
		"the zones are spread":   {func(w *team) { block(*w, "m1").Labels = map[string]string{"zone": "b"} }, "better a"},
		"the spare is drained":   {func(w *team) { block(*w, "w2").Availability = "drain" }, "better w1"},
		"a database is drained":  {func(w *team) { block(*w, "m2").Availability = "drain" }, ""},
		"both are drained":       {func(w *team) { block(*w, "w2").Availability, block(*w, "m2").Availability = "drain", "drain" }, ""},
		"backups become daily":   {func(w *team) { w.Config.Backups[0].Schedule.Every = 24 * time.Hour }, "worse m2, worse w1, worse a, worse "},
		"a volume is excluded":   {func(w *team) { w.Config.Backups[0].Applications.Exclude = []string{"volume.wiki"} }, "worse m2, worse a, worse "},
	} {
		t.Run(name, func(t *testing.T) {
			w := shop(t)
			c.edit(&w)
			p := plantest.PlanOf(t, w.Input)
			p.IfLost = loss.ScenariosChangedByPlan(w.Input, p)
			if got := strings.Join(lists.Map(p.IfLost, func(l document.Loss) string { return l.Change + " " + l.Name }), ", "); got != c.want {
				t.Errorf("got %q, want %q:\n%s", got, c.want, printed(p.IfLost))
			}
			if slices.ContainsFunc(p.IfLost, func(l document.Loss) bool { return l.Obstacle != nil }) {
				t.Errorf("a way back is in doubt:\n%s", printed(p.IfLost))
			}
			if comment := (view.Review{Plan: p}).Markdown(); strings.Contains(comment, " Losing ") != (c.want != "") {
				t.Errorf("the comment:\n%s", comment)
			}
		})
	}
}

// processorTime returns how much of it some work takes.
func processorTime(t *testing.T, work func() error) time.Duration {
	t.Helper()
	var before, after syscall.Rusage
	runtime.GC()
	err := errors.Join(syscall.Getrusage(syscall.RUSAGE_SELF, &before), work(), syscall.Getrusage(syscall.RUSAGE_SELF, &after))
	if err != nil {
		t.Fatal(err)
	}
	return time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
}

// referenceTime returns the processor time of encoding and decoding an observation. It is a unit for other work, since
// a slow or busy machine lengthens both.
func referenceTime(t *testing.T, st *state.State) time.Duration {
	t.Helper()
	const rounds = 20
	return processorTime(t, func() (err error) {
		for range rounds {
			text, encodeErr := json.Marshal(st)
			err = errors.Join(err, encodeErr, json.Unmarshal(text, new(state.State)))
		}
		return err
	}) / rounds
}

// TestFiftyNodes has a database of its own on each worker, and two days of hourly backups.
func TestFiftyNodes(t *testing.T) {
	w := newTeam(t, 47)
	for i, n := range w.State.Swarm.Nodes {
		w.State.Swarm.Nodes[i].Labels = map[string]string{"zone": fmt.Sprint(i % 3)}
		if n.Role == state.RoleWorker {
			w.deploy("db-"+n.Hostname, n.Hostname, "node.hostname=="+n.Hostname)
		}
	}
	w.backUp(48)
	var table *loss.Table
	spent := processorTime(t, func() (err error) {
		table, err = loss.Predict(w.Input)
		return err
	})
	text, units := printed(table.Losses), spent/referenceTime(t, w.State)
	t.Logf("%s of processor time, or %d units:\n%s", spent, units, text)
	if strings.Count(text, "\n") > 23 || len(table.Losses) != 54 || strings.Contains(text, "refused") {
		t.Error("want 54 losses with a way back, on one screen")
	}
	const mostUnits = 60 // about twice the usual figure
	if units > mostUnits {
		t.Errorf("want at most %d units", mostUnits)
	}
}

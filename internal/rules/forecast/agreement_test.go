//go:build slow

package forecast_test

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/daemon/cluster/convert"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/log"
	"github.com/moby/swarmkit/v2/manager/scheduler"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

var swarms = flag.Int("swarms", 200, "how many swarms TestAgreesWithSwarmkit draws")

// tally counts the forecasts of the services that the changes affect.
type tally struct {
	changed, disagreements int
	// unsure say "may", and short of those have had fewer replicas than they might have. unjudged say "can't judge".
	unsure, short, unjudged int
	refusals                []string
}

// TestAgreesWithSwarmkit forecasts a change or a loss, makes it in swarmkit's own manager, and compares.
func TestAgreesWithSwarmkit(t *testing.T) {
	seed.Report(t)
	log.L.Logger.SetOutput(io.Discard)
	cfg := plantest.LoadText(t, strings.NewReplacer(`"w1"`, `"new"`, "10.0.0.21", "10.0.1.99").Replace(plantest.Config(1)))
	var sum tally
	run := func(name string, source rand.Source) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := &draw{manager: startManager(t), random: rand.New(source)}
				d.build()
				d.compare(cfg, &sum)
				sum.refusals = lists.AppendIfAbsent(sum.refusals, d.refusals...)
			})
		})
	}
	for i := range *swarms {
		run(fmt.Sprint(i), rand.NewPCG(uint64(seed.Value()), uint64(i)))
	}
	// These draws have cases that most seeds lack.
	run("a global job's pending task no longer fits its node", rand.NewPCG(2, 22))
	run("the only running task is given up beside a pending one", rand.NewPCG(14, 103))
	t.Logf("%d swarms, %d changed services: %d disagreements; %d say may, of which %d fell short; %d can't judge", *swarms, sum.changed, sum.disagreements, sum.unsure, sum.short, sum.unjudged)
	if sum.unsure+sum.unjudged > sum.changed/5 || sum.short == 0 {
		t.Error("the forecast is unsure too often")
	}
	requireEachFilter(t, strings.Join(sum.refusals, "\n"))
}

func requireEachFilter(t *testing.T, refusals string) {
	t.Helper()
	filters := []scheduler.Filter{&scheduler.ReadyFilter{}, &scheduler.ResourceFilter{}, &scheduler.PluginFilter{}, &scheduler.ConstraintFilter{},
		&scheduler.PlatformFilter{}, &scheduler.HostPortFilter{}, &scheduler.MaxReplicasFilter{}}
	if known := reflect.ValueOf(scheduler.NewPipeline()).Elem().Field(0).Len(); known != len(filters) {
		t.Errorf("the scheduler has %d filters, and this test knows %d", known, len(filters))
	}
	for _, f := range append(filters, &scheduler.VolumesFilter{}) {
		if !strings.Contains(refusals, f.Explain(1)) && !strings.Contains(refusals, f.Explain(2)) {
			t.Errorf("%T has rejected no node", f)
		}
	}
}

// observe returns the swarm through the engine's conversion and requeen's, as a file has it.
func (d *draw) observe() *state.State {
	nodes, services, tasks := d.Objects()
	st := plantest.Observed(1)
	leader, host := st.Swarm.Nodes[0], plantest.Host("new", d.newHost.Status.Addr, "worker")
	host.Engine, host.SwarmDir = state.Engine{Answered: state.Present, LocalNodeState: "inactive", Description: describe(d.newHost).Description}, state.SwarmDir{Presence: state.Absent}
	st.ObservedAt, st.Hosts[1], st.Swarm.Nodes = time.Now(), host, lists.Map(nodes, describe)
	m1 := plantest.Member(st, "m1")
	m1.Leader, m1.Reachability, m1.ManagerAddr = true, leader.Reachability, leader.ManagerAddr
	engine.DescribeServices(st.Swarm, lists.Map(services, func(s *api.Service) swarm.Service {
		converted, err := convert.ServiceFromGRPC(*s)
		d.must(err)
		return converted
	}), lists.Map(tasks, func(t *api.Task) swarm.Task {
		converted, err := convert.TaskFromGRPC(*t)
		d.must(err)
		return converted
	}))
	text, err := json.Marshal(st)
	d.must(err)
	st = &state.State{}
	d.must(json.Unmarshal(text, st))
	return st
}

func describe(n *api.Node) state.SwarmNode { return engine.NodeOf(convert.NodeFromGRPC(*n)) }

// running returns the hostnames of the nodes on which tasks of a service run, by the IDs of those tasks.
func (d *draw) running(service string) map[string]string {
	nodes, _, tasks := d.Objects()
	on := map[string]string{}
	for _, t := range tasks {
		n := lists.Find(nodes, func(n *api.Node) bool { return n.ID == t.NodeID })
		if t.ServiceID == service && t.Status.State == api.TaskStateRunning && isUp(n) {
			on[t.ID] = n.Description.Hostname
		}
	}
	return on
}

func (d *draw) compare(cfg *schema.Config, sum *tally) {
	st := d.observe()
	before := map[string]map[string]string{}
	for _, a := range st.Swarm.Applications {
		before[a.Name] = d.running(a.Name)
	}
	world := forecast.NewObservedWorld(cluster.Join(cfg, st))
	var suffering []forecast.Result
	isLoss := d.sometimes(4)
	if isLoss {
		lost := lists.SortedUnique([]string{d.anyWorker().ID, d.anyWorker().ID})
		d.note("lost: %v", lost)
		suffering = world.SimulateNodeFailure(lost, true)
		for _, id := range lost {
			d.kill(id)
		}
	} else {
		changes := d.changes()
		world.SimulateSteps(lists.Map(changes, func(c change) document.Step { return c.step }))
		for _, c := range changes {
			if c.make(); d.sometimes(2) {
				d.settle()
			}
		}
	}
	results := world.ServiceResults()
	d.settle()
	if !isLoss {
		d.restartStuck(results, before)
	}
	for i := range st.Swarm.Applications {
		a, after := &st.Swarm.Applications[i], d.running(st.Swarm.Applications[i].Name)
		isIt := func(r forecast.Result) bool { return r.Name == a.Name }
		r := lists.Find(results, isIt)
		fault := disagreement(a, &r, before[a.Name], after)
		if isUnlisted := isLoss && len(after) == 0 && len(before[a.Name]) > 0 && !slices.ContainsFunc(suffering, isIt); isUnlisted && len(r.Unjudged) == 0 && !a.IsJob() {
			fault = "the loss does not list it"
		}
		if sum.add(&r, len(after)); fault != "" {
			sum.disagreements++
			d.t.Errorf("%s: %s\nforecast: %+v\nbefore: %v\nafter: %v\n%s\n%s", a.Name, fault, r.Forecast, before[a.Name], after, strings.Join(d.events, "\n"), d.dump(a))
		}
	}
}

func (sum *tally) add(r *forecast.Result, running int) {
	if !r.IsCausedByChanges {
		return
	}
	sum.changed++
	if len(r.Unjudged) > 0 {
		sum.unjudged++
	} else if c := r.Replicas; c != nil && c.Least < c.Most {
		if sum.unsure++; running < c.Most {
			sum.short++
		}
	}
}

// restartStuck does what a run does for the services that the swarm has given up, or whose pending tasks it has forgotten.
func (d *draw) restartStuck(results []forecast.Result, before map[string]map[string]string) {
	var expected health.Expected
	for _, r := range lists.Filter(results, func(r forecast.Result) bool { return r.IsForced && len(before[r.Name]) > 0 }) {
		expected.Debts = append(expected.Debts, state.Debt{Name: r.Name, Replicas: max(len(before[r.Name]), cmp.Or(r.Replicas, &document.Replicas{}).Least), MustStay: true})
	}
	var watch health.Watch
	st := d.observe()
	watch.Judge(st, expected, st.ObservedAt)
	later := st.ObservedAt.Add(time.Minute)
	for _, f := range watch.Judge(st, expected, later) {
		r := lists.Find(results, func(r forecast.Result) bool { return r.Name == f.Name })
		isAwaited := r.IsCausedByChanges && len(r.After) > 0 && r.Outcome != document.NoNode && !r.Service.IsJob() && !r.Service.IsHalfUpdated()
		if watch.ClaimForcedUpdateIfNeeded(st, f) || isAwaited && watch.ClaimRestartIfStuck(f.Name, later) {
			d.note("forced: %s", f.Name)
			d.updateService(f.Name, func(s *api.ServiceSpec) { s.Task.ForceUpdate++ })
		}
	}
	d.settle()
}

// disagreement returns how the tasks that run differ from a forecast, "" if they don't.
func disagreement(a *state.Application, r *forecast.Result, before, after map[string]string) string {
	if !r.IsCausedByChanges {
		if !reflect.DeepEqual(before, after) && a.Update != string(swarm.UpdateStateUpdating) { // an update goes on by itself
			return "it is not untouched"
		}
		return ""
	}
	for _, node := range after {
		if !slices.Contains(r.After, node) {
			return "it runs on " + node
		}
	}
	least, most := int(a.Replicas), int(a.Replicas)
	hasNotFailedYet := a.Image == brokenImage && !a.IsUpdatePaused() && !slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.Crashes > 0 })
	switch {
	case len(r.Unjudged) > 0, a.IsJob(), a.Finished, a.Image == onceImage, hasNotFailedYet:
		return ""
	case r.Replicas != nil:
		least, most = r.Replicas.Least, r.Replicas.Most
	case a.Mode == state.ModeGlobal || len(r.After) == 0:
		least, most = len(r.After), len(r.After)
	}
	if len(after) < least || len(after) > most {
		return fmt.Sprintf("%d tasks run, and not %d to %d", len(after), least, most)
	}
	if isHarmed := len(after) < len(before) && a.Mode == state.ModeReplicated; isHarmed && !r.Outcome.IsTrouble() {
		return "it has lost replicas, and the outcome is no trouble"
	}
	return ""
}

// dump returns a service as it was observed, and the nodes and its tasks as they are now.
func (d *draw) dump(a *state.Application) string {
	text, err := json.Marshal(a)
	d.must(err)
	lines := []string{string(text)}
	nodes, _, tasks := d.Objects()
	for _, n := range nodes {
		lines = append(lines, fmt.Sprint(n.Description.Hostname, " ", n.Status.State, " ", n.Spec.Availability, " ", n.Spec.Annotations.Labels, " ", describe(n).Description.Resources))
	}
	slices.SortStableFunc(tasks, func(a, b *api.Task) int { return int(a.Meta.Version.Index) - int(b.Meta.Version.Index) })
	for _, t := range lists.Filter(tasks, func(t *api.Task) bool { return t.ServiceID == a.Name }) {
		lines = append(lines, fmt.Sprintf("task %.5s, slot %d on %.6s: is %s, to be %s. %s", t.ID, t.Slot, t.NodeID, t.Status.State, t.DesiredState, t.Status.Err))
	}
	return strings.Join(lines, "\n")
}

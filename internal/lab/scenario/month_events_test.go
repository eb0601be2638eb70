//go:build lab

package scenario

import (
	"fmt"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/schema"
)

// otherEvents are what happens outside requeen, and second steps. The seed 0, which is CI's, takes the first ones.
var otherEvents = []event{
	{"a drain meets restart policies, a port and a paused update", (*editedSwarm).drainsLimited},
	{"a deployment starts a service without its data", (*editedSwarm).deploysElsewhere},
	{"a drain is reverted", (*editedSwarm).revertsDrain},
	{"a node is away", (*editedSwarm).losesNodeBriefly},
	{"a bad release stops a service", (*editedSwarm).releasesStopFirst},
	{"a drain is killed", (*editedSwarm).killsDrain},
	{"a drain meets a paused update", (*editedSwarm).drainsPausedUpdate},
	{"a service is scaled", (*editedSwarm).scales},
	{"a cut-over is killed", (*editedSwarm).killsCutOver},
	{"a service that is down is given up", (*editedSwarm).givesUp},
	{"a deployment", (*editedSwarm).deploysAgain},
	{"a backup is killed", (*editedSwarm).killsBackup},
	{"a scheduled backup", (*editedSwarm).backsUpOnSchedule},
	{"a job is run again", (*editedSwarm).repeatsJob},
	{"a bad release pauses an update", (*editedSwarm).releasesStartFirst},
}

func pick[T any](e *editedSwarm, choices ...T) T { return choices[e.random.IntN(len(choices))] }

// onManager runs a script on the first manager.
func (e *editedSwarm) onManager(script string) string {
	e.t.Helper()
	e.t.Logf("on a manager: %s", script)
	return e.on(e.hostOf(e.blocks("manager")[0]), script)
}

// nodeOf returns the node on which an application answers.
func (e *editedSwarm) nodeOf(a journalApplication) schema.Node {
	e.t.Helper()
	addresses := e.writer.answering(e.ctx, a)
	if len(addresses) == 0 {
		e.t.Fatalf("%s does not answer", a.name)
	}
	return lists.Find(e.blocks(""), func(n schema.Node) bool { return n.Address == addresses[0] })
}

// updates starts an update of a service, and waits until it is completed or paused, as the test expects.
// The swarm records no update of a service with 0 replicas.
func (e *editedSwarm) updates(a journalApplication, options, state string) {
	e.t.Helper()
	e.releases++
	e.onManager(fmt.Sprintf("docker service update --quiet --detach --no-resolve-image --env-add RELEASE=%d %s %s", e.releases, options, a.name))
	if e.expected.isIdle(a.name) {
		return
	}
	e.succeeds(e.hostOf(e.blocks("manager")[0]), fmt.Sprintf("docker service inspect --format '{{.UpdateStatus.State}}' %s | grep -x %s", a.name, state))
}

// redeploys gives a service the definition in its file again. That removes the constraints which were added since.
func (e *editedSwarm) redeploys(a journalApplication) {
	e.t.Helper()
	options := fmt.Sprintf("--image %s --replicas %d --restart-condition any --update-order stop-first", goodImage, a.wanted())
	if !a.isTied() {
		options += e.constraintRemovals(a)
	}
	e.updates(a, options, "completed")
	e.expected.reset(a)
	e.awaitsAnswers(a)
}

func (e *editedSwarm) deploysAgain() {
	for _, a := range lists.Filter(allApplications, func(a journalApplication) bool { return !a.isContainer && e.random.IntN(2) == 0 }) {
		e.redeploys(a)
	}
}

func (e *editedSwarm) deploysElsewhere() { e.displaces(pick(e, untiedServices...)) }

// displaces pauses a service's node during a deployment, so that the swarm is certain to choose another.
func (e *editedSwarm) displaces(a journalApplication) {
	e.t.Helper()
	id := e.nodeID(e.nodeOf(a))
	e.onManager("docker node update --availability pause " + id)
	e.redeploys(a)
	e.onManager("docker node update --availability active " + id)
	e.requiresLack(a)
}

// requiresLack ends an event that has not parted a service from its data.
func (e *editedSwarm) requiresLack(a journalApplication) {
	e.t.Helper()
	if !e.observe(a).lacksData() {
		e.t.Fatalf("%s still has its data", a.name)
	}
}

func (e *editedSwarm) losesNodeBriefly() { e.interruptsPower(e.withData("")) }

// interruptsPower boots a host again once the swarm has started its services elsewhere.
func (e *editedSwarm) interruptsPower(n schema.Node) {
	host, id := e.hostOf(n), e.nodeID(n)
	e.t.Logf("%s loses its power", host)
	e.writer.setHost(n.Address, false)
	must(e.t, e.lab.Break(e.ctx, host, lab.Crash, lab.BreakOptions{}))
	e.awaitsAbsence(n, id)
	e.awaitsAnswers(gateway)
	must(e.t, e.lab.Heal(e.ctx, host))
	e.writer.setHost(n.Address, true)
	e.awaitsPresence(n)
	e.awaitsAnswers()
}

// releasesStopFirst leaves a service down for its own reasons.
func (e *editedSwarm) releasesStopFirst() {
	a := pick(e, lists.Filter(journalApplications, journalApplication.isTied)...)
	e.updates(a, "--image "+badImage, "paused")
	e.expected.broken[a.name] = true
	e.checksRules()
	e.backsUpOnSchedule()
	e.checksRules()
	e.redeploys(a)
}

// pausesUpdate leaves the former release of a service serving.
func (e *editedSwarm) pausesUpdate() {
	e.updates(gateway, "--update-order start-first --image "+badImage, "paused")
}

func (e *editedSwarm) releasesStartFirst() {
	e.pausesUpdate()
	e.backsUpOnSchedule()
	e.checksRules()
	e.redeploys(gateway)
}

func (e *editedSwarm) setsReplicas(a journalApplication, replicas int) {
	e.t.Helper()
	e.onManager(fmt.Sprintf("docker service scale --detach %s=%d", a.name, replicas))
	e.expected.replicas[a.name] = replicas
}

// scales changes the replicas of a service without data, and changes them back.
func (e *editedSwarm) scales() {
	a := pick(e, statelessApplications...)
	for _, replicas := range []int{pick(e, 0, 3), a.replicas} {
		e.setsReplicas(a, replicas)
		e.expected.broken[a.name] = a == replicaPair && replicas > len(e.blocks("worker"))
		e.awaitsAnswers()
		if replicas != a.replicas {
			e.checksRules()
		}
	}
}

// backsUpOnSchedule runs what a timer runs. It has to fail if a service runs without its data, and only then.
func (e *editedSwarm) backsUpOnSchedule() {
	e.t.Helper()
	written, lacksData := e.writer.sofar(), e.lacksData()
	if r := e.run("backup", "run", "state"); (r.status != 0) != lacksData {
		e.t.Errorf("the scheduled backup exits %d, and whether a service lacks its data is %v", r.status, lacksData)
	} else if r.status == 0 {
		e.backedUp = written
	}
}

// revertsDrain drains a worker, which leaves pair at one replica. Afterwards its block has no availability again.
func (e *editedSwarm) revertsDrain() {
	n := e.withData("worker")
	e.sets(n.Name, "availability", cty.StringVal("drain"))
	e.checksRules()
	e.unsets(n.Name, "availability")
}

// drainsUnder drains the node of a service that is not going to start elsewhere.
func (e *editedSwarm) drainsUnder(a journalApplication) {
	n := e.nodeOf(a)
	e.sets(n.Name, "availability", cty.StringVal("drain"))
	e.checksRules()
	e.redeploys(a)
	e.sets(n.Name, "availability", cty.StringVal("active"))
}

func (e *editedSwarm) drainsPausedUpdate() {
	e.pausesUpdate()
	e.drainsUnder(gateway)
}

func (e *editedSwarm) givesUp() {
	e.expected.unwanted[gateway.name] = true
	e.drainsPausedUpdate()
}

// kills applies a plan, and kills the run after one of the first writes of its journal. Then the job is run again.
func (e *editedSwarm) kills(p reviewedPlan, writes int) {
	e.t.Helper()
	if len(p.Steps) == 0 {
		e.t.Fatal("the plan has no steps")
	}
	if r := e.applies(p, fmt.Sprintf("%s=%d", killVariable, 1+e.random.IntN(writes))); r.status != -1 {
		e.t.Fatalf("apply was not killed: exit %d", r.status)
	}
	e.runsAgain(p)
}

// runsAgain runs a job once more, from a fresh clone. Its plan may be stale, so a new one may well be green.
func (e *editedSwarm) runsAgain(p reviewedPlan) {
	e.t.Helper()
	e.clone()
	again := func() result { return e.applies(p) }
	e.checksRulesAfter(again(), again)
}

func (e *editedSwarm) killsBackup() {
	p, _ := e.plans("-backup")
	e.kills(p, 2*len(p.Steps))
}

func (e *editedSwarm) killsDrain() {
	n := e.withData("worker")
	e.sets(n.Name, "availability", cty.StringVal("drain"))
	p, _ := e.plans()
	e.kills(p, 2*len(p.Steps))
	e.sets(n.Name, "availability", cty.StringVal("active"))
}

func (e *editedSwarm) killsCutOver() {
	e.relabels()
	wasKilled := false
	e.convergesBy(func() {
		if wasKilled { // a remedy may have abandoned it
			e.cutsOver()
			return
		}
		wasKilled = true
		p, _ := e.plans("-cut-over")
		e.kills(p, 6*(len(p.Steps)-1)) // each step but set-aside is a run of its own
	})
}

func (e *editedSwarm) repeatsJob() {
	n := e.withData("worker")
	for _, availability := range []string{"drain", "active"} {
		e.sets(n.Name, "availability", cty.StringVal(availability))
		p, _ := e.plans()
		e.followsForecast(p, 0)
		e.runsAgain(p)
	}
}

// awaitsAnswers waits until some applications answer, or else all. They may lack their data.
func (e *editedSwarm) awaitsAnswers(some ...journalApplication) {
	e.t.Helper()
	if len(some) == 0 {
		some = allApplications
	}
	for _, a := range some {
		e.eventually(2*time.Minute, a.name+" to answer", func() (bool, error) {
			return e.expected.broken[a.name] || !e.observe(a).isDown(), nil
		})
	}
}

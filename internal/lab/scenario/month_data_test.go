//go:build lab

package scenario

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/schema"
)

// dataEvents leave a second copy of a service's data, or change how their host is known. The seed 0, which is CI's, takes
// the first two: they boot no host and move nothing.
var dataEvents = []event{
	{"data are brought to their service", func(e *editedSwarm) { e.staysAway(bringData) }},
	{"a service's new copy is accepted", func(e *editedSwarm) { e.staysAway(acceptCopy) }},
	{"a move and its return", (*editedSwarm).movesAndReturns},
	{"a host gets a new hostname", (*editedSwarm).changesHostname},
	{"an old host gets its label back", (*editedSwarm).labelsOldHost},
	{"a service with data gets a second replica", (*editedSwarm).addsReplica},
	{"two hosts are lost, and one had an old copy", (*editedSwarm).losesBothCopies},
	{"a worker joins again by hand", (*editedSwarm).rejoinsByHand},
	{"hosts come from one template", (*editedSwarm).usesTemplate},
	{"the worker of a service with 0 replicas is retired", (*editedSwarm).retiresUnderIdle},
}

// dataCopy is a service's data on a node, with a write that no older copy has.
type dataCopy struct {
	of     journalApplication
	node   schema.Node
	marker string
}

// liveCopy returns the copy that a service runs with.
func (e *editedSwarm) liveCopy(a journalApplication) dataCopy {
	e.t.Helper()
	if !e.writer.write(e.ctx, a) {
		e.t.Fatalf("%s takes no write", a.name)
	}
	written := e.writer.sofar()[a.name]
	return dataCopy{a, e.nodeOf(a), written[len(written)-1].number}
}

// requiresSetAside requires that a copy has left the live name, and that host cleanup offers it.
func (e *editedSwarm) requiresSetAside(c dataCopy) {
	e.t.Helper()
	host := e.hostOf(c.node)
	if files := e.on(host, fmt.Sprintf("[ ! -d %s ] || ls -A %[1]s", c.of.directory())); files != "" {
		e.t.Errorf("%s still has %q in %s", c.node.Name, files, c.of.directory())
	}
	for line := range strings.Lines(e.does("host", "cleanup", "-json", "-without-copy", c.node.Name).stdout) {
		var offer struct {
			Path        string
			Superfluous bool
		}
		must(e.t, json.Unmarshal([]byte(line), &offer))
		if offer.Path == "" || !offer.Superfluous {
			continue
		}
		if _, err := e.lab.Run(e.ctx, host, fmt.Sprintf("grep -rqx %s '%s'", c.marker, offer.Path)); err == nil {
			return
		}
	}
	e.t.Errorf("host cleanup offers no copy of %s on %s that has the write %s", c.of.name, c.node.Name, c.marker)
}

// requiresUntouched requires that a copy still has its files under the live name.
func (e *editedSwarm) requiresUntouched(c dataCopy) {
	e.t.Helper()
	if _, err := e.lab.Run(e.ctx, e.hostOf(c.node), fmt.Sprintf("grep -rqx %s %s", c.marker, c.of.directory())); err != nil {
		e.t.Errorf("%s on %s no longer has the write %s: %v", c.of.directory(), c.node.Name, c.marker, err)
	}
}

func (e *editedSwarm) requiresOn(a journalApplication, want schema.Node) {
	e.t.Helper()
	e.awaitsAnswers(a)
	if n := e.nodeOf(a); n.Address != want.Address {
		e.t.Fatalf("%s runs on %s, want %s", a.name, n.Name, want.Name)
	}
}

// requiresGreen ends an event whose next step would hide what the rules have found.
func (e *editedSwarm) requiresGreen() {
	e.t.Helper()
	if !e.checksRules() {
		e.t.FailNow()
	}
}

// staysAway starts a service without its data, and follows a choice that keeps it on that node.
func (e *editedSwarm) staysAway(c choice) {
	a := pick(e, untiedServices...)
	e.unties(a)
	home := e.liveCopy(a)
	e.displaces(a)
	away := e.nodeOf(a)
	e.expected.chosen[a.name] = c
	e.requiresGreen()
	e.requiresOn(a, away)
	e.requiresUntouched(home)
	e.backsUpOnSchedule()
	e.unties(a)
}

// moves lets a node take a service.
func (e *editedSwarm) moves(a journalApplication, to schema.Node) {
	e.t.Helper()
	e.unties(a)
	old := e.liveCopy(a)
	e.setsTakes(to.Name, append(e.block(to.Name).Takes, a.name))
	e.converges()
	e.requiresOn(a, to)
	e.requiresSetAside(old)
}

func (e *editedSwarm) movesAndReturns() {
	a := pick(e, freeServices...)
	home := e.nodeOf(a)
	e.moves(a, e.otherThan(home))
	e.requiresGreen()
	e.moves(a, home)
	e.unties(a)
}

// labelsOldHost lets the swarm send ledger back to the host from which it has moved.
func (e *editedSwarm) labelsOldHost() {
	old := e.nodeOf(ledgerService)
	e.relabels()
	e.converges()
	e.unties(ledgerService)
	e.setsLabel(old.Name, true)
	e.converges()
	e.requiresGreen()
	e.interruptsPower(e.nodeOf(ledgerService))
	e.requiresOn(ledgerService, old)
	e.requiresLack(ledgerService)
	e.backsUpOnSchedule()
	e.requiresGreen()
	e.setsLabel(old.Name, false)
	e.converges()
	e.unties(ledgerService)
}

// changesHostname renames the host of uploads, which is tied by hostname.
func (e *editedSwarm) changesHostname() {
	n := e.nodeOf(uploadsService)
	hostname := e.on(e.hostOf(n), "hostname")
	stranded := e.servicesWith("node.hostname==" + hostname)
	e.renames(n, "new-"+hostname)
	e.regainsNode(n, stranded)
}

// rejoinsByHand gives a worker a new node ID, while inbox is tied by the old one.
func (e *editedSwarm) rejoinsByHand() {
	n := e.nodeOf(inboxService)
	tie := "node.id==" + e.nodeID(n)
	e.unties(inboxService)
	e.constrains(inboxService, "--constraint-add "+tie)
	stranded := e.servicesWith(tie)
	e.rejoins(n)
	e.regainsNode(n, stranded)
	e.unties(inboxService)
}

// regainsNode makes a scheduled backup while the constraints of some services no longer fit their node. Then the printed
// lines have to start them there.
func (e *editedSwarm) regainsNode(n schema.Node, stranded []journalApplication) {
	e.t.Helper()
	for _, a := range stranded {
		e.awaitsSilence(a)
		e.expected.broken[a.name] = true
	}
	e.awaitsTasks()
	e.backsUpOnSchedule()
	e.requiresGreen()
	for _, a := range stranded {
		delete(e.expected.broken, a.name)
		e.requiresOn(a, n)
	}
}

func (e *editedSwarm) awaitsSilence(a journalApplication) {
	e.t.Helper()
	e.eventually(time.Minute, a.name+" to stop", func() (bool, error) { return len(e.writer.answering(e.ctx, a)) == 0, nil })
}

// usesTemplate puts the twin of a worker in its place: after its death, or by moves while both are in the swarm.
func (e *editedSwarm) usesTemplate() {
	old := e.nodeOf(inboxService)
	twin := e.newTwin(old)
	if isDead := pick(e, false, true); isDead {
		e.dies(old)
		e.awaitsDown(old)
		e.declaresHeir(twin, old, true)
	} else {
		e.declares(twin)
		e.converges()
		e.moves(inboxService, twin)
		e.updates(inboxService, "", "completed") // its new constraint must not fit both
		e.requiresOn(inboxService, twin)
		e.requiresGreen()
		e.removesBlock(old.Name)
	}
	e.converges()
	e.switchesOffUndeclared()
	e.unties(inboxService)
}

// losesBothCopies lets both workers die after inbox has run on each. The heir of the one with the old copy comes first.
func (e *editedSwarm) losesBothCopies() {
	e.unties(inboxService)
	home := e.nodeOf(inboxService)
	e.displaces(inboxService)
	other := e.nodeOf(inboxService)
	e.expected.sentBack[inboxService.name] = other.Address // by hand, so that no run sees the service there
	e.updates(inboxService, "--constraint-add node.id=="+e.nodeID(home), "completed")
	e.requiresOn(inboxService, home)
	e.unties(inboxService)
	dead := []schema.Node{other, home}
	e.dies(dead...)
	heirs := lists.Map(dead, e.newHost)
	for i, old := range dead {
		e.awaitsAbsence(old, e.deadIDs[old.Name])
		e.declaresHeir(heirs[i], old, true)
	}
	e.awaitsTasks()
	e.converges()
}

// retiresUnderIdle removes the worker with the data of a service that has 0 replicas. No write is newer than the
// backup, so none may be lost.
func (e *editedSwarm) retiresUnderIdle() {
	e.unties(inboxService)
	old := e.nodeOf(inboxService)
	e.setsReplicas(inboxService, 0)
	e.awaitsSilence(inboxService)
	e.backsUpOnSchedule()
	e.retiresNode(old)
	e.converges()
	e.switchesOffUndeclared()
	e.requiresGreen()
	e.setsReplicas(inboxService, 1)
	e.awaitsAnswers(inboxService)
}

// addsReplica scales a service with data to 2. It goes back to 1 as printed, and the second time by hand, where the swarm
// chooses the replica that stays. The port of the first keeps the second off its node.
func (e *editedSwarm) addsReplica() {
	a := pick(e, untiedServices...)
	home := e.nodeOf(a)
	scalesUp := func() {
		e.unties(a)
		e.setsReplicas(a, 2)
		e.awaitsAnswers(a)
		e.requiresLack(a)
		e.backsUpOnSchedule()
	}
	scalesUp()
	e.requiresGreen()
	e.requiresOn(a, home)

	scalesUp()
	e.expected.sentBack[a.name] = slices.DeleteFunc(e.writer.answering(e.ctx, a), func(address string) bool { return address == home.Address })[0]
	e.setsReplicas(a, 1)
	e.eventually(time.Minute, "one replica of "+a.name, func() (bool, error) { return len(e.writer.answering(e.ctx, a)) == 1, nil })
}

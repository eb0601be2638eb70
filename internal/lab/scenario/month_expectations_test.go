//go:build lab

package scenario

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan/document"
)

// expectations are what the team has done to its applications, or was told about them. The keys are their names.
type expectations struct {
	replicas map[string]int  // of those that were scaled
	broken   map[string]bool // it is down or lacks replicas for its own reasons
	unwanted map[string]bool // the team gives it up if it is down
	waiting  map[string]bool // an approved plan has said that it lacks a node
	restored map[string]bool // an approved plan has said that it gets the data of a backup
	// sentBack has the address of the host on which a followed remedy has said to leave the newer writes.
	sentBack map[string]string
	// accepted has the address of the host whose copy was accepted. All writes but its newer ones are left behind.
	accepted map[string]string
	chosen   map[string]choice // what the team follows in place of the first remedy
}

func newExpectations() expectations {
	return expectations{replicas: map[string]int{}, broken: map[string]bool{}, unwanted: map[string]bool{}, waiting: map[string]bool{},
		restored: map[string]bool{}, sentBack: map[string]string{}, accepted: map[string]string{}, chosen: map[string]choice{}}
}

// isIdle reports whether a service was scaled to 0.
func (x expectations) isIdle(name string) bool {
	replicas, isScaled := x.replicas[name]
	return isScaled && replicas == 0
}

// reset expects an application to run as it was first deployed.
func (x expectations) reset(a journalApplication) {
	delete(x.replicas, a.name)
	delete(x.broken, a.name)
	delete(x.unwanted, a.name)
}

// approve notes what a plan announces.
func (x expectations) approve(p reviewedPlan) {
	for _, f := range lists.Filter(p.Applications, func(f document.Forecast) bool { return !f.Refused }) {
		x.restored[f.Name] = x.restored[f.Name] || f.Outcome == document.Restored
		x.waiting[f.Name] = slices.Contains([]document.Outcome{document.Waits, document.NoNode, document.Stops}, f.Outcome)
	}
}

// observation is what an application itself answers.
type observation struct {
	answers, wanted int // hosts
	// lost and announced are the acknowledged writes that a replica lacks, without and with an announcement.
	lost, announced []string
}

func (o observation) isDown() bool    { return o.answers < o.wanted }
func (o observation) lacksData() bool { return len(o.lost) > 0 }

func (e *editedSwarm) observe(a journalApplication) (o observation) {
	var isScaled bool
	if o.wanted, isScaled = e.expected.replicas[a.name]; !isScaled {
		o.wanted = a.wanted()
	}
	if a.mount == "" {
		o.answers = len(e.writer.answering(e.ctx, a))
		return o
	}
	if !e.writer.write(e.ctx, a) {
		return o
	}
	written := e.writer.sofar()[a.name]
	var logs [][]string
	for _, address := range e.writer.hosts() {
		if text, ok := a.askAt(e.ctx, address, "read", "log "); ok {
			logs = append(logs, strings.Fields(text))
		}
	}
	o.answers = len(logs)
	for _, w := range written {
		switch {
		case !slices.ContainsFunc(logs, func(log []string) bool { return !slices.Contains(log, w.number) }):
		case e.isLossAnnounced(a, w):
			o.announced = append(o.announced, w.number)
		default:
			o.lost = append(o.lost, w.number)
		}
	}
	return o
}

// isLossAnnounced reports whether an approved plan or a followed remedy has said that a write is lost or left behind.
func (e *editedSwarm) isLossAnnounced(a journalApplication, w write) bool {
	isNewerOn := func(address string) bool { return w.address == address && !slices.Contains(e.verified[a.name], w) }
	isAfterBackup := e.expected.restored[a.name] && !slices.Contains(e.backedUp[a.name], w)
	accepted, isAccepted := e.expected.accepted[a.name]
	return isAfterBackup || isNewerOn(e.expected.sentBack[a.name]) || isAccepted && !isNewerOn(accepted)
}

// lacksData reports whether an application runs without writes that it should have.
func (e *editedSwarm) lacksData() bool {
	return slices.ContainsFunc(journalApplications, func(a journalApplication) bool { return e.observe(a).lacksData() })
}

// acceptsLosses takes the losses off the record, which were announced or have been reported. An announcement covers no later loss.
func (e *editedSwarm) acceptsLosses() {
	for _, a := range allApplications {
		if o := e.observe(a); !o.isDown() {
			if len(o.announced) > 0 {
				e.t.Logf("%s has lost %d writes, as announced", a.name, len(o.announced))
			}
			e.writer.forget(a.name, slices.Concat(o.announced, o.lost))
			delete(e.expected.waiting, a.name)
			delete(e.expected.restored, a.name)
			delete(e.expected.sentBack, a.name)
			delete(e.expected.accepted, a.name)
		}
	}
	e.verified = e.writer.sofar()
}

//go:build lab

package scenario

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// untiedProblem matches the problem of status for a service that can leave its data.
var untiedProblem = regexp.MustCompile(`^ *! \S+\s+can\s+leave\s+its\s+data`)

// checksTies is the first check of a month. status has to be red for the untied services, and its remedies have to lead to
// a green that outlasts a deployment. Then the ties are removed, since the events are about services without them.
func (e *editedSwarm) checksTies() {
	e.t.Helper()
	applied, status := e.merges(), e.run("status")
	if applied.status != 0 || status.status != 2 {
		e.t.Fatalf("with untied services apply exits %d and status %d, want 0 and 2", applied.status, status.status)
	}
	remedies := remediesOf(lists.Filter(findings(status.stdout, "!"), untiedProblem.MatchString))
	for _, a := range untiedServices {
		r := lists.Find(remedies, func(r remedy) bool { return slices.Contains(r.about, a.name) })
		if r.command == "" {
			e.t.Fatalf("rule 2: status prints no command that ties %s", a.name)
		}
		e.follows(r)
	}
	deployed := drawFrom("deployed with its tie", untiedServices...)
	e.updates(deployed, "", "completed")
	e.awaitsAnswers(deployed)
	if status = e.run("status"); status.status != 0 {
		e.t.Fatalf("rule 2: with the printed ties status exits %d", status.status)
	}
	before, err := e.placement()
	must(e.t, err)
	for _, a := range untiedServices {
		e.unties(a)
	}
	e.greenIsRight(applied, status)
	e.acceptsLosses()
	after, err := e.placement()
	if must(e.t, err); !maps.EqualFunc(before, after, slices.Equal) {
		e.t.Fatalf("without their ties the tasks %v have become %v", before, after)
	}
}

func (e *editedSwarm) constraints(a journalApplication) []string {
	e.t.Helper()
	text := e.on(e.hostOf(e.blocks("manager")[0]), "docker service inspect --format '{{range .Spec.TaskTemplate.Placement.Constraints}}{{println .}}{{end}}' "+a.name)
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// servicesWith returns the services with data that have a constraint.
func (e *editedSwarm) servicesWith(constraint string) []journalApplication {
	return lists.Filter(dataServices, func(a journalApplication) bool { return slices.Contains(e.constraints(a), constraint) })
}

// constraintRemovals returns the options that remove the constraints which a service's file does not have.
func (e *editedSwarm) constraintRemovals(a journalApplication) (options string) {
	for _, constraint := range e.constraints(a) {
		if constraint != a.constraint {
			options += fmt.Sprintf(" --constraint-rm '%s'", constraint)
		}
	}
	return options
}

// constrains changes only the constraints of a service. The swarm keeps a task whose node fulfils the new ones.
func (e *editedSwarm) constrains(a journalApplication, options string) {
	e.t.Helper()
	e.onManager(fmt.Sprintf("docker service update --quiet --detach --no-resolve-image %s %s", strings.TrimSpace(options), a.name))
}

// unties removes what moves and remedies have added for a service: its constraints, and its name in takes.
func (e *editedSwarm) unties(a journalApplication) {
	e.t.Helper()
	if options := e.constraintRemovals(a); options != "" {
		e.constrains(a, options)
	}
	for _, n := range e.blocks("") {
		if slices.Contains(n.Takes, a.name) {
			e.setsTakes(n.Name, lists.Filter(n.Takes, func(name string) bool { return name != a.name }))
		}
	}
}

package draft

import "github.com/requeen/requeen/internal/application/applications"

// StopFirstNotice returns what a step that replaces the tasks of a service says about the order, with a leading
// space. startsFirst reports whether the update's own settings could start a task beside its predecessor.
func (p *Draft) StopFirstNotice(service string, startsFirst bool) string {
	a := p.Cluster.Workloads.Application(service)
	if a == nil || a.IsJob() || !startsFirst || !applications.HasWritableMounts(a) {
		return ""
	}
	return " " + service + " has data, so each old task stops before the new one starts, despite start-first." +
		" That interrupts the service, and docker service rollback can't undo the update afterwards."
}

// StartsFirst reports whether a live service has the update order start-first.
func (p *Draft) StartsFirst(service string) bool {
	a := p.Cluster.Workloads.Application(service)
	return a != nil && a.StartsFirst
}

package draft

import "github.com/requeen/requeen/internal/application/applications"

// StopFirstNoticeIfNeeded returns the notice, with a leading space, that an update stops each old task before it starts the new
// one. It returns "" unless the service has writable mounts, is not a job, and startsFirst is set. startsFirst means
// that the update's own settings could start a new task while the old one still runs.
func (p *Draft) StopFirstNoticeIfNeeded(service string, startsFirst bool) string {
	a := p.Cluster.Workloads.ServiceByName(service)
	if a == nil || a.IsJob() {
		return ""
	}
	if !startsFirst || !applications.HasWritablePersistentMounts(a) {
		return ""
	}
	return " " + service + " has data, so each old task stops before the new one starts, despite start-first." +
		" This interrupts the service, and docker service rollback can't undo the update afterwards."
}

// HasStartFirstOrder reports whether a live service has the update order start-first.
func (p *Draft) HasStartFirstOrder(service string) bool {
	a := p.Cluster.Workloads.ServiceByName(service)
	return a != nil && a.StartsFirst
}

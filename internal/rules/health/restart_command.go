package health

import (
	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
)

// SafeRestartCommand returns the docker command that replaces a service's tasks, in an order that never lets two tasks
// write to the same data. swarm may be nil.
func SafeRestartCommand(swarm *state.Swarm, service string) string {
	const command = "docker service update --force "
	if swarm != nil {
		if a := swarm.Application(service); a != nil && a.StartsFirst && applications.HasWritablePersistentMounts(a) {
			return command + "--update-order stop-first " + service
		}
	}
	return command + service
}

package health

import (
	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
)

// RestartCommand returns the command that replaces the tasks of a service, without two of them writing to the same
// data. swarm may be nil.
func RestartCommand(swarm *state.Swarm, service string) string {
	const command = "docker service update --force "
	if swarm != nil {
		if a := swarm.Application(service); a != nil && a.StartsFirst && applications.HasWritableMounts(a) {
			return command + "--update-order stop-first " + service
		}
	}
	return command + service
}

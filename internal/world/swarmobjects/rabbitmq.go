package swarmobjects

import (
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// hostnameBoundData returns the ID of the source in which RabbitMQ keeps its data under a hostname that the next
// deployment changes, or "". The spec must have a container.
func hostnameBoundData(s *swarm.Service) string {
	c, hostname := s.Spec.TaskTemplate.ContainerSpec, DeployedHostname(&s.Spec)
	changesWithTask := hostname == "" || strings.Contains(hostname, ".Task.ID") || strings.Contains(hostname, ".Task.Name")
	setsNodeName := func(variable string) bool {
		return strings.HasPrefix(variable, "RABBITMQ_NODENAME=") && strings.Contains(variable, "@")
	}
	if !changesWithTask || slices.ContainsFunc(c.Env, setsNodeName) {
		return ""
	}
	for _, m := range c.Mounts {
		if !state.Within("/var/lib/rabbitmq/mnesia", path.Clean(m.Target)) || !strings.Contains(m.Target, "rabbitmq") || m.ReadOnly || m.Source == "" {
			continue
		}
		if m.Type == mount.TypeBind {
			return state.DataDirectory + "." + state.SourceName(strings.TrimSuffix(MountSource(s, m), "/"), "")
		}
		return state.DataVolume + "." + state.SourceName(MountSource(s, m), "")
	}
	return ""
}

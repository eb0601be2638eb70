package swarmobjects

import (
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// rabbitMQDataIDIfHostnameUnstable returns the ID of the volume or directory in which a RabbitMQ service stores its
// data under a hostname that changes with each task. It returns "" if there is none. The service's spec must have a
// ContainerSpec.
func rabbitMQDataIDIfHostnameUnstable(s *swarm.Service) string {
	c := s.Spec.TaskTemplate.ContainerSpec
	hostname := DeployedHostname(&s.Spec)
	namesTask := strings.Contains(hostname, ".Task.ID") || strings.Contains(hostname, ".Task.Name")
	changesWithTask := hostname == "" || namesTask
	setsNodeName := func(variable string) bool {
		return strings.HasPrefix(variable, "RABBITMQ_NODENAME=") && strings.Contains(variable, "@")
	}
	if !changesWithTask || slices.ContainsFunc(c.Env, setsNodeName) {
		return ""
	}
	for _, m := range c.Mounts {
		if !isRabbitMQDataMount(m) {
			continue
		}
		if m.Type == mount.TypeBind {
			return state.DataDirectory + "." +
				state.DiscoveredSourceName(strings.TrimSuffix(PartlyExpandedMountSource(s, m), "/"), "")
		}
		return state.DataVolume + "." + state.DiscoveredSourceName(PartlyExpandedMountSource(s, m), "")
	}
	return ""
}

// isRabbitMQDataMount reports whether m is a writable mount with a source, and contains RabbitMQ's data directory.
func isRabbitMQDataMount(m mount.Mount) bool {
	if m.ReadOnly || m.Source == "" {
		return false
	}
	return state.IsPathWithin("/var/lib/rabbitmq/mnesia", path.Clean(m.Target)) && strings.Contains(m.Target, "rabbitmq")
}

package swarmobjects

import (
	"strings"

	"github.com/docker/docker/api/types/swarm"
)

// HostnameLabel marks a service whose hostname a restore has set. Its value is that hostname, "=", and the deployed one.
const HostnameLabel = "io.requeen.hostname"

// DeployedHostname returns the hostname that a service's owner has asked for. The spec must have a container.
func DeployedHostname(spec *swarm.ServiceSpec) string {
	current := spec.TaskTemplate.ContainerSpec.Hostname
	if deployed, isSet := strings.CutPrefix(spec.Labels[HostnameLabel], current+"="); isSet {
		return deployed
	}
	return current
}

// SetHostname changes the hostname of a service, and remembers the deployed one. The spec must have a container.
func SetHostname(spec *swarm.ServiceSpec, hostname string) {
	deployed := DeployedHostname(spec)
	spec.TaskTemplate.ContainerSpec.Hostname = hostname
	if delete(spec.Labels, HostnameLabel); hostname == deployed {
		return
	}
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	spec.Labels[HostnameLabel] = hostname + "=" + deployed
}

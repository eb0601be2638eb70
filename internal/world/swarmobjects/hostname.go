package swarmobjects

import (
	"strings"

	"github.com/docker/docker/api/types/swarm"
)

// HostnameLabel is the label of a service whose hostname a restore has overridden. Its value is NEW=DEPLOYED: the
// hostname that the restore has set, and the one that the service was deployed with.
const HostnameLabel = "io.requeen.hostname"

// DeployedHostname returns the hostname that a service was deployed with, ignoring an override by SetHostname. The spec
// must have a ContainerSpec.
func DeployedHostname(spec *swarm.ServiceSpec) string {
	current := spec.TaskTemplate.ContainerSpec.Hostname
	if deployed, isSet := strings.CutPrefix(spec.Labels[HostnameLabel], current+"="); isSet {
		return deployed
	}
	return current
}

// SetHostname overrides the hostname in a service's spec, and records the deployed hostname in HostnameLabel. The spec
// must have a ContainerSpec.
func SetHostname(spec *swarm.ServiceSpec, hostname string) {
	deployed := DeployedHostname(spec)
	spec.TaskTemplate.ContainerSpec.Hostname = hostname
	delete(spec.Labels, HostnameLabel)
	if hostname == deployed {
		return
	}
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	spec.Labels[HostnameLabel] = hostname + "=" + deployed
}

package swarmobjects

import (
	"strings"

	"github.com/docker/docker/api/types/swarm"
)

// HostnameOverrideLabel is the label of a service whose hostname a restore has overridden. Its value is NEW=DEPLOYED: the
// hostname that the restore has set, and the one that the service was deployed with.
const HostnameOverrideLabel = "io.requeen.hostname"

// DeployedHostname returns the hostname that a service was deployed with, ignoring an override by OverrideHostname. The spec
// must have a ContainerSpec.
func DeployedHostname(spec *swarm.ServiceSpec) string {
	current := spec.TaskTemplate.ContainerSpec.Hostname
	if deployed, isSet := strings.CutPrefix(spec.Labels[HostnameOverrideLabel], current+"="); isSet {
		return deployed
	}
	return current
}

// OverrideHostname overrides the hostname in a service's spec, and records the deployed hostname in
// HostnameOverrideLabel. The spec must have a ContainerSpec.
func OverrideHostname(spec *swarm.ServiceSpec, hostname string) {
	deployed := DeployedHostname(spec)
	spec.TaskTemplate.ContainerSpec.Hostname = hostname
	delete(spec.Labels, HostnameOverrideLabel)
	if hostname == deployed {
		return
	}
	if spec.Labels == nil {
		spec.Labels = map[string]string{}
	}
	spec.Labels[HostnameOverrideLabel] = hostname + "=" + deployed
}

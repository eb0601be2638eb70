package swarmobjects

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// AdaptToCopy changes the objects of a backup into those of a copy with a number of nodes. It replaces secrets and
// variables, makes all volumes and logs local, and drops what services demand of the original's nodes.
func (o *Objects) AdaptToCopy(copyOf *schema.CopyOf, nodes int) {
	for i := range o.Secrets {
		spec := &o.Secrets[i].Spec
		if value, isReplaced := copyOf.Secrets[spec.Name]; isReplaced {
			spec.Data, spec.Driver, spec.Templating = []byte(value.Reveal()), nil, nil
		}
	}
	for i := range o.Services {
		spec := &o.Services[i].Spec
		if spec.Labels == nil {
			spec.Labels = map[string]string{}
		}
		spec.Labels[state.CopiedWithLabel] = copyOf.Digest()
		fitOntoNodes(spec, nodes)
		if d := spec.TaskTemplate.LogDriver; d != nil && SendsLogs(d.Name) {
			spec.TaskTemplate.LogDriver = &swarm.Driver{Name: LocalLogDriver}
		}
		if c := spec.TaskTemplate.ContainerSpec; c != nil {
			o.noteFormerVariables(spec.Name, c.Env, copyOf.Environment[spec.Name])
			SwitchOffArchiving(c.Command, c.Args, c.Env)
			c.Env = withVariables(c.Env, copyOf.Environment[spec.Name])
			for _, m := range c.Mounts {
				if m.VolumeOptions != nil { // A driver may lead to the original's live data.
					m.VolumeOptions.DriverConfig = nil
				}
			}
		}
	}
}

// fitOntoNodes drops a service's reservations and placement rules. With several nodes it keeps the constraints that name
// one, which a restore points to that node's successor.
func fitOntoNodes(spec *swarm.ServiceSpec, nodes int) {
	if r := spec.TaskTemplate.Resources; r != nil {
		r.Reservations = nil
	}
	if p := spec.TaskTemplate.Placement; p != nil {
		namesNode := func(constraint string) bool {
			c := placement.Parse(constraint)
			return nodes > 1 && c.IsEqualsOperator && (c.Key == "node.id" || c.Key == "node.hostname")
		}
		isStop := func(constraint string) bool { return constraint == state.UnsatisfiableStopConstraint }
		p.Constraints = lists.Filter(p.Constraints, func(c string) bool { return namesNode(c) || isStop(c) })
		p.Preferences, p.MaxReplicas = nil, 0
	}
	needsOwnNode := spec.EndpointSpec != nil && slices.ContainsFunc(spec.EndpointSpec.Ports, func(p swarm.PortConfig) bool {
		return p.PublishMode == swarm.PortConfigPublishModeHost && p.PublishedPort != 0
	})
	if m := spec.Mode.Replicated; needsOwnNode && m != nil && m.Replicas != nil {
		m.Replicas = new(min(*m.Replicas, uint64(nodes))) //nolint:gosec // a count is not negative
	}
}

// withVariables returns an environment in which some variables have other values.
func withVariables(environment []string, values map[string]schema.Secret) []string {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		environment = slices.DeleteFunc(environment, func(entry string) bool {
			return entry == name || strings.HasPrefix(entry, name+"=")
		})
		environment = append(environment, name+"="+values[name].Reveal())
	}
	return environment
}

// LocalLogDriver takes the place of a driver that SendsLogs.
const LocalLogDriver = "json-file"

// SendsLogs reports whether a log driver may send a container's output elsewhere. Docker does that itself, so no seal
// stops it.
func SendsLogs(driver string) bool {
	return !slices.Contains([]string{"", "none", "local", "json-file", "journald"}, driver)
}

var archivingSetting = regexp.MustCompile(`(?i)\b(archive[_-]mode=['"]?)(on|always|true|yes|1)\b`)

// SwitchOffArchiving changes the arguments and variables with which a PostgreSQL server would archive its WAL. They
// override the setting in its data directory.
func SwitchOffArchiving(settings ...[]string) {
	for _, list := range settings {
		for i, text := range list {
			list[i] = archivingSetting.ReplaceAllString(text, "${1}off")
		}
	}
}

// FormerVariable is a variable that a copy sets in a service, with the original's value, which may be "".
type FormerVariable struct{ Service, Name, value string }

func (o *Objects) noteFormerVariables(service string, environment []string, values map[string]schema.Secret) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		former := FormerVariable{Service: service, Name: name}
		for _, entry := range environment {
			if value, isSet := strings.CutPrefix(entry, name+"="); isSet && value != values[name].Reveal() {
				former.value = value
			}
		}
		o.FormerVariables = append(o.FormerVariables, former)
	}
}

// IsKeptIn reports whether an entry of an environment has the former value. Under another name, or as a part of a
// longer text, a short value may be there by chance.
func (v FormerVariable) IsKeptIn(entry string) bool {
	const shortestDistinctive = 12
	name, value, _ := strings.Cut(entry, "=")
	isSame := name == v.Name && value == v.value && value != ""
	return isSame || len(v.value) >= shortestDistinctive && strings.Contains(value, v.value)
}

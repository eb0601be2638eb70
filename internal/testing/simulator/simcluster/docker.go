package simcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/mount"
	swarmtypes "github.com/docker/docker/api/types/swarm"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"
)

// option is a flag of the docker command, without its dashes.
type option struct{ name, value string }

var switches = []string{"d", "detach", "f", "force", "q", "quiet", "no-resolve-image"}

func parseArguments(args []string) (words []string, options []option) {
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			words = append(words, args[i])
			continue
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		if !hasValue && !slices.Contains(switches, name) {
			i++
			value = args[i]
		}
		options = append(options, option{name, value})
	}
	return words, options
}

// Docker runs a docker command on a host. It knows the commands that scripts use and that requeen prints.
func (c *Cluster) Docker(hostName string, args ...string) error {
	defer c.lock()()
	m := c.host(hostName)
	if !m.isEngineUp {
		return errEngineDown
	}
	words, options := parseArguments(args)
	command, operands := strings.Join(words[:2], " "), words[2:]
	switch command {
	case "volume create":
		m.createVolume(operands[0], nil)
	case "volume inspect":
		if _, exists := m.volumes[operands[0]]; !exists {
			return errors.New("no such volume")
		}
	case "volume rm":
		return m.removeVolume(operands[0])
	case "container inspect":
		if !slices.ContainsFunc(m.containers, func(o *container) bool { return o.id == operands[0] }) {
			return errors.New("no such container")
		}
	case "container prune":
		m.containers = slices.DeleteFunc(m.containers, func(o *container) bool { return !o.isRunning })
	case "system prune": // followed by docker volume prune -a
		m.containers = slices.DeleteFunc(m.containers, func(o *container) bool { return !o.isRunning })
		for name := range m.volumes {
			_ = m.removeVolume(name) // one that is in use stays
		}
	case "swarm leave":
		m.leave()
	default:
		s, err := m.managedSwarm()
		if err != nil {
			return err
		}
		if command == "secret create" { // its second operand is a file
			return s.createSecret(operands[0])
		}
		for _, operand := range operands {
			err = errors.Join(err, s.runCommand(command, operand, options))
		}
		return err
	}
	return nil
}

func (s *swarm) runCommand(command, operand string, options []option) error {
	switch command {
	case "service create":
		spec := swarmtypes.ServiceSpec{Mode: swarmtypes.ServiceMode{Replicated: &swarmtypes.ReplicatedService{}},
			TaskTemplate: swarmtypes.TaskSpec{ContainerSpec: &swarmtypes.ContainerSpec{}}}
		if err := setServiceOptions(&spec, append(options, option{"image", operand})); err != nil {
			return err
		}
		_, err := s.createService(spec)
		return err
	case "service scale":
		name, replicas, _ := strings.Cut(operand, "=")
		return s.runCommand("service update", name, []option{{"replicas", replicas}})
	case "service update", "service rollback":
		return s.editService(operand, command == "service rollback", func(s *swarmtypes.Service) error { return setServiceOptions(&s.Spec, options) })
	case "service inspect":
		_, err := s.inspectService(operand)
		return err
	case "service rm":
		service, err := s.inspectService(operand)
		if err == nil {
			_, err = s.control.RemoveService(context.Background(), &api.RemoveServiceRequest{ServiceID: service.ID})
		}
		return err
	case "secret inspect":
		_, err := s.secretID(operand)
		return err
	case "secret rm":
		return s.removeSecret(operand)
	case "node update":
		return s.editNode(operand, func(n *swarmtypes.Node) { setNodeOptions(&n.Spec, options) })
	case "node demote":
		return s.editNode(operand, func(n *swarmtypes.Node) { n.Spec.Role = swarmtypes.NodeRoleWorker })
	case "node rm":
		return s.removeNode(operand, len(options) > 0)
	}
	return fmt.Errorf("docker %s: %w", command, errors.ErrUnsupported)
}

func setNodeOptions(spec *swarmtypes.NodeSpec, options []option) {
	for _, o := range options {
		switch o.name {
		case "availability":
			spec.Availability = swarmtypes.NodeAvailability(o.value)
		case "label-add":
			spec.Labels = withLabel(spec.Labels, o.value)
		case "label-rm":
			delete(spec.Labels, o.value)
		}
	}
}

func withLabel(labels map[string]string, pair string) map[string]string {
	if labels == nil {
		labels = map[string]string{}
	}
	key, value, _ := strings.Cut(pair, "=")
	labels[key] = value
	return labels
}

func setServiceOptions(spec *swarmtypes.ServiceSpec, options []option) error {
	task, process := &spec.TaskTemplate, spec.TaskTemplate.ContainerSpec
	if task.Placement == nil {
		task.Placement = &swarmtypes.Placement{}
	}
	for _, o := range options {
		switch strings.TrimSuffix(o.name, "-add") {
		case "d", "detach", "q", "quiet", "no-resolve-image", "dns", "stop-grace-period":
		case "name":
			spec.Name = o.value
		case "image":
			process.Image = o.value + "@" + imageID(o.value)
		case "force":
			task.ForceUpdate++
		case "mode":
			spec.Mode = swarmtypes.ServiceMode{Global: &swarmtypes.GlobalService{}}
		case "replicas":
			if spec.Mode.Replicated == nil {
				return errors.New("replicas can only be used with replicated mode")
			}
			spec.Mode.Replicated.Replicas = new(mustGet(strconv.ParseUint(o.value, 10, 64)))
		case "label":
			spec.Labels = withLabel(spec.Labels, o.value)
		case "label-rm":
			delete(spec.Labels, o.value)
		case "container-label":
			process.Labels = withLabel(process.Labels, o.value)
		case "env", "env-rm":
			name, _, hasValue := strings.Cut(o.value, "=")
			process.Env = slices.DeleteFunc(process.Env, func(pair string) bool { return strings.HasPrefix(pair, name+"=") })
			if hasValue {
				process.Env = append(process.Env, o.value)
			}
		case "constraint":
			task.Placement.Constraints = append(task.Placement.Constraints, o.value)
		case "constraint-rm":
			task.Placement.Constraints = slices.DeleteFunc(task.Placement.Constraints, func(c string) bool { return c == o.value })
		case "mount":
			added := parseMount(o.value)
			process.Mounts = append(slices.DeleteFunc(process.Mounts, func(m mount.Mount) bool { return m.Target == added.Target }), added)
		case "update-order":
			spec.UpdateConfig = &swarmtypes.UpdateConfig{Parallelism: 1, Order: o.value}
		case "restart-delay":
			task.RestartPolicy = &swarmtypes.RestartPolicy{Delay: new(mustGet(time.ParseDuration(o.value)))}
		case "restart-condition":
			task.RestartPolicy = &swarmtypes.RestartPolicy{Condition: swarmtypes.RestartPolicyCondition(o.value)}
		default:
			return fmt.Errorf("docker service --%s: %w", o.name, errors.ErrUnsupported)
		}
	}
	return nil
}

func parseMount(text string) mount.Mount {
	fields := map[string]string{"type": "volume"}
	for field := range strings.SplitSeq(text, ",") {
		withLabel(fields, field)
	}
	_, isReadOnly := fields["readonly"]
	return mount.Mount{Type: mount.Type(fields["type"]), Source: fields["source"], Target: fields["target"], ReadOnly: isReadOnly}
}

// EraseSwarmLabels updates the swarm without its labels, as Ansible and docker-py do.
func (c *Cluster) EraseSwarmLabels(manager string) error {
	defer c.lock()()
	s, err := c.host(manager).managedSwarm()
	if err != nil {
		return err
	}
	record := s.record()
	record.Spec.Annotations.Labels = nil
	return s.Store.Update(func(tx store.Tx) error { return store.UpdateCluster(tx, record) })
}

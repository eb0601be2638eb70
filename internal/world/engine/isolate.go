package engine

import (
	"encoding/json"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// This file is the filter between a backup and the engine of a drill. It copies the allowed fields, so a field that
// Docker adds later stays out.

const (
	drillLogDriver = "json-file"
	drillOOMScore  = 1000
	// HoldLabel and a service's name are a label of the sandbox's node. While it is "true", that service does not start.
	HoldLabel = "hold."
)

// plainCapabilities are those that Docker gives every container. optionalCapabilities are dropped: servers start without them.
var (
	plainCapabilities    = strings.Fields("AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT")
	optionalCapabilities = strings.Fields("IPC_LOCK SYS_NICE SYS_RESOURCE")
)

// Restriction is the effect of a drill's filter on a service or container.
type Restriction struct {
	Needs   string   // a privilege, for which it is not started
	Without []string // paths and devices of the host that it does not get
}

func (r *Restriction) capabilities(added []string) []string {
	return lists.Filter(added, func(name string) bool {
		name = strings.TrimPrefix(strings.ToUpper(name), "CAP_")
		if !slices.Contains(plainCapabilities, name) && !slices.Contains(optionalCapabilities, name) {
			r.Needs = "the capability " + name
		}
		return slices.Contains(plainCapabilities, name)
	})
}

// allowsPath reports whether a path may be mounted. A placeholder in its first parts could stand for a system's directory.
func (r *Restriction) allowsPath(source string) bool {
	fixed, _, isTemplate := strings.Cut(source, "{{")
	if isTemplate {
		fixed = path.Dir(fixed)
	}
	isAllowed := path.IsAbs(fixed) && applications.IsData(path.Clean(fixed), "") && applications.IsData(path.Clean(source), "")
	if !isAllowed && source != "/etc/localtime" && source != "/etc/timezone" {
		r.Without = append(r.Without, source)
	}
	return isAllowed
}

func (r *Restriction) mounts(all []mount.Mount) (allowed []mount.Mount) {
	for _, m := range all {
		plain := mount.Mount{Type: m.Type, Source: m.Source, Target: m.Target, ReadOnly: m.ReadOnly, TmpfsOptions: m.TmpfsOptions}
		if o := m.VolumeOptions; o != nil {
			plain.VolumeOptions = &mount.VolumeOptions{NoCopy: o.NoCopy, Labels: o.Labels, Subpath: o.Subpath}
		}
		switch {
		case m.Type == mount.TypeVolume, m.Type == mount.TypeTmpfs, m.Type == mount.TypeBind && r.allowsPath(m.Source):
			allowed = append(allowed, plain)
		case m.Type != mount.TypeBind:
			r.Without = append(r.Without, m.Source)
		}
	}
	return allowed
}

func plainNetwork(n network.Inspect, driver string) network.Inspect {
	return network.Inspect{ID: n.ID, Name: n.Name, Scope: n.Scope, Driver: driver, Labels: n.Labels, Attachable: n.Attachable, EnableIPv6: n.EnableIPv6,
		IPAM: network.IPAM{Config: n.IPAM.Config}}
}

// IsolateObjects returns the objects as a drill creates them, and the restrictions by service name. Every service that
// was meant to run counts as having run, so that the restore waits for it.
func IsolateObjects(held *swarmobjects.Objects) (*swarmobjects.Objects, map[string]Restriction) {
	out := &swarmobjects.Objects{Configs: held.Configs, Predefined: held.Predefined, Unreadable: held.Unreadable, Finished: held.Finished,
		Secrets: lists.Filter(held.Secrets, func(s swarm.Secret) bool { return s.Spec.Driver == nil }), Tasks: map[string][]state.PlannedTask{}}
	for _, n := range held.Networks {
		if !n.Ingress {
			out.Networks = append(out.Networks, plainNetwork(n, "overlay"))
		}
	}
	restrictions := map[string]Restriction{}
	for _, s := range held.Services {
		var r Restriction
		name, spec := s.Spec.Name, r.service(s.Spec, out)
		if restrictions[name] = r; r.Needs != "" {
			continue
		}
		out.Services = append(out.Services, swarm.Service{ID: s.ID, Meta: s.Meta, Spec: spec})
		a := swarmobjects.Applications([]swarm.Service{s}, nil)[0]
		if a.Tasks, a.Finished = held.Tasks[name], held.Finished[name]; a.IsToRun() {
			out.Tasks[name] = []state.PlannedTask{{Running: true}}
		}
	}
	return out, restrictions
}

func (r *Restriction) service(was swarm.ServiceSpec, objects *swarmobjects.Objects) swarm.ServiceSpec {
	c := was.TaskTemplate.ContainerSpec
	if c == nil {
		r.Needs = "a runtime other than containers"
		return swarm.ServiceSpec{}
	}
	task := swarm.TaskSpec{RestartPolicy: was.TaskTemplate.RestartPolicy, LogDriver: &swarm.Driver{Name: drillLogDriver}, ContainerSpec: &swarm.ContainerSpec{
		Image: c.Image, Labels: c.Labels, Command: c.Command, Args: c.Args, Hostname: c.Hostname, Env: c.Env, Dir: c.Dir, User: c.User, Groups: c.Groups,
		Init: c.Init, StopSignal: c.StopSignal, TTY: c.TTY, OpenStdin: c.OpenStdin, ReadOnly: c.ReadOnly, Healthcheck: c.Healthcheck, Hosts: c.Hosts,
		Secrets: c.Secrets, Configs: c.Configs, Sysctls: c.Sysctls, Ulimits: c.Ulimits, CapabilityDrop: c.CapabilityDrop,
		CapabilityAdd: r.capabilities(c.CapabilityAdd), Mounts: r.mounts(c.Mounts), OomScoreAdj: drillOOMScore}}
	task.Placement = &swarm.Placement{Constraints: []string{"node.labels." + HoldLabel + was.Name + "!=true"}}
	if o := was.TaskTemplate.Resources; o != nil && o.Limits != nil { // programs size their heaps by it
		task.Resources = &swarm.ResourceRequirements{Limits: &swarm.Limit{MemoryBytes: o.Limits.MemoryBytes}}
	}
	for _, at := range slices.Concat(was.TaskTemplate.Networks, was.Networks) { //nolint:staticcheck // older services have them there
		if at.Target == network.NetworkHost || objects.Predefined[at.Target] == network.NetworkHost {
			r.Needs = "the host's network"
		}
		task.Networks = append(task.Networks, swarm.NetworkAttachmentConfig{Target: at.Target, Aliases: at.Aliases})
	}
	for _, secret := range c.Secrets {
		if !slices.ContainsFunc(objects.Secrets, func(s swarm.Secret) bool { return s.Spec.Name == secret.SecretName }) {
			r.Needs = "the plugin of the secret " + secret.SecretName
		}
	}
	spec := swarm.ServiceSpec{Annotations: was.Annotations, Mode: was.Mode, TaskTemplate: task}
	if was.EndpointSpec != nil {
		spec.EndpointSpec = &swarm.EndpointSpec{Mode: was.EndpointSpec.Mode}
	}
	return spec
}

// Isolated returns the definition as a drill creates it. It is empty, and can't be created, where privileges are needed.
func (d Definition) Isolated() (_ Definition, r Restriction) {
	var c container.InspectResponse
	if json.Unmarshal(d.Container, &c) != nil || c.ContainerJSONBase == nil || c.HostConfig == nil {
		return Definition{}, r
	}
	h := c.HostConfig
	c.HostConfig = &container.HostConfig{NetworkMode: h.NetworkMode, IpcMode: h.IpcMode, PidMode: h.PidMode, RestartPolicy: h.RestartPolicy,
		VolumesFrom: h.VolumesFrom, Links: h.Links, ExtraHosts: h.ExtraHosts, GroupAdd: h.GroupAdd, ReadonlyRootfs: h.ReadonlyRootfs, Tmpfs: h.Tmpfs,
		ShmSize: h.ShmSize, Sysctls: h.Sysctls, Init: h.Init, CapDrop: h.CapDrop, CapAdd: r.capabilities(h.CapAdd), Mounts: r.mounts(h.Mounts),
		LogConfig: container.LogConfig{Type: drillLogDriver}, OomScoreAdj: drillOOMScore, Resources: container.Resources{Memory: h.Memory, Ulimits: h.Ulimits}}
	for _, bind := range h.Binds {
		parts := strings.Split(bind, ":")
		if len(parts) > 1 && path.IsAbs(bind) && !r.allowsPath(parts[0]) {
			continue
		}
		if bind = strings.Join(parts[:min(2, len(parts))], ":"); len(parts) > 2 && slices.Contains(strings.Split(parts[2], ","), "ro") {
			bind += ":ro"
		}
		c.HostConfig.Binds = append(c.HostConfig.Binds, bind)
	}
	// The recorded mounts stand in for --volumes-from if its container is gone, so the same limits apply to them.
	c.Mounts = slices.DeleteFunc(c.Mounts, func(m container.MountPoint) bool {
		return m.Type == mount.TypeBind && !new(Restriction).allowsPath(m.Source)
	})
	for i := range c.Mounts {
		c.Mounts[i].Propagation = ""
	}
	if len(h.Devices)+len(h.DeviceRequests) > 0 {
		r.Without = append(r.Without, "its devices")
	}
	switch {
	case h.Privileged:
		r.Needs = "privileges"
	case h.NetworkMode.IsHost():
		r.Needs = "the host's network"
	case h.PidMode.IsHost(), h.IpcMode.IsHost(), h.UTSMode.IsHost():
		r.Needs = "the host's namespaces"
	}
	raw, err := json.Marshal(c)
	if err != nil || r.Needs != "" {
		return Definition{}, r
	}
	return Definition{Container: raw, ImageDigests: d.ImageDigests, ImageLayers: d.ImageLayers, Owners: d.Owners,
		Networks: lists.Map(d.Networks, func(n network.Summary) network.Summary { return plainNetwork(n, network.NetworkBridge) }),
		Volumes:  lists.Map(d.Volumes, func(v volume.Volume) volume.Volume { return volume.Volume{Name: v.Name, Labels: v.Labels} })}, r
}

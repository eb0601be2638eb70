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

// This file filters what passes from a backup to the Docker daemon of a drill. It copies only the allowed fields, so a
// field that Docker adds later is left out.

const (
	drillLogDriver   = "json-file"
	drillOOMScoreAdj = 1000
	// BlockServiceStartLabelPrefix, followed by a service's name, is a label on the node of a drill's sandbox. While its value
	// is "true", that service does not start.
	BlockServiceStartLabelPrefix = "hold."
)

var (
	// dockerDefaultCapabilities are the Linux capabilities that Docker gives to every container.
	dockerDefaultCapabilities = strings.Fields("AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE " +
		"NET_RAW SETFCAP SETGID SETPCAP SETUID SYS_CHROOT")
	// capabilitiesDroppedInDrill are the Linux capabilities that a drill drops, because servers start without them.
	capabilitiesDroppedInDrill = strings.Fields("IPC_LOCK SYS_NICE SYS_RESOURCE")
)

// DrillRestriction records what a drill's isolation denies to a service or container.
type DrillRestriction struct {
	// RequiredPrivilege names a privilege that the workload requires. If it is not "", the drill does not start the workload.
	RequiredPrivilege string
	// DeniedHostResources lists the host paths and devices that the workload does not get in the drill.
	DeniedHostResources []string
}

func (r *DrillRestriction) filterCapabilities(added []string) []string {
	return lists.Filter(added, func(name string) bool {
		name = strings.TrimPrefix(strings.ToUpper(name), "CAP_")
		if !slices.Contains(dockerDefaultCapabilities, name) && !slices.Contains(capabilitiesDroppedInDrill, name) {
			r.RequiredPrivilege = "the capability " + name
		}
		return slices.Contains(dockerDefaultCapabilities, name)
	})
}

// allowOrRecordDeniedBindMount reports whether a drill may bind-mount a host path, and records a refused path in r. It
// refuses a template with a placeholder near the root, which could expand to a system directory.
func (r *DrillRestriction) allowOrRecordDeniedBindMount(source string) bool {
	fixed, _, isTemplate := strings.Cut(source, "{{")
	if isTemplate {
		fixed = path.Dir(fixed)
	}
	if path.IsAbs(fixed) && applications.MayHoldApplicationData(path.Clean(fixed), "") &&
		applications.MayHoldApplicationData(path.Clean(source), "") {
		return true
	}
	if source != "/etc/localtime" && source != "/etc/timezone" {
		r.DeniedHostResources = append(r.DeniedHostResources, source)
	}
	return false
}

func (r *DrillRestriction) filterMounts(all []mount.Mount) (allowed []mount.Mount) {
	for _, m := range all {
		plain := mount.Mount{
			Type: m.Type, Source: m.Source, Target: m.Target, ReadOnly: m.ReadOnly, TmpfsOptions: m.TmpfsOptions,
		}
		if o := m.VolumeOptions; o != nil {
			plain.VolumeOptions = &mount.VolumeOptions{NoCopy: o.NoCopy, Labels: o.Labels, Subpath: o.Subpath}
		}
		switch m.Type {
		case mount.TypeVolume, mount.TypeTmpfs:
			allowed = append(allowed, plain)
		case mount.TypeBind:
			if r.allowOrRecordDeniedBindMount(m.Source) {
				allowed = append(allowed, plain)
			}
		default:
			r.DeniedHostResources = append(r.DeniedHostResources, m.Source)
		}
	}
	return allowed
}

func isolatedNetwork(n network.Inspect, driver string) network.Inspect {
	return network.Inspect{
		ID: n.ID, Name: n.Name, Scope: n.Scope, Driver: driver, Labels: n.Labels,
		Attachable: n.Attachable, EnableIPv6: n.EnableIPv6, IPAM: network.IPAM{Config: n.IPAM.Config},
	}
}

// IsolateObjectsForDrill returns a backup's Swarm objects in the restricted form in which a drill creates them, and the
// restrictions keyed by service name. Every service that was meant to run is marked as having had a running task, so
// that the restore waits for it.
func IsolateObjectsForDrill(backedUp *swarmobjects.Objects) (*swarmobjects.Objects, map[string]DrillRestriction) {
	out := &swarmobjects.Objects{
		Configs:    backedUp.Configs,
		Predefined: backedUp.Predefined,
		Unreadable: backedUp.Unreadable,
		Finished:   backedUp.Finished,
		Secrets:    lists.Filter(backedUp.Secrets, func(s swarm.Secret) bool { return s.Spec.Driver == nil }),
		Tasks:      map[string][]state.PlannedTask{},
	}
	for _, n := range backedUp.Networks {
		if !n.Ingress {
			out.Networks = append(out.Networks, isolatedNetwork(n, "overlay"))
		}
	}
	restrictions := map[string]DrillRestriction{}
	for _, s := range backedUp.Services {
		var r DrillRestriction
		name := s.Spec.Name
		spec := r.isolateServiceSpec(s.Spec, out)
		restrictions[name] = r
		if r.RequiredPrivilege != "" {
			continue
		}
		out.Services = append(out.Services, swarm.Service{ID: s.ID, Meta: s.Meta, Spec: spec})
		a := swarmobjects.Applications([]swarm.Service{s}, nil)[0]
		a.Tasks = backedUp.Tasks[name]
		a.Finished = backedUp.Finished[name]
		if a.IsToRun() {
			out.Tasks[name] = []state.PlannedTask{{Running: true}}
		}
	}
	return out, restrictions
}

func (r *DrillRestriction) isolateServiceSpec(original swarm.ServiceSpec, objects *swarmobjects.Objects) swarm.ServiceSpec {
	c := original.TaskTemplate.ContainerSpec
	if c == nil {
		r.RequiredPrivilege = "a runtime other than containers"
		return swarm.ServiceSpec{}
	}
	task := swarm.TaskSpec{
		RestartPolicy: original.TaskTemplate.RestartPolicy,
		LogDriver:     &swarm.Driver{Name: drillLogDriver},
		ContainerSpec: &swarm.ContainerSpec{
			Image: c.Image, Labels: c.Labels, Command: c.Command, Args: c.Args, Hostname: c.Hostname, Env: c.Env,
			Dir: c.Dir, User: c.User, Groups: c.Groups, Init: c.Init, StopSignal: c.StopSignal, TTY: c.TTY,
			OpenStdin: c.OpenStdin, ReadOnly: c.ReadOnly, Healthcheck: c.Healthcheck, Hosts: c.Hosts,
			Secrets: c.Secrets, Configs: c.Configs, Sysctls: c.Sysctls, Ulimits: c.Ulimits,
			CapabilityDrop: c.CapabilityDrop,
			CapabilityAdd:  r.filterCapabilities(c.CapabilityAdd),
			Mounts:         r.filterMounts(c.Mounts),
			OomScoreAdj:    drillOOMScoreAdj,
		},
	}
	task.Placement = &swarm.Placement{
		Constraints: []string{"node.labels." + BlockServiceStartLabelPrefix + original.Name + "!=true"},
	}
	// The memory limit is kept, because programs size their heaps by it.
	if o := original.TaskTemplate.Resources; o != nil && o.Limits != nil {
		task.Resources = &swarm.ResourceRequirements{Limits: &swarm.Limit{MemoryBytes: o.Limits.MemoryBytes}}
	}
	//nolint:staticcheck // older services have their networks in ServiceSpec.Networks
	networks := slices.Concat(original.TaskTemplate.Networks, original.Networks)
	for _, at := range networks {
		if at.Target == network.NetworkHost || objects.Predefined[at.Target] == network.NetworkHost {
			r.RequiredPrivilege = "the host's network"
		}
		task.Networks = append(task.Networks, swarm.NetworkAttachmentConfig{Target: at.Target, Aliases: at.Aliases})
	}
	for _, secret := range c.Secrets {
		if !slices.ContainsFunc(objects.Secrets, func(s swarm.Secret) bool { return s.Spec.Name == secret.SecretName }) {
			r.RequiredPrivilege = "the plugin of the secret " + secret.SecretName
		}
	}
	spec := swarm.ServiceSpec{Annotations: original.Annotations, Mode: original.Mode, TaskTemplate: task}
	if original.EndpointSpec != nil {
		spec.EndpointSpec = &swarm.EndpointSpec{Mode: original.EndpointSpec.Mode}
	}
	return spec
}

// IsolateForDrill returns the container's definition in the restricted form in which a drill creates it, and what was denied.
// If the container needs privileges, the returned definition is empty and can't be created.
func (d Definition) IsolateForDrill() (_ Definition, r DrillRestriction) {
	var c container.InspectResponse
	if json.Unmarshal(d.Container, &c) != nil || c.ContainerJSONBase == nil || c.HostConfig == nil {
		return Definition{}, r
	}
	h := c.HostConfig
	c.HostConfig = &container.HostConfig{
		NetworkMode: h.NetworkMode, IpcMode: h.IpcMode, PidMode: h.PidMode, RestartPolicy: h.RestartPolicy,
		VolumesFrom: h.VolumesFrom, Links: h.Links, ExtraHosts: h.ExtraHosts, GroupAdd: h.GroupAdd,
		ReadonlyRootfs: h.ReadonlyRootfs, Tmpfs: h.Tmpfs, ShmSize: h.ShmSize, Sysctls: h.Sysctls, Init: h.Init,
		CapDrop:     h.CapDrop,
		CapAdd:      r.filterCapabilities(h.CapAdd),
		Mounts:      r.filterMounts(h.Mounts),
		LogConfig:   container.LogConfig{Type: drillLogDriver},
		OomScoreAdj: drillOOMScoreAdj,
		Resources:   container.Resources{Memory: h.Memory, Ulimits: h.Ulimits},
	}
	for _, bind := range h.Binds {
		parts := strings.Split(bind, ":")
		isHostPath := len(parts) > 1 && path.IsAbs(bind)
		if isHostPath && !r.allowOrRecordDeniedBindMount(parts[0]) {
			continue
		}
		bind = strings.Join(parts[:min(2, len(parts))], ":")
		if len(parts) > 2 && slices.Contains(strings.Split(parts[2], ","), "ro") {
			bind += ":ro"
		}
		c.HostConfig.Binds = append(c.HostConfig.Binds, bind)
	}
	// The recorded mounts replace --volumes-from if its container is gone, so the same limits apply to them.
	c.Mounts = slices.DeleteFunc(c.Mounts, func(m container.MountPoint) bool {
		return m.Type == mount.TypeBind && !new(DrillRestriction).allowOrRecordDeniedBindMount(m.Source)
	})
	for i := range c.Mounts {
		c.Mounts[i].Propagation = ""
	}
	if len(h.Devices)+len(h.DeviceRequests) > 0 {
		r.DeniedHostResources = append(r.DeniedHostResources, "its devices")
	}
	switch {
	case h.Privileged:
		r.RequiredPrivilege = "privileges"
	case h.NetworkMode.IsHost():
		r.RequiredPrivilege = "the host's network"
	case h.PidMode.IsHost(), h.IpcMode.IsHost(), h.UTSMode.IsHost():
		r.RequiredPrivilege = "the host's namespaces"
	}
	raw, err := json.Marshal(c)
	if err != nil || r.RequiredPrivilege != "" {
		return Definition{}, r
	}
	return Definition{
		Container: raw, ImageDigests: d.ImageDigests, ImageLayers: d.ImageLayers, Owners: d.Owners,
		Networks: lists.Map(d.Networks, func(n network.Summary) network.Summary {
			return isolatedNetwork(n, network.NetworkBridge)
		}),
		Volumes: lists.Map(d.Volumes, func(v volume.Volume) volume.Volume {
			return volume.Volume{Name: v.Name, Labels: v.Labels}
		}),
	}, r
}

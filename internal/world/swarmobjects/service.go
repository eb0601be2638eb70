package swarmobjects

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// ServiceSpec tells what most people ask for in words, and every other field of the spec by its
// path.
func (o *Objects) ServiceSpec(s *swarm.Service) state.Spec {
	out := object("service", s.ID, s.Spec.Name, s.Spec.Labels)
	out.Version, out.Login = s.Version.Index, hasLogin(o.RegistryAuth[s.ID])
	rest, err := cloned(&s.Spec)
	if why := o.Unreadable[s.ID]; why != "" || err != nil {
		out.set(Unread, cmp.Or(why, fmt.Sprint(err)))
		return out.Spec
	}
	rest.Annotations = swarm.Annotations{}
	out.Dangling = o.dangling(rest.TaskTemplate.ContainerSpec)
	out.mode(&rest.Mode)
	out.task(&rest.TaskTemplate)
	out.mounts(applicationFromSpec(s).Mounts)
	out.Tasks, out.Finished, out.Reverted = o.Tasks[s.Spec.Name], o.Finished[s.Spec.Name], o.Reverted[s.Spec.Name]
	out.networks(o, rest)
	if e := rest.EndpointSpec; e != nil {
		out.set("endpoint-mode", string(e.Mode))
		e.Mode = ""
		var ports []string
		for i, p := range e.Ports {
			ports = append(ports, fmt.Sprintf("%d -> %d/%s %s", p.PublishedPort, p.TargetPort, p.Protocol, p.PublishMode))
			out.publishes(o, p)
			e.Ports[i] = swarm.PortConfig{Name: p.Name}
		}
		out.list("ports", ports)
	}
	for _, p := range s.Endpoint.Ports {
		port := fmt.Sprintf("%d/%s", p.PublishedPort, p.Protocol)
		if p.PublishMode == swarm.PortConfigPublishModeIngress && p.PublishedPort != 0 && !slices.Contains(out.Ports, port) {
			out.ChosenPorts = append(out.ChosenPorts, port)
		}
	}
	out.swap(o)
	out.others(rest)
	slices.Sort(out.Needs)
	out.Needs = slices.Compact(out.Needs)
	return out.Spec
}

// dangling returns the secrets and configs of a container whose IDs the swarm does not have.
func (o *Objects) dangling(c *swarm.ContainerSpec) (parts []string) {
	if c == nil {
		return nil
	}
	for _, r := range c.Secrets {
		if !slices.ContainsFunc(o.Secrets, func(s swarm.Secret) bool { return s.ID == r.SecretID }) {
			parts = append(parts, "secret."+r.SecretName)
		}
	}
	for _, r := range c.Configs {
		if !slices.ContainsFunc(o.Configs, func(s swarm.Config) bool { return s.ID == r.ConfigID }) {
			parts = append(parts, "config."+r.ConfigName)
		}
	}
	slices.Sort(parts)
	return slices.Compact(parts)
}

// hasLogin tells whether a registry is shown a login. Who deploys with --with-registry-auth and is not logged in to the
// registry of an image gives its service one without a name.
func hasLogin(shown string) bool {
	a, err := registry.DecodeAuthConfig(shown)
	return err != nil || a.Username+a.Password+a.Auth+a.IdentityToken+a.RegistryToken != ""
}

// publishes notes what a published port takes, and the network that carries it to every node.
func (s *spec) publishes(o *Objects, p swarm.PortConfig) {
	port := fmt.Sprintf("%d/%s", p.PublishedPort, p.Protocol)
	everywhere := p.PublishMode == swarm.PortConfigPublishModeIngress
	switch {
	case p.PublishedPort == 0: // the swarm chooses a free one
	case everywhere:
		s.Ports = append(s.Ports, port)
	default:
		s.HostPorts = append(s.HostPorts, port)
	}
	for _, n := range o.Networks {
		if everywhere && n.Ingress {
			s.Needs = append(s.Needs, "network."+n.Name)
		}
	}
}

// Unread is the field of a service that can't be read, with the reason.
const Unread = "unreadable"

// cloned is a copy that shares nothing, with its networks in the task template. Older services have them in
// a field of the spec itself, which engine 29 drops without an error.
func cloned(spec *swarm.ServiceSpec) (*swarm.ServiceSpec, error) {
	text, err := json.Marshal(spec)
	if err != nil {
		return nil, err
	}
	var c swarm.ServiceSpec
	if err := json.Unmarshal(text, &c); err != nil {
		return nil, err
	}
	old := &c.Networks //nolint:staticcheck // see above
	if len(c.TaskTemplate.Networks) == 0 {
		c.TaskTemplate.Networks = *old
	}
	*old = nil
	return &c, nil
}

func (s *spec) mode(m *swarm.ServiceMode) {
	switch {
	case m.Global != nil:
		s.set("mode", state.ModeGlobal)
		m.Global = nil
	case m.GlobalJob != nil:
		s.set("mode", "global-job")
		m.GlobalJob = nil
	case m.Replicated != nil:
		s.set("mode", state.ModeReplicated)
		if r := m.Replicated.Replicas; r != nil {
			s.set("replicas", fmt.Sprint(*r))
		}
		m.Replicated = nil
	case m.ReplicatedJob != nil:
		s.set("mode", "replicated-job")
		if r := m.ReplicatedJob.TotalCompletions; r != nil {
			s.set("replicas", fmt.Sprint(*r))
		}
		m.ReplicatedJob.TotalCompletions = nil
	}
}

func (s *spec) task(t *swarm.TaskSpec) {
	s.container(t.ContainerSpec)
	if t.Runtime == swarm.RuntimeContainer {
		t.Runtime = ""
	}
	if t.ForceUpdate != 0 {
		s.set("force-update", fmt.Sprint(t.ForceUpdate))
		t.ForceUpdate = 0
	}
	if p := t.Placement; p != nil {
		s.Constraints = p.Constraints
		s.list("constraints", p.Constraints)
		p.Constraints = nil
	}
	if r := t.Resources; r != nil {
		if l := r.Limits; l != nil {
			s.set("limit.cpu", number(&l.NanoCPUs))
			s.set("limit.memory", number(&l.MemoryBytes))
		}
		if l := r.Reservations; l != nil {
			s.set("reservation.cpu", number(&l.NanoCPUs))
			s.set("reservation.memory", number(&l.MemoryBytes))
		}
	}
	if t.LogDriver != nil && t.LogDriver.Name != "none" { // which needs none, and is on no node's list
		s.needsDriver("log", t.LogDriver.Name)
	}
}

// number takes a number out of a spec; "" stands for 0.
func number(n *int64) string {
	text := fmt.Sprint(*n)
	if *n == 0 {
		text = ""
	}
	*n = 0
	return text
}

// mounts notes the volumes and paths of a service, under the names that its tasks use.
func (s *spec) mounts(list []state.DataMount) {
	for _, m := range list {
		if m.Directory() != "" {
			s.Binds = append(s.Binds, state.DataMount{Type: state.MountBind, Source: m.Directory(), ReadOnly: m.ReadOnly})
		}
		if m.Type == state.MountVolume {
			s.Volumes = append(s.Volumes, m.Source)
		}
		if m.Shared {
			s.Shared = append(s.Shared, m.Source)
		}
	}
}

func (s *spec) container(c *swarm.ContainerSpec) {
	if c == nil {
		return
	}
	s.set("image", c.Image)
	s.words("command", c.Command)
	s.words("args", c.Args)
	s.set("user", c.User)
	s.set("directory", c.Dir)
	s.set("hostname", c.Hostname)
	for _, e := range c.Env {
		name, value, _ := strings.Cut(e, "=")
		s.Fields["env."+name] = hidden([]byte(value))
	}
	s.addRedactedLabelFields("container-labels", c.Labels)
	if h := c.Healthcheck; h != nil {
		s.words("healthcheck.test", h.Test)
		h.Test = nil
	}
	c.Image, c.Command, c.Args, c.User, c.Dir, c.Hostname, c.Env, c.Labels = "", nil, nil, "", "", "", nil, nil
	if c.Isolation.IsDefault() {
		c.Isolation = ""
	}
	// An update may put them into another order, which means nothing.
	slices.SortFunc(c.Mounts, func(a, b mount.Mount) int { return cmp.Compare(a.Target, b.Target) })
	slices.SortFunc(c.Secrets, func(a, b *swarm.SecretReference) int { return cmp.Compare(a.SecretName, b.SecretName) })
	slices.SortFunc(c.Configs, func(a, b *swarm.ConfigReference) int { return cmp.Compare(a.ConfigName, b.ConfigName) })
	var mounts, secrets, configs []string
	for i := range c.Mounts {
		m := &c.Mounts[i]
		text := strings.TrimSpace(string(m.Type)+" "+m.Source) + " -> " + m.Target
		if m.ReadOnly {
			text += " read-only"
		}
		mounts = append(mounts, text)
		if m.Type == mount.TypeCluster {
			s.ClusterVolumes = append(s.ClusterVolumes, m.Source)
		}
		m.Type, m.Source, m.Target, m.ReadOnly = "", "", "", false
		if m.VolumeOptions != nil && m.VolumeOptions.DriverConfig != nil {
			s.needsDriver("volume", m.VolumeOptions.DriverConfig.Name)
		}
	}
	for _, r := range c.Secrets {
		s.Needs = append(s.Needs, "secret."+r.SecretName)
		file := ""
		if r.File != nil {
			file, r.File.Name = r.File.Name, ""
		}
		secrets = append(secrets, asFile(r.SecretName, file))
		r.SecretID, r.SecretName = "", ""
	}
	for _, r := range c.Configs {
		s.Needs = append(s.Needs, "config."+r.ConfigName)
		file := ""
		if r.File != nil {
			file, r.File.Name = r.File.Name, ""
		}
		if p := c.Privileges; p != nil && p.CredentialSpec != nil && p.CredentialSpec.Config == r.ConfigID {
			p.CredentialSpec.Config = r.ConfigName // one that is made anew has another ID
		}
		configs = append(configs, asFile(r.ConfigName, file))
		r.ConfigID, r.ConfigName = "", ""
	}
	s.list("mounts", mounts)
	s.list("secrets", secrets)
	s.list("configs", configs)
}

// words hide a command line: there may be a password in it.
func (s *spec) words(path string, line []string) {
	if len(line) > 0 {
		s.Fields[path] = hidden([]byte(strings.Join(line, "\x00")))
	}
}

// networkTypes are the file systems that a volume of the driver local may have on a server.
var networkTypes = []string{"nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs"}

// OnServer tells whether a volume is the same one on every node.
func OnServer(v *mount.VolumeOptions) bool {
	return v != nil && v.DriverConfig != nil && DriverOnServer(v.DriverConfig.Name, v.DriverConfig.Options)
}

// DriverOnServer tells whether the volumes that a driver makes with such options are the
// same ones on every node.
func DriverOnServer(driver string, options map[string]string) bool {
	driver = withoutTag(driver)
	return driver != "" && driver != "local" || slices.Contains(networkTypes, options["type"])
}

func asFile(name, file string) string {
	if file == "" || file == name {
		return name
	}
	return name + " -> " + file
}

// networks are told by their names: a network that is made anew has another ID.
func (s *spec) networks(o *Objects, rest *swarm.ServiceSpec) {
	var list []string
	attached := rest.TaskTemplate.Networks
	for i, n := range attached {
		name := cmp.Or(o.NetworkName(n.Target), n.Target)
		if _, everywhere := o.Predefined[n.Target]; !everywhere {
			s.Needs = append(s.Needs, "network."+name)
		}
		if len(n.Aliases) > 0 {
			name = fmt.Sprintf("%s (%s)", name, strings.Join(n.Aliases, ", "))
		}
		list = append(list, name)
		attached[i].Target, attached[i].Aliases = "", nil
	}
	s.list("networks", list)
}

// NetworkName is the name of a network of the swarm, "" where it has none of this ID.
func (o *Objects) NetworkName(id string) string {
	for _, n := range o.Networks {
		if n.ID == id {
			return n.Name
		}
	}
	return o.Predefined[id]
}

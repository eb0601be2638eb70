package engine

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// RabbitMQ and other Erlang programs find their data by their hostname. A service or container without a fixed
// hostname therefore gets the one in its data's file names before it starts.

// WritableMount is a mount in which data may lie under a hostname.
type WritableMount struct {
	Source, Subpath, Target string // Source is an absolute path or the name of a volume
	HasFixedHostname        bool   // the data are searched only to report another one
}

// IsOfErlang reports whether the path of a mount suggests data under a hostname.
func (m WritableMount) IsOfErlang() bool {
	return strings.Contains(m.Target, "rabbitmq") || strings.Contains(m.Target, "mnesia")
}

// underFixedHostname returns those of some mounts that are searched although their user's hostname is fixed.
func underFixedHostname(mounts []WritableMount) []WritableMount {
	return lists.Map(lists.Filter(mounts, WritableMount.IsOfErlang), func(m WritableMount) WritableMount {
		m.HasFixedHostname = true
		return m
	})
}

// DataName is the name of an Erlang node's folder in a mount.
type DataName struct {
	Mount                WritableMount
	Name                 string // such as rabbit@mq1
	ChangedAt            float64
	NodeID, NodeHostname string // of the swarm's node that has the folder
}

func (n DataName) hostname() string { return n.Name[strings.Index(n.Name, "@")+1:] }

// isFoundBy reports whether a program with that hostname uses the folder. Erlang drops the domain by default.
func (n DataName) isFoundBy(hostname string) bool {
	return strings.HasPrefix(hostname+".", n.hostname()+".")
}

// KeptHostname is a hostname that a restore has set, and that the next deployment would change.
type KeptHostname struct {
	Name     string // of the service or container
	Hostname string // "" where several tasks would each need their own
	Fixed    string // the hostname that it has kept instead, if any
}

// Hostnames connects the engine with the files on the hosts. The zero value finds nothing.
type Hostnames struct {
	Search func(context.Context, []WritableMount) ([]DataName, error)
	Report func(KeptHostname)
	found  []DataName
}

// searched returns h with the names in the mounts.
func (h Hostnames) searched(ctx context.Context, mounts ...[]WritableMount) (_ Hostnames, err error) {
	if all := lists.AppendNew(nil, slices.Concat(mounts...)...); h.Search != nil && len(all) > 0 {
		h.found, err = h.Search(ctx, all)
	}
	return h, err
}

// namesIn returns the names in some mounts, the last used first. It returns none where a variable sets one of them.
func (h Hostnames) namesIn(mounts []WritableMount, env []string) []DataName {
	names := lists.Filter(h.found, func(n DataName) bool {
		return slices.ContainsFunc(mounts, func(m WritableMount) bool { return m.Source == n.Mount.Source && m.Subpath == n.Mount.Subpath })
	})
	for _, variable := range env {
		if slices.ContainsFunc(names, func(n DataName) bool { return strings.HasSuffix(variable, "="+n.Name) }) {
			return nil
		}
	}
	slices.SortStableFunc(names, func(a, b DataName) int { return cmp.Compare(b.ChangedAt, a.ChangedAt) })
	return names
}

func writableMounts(all []mount.Mount) (list []WritableMount) {
	for _, m := range all {
		isData := m.Type == mount.TypeVolume && m.Source != "" || m.Type == mount.TypeBind && applications.IsData(path.Clean(m.Source), "")
		if isData && !m.ReadOnly {
			list = append(list, WritableMount{Source: m.Source, Subpath: cmp.Or(m.VolumeOptions, &mount.VolumeOptions{}).Subpath, Target: m.Target})
		}
	}
	return list
}

// checkFixed reports a fixed hostname under which a program finds none of its data.
func (h Hostnames) checkFixed(name, fixed string, names []DataName) {
	short := func(hostname string) string { first, _, _ := strings.Cut(hostname, "."); return first }
	isFound := func(n DataName) bool { return short(n.hostname()) == short(fixed) || n.hostname() == "localhost" }
	if len(names) > 0 && !slices.ContainsFunc(names, isFound) {
		h.Report(KeptHostname{Name: name, Hostname: names[0].hostname(), Fixed: fixed})
	}
}

func hasFixedHostname(spec *swarm.ServiceSpec) bool {
	deployed := swarmobjects.DeployedHostname(spec)
	return deployed != "" && !state.IsTemplate(deployed)
}

// mountsToSearch returns the mounts of a service that may have data under a hostname.
func mountsToSearch(s swarm.Service) []WritableMount {
	task := s.Spec.TaskTemplate.ContainerSpec
	if task == nil {
		return nil
	}
	mounts := writableMounts(task.Mounts)
	if hasFixedHostname(&s.Spec) {
		mounts = underFixedHostname(mounts)
	}
	return lists.Map(mounts, func(m WritableMount) WritableMount {
		m.Source = state.FillService(m.Source, "", s.Spec.Name, s.Spec.Labels)
		return m
	})
}

// nameService sets the hostname under which a service finds its data, and reports whether that is a change.
func (h Hostnames) nameService(spec *swarm.ServiceSpec) bool {
	task := spec.TaskTemplate.ContainerSpec
	if task == nil {
		return false
	}
	names := h.namesIn(mountsToSearch(swarm.Service{Spec: *spec}), task.Env)
	if hasFixedHostname(spec) {
		h.checkFixed(spec.Name, task.Hostname, names)
		return false
	}
	var newest []DataName // of each node
	for _, n := range names {
		if !slices.ContainsFunc(newest, func(o DataName) bool { return o.NodeHostname == n.NodeHostname }) {
			newest = append(newest, n)
		}
	}
	if len(newest) == 0 {
		return false
	}
	before := task.Hostname
	hostname, isPossible := serviceHostname(spec, newest)
	if !isPossible {
		h.Report(KeptHostname{Name: spec.Name})
		return false
	}
	if swarmobjects.SetHostname(spec, hostname); spec.Labels[swarmobjects.HostnameLabel] != "" {
		h.Report(KeptHostname{Name: spec.Name, Hostname: hostname})
	}
	return hostname != before
}

// serviceHostname returns the hostname, or the template, by which the tasks find one name on each node.
func serviceHostname(spec *swarm.ServiceSpec, names []DataName) (hostname string, isPossible bool) {
	deployed := swarmobjects.DeployedHostname(spec)
	replicas, _, _ := state.ParseScale(spec.Labels[state.ScaleLabel])
	if m := spec.Mode.Replicated; m != nil && m.Replicas != nil {
		replicas = max(replicas, *m.Replicas)
	}
	lost := lists.Filter(names, func(n DataName) bool {
		for slot := range int(max(replicas, 1)) + 1 { // a global service has slot 0
			if n.isFoundBy(state.FillTask(state.FillService(deployed, "", spec.Name, spec.Labels), state.PlannedTask{Slot: slot, NodeID: n.NodeID}, n.NodeHostname)) {
				return false
			}
		}
		return true
	})
	differsByTask := deployed == "" || strings.Contains(deployed, ".Task.")
	isOneName := len(lists.Set(lists.Map(names, DataName.hostname))) == 1
	switch {
	case len(lost) == 0:
		return deployed, true
	case differsByTask && int(replicas) > len(names):
		return "", false
	case isOneName && replicas <= 1 && spec.Mode.Global == nil:
		return lost[0].hostname(), true
	}
	cases := lists.Map(lost, func(n DataName) string {
		return fmt.Sprintf("if eq .Node.Hostname %q}}%s", n.NodeHostname, n.hostname())
	})
	return "{{" + strings.Join(lists.Set(cases), "{{else ") + "{{else}}" + deployed + "{{end}}", true
}

// NameServices sets the hostnames under which stopped services find their data.
func (c *Client) NameServices(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	list, err := callWith(ctx, c, "list services", c.api.ServiceList, swarm.ServiceListOptions{})
	if err != nil {
		return err
	}
	list = lists.Filter(list, func(s swarm.Service) bool { return slices.Contains(names, s.Spec.Name) && resting(&s.Spec) })
	h, err := c.Hostnames.searched(ctx, lists.Map(list, mountsToSearch)...)
	for _, s := range list {
		if err == nil && h.nameService(&s.Spec) {
			err = c.rescale(ctx, "set a hostname", s.Spec.Name, func(spec *swarm.ServiceSpec) error {
				swarmobjects.SetHostname(spec, s.Spec.TaskTemplate.ContainerSpec.Hostname)
				return nil
			})
		}
	}
	return err
}

// NodeVolumes returns the ID and hostname of the engine's node, and its volumes.
func (c *Client) NodeVolumes(ctx context.Context) (node state.SwarmNode, list []state.Volume, err error) {
	err = c.do(ctx, "list volumes", func(ctx context.Context) error {
		info, err := c.api.Info(ctx)
		if err != nil {
			return err
		}
		node = state.SwarmNode{ID: info.Swarm.NodeID, Hostname: info.Name}
		found, err := c.api.VolumeList(ctx, volume.ListOptions{})
		for _, v := range found.Volumes {
			if v != nil && v.ClusterVolume == nil {
				list = append(list, state.Volume{Name: v.Name, Looked: state.Present, Driver: v.Driver, Mountpoint: v.Mountpoint, Options: v.Options})
			}
		}
		return err
	})
	return node, list, err
}

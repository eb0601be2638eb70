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
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// RabbitMQ and other Erlang programs store their data under their hostname. Before a service or container without a
// fixed hostname starts on restored data, it therefore gets the hostname that appears in the data's file names.

// WritableMount is a writable volume or bind mount in which a program may keep data under its hostname.
type WritableMount struct {
	Source, Subpath, Target string // Source is an absolute path or a volume's name.
	// WorkloadHasFixedHostname reports that the mount's user has a fixed hostname, so the mount is searched only to report a
	// mismatch.
	WorkloadHasFixedHostname bool
}

// LooksLikeErlangData reports whether the mount's target suggests RabbitMQ or Mnesia data, which are stored under a hostname.
func (m WritableMount) LooksLikeErlangData() bool {
	return strings.Contains(m.Target, "rabbitmq") || strings.Contains(m.Target, "mnesia")
}

// erlangMountsForFixedHostname returns the mounts that are searched even though their service or container has a fixed
// hostname, with WorkloadHasFixedHostname set. These are the mounts that look like Erlang data.
func erlangMountsForFixedHostname(mounts []WritableMount) []WritableMount {
	return lists.Map(lists.Filter(mounts, WritableMount.LooksLikeErlangData), func(m WritableMount) WritableMount {
		m.WorkloadHasFixedHostname = true
		return m
	})
}

// ErlangDataDirectory describes the data directory of an Erlang node that was found in a mount. The directory's name includes a
// hostname.
type ErlangDataDirectory struct {
	Mount                WritableMount
	Name                 string // Name is the directory's name, such as "rabbit@mq1".
	ChangedAt            float64
	NodeID, NodeHostname string // NodeID and NodeHostname identify the Swarm node that has the directory.
}

func (n ErlangDataDirectory) hostname() string { return n.Name[strings.Index(n.Name, "@")+1:] }

// matchesHostname reports whether a program that runs under the given hostname would use this data directory. Erlang
// ignores the hostname's domain by default.
func (n ErlangDataDirectory) matchesHostname(hostname string) bool {
	return strings.HasPrefix(hostname+".", n.hostname()+".")
}

// DataHostnameNotice reports a hostname that a workload's restored data depend on. Usually a restore has set that hostname,
// and the next deployment would change it.
type DataHostnameNotice struct {
	// WorkloadName is the name of the service or container.
	WorkloadName string
	// HostnameInData is the one in the data, or "" if several tasks would each need their own.
	HostnameInData string
	// ConfiguredHostname is the workload's own fixed hostname, if it has kept that one instead.
	ConfiguredHostname string
}

// DataHostnameFinder holds the callbacks with which the client searches hosts for data that are stored under a hostname, and
// reports the hostnames that it sets. The zero value finds nothing.
type DataHostnameFinder struct {
	Search           func(context.Context, []WritableMount) ([]ErlangDataDirectory, error)
	Report           func(DataHostnameNotice)
	foundDirectories []ErlangDataDirectory
}

// withSearchResults searches the mounts for Erlang data directories, and returns a copy of h that holds the results.
func (h DataHostnameFinder) withSearchResults(ctx context.Context, mounts ...[]WritableMount) (_ DataHostnameFinder, err error) {
	if all := lists.AppendIfAbsent(nil, slices.Concat(mounts...)...); h.Search != nil && len(all) > 0 {
		h.foundDirectories, err = h.Search(ctx, all)
	}
	return h, err
}

// hostnameDependentDirectoriesIn returns the Erlang data directories that the search found in the given mounts, most
// recently changed first. It returns nil if a variable in env sets the node name of one of them explicitly.
func (h DataHostnameFinder) hostnameDependentDirectoriesIn(mounts []WritableMount, env []string) []ErlangDataDirectory {
	names := lists.Filter(h.foundDirectories, func(n ErlangDataDirectory) bool {
		return slices.ContainsFunc(mounts, func(m WritableMount) bool {
			return m.Source == n.Mount.Source && m.Subpath == n.Mount.Subpath
		})
	})
	for _, variable := range env {
		if slices.ContainsFunc(names, func(n ErlangDataDirectory) bool { return strings.HasSuffix(variable, "="+n.Name) }) {
			return nil
		}
	}
	slices.SortStableFunc(names, func(a, b ErlangDataDirectory) int { return cmp.Compare(b.ChangedAt, a.ChangedAt) })
	return names
}

func writableMounts(all []mount.Mount) (list []WritableMount) {
	for _, m := range all {
		isNamedVolume := m.Type == mount.TypeVolume && m.Source != ""
		isDataBind := m.Type == mount.TypeBind && applications.MayHoldApplicationData(path.Clean(m.Source), "")
		if isData := isNamedVolume || isDataBind; isData && !m.ReadOnly {
			writable := WritableMount{Source: m.Source, Target: m.Target}
			if m.VolumeOptions != nil {
				writable.Subpath = m.VolumeOptions.Subpath
			}
			list = append(list, writable)
		}
	}
	return list
}

// reportFixedHostnameMismatch calls h.Report if a workload has Erlang data directories, but its fixed hostname matches
// none of them.
func (h DataHostnameFinder) reportFixedHostnameMismatch(name, fixed string, names []ErlangDataDirectory) {
	short := func(hostname string) string { first, _, _ := strings.Cut(hostname, "."); return first }
	isFound := func(n ErlangDataDirectory) bool {
		return short(n.hostname()) == short(fixed) || n.hostname() == "localhost"
	}
	if len(names) > 0 && !slices.ContainsFunc(names, isFound) {
		h.Report(DataHostnameNotice{WorkloadName: name, HostnameInData: names[0].hostname(), ConfiguredHostname: fixed})
	}
}

func hasFixedHostname(spec *swarm.ServiceSpec) bool {
	deployed := swarmobjects.DeployedHostname(spec)
	return deployed != "" && !state.IsTemplate(deployed)
}

// mountsToSearchForHostnames returns the mounts of a service that may hold data stored under a hostname.
func mountsToSearchForHostnames(s swarm.Service) []WritableMount {
	task := s.Spec.TaskTemplate.ContainerSpec
	if task == nil {
		return nil
	}
	mounts := writableMounts(task.Mounts)
	if hasFixedHostname(&s.Spec) {
		mounts = erlangMountsForFixedHostname(mounts)
	}
	return lists.Map(mounts, func(m WritableMount) WritableMount {
		m.Source = state.ExpandServiceTemplate(m.Source, "", s.Spec.Name, s.Spec.Labels)
		return m
	})
}

// setServiceHostnameFromData sets the hostname in a service's spec to the one under which its data are stored, and
// reports whether the spec has changed. It never changes a fixed hostname.
func (h DataHostnameFinder) setServiceHostnameFromData(spec *swarm.ServiceSpec) bool {
	task := spec.TaskTemplate.ContainerSpec
	if task == nil {
		return false
	}
	names := h.hostnameDependentDirectoriesIn(mountsToSearchForHostnames(swarm.Service{Spec: *spec}), task.Env)
	if hasFixedHostname(spec) {
		h.reportFixedHostnameMismatch(spec.Name, task.Hostname, names)
		return false
	}
	var newest []ErlangDataDirectory // This holds the most recently changed directory of each node.
	for _, n := range names {
		if !slices.ContainsFunc(newest, func(o ErlangDataDirectory) bool { return o.NodeHostname == n.NodeHostname }) {
			newest = append(newest, n)
		}
	}
	if len(newest) == 0 {
		return false
	}
	before := task.Hostname
	hostname, isPossible := hostnameMatchingData(spec, newest)
	if !isPossible {
		h.Report(DataHostnameNotice{WorkloadName: spec.Name})
		return false
	}
	swarmobjects.OverrideHostname(spec, hostname)
	if spec.Labels[swarmobjects.HostnameOverrideLabel] != "" {
		h.Report(DataHostnameNotice{WorkloadName: spec.Name, HostnameInData: hostname})
	}
	return hostname != before
}

// hostnameMatchingData returns the hostname or hostname template with which a service's tasks find the given data
// directories, one on each node. isPossible is false if no hostname can do that.
func hostnameMatchingData(spec *swarm.ServiceSpec, names []ErlangDataDirectory) (hostname string, isPossible bool) {
	deployed := swarmobjects.DeployedHostname(spec)
	replicas, _, _ := state.ParseScale(spec.Labels[state.ScaleLabel])
	if m := spec.Mode.Replicated; m != nil && m.Replicas != nil {
		replicas = max(replicas, *m.Replicas)
	}
	unmatched := lists.Filter(names, func(n ErlangDataDirectory) bool {
		for slot := range int(max(replicas, 1)) + 1 { // The tasks of a global service have slot 0.
			template := state.ExpandServiceTemplate(deployed, "", spec.Name, spec.Labels)
			task := state.PlannedTask{Slot: slot, NodeID: n.NodeID}
			if n.matchesHostname(state.ExpandTaskTemplate(template, task, n.NodeHostname)) {
				return false
			}
		}
		return true
	})
	differsByTask := deployed == "" || strings.Contains(deployed, ".Task.")
	isOneName := len(lists.SortedUnique(lists.Map(names, ErlangDataDirectory.hostname))) == 1
	switch {
	case len(unmatched) == 0:
		return deployed, true
	case differsByTask && int(replicas) > len(names):
		return "", false
	case isOneName && replicas <= 1 && spec.Mode.Global == nil:
		return unmatched[0].hostname(), true
	}
	cases := lists.Map(unmatched, func(n ErlangDataDirectory) string {
		return fmt.Sprintf("if eq .Node.Hostname %q}}%s", n.NodeHostname, n.hostname())
	})
	return "{{" + strings.Join(lists.SortedUnique(cases), "{{else ") + "{{else}}" + deployed + "{{end}}", true
}

// MatchServiceHostnamesToData gives each of the named services that is stopped the hostname under which its data are stored.
func (c *Client) MatchServiceHostnamesToData(ctx context.Context, names []string) error {
	if len(names) == 0 {
		return nil
	}
	list, err := c.sharedServiceList(ctx, "list services", swarm.ServiceListOptions{}, names...)
	if err != nil {
		return err
	}
	list = lists.Filter(list, func(s swarm.Service) bool {
		return slices.Contains(names, s.Spec.Name) && resting(&s.Spec)
	})
	h, err := c.Hostnames.withSearchResults(ctx, lists.Map(list, mountsToSearchForHostnames)...)
	for _, s := range list {
		if err == nil && h.setServiceHostnameFromData(&s.Spec) {
			err = c.rescale(ctx, "set a hostname", s.Spec.Name, func(spec *swarm.ServiceSpec) error {
				swarmobjects.OverrideHostname(spec, s.Spec.TaskTemplate.ContainerSpec.Hostname)
				return nil
			})
		}
	}
	return err
}

// NodeAndNonClusterVolumes returns the Swarm ID and hostname of the Docker daemon's node, and the node's volumes other
// than cluster volumes.
func (c *Client) NodeAndNonClusterVolumes(ctx context.Context) (node state.SwarmNode, list []state.Volume, err error) {
	err = c.do(ctx, "list volumes", func(ctx context.Context) error {
		var found volume.ListResponse
		err := keepalive.Pipeline(ctx,
			func(ctx context.Context) error {
				info, err := c.api.Info(ctx)
				node = state.SwarmNode{ID: info.Swarm.NodeID, Hostname: info.Name}
				return err
			},
			func(ctx context.Context) (err error) {
				found, err = c.api.VolumeList(ctx, volume.ListOptions{})
				return err
			})
		for _, v := range found.Volumes {
			if v != nil && v.ClusterVolume == nil {
				list = append(list, state.Volume{
					Name: v.Name, Looked: state.Present, Driver: v.Driver, Mountpoint: v.Mountpoint, Options: v.Options,
				})
			}
		}
		return err
	})
	return node, list, err
}

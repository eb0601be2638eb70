package simcluster

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	containertypes "github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"
	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/template"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/testing/simulator"
)

const (
	serviceLabel   = "com.docker.swarm.service.name"
	taskLabel      = "com.docker.swarm.task.id"
	anonymousLabel = "com.docker.volume.anonymous"
)

// container runs until it is stopped. With the variable EXIT=0 or EXIT=1 it ends at once with that status, and with
// "postgres" in the name of its image it is a database server.
type container struct {
	id, name, image, imageID   string
	labels                     map[string]string
	env, entrypoint            []string
	mounts                     []containertypes.MountPoint
	mounted                    []*inode // the directory of each mount, as of the start
	pid                        int
	isRunning                  bool
	restartsWithEngine         bool // it runs again before the restarted engine answers
	exitCode                   int32
	created, started, finished time.Time
}

func (o *container) taskID() string { return o.labels[taskLabel] }
func (o *container) isDatabase() bool {
	return o.taskID() != "" && strings.Contains(o.image, "postgres")
}

// data returns the directory of the first writable mount, or nil.
func (o *container) data() *inode {
	for i, dir := range o.mounted {
		if o.mounts[i].RW {
			return dir
		}
	}
	return nil
}

func (m *machine) container(idOrName string) *container {
	return lists.Find(m.containers, func(o *container) bool { return o.id == idOrName || o.name == idOrName })
}

func (m *machine) createTaskContainer(n *api.Node, t *api.Task) error {
	spec := mustGet(template.ExpandContainerSpec(n.Description, t))
	name := fmt.Sprintf("%s.%d.%s", t.ServiceAnnotations.Name, t.Slot, t.ID)
	labels := map[string]string{taskLabel: t.ID, serviceLabel: t.ServiceAnnotations.Name, "com.docker.swarm.task": "",
		"com.docker.swarm.service.id": t.ServiceID, "com.docker.swarm.node.id": n.ID, "com.docker.swarm.task.name": name}
	maps.Copy(labels, spec.Labels)
	mounts := lists.Map(spec.Mounts, func(m api.Mount) mount.Mount {
		return mount.Mount{Type: mount.Type(strings.ToLower(m.Type.String())), Source: m.Source, Target: m.Target, ReadOnly: m.ReadOnly}
	})
	return m.createContainer(&container{name: name, image: spec.Image, labels: labels, env: spec.Env}, mounts)
}

func (m *machine) createContainer(o *container, mounts []mount.Mount) error {
	for _, wanted := range mounts {
		point := containertypes.MountPoint{Type: wanted.Type, Source: wanted.Source, Destination: wanted.Target, RW: !wanted.ReadOnly}
		if wanted.Type == mount.TypeVolume {
			v := m.createVolume(wanted.Source, nil)
			point.Name, point.Source, point.Driver = v.Name, v.Mountpoint, v.Driver
		} else if o.taskID() != "" && wanted.Source != engineSocket && m.find(wanted.Source) == nil {
			return fmt.Errorf(`invalid mount config for type "bind": bind source path does not exist: %s`, wanted.Source)
		}
		o.mounts = append(o.mounts, point)
	}
	o.id, o.created = m.cluster.newID(), time.Now()
	o.pid = 1000 + m.cluster.lastNumber
	o.imageID = m.pull(o.image)
	m.containers = append(m.containers, o)
	return nil
}

func (m *machine) startContainer(o *container) {
	o.started = time.Now()
	if o.taskID() != "" && (!m.filter.IsIntact || m.filter.isOverridden) {
		m.filter.unsealedStarts = lists.AppendIfAbsent(m.filter.unsealedStarts, o.labels[serviceLabel])
	}
	o.mounted = lists.Map(o.mounts, func(p containertypes.MountPoint) *inode { return m.find(p.Source) })
	switch {
	case slices.Contains(o.env, "EXIT=0"):
		o.exit(0)
	case slices.Contains(o.env, "EXIT=1"):
		o.exit(1)
	default:
		if o.isDatabase() {
			m.cluster.startDatabase(o.data())
		}
		o.isRunning = true
	}
}

func (o *container) exit(code int32) { o.isRunning, o.exitCode, o.finished = false, code, time.Now() }

// stopContainer stops a container gracefully. It accepts nil.
func (m *machine) stopContainer(o *container) {
	if o == nil || !o.isRunning {
		return
	}
	if m.cluster.BeforeStop != nil && o.taskID() != "" && o.data() != nil {
		if name := m.cluster.BeforeStop(m.task(o)); name != "" {
			m.cluster.write(o, name)
		}
	}
	o.exit(0)
}

// removeContainer removes a container. That of a task takes its unused anonymous volumes along.
func (m *machine) removeContainer(o *container) {
	m.stopContainer(o)
	m.containers = slices.DeleteFunc(m.containers, func(other *container) bool { return other == o })
	for _, p := range o.mounts {
		if _, isAnonymous := m.volumes[p.Name].Labels[anonymousLabel]; isAnonymous && o.taskID() != "" {
			_ = m.removeVolume(p.Name) // another container may use it
		}
	}
}

// RemoveHolders removes the containers with which requeen protects volumes from a prune.
func (c *Cluster) RemoveHolders(host string) {
	defer c.lock()()
	m := c.host(host)
	m.containers = slices.DeleteFunc(m.containers, func(o *container) bool { return strings.HasPrefix(o.name, "requeen-holder-") })
}

// createVolume returns a volume, and creates it if needed. An empty name creates an anonymous one.
func (m *machine) createVolume(name string, labels map[string]string) volume.Volume {
	if name == "" {
		name, labels = m.cluster.newID(), map[string]string{anonymousLabel: ""}
	}
	if _, exists := m.volumes[name]; !exists {
		m.volumes[name] = volume.Volume{Name: name, Driver: "local", Scope: "local", Labels: labels, Mountpoint: simulator.VolumePath(name),
			CreatedAt: time.Now().Format(time.RFC3339)}
		m.makeDirectory(simulator.VolumePath(name))
	}
	return m.volumes[name]
}

func (m *machine) removeVolume(name string) error {
	if _, exists := m.volumes[name]; !exists {
		return notFound("no such volume: " + name)
	}
	if o := lists.Find(m.containers, func(o *container) bool { return o.usesVolume(name) }); o != nil {
		return conflict("volume is in use - [" + o.id + "]")
	}
	delete(m.volumes, name)
	m.remove(path.Dir(simulator.VolumePath(name)))
	return nil
}

func (o *container) usesVolume(name string) bool {
	return slices.ContainsFunc(o.mounts, func(p containertypes.MountPoint) bool { return p.Name == name })
}

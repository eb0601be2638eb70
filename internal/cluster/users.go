package cluster

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// SourceUsers are the services, containers and databases that were seen to use a source.
type SourceUsers struct {
	Services, Containers []string // sorted; the containers are outside the swarm
	Databases            []state.Database
	// Applications are the applications of the services and containers. The one that owns the source comes first, and
	// the rest are sorted.
	Applications []string
}

// usersOfDeclaredSource returns the users of all discovered sources that a volume or directory block covers. For a dump, it
// returns the dumped service.
func (ss *Sources) usersOfDeclaredSource(d schema.Data) (u SourceUsers) {
	if d.Dump != nil {
		return SourceUsers{Services: []string{d.Dump.Service}}
	}
	alone := schema.Backup{Data: []schema.Data{d}}
	var databases []state.Database
	for _, s := range ss.Inventory().Sources {
		if s.ExplicitlyDeclaringDataBlock(alone) == nil {
			continue
		}
		u.Services = lists.AppendIfAbsent(u.Services, s.Services...)
		u.Containers = lists.AppendIfAbsent(u.Containers, s.Containers...)
		if s.ReadFromNodeName == d.Node { // a share's database may run on another node
			databases = append(databases, s.Databases...)
		}
	}
	last := ss.history.newestBackupEntry(d.ID(), d.Node)
	databases = lists.Map(databases, func(db state.Database) state.Database { return db.Expected(last) })
	for _, db := range last.Databases { // only a backup finds SQLite files
		if db.Kind == state.SQLite {
			databases = append(databases, state.Database{Kind: db.Kind, Name: db.Name, Method: state.ByPause})
		}
	}
	u.Databases = lists.AppendIfAbsent(nil, databases...)
	slices.Sort(u.Services)
	slices.Sort(u.Containers)
	return u
}

// RunningContainersWritingTo returns the running containers on a node that have a writable mount of the volume, or of
// the path if volume is "".
func RunningContainersWritingTo(st *state.State, node, volume, path string) []state.LocalContainer {
	isWritten := func(m state.DataMount) bool { return !m.ReadOnly && m.Source == cmp.Or(volume, path) }
	for _, h := range st.Hosts {
		if h.Name == node && h.Storage != nil {
			return lists.Filter(h.Storage.Containers, func(o state.LocalContainer) bool {
				return o.Running && slices.ContainsFunc(o.Mounts, isWritten)
			})
		}
	}
	return nil
}

// applicationsOfSource returns the applications that use a source, with its owner first. A volume belongs to the stack
// or project after which it is named, and a directory to the application that mounts all of it.
func (w *Workloads) applicationsOfSource(d *Source) (names []string) {
	for _, service := range d.Services {
		names = append(names, cmp.Or(stackOf(w.Observed, service), service))
	}
	for _, name := range d.Containers {
		if container := w.findContainerPreferringNode(name, d.Node); container != nil {
			names = append(names, container.Application())
		} else { // the container was removed, and its source is still listed
			names = append(names, cmp.Or(w.history.newestBackupEntry(d.ID(), d.Node).Application, name))
		}
	}
	if len(names) == 0 && IsExcludedAndAwaited(w.Observed, d.ID()) { // No task shows who waits for it.
		for _, a := range w.Observed.Swarm.Applications {
			if d.isMountedBy(&a) {
				names = append(names, cmp.Or(stackOf(w.Observed, a.Name), a.Name))
			}
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	if at := slices.IndexFunc(names, func(name string) bool {
		return strings.HasPrefix(d.Volume, name+"_") || w.mountsWholeDirectory(name, d)
	}); at > 0 {
		return slices.Concat(names[at:at+1], names[:at], names[at+1:])
	}
	return names
}

// ApplicationsOf returns the applications that use a source of the inventory.
func (w *Workloads) ApplicationsOf(s applications.Source) []string {
	d := newDiscoveredSource(s.Kind, s.Name, s.VolumePathOrImageReference, s.ReadFromNodeName)
	d.Services, d.Containers = s.Services, s.Containers
	return w.applicationsOfSource(d)
}

// ApplicationOf returns the application of a service, or of a container outside the swarm.
func (w *Workloads) ApplicationOf(user string) string {
	isService := w.Observed.Swarm != nil && w.Observed.Swarm.Application(user) != nil
	if container := w.findContainerPreferringNode(user, ""); container != nil && !isService {
		return container.Application()
	}
	return cmp.Or(stackOf(w.Observed, user), user)
}

// UnprotectedDatabases returns the databases that no backup holds, because their files are in no source and no block
// dumps them.
func (ss *Sources) UnprotectedDatabases() []state.Database {
	return lists.Filter(ss.DatabasesOutsideAnyMount(), func(db state.Database) bool {
		return !slices.ContainsFunc(ss.All, func(d *Source) bool { return d.Dump != nil && d.Dump.Service == db.Name })
	})
}

func stackOf(st *state.State, service string) string {
	if st.Swarm == nil {
		return ""
	}
	if a := state.FindApplication(st.Swarm.Applications, service); a != nil {
		return a.Stack
	}
	return ""
}

// findContainerPreferringNode returns the container with a name on a node, or else on any other node, since a network share has
// users elsewhere. It returns nil if there is none.
func (w *Workloads) findContainerPreferringNode(name, node string) (found *state.LocalContainer) {
	for _, n := range w.membership.Nodes {
		if n.Host.Storage == nil || found != nil && n.Declared.Name != node {
			continue
		}
		hasName := func(o *state.LocalContainer) bool { return o.Name == name }
		found = cmp.Or(lists.FindPointer(n.Host.Storage.Containers, hasName), found)
	}
	return found
}

// CrashingWorkloadsUsing returns the services and containers that use a source and should be running, but have exited with an
// error.
func (w *Workloads) CrashingWorkloadsUsing(d *Source) []string {
	services := lists.Filter(d.Services, func(name string) bool { return health.JudgeService(w.Observed, name).HasCrashed })
	return slices.Concat(services, lists.Filter(d.Containers, func(name string) bool {
		container := w.findContainerPreferringNode(name, d.Node)
		return container != nil && health.JudgeContainer(d.Node, *container).HasCrashed
	}))
}

// IsUnused reports whether a discovered source is an idle volume, or is backed up only for containers that no longer exist.
func (w *Workloads) IsUnused(d *Source) bool {
	if d.inventoryEntry.IsIdle {
		return !IsExcludedAndAwaited(w.Observed, d.ID())
	}
	n := w.membership.Node(d.Node)
	if n == nil || n.Host.Storage == nil {
		return false
	}
	exists := func(name string) bool { return w.findContainerPreferringNode(name, d.Node) != nil }
	if len(d.Services) > 0 || slices.ContainsFunc(d.Containers, exists) {
		return false
	}
	return d.IsDiscovered && len(d.Containers) > 0 && !IsExcludedAndAwaited(w.Observed, d.ID())
}

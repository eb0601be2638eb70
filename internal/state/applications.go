package state

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// BackupLabel with the value "false" on a service, a container or a volume leaves it out of what
// an applications block finds.
const BackupLabel = "io.requeen.backup"

// OptsOut reports whether labels ask not to be backed up.
func OptsOut(labels map[string]string) bool {
	wanted, err := strconv.ParseBool(strings.TrimSpace(labels[BackupLabel]))
	return err == nil && !wanted
}

// Application is a service with all that it needs to run. It holds no environment, argument or
// driver option.
type Application struct {
	Name string `json:"name"`
	Mode string `json:"mode"` // replicated, global, replicated-job, global-job
	// Stack is the name of its stack, empty for none.
	Stack string `json:"stack,omitempty"`
	// Replicas are the tasks that a replicated one is to have.
	Replicas uint64 `json:"replicas,omitempty"`
	Image    string `json:"image,omitempty"` // the reference in its spec
	// Excluded reports that it has BackupLabel with the value false.
	Excluded    bool          `json:"excluded,omitempty"`
	Constraints []string      `json:"constraints,omitempty"` // on its placement
	Mounts      []DataMount   `json:"mounts,omitempty"`      // named volumes and paths of the host
	Tasks       []PlannedTask `json:"tasks,omitempty"`       // that are to run, sorted by slot and node
	// EndedTasks are the last tasks of the replicas that its restart policy leaves without one, sorted by slot and node.
	EndedTasks []PlannedTask `json:"ended_tasks,omitempty"`
	// JobTasks are the tasks of a job's last run that are under way or complete, sorted by slot and node.
	JobTasks []PlannedTask `json:"job_tasks,omitempty"`
	// Demands are those of its next task.
	Demands Demands `json:"demands,omitzero"`
	// ClusterVolumes are the names, or the groups, of the volumes that it mounts from CSI plugins.
	ClusterVolumes []string `json:"-"`
	// Ports are those that it publishes on every node, as 8080/tcp.
	Ports []string `json:"ports,omitempty"`
	// HostPorts are those that it publishes on the nodes of its tasks.
	HostPorts []string `json:"host_ports,omitempty"`
	// MaxPerNode is the most tasks that one node gets, 0 for any number.
	MaxPerNode uint64 `json:"max_per_node,omitempty"`
	// Reserves reports that a task needs free memory or processors on its node.
	Reserves bool `json:"reserves,omitempty"`
	// NoPlacement reports that its spec has no placement. requeen can give it no constraint then.
	NoPlacement bool `json:"no_placement,omitempty"`
	// Store is the value of its label io.requeen.store.
	Store string `json:"store,omitempty"`
	// MayShrink is the value of its label io.requeen.may_shrink.
	MayShrink string `json:"may_shrink,omitempty"`
	// SentBack is the value of its label io.requeen.sent_back.
	SentBack SentBack `json:"sent_back,omitempty"`
	// HostnameBoundData is the ID of the source in which RabbitMQ keeps its data under a hostname that changes with each task.
	HostnameBoundData string `json:"-"`
	// Finished reports that its tasks have completed, and its restart condition starts no others. In a raft log,
	// a service with Ended has finished too, unless it is a job. A database server never has.
	Finished bool `json:"finished,omitempty"`
	// Ended reports that it is a job that has completed, or that it has failed and its restart condition is none.
	Ended bool `json:"ended,omitempty"`
	// StoppedServer reports that it is a database server whose tasks have ended, and which the swarm does not start again.
	StoppedServer bool `json:"stopped_server,omitempty"`
	// Reverted reports that its update is stuck in a raft log, and that it is listed with the spec that was serving.
	Reverted bool `json:"reverted,omitempty"`
	// StartsFirst reports that an update starts the new task before it stops the old one.
	StartsFirst bool `json:"starts_first,omitempty"`
	// Update is the state of an update that has not completed: updating, paused, rollback_started or rollback_paused.
	Update string `json:"update,omitempty"`
	// RollbackConstraints are the constraints that a rollback of a paused update would bring back.
	RollbackConstraints []string `json:"rollback_constraints,omitempty"`
	// RestartCondition is none or on-failure. It is absent for any.
	RestartCondition string `json:"restart_condition,omitempty"`
	// MaxAttempts is how often the swarm restarts a replica, 0 for any number.
	MaxAttempts uint64 `json:"max_attempts,omitempty"`
	// Completed counts the replicas whose task has ended with status 0, and which the restart condition leaves so.
	Completed uint64 `json:"completed,omitempty"`
	// ShortSince is since when a replica has had no task that stayed up, by a manager's clock. It is zero where all
	// replicas have one, and where the time is not known.
	ShortSince time.Time `json:"short_since,omitzero"`
	// CreatedAt is when the service was made, by a manager's clock.
	CreatedAt time.Time `json:"created_at,omitzero"`
	// UpdatedAt is when its spec was last written, by a manager's clock.
	UpdatedAt time.Time `json:"-"`
	// LastTaskAt is when the swarm made the newest task of a service that has finished.
	LastTaskAt time.Time `json:"-"`
	// CrashedAt is when its last task ended, if that has failed.
	CrashedAt time.Time `json:"-"`
	// Failure is the engine's reason why its newest task that does not run was refused or has ended.
	// It may repeat anything of the spec, so no file has it.
	Failure    string `json:"-"`
	FailedTask string `json:"-"` // the ID of that task
}

// PlannedTask is a task that is to run.
type PlannedTask struct {
	ID      string `json:"id"`
	Slot    int    `json:"slot,omitempty"`    // 0 of a global service
	NodeID  string `json:"node_id,omitempty"` // empty while the swarm finds no node for it
	Running bool   `json:"running,omitempty"` // as its node reported last
	// FormerNodeID is the node that ran its slot last, of a task without a node.
	FormerNodeID string `json:"former_node_id,omitempty"`
	// Outdated reports that an unfinished update has left the task with a former spec.
	Outdated bool `json:"outdated,omitempty"`
	// Reserved are the resources that it holds, if it is outdated.
	Reserved *Resources `json:"reserved,omitempty"`
	// IsPending reports that it is made for a node which does not suit it yet.
	IsPending bool `json:"is_pending,omitempty"`
	// MayBeForgotten reports that its service has been updated while it had no node. The scheduler then tries it no more.
	MayBeForgotten bool `json:"may_be_forgotten,omitempty"`
	// IsComplete reports that it has ended with status 0.
	IsComplete bool `json:"is_complete,omitempty"`
	// IsDelayed reports that it waits out a restart delay of a minute or more.
	IsDelayed bool `json:"-"`
	// IsBetweenRuns reports that it waits out a restart delay of a minute or more, after a task that ended with status 0.
	IsBetweenRuns bool `json:"is_between_runs,omitempty"`
	// CreatedAt is when the swarm made it. LastRunAt is the same of the last task that has run in its place, if the
	// swarm remembers one. Both are by a manager's clock, and known only with HasLongRestartDelay.
	CreatedAt, LastRunAt time.Time `json:"-"`
	// HasLongRestartDelay reports that the swarm restarts it after any exit status, and waits over three minutes first.
	HasLongRestartDelay bool `json:"has_long_restart_delay,omitempty"`
	// Restart is absent if the swarm always makes a next task in its place.
	Restart RestartLimit `json:"restart,omitzero"`
	// Image is the reference in its spec, if the service has another one by now.
	Image string `json:"image,omitempty"`
	// Crashes counts the tasks before it in its slot that have failed in a row, each soon after its start.
	Crashes int `json:"crashes,omitempty"`
	// OutlastsAt is when it will have lived longer than most of those, by a manager's clock.
	OutlastsAt time.Time `json:"outlasts_at,omitzero"`
}

// IsSlowToReplace reports whether the task runs, and the next one would wait out a long restart delay.
func (t PlannedTask) IsSlowToReplace() bool { return t.Running && t.HasLongRestartDelay }

// WaitsLong reports whether the task waits out a long restart delay.
func (t PlannedTask) WaitsLong() bool { return t.IsDelayed && t.HasLongRestartDelay }

// IsDelayedSince reports whether the task waits out a long restart delay that began after a time, and no task has been
// started in its place since then. The exit status does not matter: a server that is stopped may exit with 0.
func (t PlannedTask) IsDelayedSince(at time.Time) bool {
	return t.WaitsLong() && !t.LastRunAt.After(at) && t.CreatedAt.After(at)
}

// LastNodeID returns the node of the task, or else the one that ran its slot last.
func (t PlannedTask) LastNodeID() string { return cmp.Or(t.NodeID, t.FormerNodeID) }

// The types of a DataMount.
const (
	MountVolume = "volume"
	MountBind   = "bind"
)

// DataMount is a named volume or a path of the host that a service or a container mounts.
type DataMount struct {
	Type string `json:"type"` // MountVolume or MountBind
	// Source is the name or the path. Placeholders for the task and the node are still in it.
	Source   string `json:"source"`
	ReadOnly bool   `json:"read_only,omitempty"` // the container can't write to it
	// Device is the directory of the host that a volume with the option o=bind stands for.
	Device string `json:"device,omitempty"`
	// Shared reports that the spec puts the volume on a server.
	Shared bool `json:"shared,omitempty"`
	// Subpath is the part of a volume that is mounted. Of a container it is known only if another application uses the volume.
	Subpath string `json:"subpath,omitempty"`
	// AnonymousAt is the path in the container of a volume that has no name of its own.
	AnonymousAt string `json:"anonymous_at,omitempty"`
}

// Application returns a service by its name, nil where there is none.
func (s *Swarm) Application(name string) *Application {
	return FindApplication(s.Applications, name)
}

// IsJob reports whether the service's tasks are to end by themselves.
func (a *Application) IsJob() bool { return strings.HasSuffix(a.Mode, "-job") }

// Ran reports whether the service is no job and has a task that runs or is between two runs.
func (a *Application) Ran() bool {
	return !a.IsJob() && slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool { return t.Running || t.IsBetweenRuns })
}

// IsBetweenRuns reports whether a task of the service waits out its restart delay after a successful run.
func (a *Application) IsBetweenRuns() bool {
	return slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool { return t.IsBetweenRuns })
}

// IsToRun reports whether the service is to have a task that stays.
func (a *Application) IsToRun() bool {
	return !a.IsJob() && !a.Finished && (a.Replicas > 0 || len(a.Tasks) > 0)
}

// HasEnded reports whether the service's work is over, well or not. A change of its spec or scale would do it again.
func (a *Application) HasEnded() bool { return a.Finished || a.Ended }

// ImageIn returns the reference from which one of the service's containers was made.
func (a *Application) ImageIn(c LocalContainer) string {
	task := lists.Find(a.Tasks, func(t PlannedTask) bool { return strings.HasSuffix(c.Name, "."+t.ID) })
	return cmp.Or(task.Image, a.Image)
}

// StaysFinished reports whether a recovery sets the service to 0 replicas, so that it does not run again. A global
// service has no replicas, and runs on every new node.
func (a *Application) StaysFinished() bool { return a.Finished && a.Mode == ModeReplicated }

// IsUpdatePaused reports whether the swarm has stopped the service's update or its rollback, as it does when new tasks fail.
func (a *Application) IsUpdatePaused() bool { return strings.HasSuffix(a.Update, "paused") }

// IsHalfUpdated reports whether tasks of a former spec run on while the update is paused. Any change of the service ends them.
func (a *Application) IsHalfUpdated() bool {
	return a.IsUpdatePaused() && slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool { return t.Outdated && t.Running })
}

// IsUnplaced reports whether the swarm finds no node for the service.
func (a *Application) IsUnplaced() bool { return strings.HasPrefix(a.Failure, "no suitable node") }

// IsRefused reports whether a node lacks the service's image or a path that it mounts.
func (a *Application) IsRefused() bool {
	return slices.ContainsFunc([]string{"No such image", "pull access denied", "invalid mount config", "failed to mount local volume"},
		func(reason string) bool { return strings.Contains(a.Failure, reason) })
}

// MountsVolume reports whether a task of the service may mount the volume.
func (a *Application) MountsVolume(name string) bool {
	return slices.ContainsFunc(a.Mounts, func(m DataMount) bool { return m.Type == MountVolume && SourceMatches(m.Source, name) })
}

// UsesPath reports whether the service mounts the path or a part of it, or may write to it through a
// directory above. A service that only reads a whole disk uses nothing on it.
func (a *Application) UsesPath(path string) bool {
	return path != "" && slices.ContainsFunc(a.Mounts, func(m DataMount) bool {
		dir := m.Directory()
		return dir != "" && (SourceMatches(dir, path) || Within(dir, path) || !m.ReadOnly && Within(path, dir))
	})
}

// Kind returns the kind of data that a mount is: DataVolume or DataDirectory.
func (m DataMount) Kind() string {
	if m.Type == MountBind {
		return DataDirectory
	}
	return DataVolume
}

// Directory returns the path of the host behind a mount, "" where there is none.
func (m DataMount) Directory() string {
	if m.Type == MountBind {
		return m.Source
	}
	return m.Device
}

// Within reports whether a clean path is a directory or lies in it.
func Within(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// FindApplication returns the service of a name, nil where the list has none.
func FindApplication(list []Application, name string) *Application {
	return lists.Pointer(list, func(a *Application) bool { return a.Name == name })
}

var (
	placeholder      = regexp.MustCompile(`\{\{.*?\}\}`)
	labelPlaceholder = regexp.MustCompile(`^(?:\.Service\.Labels\.(\w+)|index \.Service\.Labels "([^"]*)")$`)
)

// fill replaces the placeholders for which value returns a text.
func fill(source string, value func(field string) string) string {
	if !IsTemplate(source) {
		return source
	}
	return placeholder.ReplaceAllStringFunc(source, func(p string) string {
		if text := value(strings.Trim(p, "{}- ")); text != "" {
			return text
		}
		return p
	})
}

// IsTemplate reports whether the source of a mount has placeholders.
func IsTemplate(source string) bool { return strings.Contains(source, "{{") }

// FillService fills in the placeholders of a mount's source that are the same for all tasks.
func FillService(source, id, name string, labels map[string]string) string {
	return fill(source, func(field string) string {
		if label := labelPlaceholder.FindStringSubmatch(field); label != nil {
			return labels[label[1]+label[2]]
		}
		return map[string]string{".Service.ID": id, ".Service.Name": name}[field]
	})
}

// FillNode fills in the placeholders of a mount's source that are the same for all tasks on a node.
func FillNode(source, nodeID, hostname string) string {
	return fill(source, func(field string) string {
		return map[string]string{".Node.ID": nodeID, ".Node.Hostname": hostname}[field]
	})
}

// FillTask fills in the placeholders of a mount's source for one task. The slot of a global service's
// task is the ID of its node.
func FillTask(source string, t PlannedTask, hostname string) string {
	slot := t.NodeID
	if t.Slot > 0 {
		slot = strconv.Itoa(t.Slot)
	}
	return fill(FillNode(source, t.NodeID, hostname), func(field string) string {
		return map[string]string{".Task.Slot": slot, ".Task.ID": t.ID}[field]
	})
}

// SourceMatches reports whether a mount's source stands for a name or a path in some task.
func SourceMatches(source, name string) bool {
	if !IsTemplate(source) {
		return source == name
	}
	at := placeholder.FindStringIndex(source)
	if at == nil {
		return source == name
	}
	rest, begins := strings.CutPrefix(name, source[:at[0]])
	fits := func(value string) bool { return !strings.Contains(value, "/") }
	if strings.Contains(source[at[0]:at[1]], ".Task.Slot") {
		fits = slotForm.MatchString
	}
	for end := 1; begins && end <= len(rest); end++ {
		if fits(rest[:end]) && SourceMatches(source[at[1]:], rest[end:]) {
			return true
		}
	}
	return false
}

// AnySourceMatches reports whether one of the sources of mounts stands for a name.
func AnySourceMatches(sources []string, name string) bool {
	return slices.ContainsFunc(sources, func(source string) bool { return SourceMatches(source, name) })
}

// slotForm is a slot's number, or a node's ID.
var slotForm = regexp.MustCompile(`^([0-9]+|[0-9a-z]{25})$`)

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

// BackupOptOutLabel is the label that, with the value "false", excludes a service, a container or a volume from what an
// applications block backs up.
const BackupOptOutLabel = "io.requeen.backup"

// OptsOutOfBackup reports whether the labels exclude their object from backups, by setting BackupOptOutLabel to false.
func OptsOutOfBackup(labels map[string]string) bool {
	wanted, err := strconv.ParseBool(strings.TrimSpace(labels[BackupOptOutLabel]))
	return err == nil && !wanted
}

// Application describes one Swarm service: its scale, placement, mounts, ports and tasks. It omits environment
// variables, arguments and driver options, which may hold secrets.
type Application struct {
	Name string `json:"name"`
	Mode string `json:"mode"` // replicated, global, replicated-job or global-job
	// Stack is the name of the service's stack, or empty if the service belongs to none.
	Stack string `json:"stack,omitempty"`
	// Replicas is the desired number of tasks of a replicated service.
	Replicas uint64 `json:"replicas,omitempty"`
	Image    string `json:"image,omitempty"` // the image reference in the service's spec
	// Excluded reports that the service opts out of backups with the label io.requeen.backup=false.
	Excluded    bool        `json:"excluded,omitempty"`
	Constraints []string    `json:"constraints,omitempty"` // the service's placement constraints
	Mounts      []DataMount `json:"mounts,omitempty"`      // the service's named volumes and bind mounts
	// Tasks are the service's tasks that Swarm wants to run, sorted by slot and node.
	Tasks []PlannedTask `json:"tasks,omitempty"`
	// EndedTasks holds the last task of each replica that Swarm does not restart because of the service's restart
	// policy. The list is sorted by slot and node.
	EndedTasks []PlannedTask `json:"ended_tasks,omitempty"`
	// JobTasks are the tasks of a job's last run that are in progress or complete, sorted by slot and node.
	JobTasks []PlannedTask `json:"job_tasks,omitempty"`
	// Demands are the resources, platforms and plugins that the service's next task requires of its node.
	Demands Demands `json:"demands,omitzero"`
	// ClusterVolumes are the names of the CSI volumes, or of the volume groups, that the service mounts.
	ClusterVolumes []string `json:"-"`
	// Ports are the ports that the service publishes on every node, such as 8080/tcp.
	Ports []string `json:"ports,omitempty"`
	// HostPorts are the ports that the service publishes in host mode, only on the nodes that run its tasks.
	HostPorts []string `json:"host_ports,omitempty"`
	// MaxPerNode is the maximum number of the service's tasks on one node, or 0 for no limit.
	MaxPerNode uint64 `json:"max_per_node,omitempty"`
	// Reserves reports that each task reserves resources, such as memory or CPUs, on its node.
	Reserves bool `json:"reserves,omitempty"`
	// NoPlacement reports that the service's spec has no placement section, so requeen can't add a constraint to it.
	NoPlacement bool `json:"no_placement,omitempty"`
	// Store is the value of the service's label io.requeen.store, which names the replicated data store that the
	// service is a member of.
	Store string `json:"store,omitempty"`
	// MayShrink is the value of the service's label io.requeen.may_shrink, which declares data as logs or caches.
	MayShrink string `json:"may_shrink,omitempty"`
	// SentBack is the value of the service's label io.requeen.sent_back, with which a person acknowledges that the
	// service has written to copies of its data on other nodes.
	SentBack SentBack `json:"sent_back,omitempty"`
	// CopiedWith is the value of the service's label io.requeen.copied_with, which identifies the scripts and replacements
	// with which a copy has restored it.
	CopiedWith string `json:"copied_with,omitempty"`
	// HostnameBoundData is the ID of the volume or directory in which a RabbitMQ service keeps its data under a
	// hostname that changes with each task. It is empty for any other service.
	HostnameBoundData string `json:"-"`
	// Finished reports that the service's tasks have completed, and that its restart condition starts no new ones. If
	// the service was read from a raft log, it is also set together with Ended, except for a job. It is never set for
	// a database server.
	Finished bool `json:"finished,omitempty"`
	// Ended reports that the service is a completed job, or that it has failed and its restart condition is none.
	Ended bool `json:"ended,omitempty"`
	// StoppedServer reports that the service is a database server whose tasks have ended, and that Swarm does not
	// restart it.
	StoppedServer bool `json:"stopped_server,omitempty"`
	// Reverted reports that a raft log shows the service's update as stuck. The other fields then describe the previous
	// spec, which was still serving.
	Reverted bool `json:"reverted,omitempty"`
	// StartsFirst reports that the update order is start-first: an update starts a new task before it stops the old
	// one.
	StartsFirst bool `json:"starts_first,omitempty"`
	// Update is the state of the service's incomplete update: updating, paused, rollback_started or rollback_paused. It
	// is empty if there is no such update.
	Update string `json:"update,omitempty"`
	// RollbackConstraints are the placement constraints of the previous spec, which a rollback would bring back. They
	// are only set while an update is paused.
	RollbackConstraints []string `json:"rollback_constraints,omitempty"`
	// RestartCondition is the condition of the service's restart policy: none or on-failure. It is absent for the
	// default condition, any.
	RestartCondition string `json:"restart_condition,omitempty"`
	// MaxAttempts is the maximum number of times that Swarm restarts a replica, or 0 for no limit.
	MaxAttempts uint64 `json:"max_attempts,omitempty"`
	// Completed is the number of replicas whose task has exited with status 0, and is not restarted because of the
	// restart condition.
	Completed uint64 `json:"completed,omitempty"`
	// ShortSince is the time since which some replica has lacked a task that stays up, by a manager's clock. It is zero
	// if all replicas have such a task, or if the time is unknown.
	ShortSince time.Time `json:"short_since,omitzero"`
	// CreatedAt is when the service was created, by a manager's clock.
	CreatedAt time.Time `json:"created_at,omitzero"`
	// UpdatedAt is when the service's spec was last written, by a manager's clock.
	UpdatedAt time.Time `json:"-"`
	// LastTaskAt is when Swarm created the service's newest task. It is only set if Finished is.
	LastTaskAt time.Time `json:"-"`
	// CrashedAt is when the service's most recently ended task failed. It is zero if that task did not fail.
	CrashedAt time.Time `json:"-"`
	// Failure is Docker's error message for the newest task that was rejected, has ended or can't be scheduled. It is
	// never serialized, because the message may quote any part of the spec.
	Failure    string `json:"-"`
	FailedTask string `json:"-"` // the ID of the task that Failure describes
}

// PlannedTask is a Swarm task of a service: usually one that Swarm wants to run, whether or not it is running yet.
type PlannedTask struct {
	ID   string `json:"id"`
	Slot int    `json:"slot,omitempty"` // the replica's slot number; 0 for a global service
	// NodeID is the ID of the task's node. It is empty while Swarm finds no node for the task.
	NodeID  string `json:"node_id,omitempty"`
	Running bool   `json:"running,omitempty"` // whether the node last reported the task as running
	// FormerNodeID is the ID of the node that last ran the task's slot. It is only set for a task without a node.
	FormerNodeID string `json:"former_node_id,omitempty"`
	// Outdated reports that the task still has an earlier spec of its service, because an update has not finished.
	Outdated bool `json:"outdated,omitempty"`
	// Reserved are the resources that an outdated task reserves under its earlier spec. It is absent for any other
	// task.
	Reserved *Resources `json:"reserved,omitempty"`
	// IsPending reports that the task was created for a specific node, which does not meet its requirements yet.
	IsPending bool `json:"is_pending,omitempty"`
	// MayBeForgotten reports that the service was updated while the task had no node. Swarm's scheduler may then never
	// try to place the task again.
	MayBeForgotten bool `json:"may_be_forgotten,omitempty"`
	// IsComplete reports that the task has exited with status 0.
	IsComplete bool `json:"is_complete,omitempty"`
	// IsDelayed reports that the task is waiting for a restart delay of a minute or more to pass.
	IsDelayed bool `json:"-"`
	// IsBetweenRuns reports that the task is waiting for a restart delay of a minute or more, after its predecessor
	// exited with status 0. Such a service works like a cron job.
	IsBetweenRuns bool `json:"is_between_runs,omitempty"`
	// CreatedAt is when Swarm created the task, by a manager's clock. It is only set if HasLongRestartDelay is.
	CreatedAt time.Time `json:"-"`
	// LastRunAt is when Swarm created the replica's last task that has run, by a manager's clock. It is only set if
	// HasLongRestartDelay is, and if Swarm remembers such a task.
	LastRunAt time.Time `json:"-"`
	// HasLongRestartDelay reports that Swarm restarts the task after any exit status, but waits more than three minutes
	// first.
	HasLongRestartDelay bool `json:"has_long_restart_delay,omitempty"`
	// Restart holds the limits of the task's restart policy. It is absent if Swarm always replaces the task when it
	// ends.
	Restart RestartLimit `json:"restart,omitzero"`
	// Image is the image reference in the task's spec. It is only set if it differs from the service's current image.
	Image string `json:"image,omitempty"`
	// Crashes is the number of consecutive earlier tasks in the same slot that failed soon after they started.
	Crashes int `json:"crashes,omitempty"`
	// OutlastsAt is when the task will have lived longer than most of the crashed tasks before it, by a manager's
	// clock.
	OutlastsAt time.Time `json:"outlasts_at,omitzero"`
}

// IsSlowToReplace reports whether the task is running, and its replacement would have to wait for a restart delay of
// more than three minutes.
func (t PlannedTask) IsSlowToReplace() bool { return t.Running && t.HasLongRestartDelay }

// WaitsLong reports whether the task is currently waiting for a restart delay of more than three minutes.
func (t PlannedTask) WaitsLong() bool { return t.IsDelayed && t.HasLongRestartDelay }

// IsDelayedSince reports whether the task is waiting for a long restart delay that began after the given time, and no
// task of its replica has been started since that time. The previous task's exit status does not matter, because a
// server that is stopped may exit with 0.
func (t PlannedTask) IsDelayedSince(at time.Time) bool {
	return t.WaitsLong() && !t.LastRunAt.After(at) && t.CreatedAt.After(at)
}

// LastNodeID returns the ID of the task's node or, for a task without one, of the node that last ran its slot.
func (t PlannedTask) LastNodeID() string { return cmp.Or(t.NodeID, t.FormerNodeID) }

// These constants are the values of DataMount.Type.
const (
	MountVolume = "volume"
	MountBind   = "bind"
)

// DataMount is a volume or a bind-mounted host path that a service or a container mounts.
type DataMount struct {
	Type string `json:"type"` // volume or bind
	// Source is the volume's name or the host path. It may still contain template placeholders for the task and the
	// node, such as {{.Task.Slot}}.
	Source   string `json:"source"`
	ReadOnly bool   `json:"read_only,omitempty"` // whether the mount is read-only in the container
	// Device is the host directory behind a local volume with the option o=bind. It is empty for any other mount.
	Device string `json:"device,omitempty"`
	// Shared reports that the volume's spec places it on network storage, such as an NFS server.
	Shared bool `json:"shared,omitempty"`
	// Subpath is the path within the volume, if only that part is mounted. For a container, it is only looked up if
	// another application also uses the volume.
	Subpath string `json:"subpath,omitempty"`
	// AnonymousAt is the mount path in the container if the volume is anonymous. It is empty for any other mount.
	AnonymousAt string `json:"anonymous_at,omitempty"`
}

// Application returns the service with the given name, or nil if the swarm has none.
func (s *Swarm) Application(name string) *Application {
	return FindApplication(s.Applications, name)
}

// IsJob reports whether the service is a replicated or global job, whose tasks are meant to exit.
func (a *Application) IsJob() bool { return strings.HasSuffix(a.Mode, "-job") }

// Ran reports whether the service was up when it was observed: it is not a job, and has a task that is running or
// waiting between two periodic runs.
func (a *Application) Ran() bool {
	return !a.IsJob() && slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool { return t.Running || t.IsBetweenRuns })
}

// IsBetweenRuns reports whether a task of the service is waiting for its restart delay after a successful run.
func (a *Application) IsBetweenRuns() bool {
	return slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool { return t.IsBetweenRuns })
}

// IsToRun reports whether the service is supposed to have a long-running task. That is false for a job, a finished
// service, and a service that is scaled to 0.
func (a *Application) IsToRun() bool {
	return !a.IsJob() && !a.Finished && (a.Replicas > 0 || len(a.Tasks) > 0)
}

// HasEnded reports whether the service has completed or failed, and is not restarted. A change of its spec or scale
// would run it again.
func (a *Application) HasEnded() bool { return a.Finished || a.Ended }

// ImageIn returns the image reference from which one of the service's containers was created. During an update, that
// may differ from the service's current image.
func (a *Application) ImageIn(c LocalContainer) string {
	task := lists.Find(a.Tasks, func(t PlannedTask) bool { return strings.HasSuffix(c.Name, "."+t.ID) })
	return cmp.Or(task.Image, a.Image)
}

// StaysFinished reports whether a recovery scales the finished service to 0 replicas, so that it does not run again.
// That is impossible for a global service, which runs on every new node.
func (a *Application) StaysFinished() bool { return a.Finished && a.Mode == ModeReplicated }

// IsUpdatePaused reports whether Swarm has paused the service's update or rollback, as it does when new tasks fail.
func (a *Application) IsUpdatePaused() bool { return strings.HasSuffix(a.Update, "paused") }

// IsHalfUpdated reports whether the service's update is paused while tasks with the previous spec are still running.
// Any change of the service stops those tasks.
func (a *Application) IsHalfUpdated() bool {
	return a.IsUpdatePaused() && slices.ContainsFunc(a.Tasks, func(t PlannedTask) bool { return t.Outdated && t.Running })
}

// IsUnplaced reports whether Swarm finds no suitable node for a task of the service.
func (a *Application) IsUnplaced() bool { return strings.HasPrefix(a.Failure, "no suitable node") }

// IsRefused reports whether a node has rejected the service's task, because the image or a mount is unavailable.
func (a *Application) IsRefused() bool {
	reasons := []string{"No such image", "pull access denied", "invalid mount config", "failed to mount local volume"}
	return slices.ContainsFunc(reasons, func(reason string) bool { return strings.Contains(a.Failure, reason) })
}

// MountsVolume reports whether a task of the service may mount the named volume, allowing for template placeholders.
func (a *Application) MountsVolume(name string) bool {
	return slices.ContainsFunc(a.Mounts, func(m DataMount) bool {
		return m.Type == MountVolume && MountSourceMatches(m.Source, name)
	})
}

// UsesPath reports whether the service mounts a host path or something inside it, or has a writable mount of a parent
// directory. A read-only mount of a parent, such as a whole disk, does not count.
func (a *Application) UsesPath(path string) bool {
	return path != "" && slices.ContainsFunc(a.Mounts, func(m DataMount) bool {
		dir := m.Directory()
		if dir == "" {
			return false
		}
		if MountSourceMatches(dir, path) || IsPathWithin(dir, path) {
			return true
		}
		return !m.ReadOnly && IsPathWithin(path, dir)
	})
}

// Kind returns the kind of backup source that the mount corresponds to: DataVolume or DataDirectory.
func (m DataMount) Kind() string {
	if m.Type == MountBind {
		return DataDirectory
	}
	return DataVolume
}

// Directory returns the host path of a bind mount, or of a volume with the option o=bind. It returns "" for any other
// volume.
func (m DataMount) Directory() string {
	if m.Type == MountBind {
		return m.Source
	}
	return m.Device
}

// IsPathWithin reports whether path equals dir or lies inside it. The path must be clean.
func IsPathWithin(path, dir string) bool {
	rest, hasPrefix := strings.CutPrefix(path, strings.TrimSuffix(dir, "/"))
	return path == dir || hasPrefix && strings.HasPrefix(rest, "/")
}

// FindApplication returns the service with the given name, or nil if the list has none.
func FindApplication(list []Application, name string) *Application {
	return lists.FindByName(list, name, func(a *Application) string { return a.Name })
}

var (
	placeholderPattern      = regexp.MustCompile(`\{\{.*?\}\}`)
	labelPlaceholderPattern = regexp.MustCompile(`^(?:\.Service\.Labels\.(\w+)|index \.Service\.Labels "([^"]*)")$`)
)

// expandPlaceholders replaces each {{field}} placeholder in source with value(field). A placeholder stays if its value
// is "".
func expandPlaceholders(source string, value func(field string) string) string {
	if !IsTemplate(source) {
		return source
	}
	return placeholderPattern.ReplaceAllStringFunc(source, func(p string) string {
		if text := value(strings.Trim(p, "{}- ")); text != "" {
			return text
		}
		return p
	})
}

// IsTemplate reports whether a mount's source contains template placeholders, such as {{.Task.Slot}}.
func IsTemplate(source string) bool { return strings.Contains(source, "{{") }

// ExpandServiceTemplate expands the placeholders for the service's ID, name and labels in a mount's source.
func ExpandServiceTemplate(source, id, name string, labels map[string]string) string {
	return expandPlaceholders(source, func(field string) string {
		if label := labelPlaceholderPattern.FindStringSubmatch(field); label != nil {
			return labels[label[1]+label[2]]
		}
		return map[string]string{".Service.ID": id, ".Service.Name": name}[field]
	})
}

// ExpandNodeTemplate expands the placeholders for the node's ID and hostname in a mount's source.
func ExpandNodeTemplate(source, nodeID, hostname string) string {
	return expandPlaceholders(source, func(field string) string {
		return map[string]string{".Node.ID": nodeID, ".Node.Hostname": hostname}[field]
	})
}

// ExpandTaskTemplate expands the placeholders for a task and its node in a mount's source. As in Swarm, the slot of a global
// service's task is the ID of its node.
func ExpandTaskTemplate(source string, t PlannedTask, hostname string) string {
	slot := t.NodeID
	if t.Slot > 0 {
		slot = strconv.Itoa(t.Slot)
	}
	return expandPlaceholders(ExpandNodeTemplate(source, t.NodeID, hostname), func(field string) string {
		return map[string]string{".Task.Slot": slot, ".Task.ID": t.ID}[field]
	})
}

// MountSourceMatches reports whether a mount's source, which may contain template placeholders, can expand to the given
// volume name or path for some task.
func MountSourceMatches(source, name string) bool {
	if !IsTemplate(source) {
		return source == name
	}
	at := placeholderPattern.FindStringIndex(source)
	if at == nil {
		return source == name
	}
	rest, hasPrefix := strings.CutPrefix(name, source[:at[0]])
	isValidValue := func(value string) bool { return !strings.Contains(value, "/") }
	if strings.Contains(source[at[0]:at[1]], ".Task.Slot") {
		isValidValue = slotValuePattern.MatchString
	}
	for end := 1; hasPrefix && end <= len(rest); end++ {
		if isValidValue(rest[:end]) && MountSourceMatches(source[at[1]:], rest[end:]) {
			return true
		}
	}
	return false
}

// AnyMountSourceMatches reports whether any of the mount sources can expand to the given volume name or path.
func AnyMountSourceMatches(sources []string, name string) bool {
	return slices.ContainsFunc(sources, func(source string) bool { return MountSourceMatches(source, name) })
}

// slotValuePattern matches the values of {{.Task.Slot}}: a slot number, or a node ID for a global service.
var slotValuePattern = regexp.MustCompile(`^([0-9]+|[0-9a-z]{25})$`)

// CopiedWithLabel is the label that a copy gives to the services that it restores.
const CopiedWithLabel = "io.requeen.copied_with"

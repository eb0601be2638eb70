package state

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Storage is the inventory of one host's volumes, containers, images and mounted paths. It omits labels and driver
// options, which could contain passwords.
type Storage struct {
	// Volumes are the named volumes, and the anonymous volumes that the listed containers mount, sorted by Name.
	Volumes    []LocalVolume    `json:"volumes,omitempty"`
	Containers []LocalContainer `json:"containers,omitempty"` // all containers, including stopped ones, sorted by Name
	Images     []LocalImage     `json:"images,omitempty"`     // the host's images, sorted by ID
	// Paths are the host paths that services, containers and the newest backups refer to, and the file systems mounted
	// below them, sorted by Path.
	Paths []LocalPath `json:"paths,omitempty"`
	// Links maps each listed path to the symbolic links on the way to it, if root owns all of those links.
	Links map[string][]Link `json:"links,omitempty"`
	// Parents are the directories above the listed paths that root does not own, sorted by Path.
	Parents []Parent `json:"parents,omitempty"`
	// Copies are the measurements of the services' volumes and directories that no container uses on this host, or
	// whose current data are on another host, sorted by ID.
	Copies []LocalCopy `json:"copies,omitempty"`
	// Directories identify the directories behind the services' volumes and writable bind mounts, sorted by ID.
	Directories []LocalDirectory `json:"directories,omitempty"`
	// Databases are the database servers that are running in the host's containers.
	Databases []LocalDatabase `json:"databases,omitempty"`
	// AreDatabasesUnknown reports that the search for database servers has failed, so their list may be incomplete.
	AreDatabasesUnknown bool `json:"are_databases_unknown,omitempty"`
	// EarlierTasks are the task containers that earlier observations by the same command saw on this host. The
	// command's steps may have removed them since.
	EarlierTasks []LocalContainer `json:"-"`
}

// LocalVolume is a Docker volume on one host.
type LocalVolume struct {
	Name       string `json:"name"`
	Driver     string `json:"driver"`               // the volume driver, such as local
	Mountpoint string `json:"mountpoint,omitempty"` // the volume's directory on the host
	Type       string `json:"type,omitempty"`       // the local driver's option type, such as nfs or tmpfs
	Device     string `json:"device,omitempty"`     // the host directory behind a volume with the option o=bind
	// Shared reports that the volume is on network storage, and so has the same data on every node.
	Shared    bool   `json:"shared,omitempty"`
	Excluded  bool   `json:"excluded,omitempty"`   // whether the volume has the label io.requeen.backup=false
	Bytes     int64  `json:"bytes,omitempty"`      // the volume's size; 0 if it was not measured
	MayShrink string `json:"may_shrink,omitempty"` // the value of the volume's label io.requeen.may_shrink
	// IsEmpty reports that the volume was seen to have no entries. Only volumes that nothing mounts, and the anonymous
	// ones of services with several tasks, are checked.
	IsEmpty bool `json:"is_empty,omitempty"`
	// CreatedAt is when the volume was created. Engines before Docker 24 report its last change instead.
	CreatedAt time.Time `json:"created_at,omitzero"`
}

// IsPlain reports whether the volume's files are in its Mountpoint even while nothing mounts it.
func (v *LocalVolume) IsPlain() bool { return v.Driver == "local" && v.Type == "" && v.Device == "" }

// LocalContainer is a container on one host, either of a Swarm task or standalone.
type LocalContainer struct {
	ID       string `json:"id,omitempty"` // the container's ID in Docker
	Name     string `json:"name"`
	Service  string `json:"service,omitempty"`  // the name of the container's service; empty if standalone
	Running  bool   `json:"running,omitempty"`  // whether the container is running or paused
	Excluded bool   `json:"excluded,omitempty"` // whether the container has the label io.requeen.backup=false
	Image    string `json:"image,omitempty"`    // the image reference that the container was created with
	ImageID  string `json:"image_id,omitempty"` // the ID of the container's image
	// Mounts are the container's volumes and bind mounts. A task's anonymous volumes are only listed while it is
	// running.
	Mounts  []DataMount `json:"mounts,omitempty"`
	Stack   string      `json:"stack,omitempty"`   // the stack of the container's service
	Project string      `json:"project,omitempty"` // the container's Docker Compose project
	// MountTargets maps the Source of each mount to its paths in the container. It is never serialized.
	MountTargets map[string][]string `json:"-"`
	// CreatedAt is when the container was created, by the host's clock. It is only set for a service's container.
	CreatedAt time.Time `json:"created_at,omitzero"`
	// MayShrink is the value of the container's label io.requeen.may_shrink, which declares data as logs or caches.
	MayShrink string `json:"may_shrink,omitempty"`
	// HealthCheck reports that the container is running with a health check.
	HealthCheck bool `json:"health_check,omitempty"`
	// SQLiteLog is the path in the container of the write-ahead log of a SQLite file that is mounted without its
	// directory. requeen only searches for it in the services that a quiesce attribute lists.
	SQLiteLog string `json:"sqlite_log,omitempty"`
	// IsSQLiteLogUnknown reports that the container mounts a single writable file, and that the search for a SQLite log
	// beside that file has failed.
	IsSQLiteLogUnknown bool `json:"is_sqlite_log_unknown,omitempty"`
	// ChangingHostname is obsolete. It is only set in observations that older releases have saved.
	ChangingHostname bool `json:"changing_hostname,omitempty"`

	// The remaining fields are only set for a standalone container.

	// Origin identifies the container across restores: a container and its restored copies have the same value.
	Origin string `json:"origin,omitempty"`
	// Ports are the ports that the running container publishes, such as 80/tcp or 127.0.0.1:80/tcp.
	Ports []string `json:"ports,omitempty"`
	// Temporary reports that the container is not meant to stay: it is removed when it exits, runs a one-off Compose
	// command, or was left behind by a restore.
	Temporary  bool `json:"temporary,omitempty"`
	Restarting bool `json:"restarting,omitempty"` // the container has exited, and Docker is about to restart it
	Crashed    bool `json:"crashed,omitempty"`    // the container has exited with an error, not on a stop signal
	Unhealthy  bool `json:"unhealthy,omitempty"`  // the container's health check is failing, or has not passed yet
	// IsStarting reports that the container has been up for less than five seconds. It is never serialized.
	IsStarting bool `json:"-"`
	// GuestOf is the ID or name of the container whose network namespace this container shares, if any.
	GuestOf string `json:"guest_of,omitempty"`
	// ProjectFiles are the host paths that Docker Compose may have read to create the container.
	ProjectFiles []string `json:"project_files,omitempty"`
	// ComposeFiles are the paths of the Compose files that define the container's project. They are also in
	// ProjectFiles.
	ComposeFiles []string `json:"compose_files,omitempty"`
	// ProjectDirectory is the directory against which relative paths in the Compose files are resolved.
	ProjectDirectory string `json:"project_directory,omitempty"`
	// ProjectGaps are clauses that explain why the Compose project may need files that are not in ProjectFiles.
	ProjectGaps []string `json:"project_gaps,omitempty"`
}

// ComposeProjectLabel is the label in which Docker Compose stores the project name of a container or a volume.
const ComposeProjectLabel = "com.docker.compose.project"

// Application returns the name of the application that the container belongs to: its stack, its service, its Compose
// project, or else its own name. A container that a restore has renamed belongs to the same application as its
// replacement.
func (c *LocalContainer) Application() string {
	name := c.Name
	if c.Temporary {
		name = restoreSuffixPattern.ReplaceAllString(name, "")
	}
	return cmp.Or(c.Stack, c.Service, c.Project, name)
}

// LocalImage is a Docker image on one host.
type LocalImage struct {
	ID      string   `json:"id"`
	Tags    []string `json:"tags,omitempty"`    // the image's tags, such as app:1
	Digests []string `json:"digests,omitempty"` // the image's repository digests, such as app@sha256:…
	Bytes   int64    `json:"bytes,omitempty"`   // the image's size
	// Incomplete reports that docker save can't export the image, because containerd's image store has one of its
	// layers only in unpacked form.
	Incomplete bool `json:"incomplete,omitempty"`
	// InRegistry reports that a registry has confirmed that it serves the image. It is only checked for an incomplete
	// image.
	InRegistry bool `json:"in_registry,omitempty"`
}

// These constants are the values of LocalPath.Kind.
const (
	PathDirectory = "directory" // a directory with at least one entry
	PathEmpty     = "empty"     // a directory without entries
	PathFile      = "file"
	PathSpecial   = "special" // a socket, a device, a pipe, or anything on an in-memory file system
	PathMissing   = "missing"
)

// LocalPath describes the file or directory at one path of a host.
type LocalPath struct {
	Path string `json:"path"`
	// Kind is directory, empty, file, special or missing. It is absent if the host did not answer for the path.
	Kind string `json:"kind,omitempty"`
	Real string `json:"real,omitempty"` // the path with all symbolic links resolved
	// Mount is the mount point of the file system that holds the path.
	Mount string `json:"mount,omitempty"`
	// Server identifies the network share that holds the path. It is empty for a local disk.
	Server string `json:"server,omitempty"`
	Bytes  int64  `json:"bytes,omitempty"` // the size of the content; 0 if it was not measured
	Owner  string `json:"owner,omitempty"` // the path's owner, as UID:GID
	Mode   string `json:"mode,omitempty"`  // the path's permission bits, in octal
	// Nested reports that the path is a separate file system, mounted below another of the observed paths.
	Nested bool `json:"nested,omitempty"`
}

// Volume returns the volume with the given name, or nil if the host has none.
func (s *Storage) Volume(name string) *LocalVolume {
	compareName := func(v LocalVolume, name string) int { return strings.Compare(v.Name, name) }
	if at, found := slices.BinarySearchFunc(s.Volumes, name, compareName); found {
		return &s.Volumes[at]
	}
	return nil
}

// Path returns the observation of a host path, or nil if that path was not checked. s may be nil.
func (s *Storage) Path(path string) *LocalPath {
	if s == nil {
		return nil
	}
	comparePath := func(p LocalPath, path string) int { return strings.Compare(p.Path, path) }
	if at, found := slices.BinarySearchFunc(s.Paths, path, comparePath); found {
		return &s.Paths[at]
	}
	return nil
}

// ObservedPathKind returns the LocalPath.Kind of a host path, or "" if it is unknown. s may be nil.
func ObservedPathKind(s *Storage, path string) string {
	if p := s.Path(path); p != nil {
		return p.Kind
	}
	return ""
}

// ObservedShareServer returns the server of the network share that holds a host path. It returns "" both for a local
// disk and for a path that was not observed. s may be nil.
func ObservedShareServer(s *Storage, path string) string {
	if p := s.Path(path); p != nil {
		return p.Server
	}
	return ""
}

// ResolveObservedLinks returns a host path with its symbolic links resolved, or unchanged if they were not observed.
// s may be nil.
func ResolveObservedLinks(s *Storage, path string) string {
	if p := s.Path(path); p != nil && p.Real != "" {
		return p.Real
	}
	return path
}

// ObservedContainers returns the containers that were seen on a host. If s is nil, the host was not observed, and may
// have containers although the result is empty.
func ObservedContainers(s *Storage) []LocalContainer {
	if s == nil {
		return nil
	}
	return s.Containers
}

// Resolve returns the local image that a task with the given image reference would start from, or nil if the host has
// none. If the reference has a digest, its tag is ignored.
func (s *Storage) Resolve(reference string) *LocalImage {
	tag, digest := SplitImage(reference)
	at := slices.IndexFunc(s.Images, func(i LocalImage) bool {
		if digest != "" {
			return slices.Contains(i.Digests, ImageRepository(tag)+"@"+digest)
		}
		if slices.Contains(i.Tags, tag) {
			return true
		}
		return IsImageID(reference) && strings.HasPrefix(i.ID, "sha256:"+strings.TrimPrefix(reference, "sha256:"))
	})
	if at < 0 {
		return nil
	}
	return &s.Images[at]
}

package state

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Storage is what one engine and its host keep for applications. It holds no label and no driver
// option that could be a password.
type Storage struct {
	Volumes    []LocalVolume    `json:"volumes,omitempty"`    // named ones, and the anonymous ones that Containers mount; sorted by Name
	Containers []LocalContainer `json:"containers,omitempty"` // stopped ones too, sorted by Name
	Images     []LocalImage     `json:"images,omitempty"`     // sorted by ID
	// Paths are those that services, containers and the newest backups name, and the file systems below them; sorted by Path.
	Paths []LocalPath `json:"paths,omitempty"`
	// Links lead to those of the Paths whose links all belong to root, by Path.
	Links map[string][]Link `json:"links,omitempty"`
	// Parents are the directories above the Paths that are not root's, sorted by Path.
	Parents []Parent `json:"parents,omitempty"`
	// Copies are the services' volumes and directories that no container uses here, or whose home is another host; sorted by ID.
	Copies []LocalCopy `json:"copies,omitempty"`
	// Directories identify the services' volumes and writable bind mounts; sorted by ID.
	Directories []LocalDirectory `json:"directories,omitempty"`
	// Databases are the servers that run in its containers.
	Databases []LocalDatabase `json:"databases,omitempty"`
	// AreDatabasesUnknown reports that the search for database servers has failed.
	AreDatabasesUnknown bool `json:"are_databases_unknown,omitempty"`
	// EarlierTasks are the services' containers that the same command has seen here before. Its steps may have removed them.
	EarlierTasks []LocalContainer `json:"-"`
}

// LocalVolume is a named volume of one engine.
type LocalVolume struct {
	Name       string `json:"name"`
	Driver     string `json:"driver"`               // that made it
	Mountpoint string `json:"mountpoint,omitempty"` // on the host
	Type       string `json:"type,omitempty"`       // the option of the local driver, such as nfs or tmpfs
	Device     string `json:"device,omitempty"`     // the directory of a volume with the option o=bind
	// Shared reports that it lies on a server, and is the same on every node.
	Shared    bool   `json:"shared,omitempty"`
	Excluded  bool   `json:"excluded,omitempty"`   // by BackupLabel
	Bytes     int64  `json:"bytes,omitempty"`      // 0 where it was not measured
	MayShrink string `json:"may_shrink,omitempty"` // the value of its label io.requeen.may_shrink
}

// LocalContainer is a container of one engine.
type LocalContainer struct {
	ID       string      `json:"id,omitempty"` // the engine's
	Name     string      `json:"name"`
	Service  string      `json:"service,omitempty"`  // empty outside the swarm
	Running  bool        `json:"running,omitempty"`  // it is up, or paused
	Excluded bool        `json:"excluded,omitempty"` // by BackupLabel
	Image    string      `json:"image,omitempty"`    // the reference that it was made with
	ImageID  string      `json:"image_id,omitempty"` // of the image that it runs
	Mounts   []DataMount `json:"mounts,omitempty"`   // volumes and paths of the host; anonymous volumes of a task only while it runs
	Stack    string      `json:"stack,omitempty"`    // of its service
	Project  string      `json:"project,omitempty"`  // of Docker Compose
	// CreatedAt is known of a service's container. It is by the host's clock.
	CreatedAt time.Time `json:"created_at,omitzero"`
	// MayShrink is the value of its label io.requeen.may_shrink.
	MayShrink string `json:"may_shrink,omitempty"`
	// HealthCheck reports that it runs with a health check.
	HealthCheck bool `json:"health_check,omitempty"`
	// SQLiteLog is the path in it of the log of a SQLite file that is mounted alone. It is looked for in services that quiesce lists.
	SQLiteLog string `json:"sqlite_log,omitempty"`
	// IsSQLiteLogUnknown reports that the container mounts a writable file alone, and the search for its log has failed.
	IsSQLiteLogUnknown bool `json:"is_sqlite_log_unknown,omitempty"`
	// ChangingHostname is set only in states that older releases have saved.
	ChangingHostname bool `json:"changing_hostname,omitempty"`

	// The rest is known only of a container outside the swarm.

	Origin string `json:"origin,omitempty"` // see BackupContainer
	// Ports are those that it publishes while it runs, as 80/tcp or 127.0.0.1:80/tcp.
	Ports []string `json:"ports,omitempty"`
	// Temporary reports that it is removed when it ends, runs a single command of Compose, or was set aside by a restore.
	Temporary  bool `json:"temporary,omitempty"`
	Restarting bool `json:"restarting,omitempty"` // it has ended, and the engine starts it again
	Crashed    bool `json:"crashed,omitempty"`    // it has ended with an error, and not by a signal to stop
	Unhealthy  bool `json:"unhealthy,omitempty"`  // its health check has not passed
	// IsStarting reports that it has been up for less than five seconds. No file has it.
	IsStarting bool `json:"-"`
	// GuestOf is the ID or name of the container in whose network it runs.
	GuestOf string `json:"guest_of,omitempty"`
	// ProjectFiles are the paths from which Compose may have made it.
	ProjectFiles []string `json:"project_files,omitempty"`
	// ComposeFiles are those of them that describe the project.
	ComposeFiles     []string `json:"compose_files,omitempty"`
	ProjectDirectory string   `json:"project_directory,omitempty"` // where relative paths in ComposeFiles begin
	// ProjectGaps say, as clauses, why the project may need more than ProjectFiles.
	ProjectGaps []string `json:"project_gaps,omitempty"`
}

// ProjectLabel names the Compose project of a container or a volume.
const ProjectLabel = "com.docker.compose.project"

// Application returns the name of the application that the container belongs to: its stack, its service,
// its Compose project, or the container itself. One that a restore has set aside belongs to its successor.
func (c *LocalContainer) Application() string {
	name := c.Name
	if c.Temporary {
		name = restoresName.ReplaceAllString(name, "")
	}
	return cmp.Or(c.Stack, c.Service, c.Project, name)
}

// LocalImage is an image of one engine.
type LocalImage struct {
	ID      string   `json:"id"`
	Tags    []string `json:"tags,omitempty"`    // such as app:1
	Digests []string `json:"digests,omitempty"` // such as app@sha256:…
	Bytes   int64    `json:"bytes,omitempty"`   // its size
	// Incomplete reports that the engine can't save it: containerd's store has a layer only in unpacked form.
	Incomplete bool `json:"incomplete,omitempty"`
	// InRegistry reports that a registry has confirmed that it serves an incomplete image.
	InRegistry bool `json:"in_registry,omitempty"`
}

// The kinds of a LocalPath.
const (
	PathDirectory = "directory"
	PathEmpty     = "empty" // a directory with nothing in it
	PathFile      = "file"
	PathSpecial   = "special" // a socket, a device, a pipe, or anything on a file system in memory
	PathMissing   = "missing"
)

// LocalPath is what lies at a path of a host.
type LocalPath struct {
	Path string `json:"path"`
	Kind string `json:"kind,omitempty"` // empty where the host did not answer for it
	Real string `json:"real,omitempty"` // the path without links
	// Mount is the mount point of its file system.
	Mount string `json:"mount,omitempty"`
	// Server names the share that it lies on, empty on a disk of the host's own.
	Server string `json:"server,omitempty"`
	Bytes  int64  `json:"bytes,omitempty"` // 0 where it was not measured
	Owner  string `json:"owner,omitempty"` // UID:GID
	Mode   string `json:"mode,omitempty"`  // in octal
	// Nested reports that it is another file system below one of the other paths.
	Nested bool `json:"nested,omitempty"`
}

// Volume returns a volume by its name, nil where the engine has none.
func (s *Storage) Volume(name string) *LocalVolume {
	if at, found := slices.BinarySearchFunc(s.Volumes, name, func(v LocalVolume, name string) int { return strings.Compare(v.Name, name) }); found {
		return &s.Volumes[at]
	}
	return nil
}

// Path returns what lies at a path, nil where the host was not asked for it.
func (s *Storage) Path(path string) *LocalPath {
	if at, found := slices.BinarySearchFunc(s.Paths, path, func(p LocalPath, path string) int { return strings.Compare(p.Path, path) }); found {
		return &s.Paths[at]
	}
	return nil
}

// Resolve returns the image that a task with this reference would start from, nil where the engine has
// none. A digest counts before a tag.
func (s *Storage) Resolve(reference string) *LocalImage {
	tag, digest := SplitImage(reference)
	at := slices.IndexFunc(s.Images, func(i LocalImage) bool {
		if digest != "" {
			return slices.Contains(i.Digests, ImageRepository(tag)+"@"+digest)
		}
		return slices.Contains(i.Tags, tag) || IsImageID(reference) && strings.HasPrefix(i.ID, "sha256:"+strings.TrimPrefix(reference, "sha256:"))
	})
	if at < 0 {
		return nil
	}
	return &s.Images[at]
}

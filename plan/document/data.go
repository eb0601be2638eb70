package document

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// DataWork is what a step on the applications' data is about: of volumes and
// directories that share a service, which are read while it has no task.
type DataWork struct {
	// Ahead reports that a move copies this backup ahead.
	Ahead bool `json:"ahead,omitempty"`
	// Services are the names of the services that a quiesce step scales to 0, and
	// that a resume step gives their scale back.
	Services []string `json:"services,omitempty"`
	// Commands are run by a quiesce step before that, by a resume step after it.
	Commands []DataCommand `json:"commands,omitempty"`
	// Sources are what an archive-data step reads; those of one node after each
	// other, those of several nodes side by side. A quiesce step names them too, for
	// it is what they are left out for when it fails.
	Sources []DataSource `json:"sources,omitempty"`
	// StopSeconds is how long the tasks of the services may take to end, however long the
	// reading takes.
	StopSeconds int `json:"stop_seconds,omitempty"`
}

// How long the tasks of a service may take to end: what it says itself, or the engine's own
// time, and the time in which a swarm notices that a node has died.
const (
	StopGrace    = 10 * time.Second
	StopPatience = 2 * time.Minute
)

// StopTime is StopSeconds as a duration; a plan that does not tell it gets what the engine's
// own time makes.
func (w *DataWork) StopTime() time.Duration {
	if w.StopSeconds == 0 {
		return StopGrace + StopPatience
	}
	return time.Duration(w.StopSeconds) * time.Second
}

// Words name in a plan's summary what a step of a kind does: to which services, or with
// which data.
func (w *DataWork) Words(k Kind) string {
	names := w.Services
	if k == ArchiveData {
		names = nil
		found := 0
		for _, s := range w.Sources {
			if s.Found {
				found++
			} else {
				names = append(names, s.ID())
			}
		}
		if found > 0 && len(names) > 0 {
			names = append(names, words.Count(found, "other source", "other sources"))
		} else if found > 0 {
			names = append(names, words.Count(found, "source", "sources"))
		}
	}
	if len(names) == 0 {
		return kinds[k].commands
	}
	return kinds[k].word + " " + words.List(names)
}

// DataSource is a volume or a directory that is read.
type DataSource struct {
	Kind   string `json:"kind"`             // volume, directory, image or database
	Name   string `json:"name"`             // its block's label
	Node   string `json:"node"`             // the node's name in the configuration
	Volume string `json:"volume,omitempty"` // its name for the engine
	Path   string `json:"path,omitempty"`   // of a directory
	// DeclaredNode is the node that its block names, if its service's data has moved from there to Node.
	DeclaredNode string `json:"declared_node,omitempty"`
	// Consistency is how sure it is that what is read is of one moment: quiesced,
	// commands, paused or live.
	Consistency    string   `json:"consistency"`
	Quiesce        []string `json:"quiesce,omitempty"` // names of services
	TimeoutSeconds int      `json:"timeout_seconds"`   // of its reading, and of each of its commands
	// Continue lets the backup be made without it where it can't be read.
	Continue bool `json:"continue,omitempty"`
	// LeftOut is why it can't be read, as it was seen when the plan was made: the
	// backup is made without it.
	LeftOut string   `json:"left_out,omitempty"`
	Exclude []string `json:"exclude,omitempty"` // patterns of the files that are left out
	// MayShrink reports that the configuration or a label declares all of it as a log or a cache.
	MayShrink bool `json:"may_shrink,omitempty"`
	// Durability is disposable or durable as declared, log-or-cache (durable, but it may shrink), or store (a data
	// store with such a name). It is absent for all other data, which are durable.
	Durability state.Durability `json:"durability,omitempty"`
	// MayShrinkFiles are the patterns of the files that are declared as logs or caches.
	MayShrinkFiles []string `json:"may_shrink_files,omitempty"`
	// Crashing are its services and containers that are to run, and have ended with an error.
	Crashing []string `json:"crashing,omitempty"`
	// IsLeftBehind reports that it is a copy of a service's data on a node that is not their home.
	IsLeftBehind bool `json:"is_left_behind,omitempty"`
	// AwayOn is the node on which its service runs without these data.
	AwayOn string `json:"away_on,omitempty"`
	// IsAccepted reports that a person has given up the copy that the newest backup has, for this one.
	IsAccepted bool `json:"is_accepted,omitempty"`
	// IsOtherDirectory reports that its directory has replaced the recorded one, and lacks most of the backed-up files.
	IsOtherDirectory bool `json:"is_other_directory,omitempty"`
	// SoleWriterAt is no longer set or read.
	SoleWriterAt time.Time `json:"-"`
	// IsRenewed reports that its service was removed and deployed again with new data since the newest backup.
	IsRenewed bool `json:"is_renewed,omitempty"`
	// Fork is set if its host does not continue what is stored of it, so that the copy will not be the latest.
	Fork *state.Fork `json:"fork,omitempty"`
	// RestoredFrom is the ID of the older backup that was restored since the last one. The copy is compared with it.
	// @NODE follows if that backup has the restored copy as NAME@NODE.
	RestoredFrom string `json:"restored_from,omitempty"`
	// Unused reports that no service or container mounts it.
	Unused bool `json:"unused,omitempty"`

	Incremental bool `json:"incremental,omitempty"` // restic stores it
	Direct      bool `json:"direct,omitempty"`      // its host writes to the storage itself
	// PauseSeconds is for how long its containers may be paused so that the copy is of one moment; 0 for not at all.
	PauseSeconds int `json:"pause_seconds,omitempty"`

	// Found reports that an applications block has found it. If it can't be read, the backup is made
	// without it and the run fails.
	Found      bool               `json:"found,omitempty"`
	Anonymous  bool               `json:"anonymous,omitempty"`  // the volume has no name of its own
	File       bool               `json:"file,omitempty"`       // the path is a single file
	Shared     bool               `json:"shared,omitempty"`     // it lies on a server, and is read once for all nodes
	Bytes      int64              `json:"bytes,omitempty"`      // its size, where that is known
	Services   []string           `json:"services,omitempty"`   // that use it
	Containers []string           `json:"containers,omitempty"` // outside the swarm that use it
	Image      *state.BackupImage `json:"image,omitempty"`      // of the kind image
	Dump       *state.Dump        `json:"dump,omitempty"`       // of the kind database
	// Layout is set where a found source lies behind links, on a share, or on a file system of its own.
	Layout *state.Layout `json:"layout,omitempty"`
	// UnsafeStores are the data stores that run on it while it is read, although their manuals forbid that.
	UnsafeStores []state.UnsafeStore `json:"unsafe_stores,omitempty"`
	// Databases are those that were seen to run on it, with the method that is tried first.
	Databases []state.Database `json:"databases,omitempty"`
	// Application is the stack, the Compose project, or the service or container on its own that it belongs to.
	// It is empty where nothing was seen to use it.
	Application string `json:"application,omitempty"`
	// OtherApplications use it too, sorted.
	OtherApplications []string `json:"other_applications,omitempty"`
	// Owned are the paths that they mount inside a found directory. Each is watched for losses on its own.
	Owned []state.OwnedPath `json:"owned,omitempty"`
}

// ID names a source as the command line does: volume.pgdata.
func (s DataSource) ID() string { return s.Kind + "." + s.Name }

// UnprotectedSource is something that applications use, and that no backup block takes.
type UnprotectedSource struct {
	Source     string   `json:"source"`               // such as volume.shop_pgdata
	Node       string   `json:"node"`                 // the node's name in the configuration
	Bytes      int64    `json:"bytes,omitempty"`      // its size, where that is known
	Services   []string `json:"services,omitempty"`   // that use it
	Containers []string `json:"containers,omitempty"` // outside the swarm that use it
}

// DataCommand is a command of a data source, as it was reviewed with the plan.
type DataCommand struct {
	Source         string   `json:"source"`            // such as volume.pgdata
	Node           string   `json:"node"`              // the node's name in the configuration
	Service        string   `json:"service,omitempty"` // in a container that it has there; empty: on the host
	Args           []string `json:"args"`              // the program and its arguments
	TimeoutSeconds int      `json:"timeout_seconds"`   // of the command
}

// DataRestore is what a step of a restore of the applications' data is about.
type DataRestore struct {
	// ID names the restore on the hosts and in the services' labels: that of the
	// recovery that it belongs to, where there is one.
	ID     string `json:"id"`
	Backup string `json:"backup"` // the ID of the backup that is restored
	// Services are the names of the services that have no tasks meanwhile.
	Services []string `json:"services,omitempty"`

	// Of a restore-volume, restore-files or load-image step.

	Kind         string `json:"kind,omitempty"`          // volume, directory, image or database
	Name         string `json:"name,omitempty"`          // its block's label
	Volume       string `json:"volume,omitempty"`        // its name for the engine
	Path         string `json:"path,omitempty"`          // of a directory
	ObjectSHA256 string `json:"object_sha256,omitempty"` // of the stored archive
	Bytes        int64  `json:"bytes,omitempty"`         // of the archive before it was compressed
	Files        int64  `json:"files,omitempty"`         // entries in the archive
	// Paths are the files and folders that a restore-files step puts back, from the top of their source. Bytes and
	// Files count only these then.
	Paths []string `json:"paths,omitempty"`
	// Routes are route files of Traefik on the host. With them the step only adds the middlewares that they miss to the file in Paths.
	Routes []string `json:"routes,omitempty"`
	// Inside is set where the source is an application's path inside a directory of the backup.
	Inside *state.Inside `json:"inside,omitempty"`
	// Outer is set for a nested source: it is the directory around it, which the backup stores separately.
	Outer string `json:"outer,omitempty"`
	// Nested are the sources inside the directory that this step leaves as they are, by their paths.
	Nested []string `json:"nested,omitempty"`
	// Replays are set for the PostgreSQL databases in the source that get their stored WAL.
	Replays []Replay `json:"replays,omitempty"`
	// Scripts names the databases in the source in which a copy runs its script, before the data are moved into place.
	Scripts []string `json:"scripts,omitempty"`
	// Disconnects names the PostgreSQL databases in the source that a copy disconnects from the original's systems, before
	// the data are moved into place. An empty name stands for a server that was stopped during the backup.
	Disconnects []string `json:"disconnects,omitempty"`
	// Dump is set for the kind database. The step's node keeps what is set aside.
	Dump *state.Dump `json:"dump,omitempty"`
	// Replace sets aside what is in the place. Otherwise data are put only where
	// nothing is.
	Replace bool `json:"replace,omitempty"`
	// Tag is the local tag that an image gets in place of its own; see ServiceImage.
	Tag string `json:"tag,omitempty"`
	// Gone tells that nothing was in the place when the plan was made.
	Gone bool `json:"gone,omitempty"`
	// MovedLinks are the symbolic links that lead elsewhere than in the backup, and that the step may write through.
	MovedLinks []state.Link `json:"moved_links,omitempty"`
	// BareMountPoint is the place's real path if other nodes had a share there, and the step's node had none when the
	// plan was made. The plan is stale once a share is mounted there.
	BareMountPoint string `json:"bare_mount_point,omitempty"`

	// InPlaceOf are former restores, by their IDs, that end with this one: it brings what
	// they were to bring, or that is not wanted any more. Of its quiesce and resume steps.
	InPlaceOf []string `json:"in_place_of,omitempty"`
	// TakesOver are the sources and containers that leave former restores together with the services, by the IDs of those
	// restores. Their other applications stay stopped. Of the same steps.
	TakesOver map[string][]string `json:"takes_over,omitempty"`
	// Newer are the IDs of the backups from which single applications come in place of Backup, by application. Of the same steps.
	Newer map[string]string `json:"newer,omitempty"`
	// Postponed is what still waits after the restore. Of the same steps.
	Postponed *Postponed `json:"postponed,omitempty"`
}

// Postponed is the missing data that -exclude leaves out of a restore, with the workloads that need it. These stay
// stopped until the data is restored, or its loss is approved.
type Postponed struct {
	Repository string   `json:"repository"`           // the label of the repository with the restore's backup
	Sources    []string `json:"sources"`              // the IDs of the volumes, directories and dumps
	Services   []string `json:"services,omitempty"`   // the names of the services that stay stopped
	Containers []string `json:"containers,omitempty"` // the IDs of the containers that are not created yet
}

// Origin is where a restored source is from.
type Origin struct {
	Application string    `json:"application,omitempty"` // that it belonged to; empty where nothing was seen to use it
	Node        string    `json:"node,omitempty"`        // that had a volume or directory, where that is not the step's
	TakenAt     time.Time `json:"taken_at"`              // of the backup that holds it, or up to which WAL is replayed
}

// ObjectsBack is what a step brings back of the single objects of a backup. It names them; their
// values stay in the backup until the step runs.
type ObjectsBack struct {
	Backup  string       `json:"backup"`  // the ID of the backup
	Kind    string       `json:"kind"`    // network, config, secret or service
	Objects []ObjectBack `json:"objects"` // at least one
}

// ObjectBack is one of them.
type ObjectBack struct {
	Name string `json:"name"`         // its name in the backup
	ID   string `json:"id"`           // its ID in the backup
	As   string `json:"as,omitempty"` // the name that it gets, where that is another one
	// Version is that of the living service which an update replaces.
	Version uint64 `json:"version,omitempty"`
	// Replaces is the digest of what was asked for of that service. It is the same while an update of it goes on,
	// which gives it other versions.
	Replaces string `json:"replaces,omitempty"`
	// OtherSubnet lets the swarm choose a network's subnets: those that it had are taken.
	OtherSubnet bool `json:"other_subnet,omitempty"`
	// Subnets are those that a network gets in place of its own, some of which are taken.
	Subnets []string `json:"subnets,omitempty"`
	// Home is the ID of the node that has the data of a service. It is tied to that node until it runs there.
	Home string `json:"home,omitempty"`
	// Constraints are the placement constraints that a service gets in place of its own, to stay with its data.
	Constraints []string `json:"constraints,omitempty"`
	// Image is the reference that a service gets in place of its own; see ServiceImage.
	Image string `json:"image,omitempty"`
}

// BackupAt is a backup in a repository.
type BackupAt struct{ Repository, ID string }

// PreparedDatabases names the databases that a copy starts without a network before their data are moved into place.
func (d *DataRestore) PreparedDatabases() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(d.Scripts, d.Disconnects))))
}

package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
)

// Kinds of data that a backup takes beside the swarm.
const (
	DataVolume    = "volume"    // a volume of a host's engine
	DataDirectory = "directory" // a directory of a host, or a single file
	DataImage     = "image"     // an image of services or containers
	DataDatabase  = "database"  // a dump
)

// How sure it is that what was read of a data source is of one moment.
const (
	DataQuiesced = "quiesced" // the services that use it were scaled to 0
	DataCommands = "commands" // a command before, and perhaps one after, saw to it
	DataPaused   = "paused"   // what changed while it was read was read again with its containers paused
	DataLive     = "live"     // it was read while it may have been written to
)

// DataObject is the archive beside the others that holds DataFile; stored it has what
// the repository adds to the name. A backup without data has none.
const DataObject = "data.tar"

// DataFile is its one entry: a []BackupData as JSON, in the order of the manifest's,
// with all their fields: what of them tells too much for a manifest is encrypted there.
const DataFile = "data.json"

// BackupData is what a backup holds of one data source.
type BackupData struct {
	Kind string `json:"kind"` // DataVolume, DataDirectory, DataImage or DataDatabase
	Name string `json:"name"` // the label of its block, or the DiscoveredSourceName of one that was found
	Node string `json:"node"` // the node's name in the configuration
	// DeclaredNode is the node that its block named, if its service's data had moved from there to Node.
	DeclaredNode string `json:"declared_node,omitempty"`
	// Object is its name in Stored, such as volume-pgdata.tar.zst.age; empty where
	// Missing.
	Object string `json:"object,omitempty"`
	// Folder is its directory at the top of the object's snapshot, which other sources share. It is empty
	// where it has an archive or a snapshot of its own.
	Folder string `json:"folder,omitempty"`
	// Stream reports that the folder holds one file, an archive or a dump, and not the source's files.
	Stream bool `json:"stream,omitempty"`
	// Missing tells that it could not be read, and that on_error = "continue" let
	// the backup go on without it.
	Missing bool `json:"missing,omitempty"`
	// NoRoomIn is the name of the repository that was too full for a missing one.
	NoRoomIn string `json:"no_room_in,omitempty"`
	// Skipped tells of a missing one that nobody tried to read it: what was in its way had
	// been seen before, such as a node that is gone. It is tried once that is over.
	Skipped     bool      `json:"skipped,omitempty"`
	Consistency string    `json:"consistency,omitempty"` // DataQuiesced, DataCommands, DataPaused or DataLive
	Files       int64     `json:"files"`                 // entries in its archive, directories among them
	Bytes       int64     `json:"bytes"`                 // of the archive before it was compressed
	TakenAt     time.Time `json:"taken_at,omitzero"`     // when it began to be read, UTC
	// Estimated reports that restic has read its files: the counts are then about those of an archive.
	Estimated bool `json:"estimated,omitempty"`
	// Allocated is Bytes without the holes of sparse files. It is 0 where Bytes counts no holes.
	Allocated int64 `json:"allocated,omitempty"`
	// Disturbed tells that a service which was to be at rest ran before it was read to its end, or that
	// nobody could see whether it did: the copy may be of no one moment, though one was asked for.
	Disturbed bool `json:"disturbed,omitempty"`
	// Busy reports of a disturbed copy without a database that a pause has not made it one of one moment. That may
	// happen every night, so it counts as one that was read live.
	Busy bool `json:"busy,omitempty"`
	// Machine marks the host on which it was read: another one may have got the node's name since.
	Machine string `json:"machine,omitempty"`
	// NodeID is the ID that the node had in the swarm then.
	NodeID string `json:"node_id,omitempty"`
	// Run is the host's record of the run that has stored it. It is absent for data that lie on no host's disk.
	Run *StoringRun `json:"run,omitempty"`
	// Fork is set if its host does not continue what was stored before. Such a copy is suspect, and never the latest.
	Fork *Fork `json:"fork,omitempty"`
	// HasAcceptedFork reports that a person has accepted it in spite of a fork.
	HasAcceptedFork bool `json:"has_accepted_fork,omitempty"`
	// ForksEndedAt is when it was last restored, or accepted in spite of a fork. Runs up to then are no longer compared.
	ForksEndedAt time.Time `json:"forks_ended_at,omitzero"`
	// Changed tells that files changed or vanished while they were read.
	Changed bool `json:"changed,omitempty"`
	// MayLackLastWrites reports that an undo has read it before the stop. It is complete only if its host says so.
	MayLackLastWrites bool `json:"may_lack_last_writes,omitempty"`
	// ShrunkFrom is the size of the last good copy, where this one has lost most of that. It is
	// suspect then.
	ShrunkFrom int64 `json:"shrunk_from,omitempty"`
	// Suspect says how it does not continue the last good copy, as the predicate of a sentence about the source.
	Suspect string `json:"suspect,omitempty"`
	// Replaces is the source whose database or data a service has left for this one. It may be this source's own name.
	Replaces string `json:"replaces,omitempty"`
	// LostSince is the ID of the backup whose rows, bytes or files a suspect copy has lost.
	LostSince string `json:"lost_since,omitempty"`
	// LostTables are the marks of the tables that only grew and were emptied. The backups that showed their growth may be deleted.
	LostTables []string `json:"lost_tables,omitempty"`
	// AcceptedAt is the time of the last backup whose loss a person has accepted. No older copy is compared.
	// In the first copy after a restore, it equals TakenAt.
	AcceptedAt time.Time `json:"accepted_at,omitzero"`
	// Crashing are the services and containers whose database ran on it and can't start.
	Crashing []string `json:"crashing,omitempty"`
	// Silent are the servers of a new copy that did not answer, and Steady those of them that were seen to stay up.
	// No file has them.
	Silent, Steady []string `json:"-"`
	// IsLeftBehind reports that it is a copy of a service's data on a node that is not their home. Only its own name restores it.
	IsLeftBehind bool `json:"is_left_behind,omitempty"`
	// AwayOn is the node on which its service ran at that time, without these data.
	AwayOn string `json:"away_on,omitempty"`
	// IsAccepted reports of a new copy that a person has given up the earlier ones for it. No file has it.
	IsAccepted bool `json:"-"`
	// IsOtherDirectory reports that it was read from a directory which has replaced its service's, and lacks its files.
	IsOtherDirectory bool `json:"is_other_directory,omitempty"`
	// SoleWriterAt is only in the backups of older releases, and has no effect.
	SoleWriterAt time.Time `json:"sole_writer_at,omitzero"`
	// IsRenewed reports of a new copy that its service was deployed again with new data. No file has it.
	IsRenewed bool `json:"-"`
	// RestoredFrom is set in the first copy after a restore: see RevertedPart.From. No file has it.
	RestoredFrom string `json:"-"`
	// RestoredAsOf is the time of the backup that was restored. Only the first copy after a restore has it.
	RestoredAsOf time.Time `json:"restored_as_of,omitzero"`
	// Unused reports that no service or container mounts it.
	Unused bool `json:"unused,omitempty"`
	// Lasting measures its files without logs and caches. It is absent where they were not measured.
	Lasting *Lasting `json:"lasting,omitempty"`
	// MayShrink reports that the whole source is a log or a cache, by the rule, a pattern or a label.
	MayShrink bool `json:"may_shrink,omitempty"`
	// Durability is disposable or durable as declared, log-or-cache (durable, but it may shrink), or store (a data
	// store with such a name). It is absent for all other data, which are durable.
	Durability Durability `json:"durability,omitempty"`
	// RabbitNodes is the largest number of RabbitMQ's folders NAME@HOSTNAME in one of its directories.
	RabbitNodes int `json:"rabbit_nodes,omitempty"`
	// WALOf are the sources whose PostgreSQL keeps its WAL in this source. Their copies have that WAL, and this one lacks it.
	WALOf []string `json:"wal_of,omitempty"`
	// Instances are the data directories of databases among its files, whether or not a server ran on them.
	Instances []Instance `json:"instances,omitempty"`

	// Found reports that an applications block has found it.
	Found bool `json:"found,omitempty"`
	// File reports that a directory's path is a single file.
	File bool `json:"file,omitempty"`
	// Shared reports that it lies on a server, and was read once for all nodes.
	Shared bool `json:"shared,omitempty"`
	// Mounted reports that a volume has options or another driver: its files may outlast it.
	Mounted bool `json:"mounted,omitempty"`
	// Application is the stack, the Compose project, or the service or container on its own that it belongs to.
	// It is empty where nothing was seen to use it. A manifest names it only for a found source.
	Application string `json:"application,omitempty"`
	// OtherApplications use it too, sorted.
	OtherApplications []string `json:"other_applications,omitempty"`
	// Containers are those outside the swarm that mount it, by their names.
	Containers []string `json:"containers,omitempty"`
	// Anonymous is the engine's name of a volume that has none of its own. Name is then CONTAINER:PATH or SERVICE:PATH.
	Anonymous string `json:"anonymous,omitempty"`
	// Layout is set where a found source lay behind links, on a share, or on a file system of its own.
	Layout *Layout `json:"layout,omitempty"`
	// Resolved says where the path of a declared directory, or the device of a declared volume, led. No restore makes
	// its links again.
	Resolved *ResolvedPath `json:"resolved,omitempty"`
	// Owned are the paths of applications inside a found directory that several use.
	Owned []OwnedPath `json:"owned,omitempty"`
	// Places are those of its paths that running containers mounted.
	Places []MountedPlace `json:"places,omitempty"`
	// MissedWrites are the mounts, as CONTAINER:PATH, that still have a former file or directory of its path, and write there.
	MissedWrites []string `json:"missed_writes,omitempty"`
	// Inside is set of an inner source. No file has it.
	Inside *Inside `json:"-"`
	// Image is set for the kind DataImage.
	Image *BackupImage `json:"image,omitempty"`
	// Dump is set for the kind DataDatabase.
	Dump *Dump `json:"dump,omitempty"`

	// Databases are those that ran on it.
	Databases []Database `json:"databases,omitempty"`
	// UnsafeStores are the data stores that ran on it, and that this copy may not bring back.
	UnsafeStores []UnsafeStore `json:"unsafe_stores,omitempty"`
	// EarlierCorruption lists the databases in which an earlier backup found corrupt pages, if this one could not verify
	// their pages because the server was stopped or had to be paused.
	EarlierCorruption []Database `json:"earlier_corruption,omitempty"`
	// Member is set where it may belong to a store with members on several nodes.
	Member *Membership `json:"member,omitempty"`
	// HasLogInContainer reports that it is a SQLite file that is mounted alone, and that its container's log was read with it.
	HasLogInContainer bool `json:"log_in_container,omitempty"`
	// Contents are the tables of those databases, or of a dump, as far as they could be counted.
	Contents []Contents `json:"contents,omitempty"`
	// EarlierContents repeats the last row counts of the databases that this copy could not count, so that the next
	// counts can be compared with them. After a restore, they are those of the restored backup.
	EarlierContents []Contents `json:"earlier_contents,omitempty"`
	// Earlier is the ID of the earlier backup from which a restore takes it. No file has it.
	Earlier string `json:"-"`
	// PassedOver is the doubt about the later copy, where that is the reason for Earlier.
	PassedOver string `json:"-"`

	// What follows is in DataFile only, and in no manifest (Public), except for a Volume that equals its block's label.
	// An observation adds Volume or Path if the source's block no longer exists.

	Volume   string            `json:"volume,omitempty"`   // its name for the engine
	Path     string            `json:"path,omitempty"`     // of a directory
	Driver   string            `json:"driver,omitempty"`   // of a volume
	Labels   map[string]string `json:"labels,omitempty"`   // of a volume
	Options  map[string]string `json:"options,omitempty"`  // of its driver
	Exclude  []string          `json:"exclude,omitempty"`  // patterns of the files that were left out
	Apart    []string          `json:"apart,omitempty"`    // directories below it that were left out as other file systems
	Quiesced []string          `json:"quiesced,omitempty"` // names of services
	Failure  string            `json:"failure,omitempty"`  // why it is missing, or what changed
}

// ID names a data source as -only and -exclude do: volume.pgdata.
func (d BackupData) ID() string { return d.Kind + "." + d.Name }

// Subject returns the volume's name for the engine, or the path, of a found source.
func (d BackupData) Subject() string {
	return cmp.Or(d.Anonymous, UnescapeSourceNameWithoutNode(d.Name))
}

// Location returns the volume's name for the engine, or the path. It is "" for a declared source of which only the
// label is known.
func (d BackupData) Location() string {
	if d.Found {
		return d.Subject()
	}
	return cmp.Or(d.Volume, d.Path)
}

// IsIdleVolume reports whether the source is a named volume that nothing mounted.
func (d BackupData) IsIdleVolume() bool { return d.Unused && d.Kind == DataVolume }

// IsOnHostDisk reports whether the copy is of current, durable data that a snapshot of its host takes back.
func (d BackupData) IsOnHostDisk() bool {
	return !d.Missing && d.Kind != DataImage && !d.Shared && !d.IsLeftBehind && !d.Durability.IsDisposable()
}

// SuspicionCode returns the RQ code of a suspect copy.
func (d BackupData) SuspicionCode() string {
	if d.Fork != nil {
		return diag.HostForked
	}
	return diag.DataShrunk
}

// ServerNames returns the services and containers whose databases the copy holds, as files or as a dump.
func (d BackupData) ServerNames() []string {
	if d.Dump != nil {
		return []string{d.Dump.Service}
	}
	return lists.Map(d.Databases, func(db Database) string { return db.Name })
}

// SourcesOfSameDatabase returns the ID of a copy, and those of the backup's copies that hold its databases in the other form:
// as a dump if it has their files, and the other way round.
func (b *Backup) SourcesOfSameDatabase(d *BackupData) []string {
	servers := d.ServerNames()
	if len(servers) == 0 {
		return []string{d.ID()}
	}
	isShared := func(server string) bool { return slices.Contains(servers, server) }
	others := lists.Filter(b.Data, func(o BackupData) bool {
		return (o.Dump == nil) != (d.Dump == nil) && slices.ContainsFunc(o.ServerNames(), isShared)
	})
	return append(lists.Map(others, BackupData.ID), d.ID())
}

// HasLoneSQLite reports whether a SQLite file in it is mounted alone, so that its latest writes were in a container.
func (d BackupData) HasLoneSQLite() bool {
	return d.HasLogInContainer || slices.ContainsFunc(d.Databases, func(db Database) bool { return db.Method == ByFileAlone })
}

// SizeOnDisk returns the room that its files take where their holes are restored.
func (d BackupData) SizeOnDisk() int64 { return cmp.Or(d.Allocated, d.Bytes) }

// HasEntries reports whether an archive with so many entries can be this source's.
func (d BackupData) HasEntries(n int64) bool { return d.Estimated || d.Files == n }

// Empty tells that it was read and that nothing was there: an archive has at least the
// directory itself. A single file is never empty, and neither is a directory with nested sources.
func (d BackupData) Empty() bool {
	return !d.Missing && !d.File && d.Files == 1 && len(d.NestedPaths()) == 0
}

// maxUnindexedSources is the number of sources up to which a search takes no longer than a lookup in an index.
const maxUnindexedSources = 16

// IndexSources lets Source find the entries of a large backup without a search.
func (b *Backup) IndexSources() {
	if len(b.Data) <= maxUnindexedSources {
		return
	}
	b.PositionByName = make(map[string]int, len(b.Data))
	for i := len(b.Data) - 1; i >= 0; i-- { // the first entry with a name counts
		b.PositionByName[b.Data[i].Name] = i
	}
}

// Source finds what a backup says of a data source; nil where it does not name it.
func (b *Backup) Source(id string) *BackupData {
	kind, name, _ := strings.Cut(id, ".") // no kind has a dot
	matches := func(d *BackupData) bool { return d.Name == name && d.Kind == kind }
	if at, isIndexed := b.PositionByName[name]; isIndexed && at < len(b.Data) && matches(&b.Data[at]) {
		return &b.Data[at]
	}
	return lists.FindPointer(b.Data, matches)
}

// CopyOf returns the copy that a backup holds of a source of another backup, nil for none. A found source may
// have had another name on its node: the plain one goes with the application when that moves.
func (b *Backup) CopyOf(d BackupData) *BackupData {
	if b.Holds(d.ID()) {
		return b.Source(d.ID())
	}
	for i := range b.Data {
		o := &b.Data[i]
		isSame := o.Kind == d.Kind && o.Node == d.Node && UnescapeSourceNameWithoutNode(o.Name) == UnescapeSourceNameWithoutNode(d.Name)
		if isSame && o.Found && d.Found && !o.Missing && (!o.IsLeftBehind || d.IsLeftBehind) {
			return o
		}
	}
	return nil
}

// Holds tells whether a backup holds a data source, an empty one too.
func (b *Backup) Holds(id string) bool {
	d := b.Source(id)
	return d != nil && !d.Missing
}

// HoldsAny tells whether a backup holds anything of a data source.
func (b *Backup) HoldsAny(id string) bool {
	d := b.Source(id)
	return d != nil && !d.Missing && !d.Empty()
}

// HoldsAsWell reports whether a backup's copy of a source can take the place of another backup's: it is good, or
// neither was.
func (b *Backup) HoldsAsWell(id string, as *Backup) bool {
	return b.HoldsAny(id) && (b.Grade(id).IsGood() || !b.IsDamaged(id) && as.Source(id).IsDoubtful())
}

// HoldsWhole reports whether a backup has a trusted copy of a source that is not empty.
func (b *Backup) HoldsWhole(id string) bool { return b.HoldsAny(id) && b.Grade(id).IsTrusted() }

// HoldsPerNode reports whether a backup has live copies of a found source from several nodes.
func (b *Backup) HoldsPerNode(d BackupData) bool {
	subject := UnescapeSourceNameWithoutNode(d.Name)
	isOtherCopy := func(o *BackupData) bool {
		return o.Found && !o.IsLeftBehind && o.Kind == d.Kind && UnescapeSourceNameWithoutNode(o.Name) == subject && o.Name != d.Name
	}
	return d.Found && lists.FindPointer(b.Data, isOtherCopy) != nil
}

// IsLeftOver reports whether a source is a further copy of one that the backup holds under its plain name.
func (b *Backup) IsLeftOver(d BackupData) bool {
	return d.Name != UnescapeSourceNameWithoutNode(d.Name) && b.Holds(d.Kind+"."+UnescapeSourceNameWithoutNode(d.Name))
}

// SamePlace tells whether two copies were read on the same machine. A node that was renamed has its ID still, and one
// that has joined anew its machine. Where that is not known, the name tells.
func (d *BackupData) SamePlace(o *BackupData) bool {
	if d.Node != o.Node {
		return d.NodeID != "" && d.NodeID == o.NodeID
	}
	return d.Machine == "" || o.Machine == "" || d.Machine == o.Machine
}

// MachineMark tells a machine from others, and nobody its machine ID, which is not for all to see.
func MachineMark(machineID string) string {
	if machineID == "" {
		return ""
	}
	sum := sha256.Sum256([]byte("requeen\x00" + machineID))
	return hex.EncodeToString(sum[:6])
}

// Public is what of it a manifest may tell.
func (d BackupData) Public() BackupData {
	d.Mounted = d.Mounted || len(d.Options) > 0 || d.Driver != "" && d.Driver != "local"
	if isOwnLabel := !d.Found && d.Volume == d.Name; !isOwnLabel {
		d.Volume = ""
	}
	d.Path, d.Driver, d.Labels, d.Options, d.Quiesced, d.Failure = "", "", nil, nil, nil, ""
	d.Exclude, d.Apart, d.Resolved = nil, nil, d.Resolved.digestsOnly()
	if d.Contents != nil {
		d.Contents = lists.Map(d.Contents, Contents.Public)
	}
	if d.Databases != nil {
		d.Databases = lists.Map(d.Databases, Database.withoutRelationNames)
	}
	if d.EarlierCorruption != nil {
		d.EarlierCorruption = lists.Map(d.EarlierCorruption, Database.withoutRelationNames)
	}
	if !d.Found {
		d.Application, d.OtherApplications, d.Containers = "", nil, nil
	}
	if d.Dump != nil {
		d.Dump = &Dump{Service: d.Dump.Service, Kind: d.Dump.Kind, Mounts: d.Dump.Mounts}
	}
	return d
}

// DataArchive is the name of a data source's archive, without what the repository
// adds to it: volume-pgdata.tar.
func DataArchive(kind, name string) string { return kind + "-" + SafeFileName(name) + ".tar" }

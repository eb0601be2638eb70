package ports

import (
	"context"
	"errors"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// DataRestore is one step of a restore of the applications' data, as a port is told of
// it. It holds no secret.
type DataRestore struct {
	// Shape says of which swarm, through which managers and on which node.
	Shape
	RestoreID string
	Label     string // the value of state.ScaleWaitsLabel
	// Record is what the swarm's own spec says of the restore until it is over.
	Record state.RestoreRecord
	// Stopping are the containers outside the swarm that the restore stops on the node. They are no Strangers.
	Stopping []string
	// InPlaceOf are the IDs of former restores that end with this one.
	InPlaceOf []string
	// TakesOver are the sources and containers that leave other former restores together with Services, by their IDs.
	TakesOver map[string][]string
	Services  []string
	// StopsLater are those of the services that Withhold only records. Another call scales them to 0, after their clients.
	StopsLater []string
	// Homes are the nodes on which services start once their volumes are back, by the services' names.
	Homes map[string]state.Home
	// SlotHomes are those of the services that have tasks on several nodes, in the order of the slots.
	SlotHomes  map[string][]state.Home
	Repository string
	Backup     string // the ID of the backup

	// Of a restore-volume step.
	Kind, Name   string // state.DataVolume or state.DataDirectory, and the label of its block
	Volume, Path string
	ObjectSHA256 string // of the stored archive
	// Inside is set where the source is a path inside a directory of the backup.
	Inside *state.Inside
	// IsNested reports that the source lies in a directory whose users keep running.
	IsNested bool
	// Replace sets aside what is in the place. Otherwise data are put only where
	// nothing is.
	Replace bool
	// MovedLinks are the links that lead elsewhere than in the backup, and that the restore may write through.
	MovedLinks []state.Link
	// Replacing is called once all is unpacked and the place is seen to be unused, right before
	// anything in it is moved. Its error ends the restore with nothing moved.
	Replacing func() error
	// Unheld, which may be nil, is called if no holder protects a restored volume from a prune.
	Unheld func(error)
	// LatestToken, which may be nil, returns the run's token for a transfer that outlasts its step. The token rises when
	// a recovery gets the lock of its new swarm.
	LatestToken func() uint64
	// Unmakes has ForgetData also remove the volume at Path, which the restore has made, if that is empty and unused.
	Unmakes bool
	// OnlyStage makes RestoreData end once the data lie beside their place.
	OnlyStage bool
	// IsBeingHeld is set if the caller is starting the holder of the volume, provided that it exists.
	IsBeingHeld bool
	// Incomplete is called before a damaged source is unpacked without the files that loss names. Its error ends the
	// restore with nothing unpacked, and so does a nil function.
	Incomplete func(loss string, replacesData bool) error

	// Replays are applied to the unpacked data, before those replace anything.
	Replays []Replay
	// Timelines are started in the unpacked data if that is possible, so that the outage does not include them.
	Timelines []EarlyTimeline
	// Scripts run in the unpacked data after the Replays.
	Scripts []Script

	// Dump is set where a dump is restored. Release then only lets its service run.
	Dump *state.Dump
	// RunsOn is the node of the container that is fed with it, and RunsOnMachine that node's machine ID.
	RunsOn, RunsOnMachine string
	// Gone reports that its service has no data of value: the restore goes on if they can't be set aside.
	Gone bool
	// Routes limit RestoreFiles to the middlewares that these route files miss.
	Routes []string
}

// Script is the preparation of one restored database for a copy. The database is always disconnected from the
// original's systems.
type Script struct {
	Server RestoredServer
	// Masks is set if the configuration's script runs too.
	Masks bool
	Ended func(database.PreparedCopy)
	Began func()
}

// StartingError is the failure of a command in a container whose server may still be starting.
type StartingError struct{ Err error }

func (e *StartingError) Error() string { return e.Err.Error() }

// DataRestored is what came of restoring one volume or directory.
type DataRestored struct {
	Place  string // the directory on the host
	Before bool   // an earlier try has done it
	Kept   bool   // the place holds something, and was left as it is
	// Asides are the directories that hold what was in the place.
	Asides       []string
	Files, Bytes int64
}

// DataPlace is how the place of a volume or directory stands that is to be restored.
type DataPlace struct {
	Replaced bool // the restore has put its data there
	Filled   bool // it holds anything, or does once the restore is given up
	WasEmpty bool // it held nothing when the restore began there
}

// DataRestorer puts the applications' data back. Every method may be called again for
// the same restore, also after it was cut anywhere, and then ends the same. What changes
// something checks machine and run token of the host (safety rules 17, 20); what asks or
// tells the swarm gives ErrNoManager where no manager answers.
type DataRestorer interface {
	// ReadyData reads the archive of a restore-volume step to its end, before the first
	// effect: it opens with what is at hand, its digest holds, and its place can take it.
	// It changes nothing.
	ReadyData(ctx context.Context, d DataRestore) error
	// Withhold takes every task of the services away. Which scale they are to have and
	// what they wait for stands in the swarm's own spec before the first of them is
	// touched, and in their labels. A service that the swarm does not have is passed over.
	Withhold(ctx context.Context, d DataRestore) error
	// Withheld tells whether none of the services has a task that is not over.
	Withheld(ctx context.Context, d DataRestore) (all bool, seen string, err error)
	// RestoreData unpacks one volume or directory beside its place, sets aside what
	// is there and puts it there. A volume that is not there is made. Nothing is
	// changed while a container uses it, also one that was started while it was
	// unpacked: the error is a *DataUsedError, and the next call goes on from there.
	RestoreData(ctx context.Context, d DataRestore, progress func(StoreProgress)) (DataRestored, error)
	// LookData tells how the place of a restore-volume step stands. It changes nothing.
	LookData(ctx context.Context, d DataRestore) (DataPlace, error)
	// ForgetData gives up what a restore has begun in one place: what it has unpacked goes,
	// and the place holds what it held before. Where the restore has put its data there
	// nothing is changed, and replaced is true. Path may be the place of a volume too.
	ForgetData(ctx context.Context, d DataRestore) (replaced bool, err error)
	// Release gives every service that waits for this restore its scale back, and then
	// removes what the swarm's spec says of the restore.
	Release(ctx context.Context, d DataRestore) error
	// Released tells whether no service waits for this restore any more, and the swarm
	// knows of none.
	Released(ctx context.Context, d DataRestore) (all bool, seen string, err error)

	// StageData lays the data of a restore-volume step beside their place, so that RestoreData has only to swap them
	// in. It changes nothing in the place. Data that it can't lay there now are checked as by ReadyData.
	StageData(ctx context.Context, d DataRestore, progress func(StoreProgress)) error

	// SwapStaged ends the restores that StageData has begun in this run, at once, and calls Replacing before. It has a result
	// for each request. One that it has left out has neither a Place nor an error, and RestoreData continues it.
	SwapStaged(ctx context.Context, list []DataRestore) ([]Swapped, error)

	// UnpackTogether lays the data of empty places beside them. A source that it has left out has no Place.
	// RestoreData restores such a source, and continues from any point at which this method or FillTogether failed.
	UnpackTogether(ctx context.Context, list []DataRestore, progress func(StoreProgress)) ([]Unpacked, error)
	// FillTogether moves those data into the places that are still empty and unused, and calls Replacing before.
	FillTogether(ctx context.Context, list []DataRestore, unpacked []Unpacked) (isFilled []bool, err error)

	// RestoreFiles puts paths of d's source back, and sets aside the files that differ from them. bytes is the room
	// that they need. It can be repeated, and also reports with an error what it has done.
	RestoreFiles(ctx context.Context, d DataRestore, paths []string, bytes int64, progress func(StoreProgress)) (FilesRestored, error)

	// MakeDirectory creates an empty directory with its recorded owner and mode, and the symlinks that led to it.
	// An existing one stays unchanged.
	MakeDirectory(ctx context.Context, d DataRestore, e state.ExcludedPath) error
	// MakeVolume creates the volume of d's source with its recorded driver, options and labels, unless it exists.
	MakeVolume(ctx context.Context, d DataRestore) error

	// Aliases returns the other names of directories that services mount: those by which they compare as text with
	// the path of one of the places, whatever links and mounts lead to them.
	Aliases(ctx context.Context, places []DataRestore, dirs []string) (map[string][]string, error)
	// ReleaseEarly takes d.Services and the sources out of the restore's record, and then gives those services their
	// scale back. The restore continues for the others. The ID of a stopped container counts as a source, and the record
	// of a rollback gets d.Record.Rollback.
	ReleaseEarly(ctx context.Context, d DataRestore, sources []string) error

	// StartTimeline replays the WAL of a data directory in d's source, on which no server may run, and returns the new
	// timeline. It returns a *TimelineError if the server can only continue on its old one. It may be repeated.
	StartTimeline(ctx context.Context, d DataRestore, s RestoredServer) (StartedTimeline, error)

	// RefillStandby replaces the data of the standby that runs on d's source by those of its primary, and makes its slot.
	// name is that of a PostgreSQL service or standalone container. A server that is no standby stays as it is.
	RefillStandby(ctx context.Context, d DataRestore, name string) error

	// ReloadReplica loads a restored MariaDB replica from its primary, and starts its replication with the settings in its
	// backup. A replica that has settings stays as it is.
	ReloadReplica(ctx context.Context, replica, primary MemberAt) error

	// CountRows returns the row counts of the databases that run on a source now. They are valid even with an error.
	CountRows(ctx context.Context, req DataRequest) ([]state.Contents, error)

	// AskMember returns the replication status of a store's member on a node.
	AskMember(ctx context.Context, node string, m state.Membership) (database.Standing, error)

	// SyncDisks makes what was written on the hosts survive a power cut.
	SyncDisks(ctx context.Context, hosts []state.Host) error
}

// Unpacked is a source whose data lie beside their place.
type Unpacked struct {
	Place        string
	File         bool // the place is a single file
	ObjectSHA256 string
	Files, Bytes int64
}

// DataUsedError says that containers which are up use a volume or a directory.
type DataUsedError struct {
	Node, Source string
	Containers   []string // their names
	Strangers    []string // of those, the ones that are no service's
}

func (e *DataUsedError) Error() string {
	return e.Source + " on " + e.Node + " is in use by " + strings.Join(e.Containers, ", ")
}

// FilesRestored is what came of putting single files back.
type FilesRestored struct {
	Added, Replaced, Unchanged int      // files, without directories
	Asides                     []string // the directories on the host that hold the replaced ones
}

// CopiedAhead is the outcome of CopyAhead.
type CopiedAhead struct {
	// Sources is how many have a copy now.
	Sources int
	// Files and Bytes were transferred by this call.
	Files, Bytes int64
	// LeftOut has the IDs of the sources that can't be copied ahead. Their restores transfer them whole.
	LeftOut []string
}

// StartedTimeline is the result of DataRestorer.StartTimeline.
type StartedTimeline struct {
	// Number is that of the new timeline, or 0 if the data directory needs none.
	Number int
	// Unsearched lists the mounts that may show that the server has used this number before.
	Unsearched []UnsearchedMount
}

// EarlyTimeline asks for the new timeline of a server whose data are not in their place yet.
type EarlyTimeline struct {
	Server RestoredServer
	// Ended gets the result for the data that were unpacked last. Its Number is 0 after a failure.
	Ended func(StartedTimeline)
}

// UnsearchedMount is a volume or host directory that could not be searched for a server's earlier timelines.
type UnsearchedMount struct{ Source, Cause string }

// RestoredServer is a PostgreSQL server whose data directory has been restored.
type RestoredServer struct {
	// Database has the server's name, and whatever else the backup has recorded. Its Method is empty if the server was
	// not running then.
	Database state.Database
	// Images may have the server's programs. The first that the node has is used, or else the first that it can pull.
	Images []RegistryImage
	// HighestTimeline is the highest timeline that any backup of the server records.
	HighestTimeline int
	// Asides are the directories that hold the source's former data.
	Asides []string
	// Mounts are those of the server's service or container. One may hold its WAL archive.
	Mounts []state.DataMount
}

// TimelineError reports why no timeline could be started. The server can still start from its restored data.
type TimelineError struct{ Cause string }

func (e *TimelineError) Error() string { return e.Cause }

// ErrNoServer reports that a container runs, and has not started its database.
var ErrNoServer = errors.New("its server has not started")

// Swapped is what SwapStaged returns for one source.
type Swapped struct {
	DataRestored
	Err error
}

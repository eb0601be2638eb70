package data

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// largeDataBytes is the size in bytes from which a source or application counts as large. A recovery restores large ones
// last.
const largeDataBytes = 256 << 20

// applicationData groups the sources of one stack or standalone service. A source that no service uses is a group of
// its own.
type applicationData struct {
	sourceIndexes []int // sourceIndexes are indexes into the restore's list of sources.
	bytes         int64
	restoreRank   int // restoreRank is rankDatabase or rankFiles, plus rankLarge for a large application.
}

// These ranks order the applications in a recovery, lowest first. rankLarge is added to the rank of a large
// application.
const (
	rankDatabase = iota
	rankFiles
	rankLarge
)

// orderForFastestStart sorts a recovery's sources so that applications can start as early as possible: small
// applications before large ones, and within each class those with a database first. A directory still comes before the
// sources inside it. The dumps that can be loaded only after all files are returned separately, in last.
func orderForFastestStart(list []RestoredSource, services []state.Application) (ordered, last []RestoredSource) {
	isTaken := make([]bool, len(list))
	for i, d := range list {
		isTaken[i] = d.IsDump() && mayDependOnAnyDirectory(state.FindApplication(services, d.Destination.Dump.Service))
		if isTaken[i] {
			last = append(last, d)
		}
	}
	take := func(i int) {
		if !isTaken[i] {
			isTaken[i] = true
			ordered = append(ordered, list[i])
		}
	}
	for _, app := range dataByApplication(list, services) {
		for _, i := range app.sourceIndexes {
			for outer, o := range list[:i] { // The list has the outermost directories first.
				if o.mayContain(list[i]) {
					take(outer)
				}
			}
			take(i)
		}
	}
	return ordered, last
}

// mayDependOnAnyDirectory reports whether a database server could depend on any restored directory. That is so if
// server is nil (unknown), or has a bind mount, which a symbolic link may redirect to any directory.
func mayDependOnAnyDirectory(server *state.Application) bool {
	return server == nil || slices.ContainsFunc(server.Mounts, func(m state.DataMount) bool { return m.Directory() != "" })
}

// dataByApplication groups the sources by application, and sorts the groups by rank and size. A source may be in
// several groups.
func dataByApplication(list []RestoredSource, services []state.Application) (apps []*applicationData) {
	byName := map[string]*applicationData{}
	for i, d := range list {
		names := applicationNamesUsing(d, services)
		if len(names) == 0 {
			names = []string{"source " + d.Source.ID()}
		}
		for _, name := range names {
			if byName[name] == nil {
				byName[name] = &applicationData{restoreRank: rankFiles}
				apps = append(apps, byName[name])
			}
			app := byName[name]
			app.sourceIndexes = append(app.sourceIndexes, i)
			app.bytes += d.Source.Bytes
			if d.IsDump() || len(d.Source.Databases) > 0 {
				app.restoreRank = rankDatabase
			}
		}
	}
	for _, app := range apps {
		app.sortSources(list)
	}
	slices.SortStableFunc(apps, func(a, b *applicationData) int {
		return cmp.Or(a.restoreRank-b.restoreRank, cmp.Compare(a.bytes, b.bytes))
	})
	return apps
}

// sortSources puts the application's small sources before its large ones, and its dumps last. It also adds rankLarge to
// the rank of a large application.
func (app *applicationData) sortSources(list []RestoredSource) {
	if app.bytes >= largeDataBytes {
		app.restoreRank += rankLarge
	}
	turn := func(i int) int {
		switch {
		case list[i].IsDump():
			return 2
		case list[i].Source.Bytes >= largeDataBytes:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(app.sourceIndexes, func(a, b int) int { return turn(a) - turn(b) })
}

// applicationNamesUsing returns the names of the applications that use the source d. A dump belongs to the application
// of its database server.
func applicationNamesUsing(d RestoredSource, services []state.Application) (names []string) {
	isUser := func(a state.Application) bool {
		if d.IsDump() {
			return a.Name == d.Destination.Dump.Service
		}
		return ServiceMounts(&a, &d.Destination) || slices.Contains(d.Destination.Quiesce, a.Name)
	}
	for _, a := range services {
		if isUser(a) {
			names = lists.AppendNew(names, cmp.Or(a.Stack, "service "+a.Name))
		}
	}
	return names
}

// Purpose is the kind of operation that a Restore is part of.
type Purpose int

// These are the purposes of a Restore.
const (
	Parts Purpose = iota // restores selected parts of a backup into a running swarm
	// Recovery restores the swarm first, and keeps its services stopped until their data is restored.
	Recovery
	Continuation // finishes an interrupted restore that the swarm has a record of
	Rollback     // stops whole applications, and not only the services that use the data
)

// Restore is a request to restore applications into a target swarm. AddRestoreSteps plans it.
type Restore struct {
	ID      string
	Purpose Purpose
	Reason  string             // the sentence that opens the description of the first step
	From    *lineage.Candidate // From is the backup to restore, with its repository.
	// NewerBackupByApplication maps an application to the ID of the newer backup from which its parts are taken.
	NewerBackupByApplication map[string]string
	Target                   *Target
	Manager                  *cluster.Node // Manager is the manager that runs the changes to the swarm.

	Sources              []RestoredSource // Sources holds the volumes, directories and dumps to restore.
	Images               []ImageLoad
	Containers           []Container
	Objects              *Objects // Objects is nil if no service, secret, config or network is requested.
	ReplacesExistingData bool     // ReplacesExistingData is set if existing data is moved aside instead of being kept.
	// WaitsForNoService is set if the backups hold only the swarm's state, so that the run waits for no service.
	WaitsForNoService bool
	ImagesUnreadable  bool // ImagesUnreadable is set if the backup's images and container definitions can't be read.

	// ServicesKeptStopped lists services that stay stopped until the restore ends, whatever they mount.
	ServicesKeptStopped []string
	// ContainersToStop lists the IDs of containers that are stopped for the restore, whatever they mount.
	ContainersToStop []string
	// SupersededRestoreIDs lists the IDs of the interrupted restores that end together with this one.
	SupersededRestoreIDs []string
	// PartsTakenOverByRestoreID maps the ID of an interrupted restore to the sources and containers that this one takes
	// over from it.
	PartsTakenOverByRestoreID map[string][]string
	// ExtraWait is what the run waits for besides the services and containers that the restore stops or creates.
	ExtraWait document.ServiceWait
}

// RequestedObjects returns the steps for the services, secrets, configs and networks that r restores. There are none if
// no such object is requested.
func (r Restore) RequestedObjects() Objects {
	if r.Objects == nil {
		return Objects{}
	}
	return *r.Objects
}

// Objects holds the steps that restore service specs and the secrets, configs and networks that they refer to, grouped
// by when they run.
type Objects struct {
	// BeforeData runs before any source is restored, for services that stay stopped until then.
	BeforeData      Definitions
	DatabaseServers Definitions           // DatabaseServers defines the database services into which dumps are loaded.
	Networks        Definitions           // defines the networks that standalone containers need
	Rest            Definitions           // defines all other objects
	Services        []document.ObjectBack // the services that the steps define and the run waits for
	// ContainersLeftStopped lists the IDs of the containers that a rollback does not start again.
	ContainersLeftStopped []string
}

// Definitions is a group of steps that create or update swarm objects.
type Definitions struct {
	Steps           []Definition
	ServicesToAdapt []string // ServicesToAdapt lists the services whose specs are adapted to the target swarm after these steps.
}

// Definition is a step that creates or updates swarm objects, and that has not been added to the plan yet.
type Definition struct {
	Node *cluster.Node
	Step document.Step
	// ChangeDescription describes how an existing service changes. It is set only if that needs an approval.
	ChangeDescription string
}

// HasAnythingToRestore reports whether r restores any source, image or container.
func (r Restore) HasAnythingToRestore() bool {
	return len(r.Sources)+len(r.Images)+len(r.Containers) > 0
}

// fileSources returns the volumes and directories that r restores, without the dumps.
func (r Restore) fileSources() []RestoredSource {
	return slices.DeleteFunc(slices.Clone(r.Sources), RestoredSource.IsDump)
}

// dumpSources returns the dumps that r restores. Destination.Quiesce of each lists the clients that stay stopped while
// the dump is loaded.
func (r Restore) dumpSources() []RestoredSource {
	return lists.Map(lists.Filter(r.Sources, RestoredSource.IsDump), func(d RestoredSource) RestoredSource {
		d.Destination.Quiesce = dumpClientServices(d.Destination.Dump, r.Target.Services)
		return d
	})
}

// stoppedServices returns the sorted names of the services that are stopped during the restore.
func (r Restore) stoppedServices() []string {
	names := slices.Clone(r.ServicesKeptStopped)
	for _, d := range slices.Concat(r.fileSources(), r.dumpSources()) {
		names = append(names, d.Destination.Quiesce...)
	}
	return lists.Set(names)
}

// stepPayload returns the step payload with only the IDs of the restore and its backup.
func (r Restore) stepPayload() document.DataRestore {
	return document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID}
}

// swarmRecordPayload returns the payload of the steps that create and remove the swarm's record of the restore.
func (r Restore) swarmRecordPayload() document.DataRestore {
	return document.DataRestore{
		ID:        r.ID,
		Backup:    r.From.Backup.ID,
		Services:  r.stoppedServices(),
		InPlaceOf: r.SupersededRestoreIDs,
		TakesOver: r.PartsTakenOverByRestoreID,
		Newer:     r.NewerBackupByApplication,
	}
}

// UseNewerBackupFor records that an application is restored from the given backup instead of r.From.
func (r *Restore) UseNewerBackupFor(application, backup string) {
	if r.NewerBackupByApplication == nil {
		r.NewerBackupByApplication = map[string]string{}
	}
	r.NewerBackupByApplication[application] = backup
}

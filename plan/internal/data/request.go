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

// largeDataThresholdBytes is the size in bytes from which a source or application counts as large. A recovery restores large ones
// last.
const largeDataThresholdBytes = 256 << 20

// applicationSourceGroup groups the sources of one stack or standalone service. A source that no service uses is a group of
// its own.
type applicationSourceGroup struct {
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
	for _, app := range rankedSourceGroupsByApplication(list, services) {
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

// rankedSourceGroupsByApplication groups the sources by application, and sorts the groups by rank and size. A source may be in
// several groups.
func rankedSourceGroupsByApplication(list []RestoredSource, services []state.Application) (apps []*applicationSourceGroup) {
	byName := map[string]*applicationSourceGroup{}
	for i, d := range list {
		names := applicationNamesUsing(d, services)
		if len(names) == 0 {
			names = []string{"source " + d.BackupRecord.ID()}
		}
		for _, name := range names {
			if byName[name] == nil {
				byName[name] = &applicationSourceGroup{restoreRank: rankFiles}
				apps = append(apps, byName[name])
			}
			app := byName[name]
			app.sourceIndexes = append(app.sourceIndexes, i)
			app.bytes += d.BackupRecord.Bytes
			if d.IsDump() || len(d.BackupRecord.Databases) > 0 {
				app.restoreRank = rankDatabase
			}
		}
	}
	for _, app := range apps {
		app.sortSourcesAndUpdateRank(list)
	}
	slices.SortStableFunc(apps, func(a, b *applicationSourceGroup) int {
		return cmp.Or(a.restoreRank-b.restoreRank, cmp.Compare(a.bytes, b.bytes))
	})
	return apps
}

// sortSourcesAndUpdateRank puts the application's small sources before its large ones, and its dumps last. It also adds
// rankLarge to the rank of a large application.
func (app *applicationSourceGroup) sortSourcesAndUpdateRank(list []RestoredSource) {
	if app.bytes >= largeDataThresholdBytes {
		app.restoreRank += rankLarge
	}
	turn := func(i int) int {
		switch {
		case list[i].IsDump():
			return 2
		case list[i].BackupRecord.Bytes >= largeDataThresholdBytes:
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
		return ServiceMountsSource(&a, &d.Destination) || slices.Contains(d.Destination.Quiesce, a.Name)
	}
	for _, a := range services {
		if isUser(a) {
			names = lists.AppendIfAbsent(names, cmp.Or(a.Stack, "service "+a.Name))
		}
	}
	return names
}

// Purpose is the kind of operation that a Restore is part of.
type Purpose int

// These are the purposes of a Restore.
const (
	PurposeSelectedParts Purpose = iota // restores selected parts of a backup into a running swarm
	// PurposeRecovery restores the swarm first, and keeps its services stopped until their data is restored.
	PurposeRecovery
	PurposeContinuation // finishes an interrupted restore that the swarm has a record of
	PurposeRollback     // stops whole applications, and not only the services that use the data
	PurposeFiles        // restores single files, and stops nothing
	// PurposeSwarmUndo only stops the users of the data that a restore of the whole swarm replaces, for its undo.
	PurposeSwarmUndo
)

// Restore is a request to restore applications into a target swarm. AddRestoreSteps plans it.
type Restore struct {
	ID              string
	Purpose         Purpose
	FirstStepReason string             // the sentence that opens the description of the first step
	From            *lineage.Candidate // From is the backup to restore, with its repository.
	// NewerBackupIDByApplication maps an application to the ID of the newer backup from which its parts are taken.
	NewerBackupIDByApplication map[string]string
	Target                     *TargetSwarm
	Manager                    *cluster.Node // Manager is the manager that runs the changes to the swarm.

	Sources              []RestoredSource // Sources holds the volumes, directories and dumps to restore.
	Images               []ImageLoad
	Containers           []Container
	Objects              *SwarmObjectSteps // Objects is nil if no service, secret, config or network is requested.
	ReplacesExistingData bool              // ReplacesExistingData is set if existing data is moved aside instead of being kept.
	// StopsContainers is set for the undo of a swarm's restore, if standalone containers use the replaced data now.
	StopsContainers bool
	// WaitsForNoService is set if the backups hold only the swarm's state, so that the run waits for no service.
	WaitsForNoService bool
	ImagesUnreadable  bool // ImagesUnreadable is set if the backup's images and container definitions can't be read.

	// ServicesKeptStopped lists services that stay stopped until the restore ends, whatever they mount.
	ServicesKeptStopped []string
	// Postponed holds the missing data that -exclude leaves out, and the workloads that go on waiting for it.
	Postponed document.Postponed
	// ContainerIDsToStop lists the IDs of containers that are stopped for the restore, whatever they mount.
	ContainerIDsToStop []string
	// SupersededRestoreIDs lists the IDs of the interrupted restores that end together with this one.
	SupersededRestoreIDs []string
	// PartsTakenOverByRestoreID maps the ID of an interrupted restore to the sources and containers that this one takes
	// over from it.
	PartsTakenOverByRestoreID map[string][]string
	// ExtraWorkloadsToAwait is what the run waits for besides the services and containers that the restore stops or creates.
	ExtraWorkloadsToAwait document.ServiceWait
}

// RequestedObjectSteps returns the steps for the services, secrets, configs and networks that r restores. There are none if
// no such object is requested.
func (r Restore) RequestedObjectSteps() SwarmObjectSteps {
	if r.Objects == nil {
		return SwarmObjectSteps{}
	}
	return *r.Objects
}

// SwarmObjectSteps holds the steps that restore service specs and the secrets, configs and networks that they refer to, grouped
// by when they run.
type SwarmObjectSteps struct {
	// StepsBeforeData runs before any source is restored, for services that stay stopped until then.
	StepsBeforeData       ObjectStepGroup
	DatabaseServerSteps   ObjectStepGroup       // DatabaseServerSteps defines the database services into which dumps are loaded.
	ContainerNetworkSteps ObjectStepGroup       // defines the networks that standalone containers need
	RemainingSteps        ObjectStepGroup       // defines all other objects
	AwaitedServices       []document.ObjectBack // the services that the steps define and the run waits for
	// ContainerIDsLeftStopped lists the IDs of the containers that a rollback does not start again.
	ContainerIDsLeftStopped []string
}

// ObjectStepGroup is a group of steps that create or update swarm objects.
type ObjectStepGroup struct {
	Steps           []PendingObjectStep
	ServicesToAdapt []string // ServicesToAdapt lists the services whose specs are adapted to the target swarm after these steps.
}

// PendingObjectStep is a step that creates or updates swarm objects, and that has not been added to the plan yet.
type PendingObjectStep struct {
	Node *cluster.Node
	Step document.Step
	// ChangeNeedingApproval describes how an existing service changes. It is set only if that needs an approval.
	ChangeNeedingApproval string
}

// HasSourcesImagesOrContainers reports whether r restores any source, image or container.
func (r Restore) HasSourcesImagesOrContainers() bool {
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
		d.Destination.Quiesce = servicesStoppedForDumpLoad(d.Destination.Dump, r.Target.Services)
		return d
	})
}

// serviceNamesToStop returns the sorted names of the services that are stopped during the restore.
func (r Restore) serviceNamesToStop() []string {
	names := slices.Concat(r.ServicesKeptStopped, r.Postponed.Services)
	for _, d := range slices.Concat(r.fileSources(), r.dumpSources()) {
		names = append(names, d.Destination.Quiesce...)
	}
	return lists.SortedUnique(names)
}

// payloadWithIDsOnly returns the step payload with only the IDs of the restore and its backup.
func (r Restore) payloadWithIDsOnly() document.DataRestore {
	return document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID}
}

// swarmRecordPayload returns the payload of the steps that create and remove the swarm's record of the restore.
func (r Restore) swarmRecordPayload() document.DataRestore {
	return document.DataRestore{
		ID:        r.ID,
		Backup:    r.From.Backup.ID,
		Services:  r.serviceNamesToStop(),
		InPlaceOf: r.SupersededRestoreIDs,
		TakesOver: r.PartsTakenOverByRestoreID,
		Newer:     r.NewerBackupIDByApplication,
		Postponed: r.PostponedPayload(),
	}
}

// UseNewerBackupFor records that an application is restored from the given backup instead of r.From.
func (r *Restore) UseNewerBackupFor(application, backup string) {
	if r.NewerBackupIDByApplication == nil {
		r.NewerBackupIDByApplication = map[string]string{}
	}
	r.NewerBackupIDByApplication[application] = backup
}

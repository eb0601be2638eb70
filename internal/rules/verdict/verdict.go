package verdict

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// State says how well the backups protect an application.
type State string

// These are the protection states of an application.
const (
	Protected    State = "protected"
	AtRisk       State = "at-risk"       // the data is backed up, but that copy or the next one may be unusable
	NotProtected State = "not-protected" // the newest backup lacks some of the data, or is too old
	LeftOut      State = "left-out"      // the application is excluded from the backups on purpose
)

// States lists all protection states, the most severe first.
var States = []State{NotProtected, AtRisk, Protected, LeftOut}

// Application describes how well the backups protect a stack, a Compose project, or a service or container that belongs
// to neither.
type Application struct {
	Name  string `json:"name"`  // the application's name, or the ID of a source that no known application uses
	State State  `json:"state"` // protected, at-risk, not-protected or left-out
	// AsOf is the time to which the application can be restored: that of the oldest among the last good copies of its
	// parts. The field is absent if a part has no good copy.
	AsOf time.Time `json:"as_of,omitzero"`
	// Bytes is the uncompressed size of the last good copies of the application's sources. A shared source counts for
	// each application that uses it, and a path inside a shared directory counts for its owner.
	Bytes int64 `json:"bytes,omitempty"`
	// Sources lists the application's volumes, directories, images and dumps that are included in backups.
	Sources []Copy `json:"sources,omitempty"`
	// LeftOut lists the application's volumes and directories that are excluded from the backups on purpose.
	LeftOut []string `json:"left_out,omitempty"`
	Code    string   `json:"code,omitempty"`   // the RQ code of the most severe flaw
	Reason  string   `json:"reason,omitempty"` // a clause on why the application is not protected
	Remedy  string   `json:"remedy,omitempty"` // advice on fixing that flaw
	// IsExpected is true if the application is not protected but raises no alarm, because it is new or because no
	// backup block has an applications block.
	IsExpected bool `json:"expected,omitempty"`
	// Drills summarises the application's test restores. The field is absent if there have been none.
	Drills Drills `json:"drills,omitzero"`

	isIncludedInBackups    bool // a backup block includes at least one part of the application
	hasPartWithoutGoodCopy bool // at least one part has no good copy
	isDeployed             bool // the application has a service or a container
}

// IsAlarming reports whether the application is at risk or unprotected, and that state is not expected.
func (a Application) IsAlarming() bool {
	return !a.IsExpected && (a.State == AtRisk || a.State == NotProtected)
}

// Copy identifies the backup that has the last good copy of a source.
type Copy struct {
	Source   string `json:"source"`              // the ID of the source, such as volume.shop_pgdata
	BackupID string `json:"backup_id,omitempty"` // the backup's ID; absent if no backup has a good copy

	takenAt time.Time
	bytes   int64
}

// Input holds the cluster and the state of its backups, from which Judge computes a Report.
type Input struct {
	Cluster *cluster.Cluster
	Needs   []*cluster.Need // one for each backup block
	Now     time.Time
	// ReadErrorBySourceID maps the IDs of the sources that the current run could not read to the reasons. Manifests do not record
	// those reasons.
	ReadErrorBySourceID map[string]string
	// AreCopiesUnobserved is true if the current run may have copied backups since the repositories were listed.
	AreCopiesUnobserved bool
}

// Report holds the protection state of every application, and the flaws that explain those states.
type Report struct {
	Applications []Application // sorted by name
	Flaws        []Flaw        // the most severe first

	applicationsByBlock       map[string][]string           // the names of the applications that each backup block includes
	unreadableBlocks          map[string]bool               // the blocks whose repositories can't be read
	lastGoodBackupTimeByBlock map[string]time.Time          // the time of each block's newest good backup
	unrepairedChangesByBlock  map[string][]state.DataChange // the unrepaired data changes in each block's newest good backup
	backupsByID
	cluster *cluster.Cluster // the cluster for which DataLossWarnings recommends restores
}

// Judge decides for each application whether the backups protect it, and finds the flaws of the backups and
// repositories.
func Judge(in Input) Report {
	j := &judge{
		Input:               in,
		applications:        map[string]*Application{},
		applicationsByBlock: map[string][]string{},
		backupsByID:         backupsByID{},
		forks:               in.Cluster.Forks(in.Now),
	}
	for _, r := range in.Cluster.Observed.Repositories {
		for i, b := range r.Backups {
			j.backupsByID[b.ID] = cmp.Or(j.backupsByID[b.ID], &r.Backups[i])
		}
	}
	protections := in.Cluster.Sources.Protections(in.Needs)
	j.Needs = lists.Map(in.Needs, j.withPreRecoveryBackupFallback)
	j.registerApplications()
	j.recordExcludedSources(protections)
	for _, n := range j.Needs {
		j.checkBackupBlock(n, protections)
	}
	j.noteUnprotectedSources(protections)
	j.checkMisplacedServices()
	j.checkDrills()
	r := j.buildReport(protections)
	r.cluster = in.Cluster
	return r
}

type judge struct {
	Input
	backupsByID
	applications        map[string]*Application
	applicationsByBlock map[string][]string
	flaws               []Flaw
	forks               []cluster.HostFork
}

func (j *judge) ensureApplication(name string) *Application {
	if j.applications[name] == nil {
		j.applications[name] = &Application{Name: name}
	}
	return j.applications[name]
}

// registerApplications registers the applications of all observed services and standalone containers. If the swarm does
// not answer, it does nothing, and applications are known only from backups.
func (j *judge) registerApplications() {
	if !j.Cluster.Quorum.IsSwarmUsable() {
		return
	}
	for _, a := range j.Cluster.Observed.Swarm.Applications {
		out := j.ensureApplication(cmp.Or(a.Stack, a.Name))
		out.isDeployed = true
		if a.Excluded {
			out.LeftOut = append(out.LeftOut, "service."+a.Name)
		}
	}
	for _, n := range j.Cluster.Membership.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		for _, c := range n.Host.Storage.Containers {
			if !c.IsStandalone() {
				continue
			}
			out := j.ensureApplication(c.Application())
			out.isDeployed = true
			if !j.isContainerIncludedInBackups(c, n.Declared.Name) {
				out.LeftOut = append(out.LeftOut, state.ContainerID(c.Name, n.Declared.Name))
			}
		}
	}
}

// recordLastGoodCopy records for the named applications that the backup good has the last good copy of a source. good
// is nil if there is no such copy, and source is "" for a part that is not listed as a source. If several blocks
// include the source, the newest copy counts.
func (j *judge) recordLastGoodCopy(names []string, source string, good *state.Backup) {
	held := Copy{Source: source}
	if good != nil {
		held.BackupID, held.takenAt = good.ID, good.FirstRead()
	}
	for _, name := range names {
		if good != nil && good.Source(source) != nil {
			held.bytes = applicationBytes(good.Source(source), name)
		}
		a := j.ensureApplication(name)
		a.isIncludedInBackups = true
		switch known := lists.FindPointer(a.Sources, func(c *Copy) bool { return c.Source == source }); {
		case source == "":
			a.lowerAsOfToCopy(held)
		case known == nil:
			a.Sources = append(a.Sources, held)
		case held.takenAt.After(known.takenAt):
			*known = held
		}
	}
}

// lowerAsOfToCopy lowers the application's AsOf to the time of a part's last good copy, or sets hasPartWithoutGoodCopy
// if the part has none.
func (a *Application) lowerAsOfToCopy(held Copy) {
	if held.BackupID == "" {
		a.hasPartWithoutGoodCopy = true
	} else if a.AsOf.IsZero() || held.takenAt.Before(a.AsOf) {
		a.AsOf = held.takenAt
	}
}

func (j *judge) buildReport(protections []cluster.Protection) (r Report) {
	for _, a := range j.applications {
		for _, held := range a.Sources {
			a.lowerAsOfToCopy(held)
			a.Bytes += held.bytes
		}
	}
	j.recordSwarmObjectCopies()
	j.checkRecoveryFromHostLoss(protections)
	r.Flaws, r.applicationsByBlock, r.backupsByID = mergeFlaws(j.flaws), j.applicationsByBlock, j.backupsByID
	r.unrepairedChangesByBlock = map[string][]state.DataChange{}
	r.unreadableBlocks, r.lastGoodBackupTimeByBlock = map[string]bool{}, map[string]time.Time{}
	for _, n := range j.Needs {
		if r.unreadableBlocks[n.Block.Name] = n.Repo == nil; n.Newest != nil {
			r.lastGoodBackupTimeByBlock[n.Block.Name], r.unrepairedChangesByBlock[n.Block.Name] = n.Newest.TakenAt,
				j.unrepairedChanges(n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(j.applications)) {
		a := *j.applications[name]
		a.State = Protected
		if a.hasPartWithoutGoodCopy {
			a.AsOf = time.Time{}
		}
		own := mergeFlaws(lists.Filter(j.flaws, func(f Flaw) bool { return slices.Contains(f.Applications, name) }))
		if len(own) > 0 {
			f := own[0]
			a.State, a.Code, a.Reason, a.Remedy, a.IsExpected = f.State, f.Code, f.Reason(), f.Remedy(), f.RaisesNoAlarm
		} else if !a.isIncludedInBackups {
			a.State, a.Reason = LeftOut, "a label or the exclude setting leaves it out"
		}
		r.Applications = append(r.Applications, a)
	}
	return r
}

// AlarmingFlaws returns the flaws of a backup block that make its run count as failed in notifications. These are all
// except the notices and the flaws of the setup.
func (r Report) AlarmingFlaws(block string) []Flaw {
	return lists.Filter(r.Flaws, func(f Flaw) bool {
		return f.BackupBlockName == block && !f.RaisesNoAlarm && !f.isOfSetup()
	})
}

// EarliestRestorePoint returns the earliest Application.AsOf among the named applications. The result is the zero time
// if any of them lacks a good copy.
func (r Report) EarliestRestorePoint(names []string) (at time.Time) {
	for _, a := range r.Applications {
		switch {
		case !slices.Contains(names, a.Name):
		case a.AsOf.IsZero():
			return time.Time{}
		case at.IsZero() || a.AsOf.Before(at):
			at = a.AsOf
		}
	}
	return at
}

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

// State is the verdict in one word.
type State string

// The states.
const (
	Protected    State = "protected"
	AtRisk       State = "at-risk"       // its data are in the backup, but that copy or the next one is in doubt
	NotProtected State = "not-protected" // data of it are missing from the newest backup, or that is too old
	LeftOut      State = "left-out"      // on purpose
)

// States lists all of them, the gravest first.
var States = []State{NotProtected, AtRisk, Protected, LeftOut}

// Application is the verdict on a stack, a Compose project, or a service or container on its own.
type Application struct {
	Name  string `json:"name"`  // a source that nothing is seen to use stands under its own name
	State State  `json:"state"` // protected, at-risk, not-protected or left-out
	// AsOf is the time of the oldest of its parts' last good copies. It is absent where a part has no good copy.
	AsOf time.Time `json:"as_of,omitzero"`
	// Bytes is the size of its sources in their last good copies, before compression. A shared source counts for each user,
	// and a path inside a shared directory for its owner.
	Bytes int64 `json:"bytes,omitempty"`
	// Sources are its volumes, directories, images and dumps that a backup takes.
	Sources []Copy `json:"sources,omitempty"`
	// LeftOut are its volumes and directories that are in no backup on purpose.
	LeftOut []string `json:"left_out,omitempty"`
	Code    string   `json:"code,omitempty"`   // the RQ code of its gravest flaw
	Reason  string   `json:"reason,omitempty"` // why it is not protected, as a clause
	Remedy  string   `json:"remedy,omitempty"` // what to type
	// IsExpected reports that it is not protected, and that this is no alarm: it is new, or no block has applications.
	IsExpected bool `json:"expected,omitempty"`
	// Drills is absent where it has had no drill.
	Drills Drills `json:"drills,omitzero"`

	isTaken, lacksCopy bool
	isDeployed         bool // it has a service or a container
}

// IsAlarming reports whether it is at risk, or unexpectedly not protected.
func (a Application) IsAlarming() bool {
	return !a.IsExpected && (a.State == AtRisk || a.State == NotProtected)
}

// Copy is the last good copy of a source.
type Copy struct {
	Source   string `json:"source"`              // such as volume.shop_pgdata
	BackupID string `json:"backup_id,omitempty"` // absent where no backup has a good copy

	takenAt time.Time
	bytes   int64
}

// Input is all that is judged.
type Input struct {
	Cluster *cluster.Cluster
	Needs   []*cluster.Need // of all backup blocks
	Now     time.Time
	// Unread has the reasons why a run could not read sources, by their IDs. No manifest has them.
	Unread map[string]string
}

// Report is the verdict on all applications.
type Report struct {
	Applications []Application // by name
	Flaws        []Flaw        // the gravest first

	byBlock map[string][]string           // the applications that each backup block protects
	unread  map[string]bool               // the blocks whose repositories can't be read
	newest  map[string]time.Time          // of each block's newest good backup
	changes map[string][]state.DataChange // in that backup
	backupsByID
	editRemedy func(string) string // see WithRemedies; may be nil
}

// Judge returns the verdict.
func Judge(in Input) Report {
	j := &judge{Input: in, applications: map[string]*Application{}, byBlock: map[string][]string{}, backupsByID: backupsByID{}}
	for _, r := range in.Cluster.Observed.Repositories {
		for i, b := range r.Backups {
			j.backupsByID[b.ID] = cmp.Or(j.backupsByID[b.ID], &r.Backups[i])
		}
	}
	protections := in.Cluster.Sources.Protections(in.Needs)
	j.Needs = lists.Map(in.Needs, j.acrossRecoveries)
	j.listApplications()
	j.leftOut(protections)
	for _, n := range j.Needs {
		j.block(n, protections)
	}
	j.untaken(protections)
	j.away()
	j.drills()
	return j.report()
}

type judge struct {
	Input
	backupsByID
	applications map[string]*Application
	byBlock      map[string][]string
	flaws        []Flaw
}

func (j *judge) application(name string) *Application {
	if j.applications[name] == nil {
		j.applications[name] = &Application{Name: name}
	}
	return j.applications[name]
}

// listApplications enters the services and containers that run. Without a swarm that answers, only backups name applications.
func (j *judge) listApplications() {
	if !j.Cluster.Quorum.IsSwarmUsable() {
		return
	}
	for _, a := range j.Cluster.Observed.Swarm.Applications {
		out := j.application(cmp.Or(a.Stack, a.Name))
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
			out := j.application(c.Application())
			out.isDeployed = true
			if !j.takesContainer(c, n.Declared.Name) {
				out.LeftOut = append(out.LeftOut, state.ContainerID(c.Name, n.Declared.Name))
			}
		}
	}
}

// holds notes the last good copy of a part of applications. good is nil where there is none. Of a source that
// several blocks take, the newest copy counts.
func (j *judge) holds(names []string, source string, good *state.Backup) {
	held := Copy{Source: source}
	if good != nil {
		held.BackupID, held.takenAt = good.ID, good.FirstRead()
	}
	for _, name := range names {
		if good != nil && good.Source(source) != nil {
			held.bytes = bytesOf(good.Source(source), name)
		}
		a := j.application(name)
		a.isTaken = true
		switch known := lists.Pointer(a.Sources, func(c *Copy) bool { return c.Source == source }); {
		case source == "":
			a.count(held)
		case known == nil:
			a.Sources = append(a.Sources, held)
		case held.takenAt.After(known.takenAt):
			*known = held
		}
	}
}

// count enters the copy of a part into the application's AsOf.
func (a *Application) count(held Copy) {
	if held.BackupID == "" {
		a.lacksCopy = true
	} else if a.AsOf.IsZero() || held.takenAt.Before(a.AsOf) {
		a.AsOf = held.takenAt
	}
}

func (j *judge) report() (r Report) {
	for _, a := range j.applications {
		for _, held := range a.Sources {
			a.count(held)
			a.Bytes += held.bytes
		}
	}
	j.swarmObjects()
	r.Flaws, r.byBlock, r.backupsByID = merged(j.flaws), j.byBlock, j.backupsByID
	r.changes = map[string][]state.DataChange{}
	r.unread, r.newest = map[string]bool{}, map[string]time.Time{}
	for _, n := range j.Needs {
		if r.unread[n.Block.Name] = n.Repo == nil; n.Newest != nil {
			r.newest[n.Block.Name], r.changes[n.Block.Name] = n.Newest.TakenAt, j.openChanges(n)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(j.applications)) {
		a := *j.applications[name]
		a.State = Protected
		if a.lacksCopy {
			a.AsOf = time.Time{}
		}
		if own := merged(lists.Filter(j.flaws, func(f Flaw) bool { return slices.Contains(f.Applications, name) })); len(own) > 0 {
			f := own[0]
			a.State, a.Code, a.Reason, a.Remedy, a.IsExpected = f.State, f.Code, f.Reason(), f.Remedy(), f.IsNotice
		} else if !a.isTaken {
			a.State, a.Reason = LeftOut, "a label or exclude leaves it out"
		}
		r.Applications = append(r.Applications, a)
	}
	return r
}

// Alarms returns the flaws of a backup block that a person has to hear of.
func (r Report) Alarms(block string) []Flaw {
	return lists.Filter(r.Flaws, func(f Flaw) bool { return f.Block == block && !f.IsNotice })
}

// AsOf returns the time as of which all of the named applications have good copies. It is zero where one has none.
func (r Report) AsOf(names []string) (at time.Time) {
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

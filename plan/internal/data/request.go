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

// largeData is the size in bytes from which a recovery restores data only after all smaller ones.
const largeData = 256 << 20

// applicationData are the sources of a stack or of a service on its own, or one source that no service uses.
type applicationData struct {
	sources []int // indexes into the restore's list
	bytes   int64
	rank    int
}

// The ranks of applications, in the order in which a recovery restores them. rankLarge is added to the others.
const (
	rankDatabase = iota
	rankFiles
	rankLarge
)

// startOrder returns a recovery's sources in the order that lets applications start soonest: small applications
// before large ones, and among each those with a database first. A directory still comes before what lies in it.
// last are the dumps that are fed only after all files.
func startOrder(list []Restored, services []state.Application) (ordered, last []Restored) {
	isTaken := make([]bool, len(list))
	for i, d := range list {
		if isTaken[i] = d.IsDump() && mayNeedAnyFiles(state.FindApplication(services, d.Place.Dump.Service)); isTaken[i] {
			last = append(last, d)
		}
	}
	take := func(i int) {
		if !isTaken[i] {
			isTaken[i], ordered = true, append(ordered, list[i])
		}
	}
	for _, app := range dataByApplication(list, services) {
		for _, i := range app.sources {
			for outer, o := range list[:i] { // the list has the outermost directories first
				if o.mayHold(list[i]) {
					take(outer)
				}
			}
			take(i)
		}
	}
	return ordered, last
}

// mayNeedAnyFiles reports whether a server is not known, or mounts a path, which a link may lead to any directory.
func mayNeedAnyFiles(server *state.Application) bool {
	return server == nil || slices.ContainsFunc(server.Mounts, func(m state.DataMount) bool { return m.Directory() != "" })
}

// dataByApplication groups the sources, and sorts the groups by rank and size. A source may be in several groups.
func dataByApplication(list []Restored, services []state.Application) (apps []*applicationData) {
	byName := map[string]*applicationData{}
	for i, d := range list {
		names := applicationsOf(d, services)
		if len(names) == 0 {
			names = []string{"source " + d.Held.ID()}
		}
		for _, name := range names {
			if byName[name] == nil {
				byName[name] = &applicationData{rank: rankFiles}
				apps = append(apps, byName[name])
			}
			app := byName[name]
			app.sources, app.bytes = append(app.sources, i), app.bytes+d.Held.Bytes
			if d.IsDump() || len(d.Held.Databases) > 0 {
				app.rank = rankDatabase
			}
		}
	}
	for _, app := range apps {
		app.sortSources(list)
	}
	slices.SortStableFunc(apps, func(a, b *applicationData) int { return cmp.Or(a.rank-b.rank, cmp.Compare(a.bytes, b.bytes)) })
	return apps
}

// sortSources puts an application's small sources before its large ones, and its dumps last. It also completes the rank.
func (app *applicationData) sortSources(list []Restored) {
	if app.bytes >= largeData {
		app.rank += rankLarge
	}
	turn := func(i int) int {
		switch {
		case list[i].IsDump():
			return 2
		case list[i].Held.Bytes >= largeData:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(app.sources, func(a, b int) int { return turn(a) - turn(b) })
}

// applicationsOf names the applications that use a source. A dump belongs to the application of its server.
func applicationsOf(d Restored, services []state.Application) (names []string) {
	isUser := func(a state.Application) bool {
		if d.IsDump() {
			return a.Name == d.Place.Dump.Service
		}
		return Uses(&a, &d.Place) || slices.Contains(d.Place.Quiesce, a.Name)
	}
	for _, a := range services {
		if isUser(a) {
			names = lists.AppendNew(names, cmp.Or(a.Stack, "service "+a.Name))
		}
	}
	return names
}

// Purpose says why applications are restored.
type Purpose int

// The purposes.
const (
	Parts        Purpose = iota // parts of a backup come back into a swarm that lives
	Recovery                    // the swarm is restored first, with its services withheld
	Continuation                // the swarm has a record of the restore, which ends with it
	Rollback                    // whole applications stop, and not only the users of the data
)

// Restore is a request to restore applications to a target. RestoreSteps plans it.
type Restore struct {
	ID      string
	Purpose Purpose
	Why     string
	From    *lineage.Candidate
	Newer   map[string]string // the backups whose parts From has borrowed, by application
	To      *Target
	Through *cluster.Node // the manager by which the swarm is changed

	List          []Restored
	Images        []ImageLoad
	Containers    []Container
	Objects       *Objects // nil where no object of the swarm is asked for
	Replace       bool     // data that are in the way are moved aside
	AwaitsNone    bool     // the backups are of the swarm alone, so no service is waited for
	WithoutImages bool     // the backup can't be read for images and containers

	Withheld  []string             // services that wait for the restore, whatever they mount
	Stopped   []string             // the IDs of containers that are stopped for it, whatever they mount
	InPlaceOf []string             // the IDs of former restores that end with it
	TakesOver map[string][]string  // the sources and containers that it takes out of other former restores, by their IDs
	Wait      document.ServiceWait // awaited besides the services and containers that the restore stops or brings
}

// Objects are the steps that define services and the objects that those refer to.
type Objects struct {
	First       Definitions // before any source, for services that are withheld
	Servers     Definitions // needed by the dumps
	Networks    Definitions // needed by the containers
	Rest        Definitions
	Services    []document.ObjectBack // that are defined and awaited
	StayStopped []string              // the IDs of containers that a rollback does not start again
}

// Definitions are steps, and the services that are adapted to the target after them.
type Definitions struct {
	Steps   []Definition
	Adapted []string
}

// Definition is a step that has no place in the plan yet.
type Definition struct {
	Node    *cluster.Node
	Step    document.Step
	Changes string // how an existing service changes, if that needs an approval
}

// Brings reports whether a restore has any data, image or container.
func (r Restore) Brings() bool { return len(r.List)+len(r.Images)+len(r.Containers) > 0 }

// files returns the volumes and directories.
func (r Restore) files() []Restored { return slices.DeleteFunc(slices.Clone(r.List), Restored.IsDump) }

// dumps returns the dumps, each with the clients that wait for it.
func (r Restore) dumps() []Restored {
	return lists.Map(lists.Filter(r.List, Restored.IsDump), func(d Restored) Restored {
		d.Place.Quiesce = clientsOf(d.Place.Dump, r.To.Services)
		return d
	})
}

// stoppedServices returns the services that have no tasks meanwhile, sorted.
func (r Restore) stoppedServices() []string {
	names := slices.Clone(r.Withheld)
	for _, d := range slices.Concat(r.files(), r.dumps()) {
		names = append(names, d.Place.Quiesce...)
	}
	return lists.Set(names)
}

// work returns the payload that all steps of a restore share.
func (r Restore) work() document.DataRestore {
	return document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID}
}

// record returns the payload of the steps that open and close the swarm's record.
func (r Restore) record() document.DataRestore {
	return document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, Services: r.stoppedServices(), InPlaceOf: r.InPlaceOf, TakesOver: r.TakesOver, Newer: r.Newer}
}

// NoteNewer records that an application comes from another backup than From.
func (r *Restore) NoteNewer(application, backup string) {
	if r.Newer == nil {
		r.Newer = map[string]string{}
	}
	r.Newer[application] = backup
}

package data

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/plan/document"
)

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

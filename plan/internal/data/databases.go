package data

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

func databasesOf(sources []document.DataSource) (list []state.Database) {
	for _, s := range sources {
		if s.LeftOut == "" {
			list = append(list, s.Databases...)
		}
	}
	return list
}

func databaseNames(list []state.Database) string {
	var names []string
	for _, db := range list {
		names = lists.AppendNew(names, db.Words())
	}
	return words.Few(names, 8)
}

// databaseWords returns a sentence for each method by which the databases of sources are copied.
func databaseWords(sources []document.DataSource) (text string) {
	for _, group := range words.Alike(databasesOf(sources), func(db state.Database) string { return db.Method }) {
		text += ". Copies " + databaseNames(group) + " " + group[0].MethodWords()
	}
	return text
}

// copyPause is for how long a database is paused at most where its source has no limit of its own.
const copyPause = 30 * time.Second

// pauseHazard names the database servers whose clients have to wait.
func (p *Planner) pauseHazard(s document.Step) {
	paused := slices.DeleteFunc(databasesOf(s.Data.Sources), func(db state.Database) bool { return db.Method != state.ByPause || db.Kind == state.SQLite })
	if len(paused) == 0 {
		return
	}
	limit := copyPause
	for _, d := range s.Data.Sources {
		if d.PauseSeconds > 0 { // one pause_max holds for all sources of a step
			limit = time.Duration(d.PauseSeconds) * time.Second
		}
	}
	p.hazard(diag.DatabasePaused, s.ID, "", "Clients of %s wait for up to %s, while the files are copied on the host", databaseNames(paused), words.Span(limit))
}

// lackHazards names what the databases of a restored source come back without. On a destructive step the hazard
// would need an approval of its own, so it is of no step.
func (p *Planner) lackHazards(r Restore, held state.BackupData) {
	replicas := p.Holder(r.From, held.Earlier).Backup.Replicas(held)
	fillsStandbys := len(replicas) > 0 && !slices.ContainsFunc(replicas, func(o state.Replica) bool {
		return !slices.ContainsFunc(r.List, func(d Restored) bool { return d.Held.ID() == o.Source })
	})
	for _, db := range held.Databases {
		if db.Lacks == database.Slots && fillsStandbys {
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DatabaseLacks, Remedy: "If other consumers had slots, set them up anew.",
				Text: db.Words() + " gets back only the replication slots of its standbys."}.AsTask(document.TaskOptional))
		} else if db.Lacks != "" {
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DatabaseLacks, Remedy: diag.Remedy(diag.DatabaseLacks),
				Text: words.Sentence(db.Words() + " comes back without " + db.Lacks)}.AsTask(document.TaskRequired))
		}
	}
}

// standbyWords returns a sentence on the standbys of a restore, "" where no restored server has a replica.
func (p *Planner) standbyWords(r Restore) string {
	if !slices.ContainsFunc(r.List, func(d Restored) bool { return len(p.Holder(r.From, d.Held.Earlier).Backup.Replicas(d.Held)) > 0 }) {
		return ""
	}
	return " Then fills each restored PostgreSQL standby from its primary, makes its slot, and checks that all standbys follow."
}

// otherVersionHazard warns of a database whose files come back without the image that wrote them.
func (p *Planner) otherVersionHazard(r Restore, holder *state.Backup, held state.BackupData) {
	if r.Purpose == Rollback || held.Application == "" {
		return
	}
	was, now := holder.ImageChange(held, func(name string) string {
		if r.To != nil && state.FindApplication(r.To.Services, name) != nil {
			return state.FindApplication(r.To.Services, name).Image
		}
		if a := p.cluster.Application(name); a != nil {
			return a.Image
		}
		return r.From.Backup.ImageOf(name)
	})
	if was != "" {
		p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.ServiceWontRun, Remedy: "If it does not start, restore the files with their image",
			Text: fmt.Sprintf("The database in %s was written by %s, and gets %s. Another major version can't start on its files.", held.ID(), was, now),
		}.AsTask(document.TaskRequired, restoreCommand(holder, "application."+held.Application)))
	}
}

// unsupportedHazards names the stores whose files are read while they run, though their manuals forbid that.
func (p *Planner) unsupportedHazards(s document.Step) {
	for _, d := range s.Data.Sources {
		isKeptAtRest := slices.ContainsFunc(p.cluster.Sources, func(o *cluster.Source) bool {
			return o.ID() == d.ID() && (len(o.Quiesce) > 0 || o.Before != nil)
		})
		if d.LeftOut != "" || d.File {
			continue
		}
		for _, c := range p.cluster.WritersOf(d.Node, d.Volume, d.Path) {
			store, found := database.UnsupportedOf(state.ImageRepository(c.Image))
			if found && !isKeptAtRest {
				p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.StoreUnsupported, Step: s.ID, Node: d.Node, Remedy: store.Remedy,
					Text: fmt.Sprintf("%s of %s may not come back from %s: %s.", store.Title, cmp.Or(c.Service, c.Name), d.ID(), store.Reason)})
				break
			}
		}
	}
}

// homelessHazard names the databases that no backup can take.
func (p *Planner) homelessHazard() {
	if list := p.cluster.Homeless(); len(list) > 0 {
		p.hazard(diag.DatabaseHomeless, 0, "", "The files of %s are in no named volume and no bind mount", databaseNames(list))
	}
}

// LostDatabasesHazard names the databases that a restore can't bring back, since their files were in no source.
func (p *Planner) LostDatabasesHazard(b *state.Backup, isRestored func(name string) bool) {
	lost := slices.DeleteFunc(slices.Clone(b.Homeless), func(db state.Database) bool {
		return !isRestored(db.Name) || state.NamedBy(p.in.Exclude, "service."+db.Name) || state.NamedBy(p.in.Exclude, state.ContainerPart+"."+db.Name)
	})
	if len(lost) > 0 {
		kind := document.TaskMissing
		if p.plan.Recovery != nil && p.plan.Recovery.Rung != document.RungRestore { // its container may have survived
			kind = document.TaskRequired
		}
		p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DatabaseHomeless,
			Text:   fmt.Sprintf("Backup %s has no data of %s, whose files were in no volume. A new container starts empty.", b.ID, databaseNames(lost)),
			Remedy: "If an old container still exists, copy the files out of it first. Afterwards mount a named volume at the data directory.",
			Task:   document.Task{Kind: kind, Instruction: "Mount a named volume at the data directory, and fill the database again."}})
	}
}

package data

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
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

// homelessHazard names the databases that no backup can take.
func (p *Planner) homelessHazard() {
	isDumped := func(db state.Database) bool {
		return slices.ContainsFunc(p.cluster.Sources, func(d *cluster.Source) bool { return d.Dump != nil && d.Dump.Service == db.Name })
	}
	if list := slices.DeleteFunc(slices.Clone(p.cluster.Inventory().Homeless), isDumped); len(list) > 0 {
		p.hazard(diag.DatabaseHomeless, 0, "", "The files of %s are in no named volume and no bind mount", databaseNames(list))
	}
}

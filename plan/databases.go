package plan

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

func databasesOf(sources []DataSource) (list []state.Database) {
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
		names = appendOnce(names, db.Words())
	}
	return words.Few(names, 8)
}

// databaseWords returns a sentence for each method by which the databases of sources are copied.
func databaseWords(sources []DataSource) (text string) {
	for _, group := range words.Alike(databasesOf(sources), func(db state.Database) string { return db.Method }) {
		text += ". Copies " + databaseNames(group) + " " + group[0].MethodWords()
	}
	return text
}

// copyPause is for how long a database is paused at most where its source has no limit of its own.
const copyPause = 30 * time.Second

// pauseHazard names the database servers whose clients have to wait.
func (p *planner) pauseHazard(s Step) {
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
func (p *planner) homelessHazard() {
	isDumped := func(db state.Database) bool {
		return slices.ContainsFunc(p.cluster.Declared.Backups, func(b schema.Backup) bool {
			return slices.ContainsFunc(b.Data, func(d schema.Data) bool { return d.Dump != nil && d.Dump.Service == db.Name })
		})
	}
	if list := slices.DeleteFunc(slices.Clone(p.cluster.Inventory().Homeless), isDumped); len(list) > 0 {
		p.hazard(diag.DatabaseHomeless, 0, "", "The files of %s are in no named volume and no bind mount", databaseNames(list))
	}
}

// withDatabaseSources returns parts with each database.NAME replaced by the sources that hold such a database
// in the backup that is asked for. For latest, that is the newest one that has such a database.
func (p *planner) withDatabaseSources(parts []string) (list []string) {
	for _, part := range parts {
		var held []state.BackupData
		if strings.HasPrefix(part, state.DatabasePart+".") {
			held = p.heldDatabases(part)
		}
		if len(held) == 0 {
			list = append(list, part)
		}
		for _, d := range held {
			list = append(list, d.ID())
		}
	}
	return list
}

func (p *planner) heldDatabases(part string) []state.BackupData {
	c := p.newestUsable(func(b *state.Backup) bool { return len(databasesNamed(b, part)) > 0 })
	if p.in.Restore != "latest" && p.in.Restore != "" {
		c, _ = p.backupByID(p.in.Restore)
	}
	if c == nil {
		return nil
	}
	return databasesNamed(c.Backup, part)
}

// databasesNamed returns the sources of a backup that database.NAME means: the dump of that label, else those with
// the files of that service's database, else its dumps. A pattern also means the dumps of other services.
func databasesNamed(b *state.Backup, part string) []state.BackupData {
	isNamed := func(name string) bool { return NamedBy([]string{part}, state.DatabasePart+"."+name) }
	if d := b.Source(part); d != nil {
		return []state.BackupData{*d}
	}
	var list []state.BackupData
	isCopied := map[string]bool{}
	for _, d := range b.Data {
		named := slices.DeleteFunc(slices.Clone(d.Databases), func(db state.Database) bool { return !isNamed(db.Name) })
		for _, db := range named {
			isCopied[db.Name] = true
		}
		if len(named) > 0 {
			list = append(list, d)
		}
	}
	for _, d := range b.Data {
		if d.Dump != nil && (isNamed(d.Name) || isNamed(d.Dump.Service)) && !isCopied[d.Dump.Service] {
			list = append(list, d)
		}
	}
	return list
}

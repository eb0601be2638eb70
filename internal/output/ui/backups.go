package ui

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
)

func backupURL(id string) string { return pageURL("backup", "id", id) }

// shortID returns the part of a backup's ID that follows its time.
func shortID(id string) string { return id[strings.LastIndex(id, "-")+1:] }

// dateOf returns the reader's date on which a backup was taken, in the format time.DateOnly.
func (p *page) dateOf(b *state.Backup) string {
	return b.Taken().In(p.Now.Location()).Format(time.DateOnly)
}

// backupListPage returns one page of the list of backup runs, newest first. date limits it to one day, unless it is "".
func (p *page) backupListPage(date string, number int) string {
	p.begin("Backups")
	backups := p.distinctBackupsNewestFirst()
	if date == "" {
		p.writeMarkup("<h1>Backups</h1>")
	} else {
		p.writeMarkup(`<h1><a href="backups">Backups</a> of {}</h1>`, date)
		backups = lists.Filter(backups, func(b *state.Backup) bool { return p.dateOf(b) == date })
	}
	p.warnOfUnreadRepositories()
	if len(backups) == 0 {
		p.writeMarkup(`<p class="note">No backup was found.</p>`)
		return p.end()
	}
	backups, position := paginate(backups, number)
	p.beginTable("Time", "State", "Applications?", "Added?#", "Data?#")
	for _, b := range backups {
		p.writeMarkup(`<tr><td><a href="{}">{}</a><small>{}</small></td><td>`,
			backupURL(b.ID), p.formatTime(b.Taken()), strings.TrimSuffix(shortID(b.ID)+" · "+b.Backup, " · "))
		p.writeBackupState(b)
		added, size := words.Size(b.Added()), words.Size(totalDataBytes(b))
		if len(b.Stored) == 0 && b.Problem != nil { // Its manifest can't be read.
			added, size = "unknown", "unknown"
		}
		p.writeMarkup(`</td><td class="wide">{}</td><td class="wide number">{}</td><td class="wide number">{}</td></tr>`+"\n",
			words.Few(applicationsIn(b), 5), added, size)
	}
	p.endTable()
	p.writePagination(pageURL("backups", "day", date), position)
	return p.end()
}

func (p *page) writeBackupState(b *state.Backup) {
	text := view.BackupState(*b)
	if b.StoredDamaged() {
		text = "damaged: a drill could not read it"
	}
	p.writeMarkup(`<span class="badge state {}">{}</span>`, statusOfBackup(b).cssClass(), text)
}

// applicationsIn returns the sorted names of the applications that can be restored from a backup.
func applicationsIn(b *state.Backup) []string {
	names := slices.Collect(maps.Keys(b.Applications))
	for _, d := range b.Data {
		names = append(append(names, d.Application), d.OtherApplications...)
	}
	return lists.Filter(lists.SortedUnique(names), func(name string) bool {
		return name != "" && state.IncludesApplication(b.Only, name)
	})
}

// backupPage returns the page that shows what one backup holds.
func (p *page) backupPage(id string) string {
	p.begin("Backup " + id)
	b := p.backupByID(id)
	if b == nil {
		p.explainUnusableBackup(id)
		return p.end()
	}
	p.writeMarkup(`<h1><a href="backups">Backup</a> of {} `, p.formatTime(b.Taken()))
	p.writeBackupState(b)
	p.writeMarkup("</h1>")
	if p.explainUnusableBackup(id) {
		return p.end()
	}
	holders := lists.Filter(p.Repositories, func(r state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(o state.Backup) bool { return o.ID == id && !isDamaged(&o) })
	})
	p.writeMarkup(`<p class="soft">{} is in {} {}. It took {}, and added {}.</p><p>The swarm had {}.</p>`,
		id, words.Plural(len(holders), "repository", "repositories"),
		words.List(words.Quoted(lists.Map(holders, func(r state.Repository) string { return r.Name }))),
		words.Span(b.Duration()), words.Size(b.Added()), b.Raft.Objects.Held())
	if names := applicationsIn(b); len(names) > 0 {
		p.writeMarkup(`<p class="names"><span class="soft">To restore an application from it:</span>`)
		for _, name := range names {
			p.writeMarkup(` <a href="{}">{}</a>`, pageURL("application", "name", name, "backup", id), name)
		}
		p.writeMarkup("</p>")
	}
	if len(b.Data) > 0 {
		p.beginTable("Source", "Application?", "Node?", "Size#")
		for _, d := range b.Data {
			p.writeSourceRow(b, d)
		}
		p.endTable()
	}
	return p.end()
}

func (p *page) writeSourceRow(b *state.Backup, d state.BackupData) {
	name, size := state.UnescapeSourceNameWithoutNode(d.Name), words.Size(d.Bytes)
	if hasFiles(d) {
		p.writeMarkup(`<tr><td><a href="{}">{}</a>`, BackupPath{BackupID: b.ID, SourceID: d.ID()}.pageURL("files"), name)
	} else {
		p.writeMarkup("<tr><td>{}", name)
	}
	details := append([]string{d.Kind}, lists.Map(d.Databases, state.Database.Words)...)
	switch {
	case d.Missing:
		size = "missing"
	case b.IsDamaged(d.ID()):
		size = "damaged"
	case d.IsDoubtful():
		details = append(details, "suspect: "+d.Doubt())
	}
	users := words.Few(append([]string{cmp.Or(d.Application, "none")}, d.OtherApplications...), 5)
	p.writeMarkup(`<small>{}</small></td><td class="wide">{}</td><td class="wide">{}</td><td class="number">{}</td></tr>`+"\n",
		strings.Join(details, ", "), users, d.Node, size)
}

// explainUnusableBackup writes an error and returns true if the backup with an ID is unknown or damaged.
func (p *page) explainUnusableBackup(id string) bool {
	const alert = `<p class="note bad" role="alert">`
	switch b := p.backupByID(id); {
	case b == nil && len(p.unreadRepositories()) > 0:
		p.writeMarkup(alert+"Backup {} is in no repository that can be read.</p>", id)
		p.warnOfUnreadRepositories()
	case b == nil:
		p.writeMarkup(alert+"Backup {} does not exist.</p>", id)
	case b.Problem != nil:
		p.writeMarkup(alert+"Backup {} can't be restored. Its state is {}</p>", id, words.Sentence(view.BackupState(*b)))
	case b.StoredDamaged():
		p.writeMarkup(alert+"Backup {} is damaged: a drill could not read it.</p>", id)
	default:
		return false
	}
	return true
}

func (p *page) unreadRepositories() []string {
	unread := lists.Filter(p.Repositories, func(r state.Repository) bool { return r.Looked != state.Present })
	return lists.Map(unread, func(r state.Repository) string { return r.Name })
}

// warnOfUnreadRepositories warns of the repositories that can't be read. If some are named, it ignores the others.
func (p *page) warnOfUnreadRepositories(only ...string) {
	unread := lists.Filter(p.unreadRepositories(), func(name string) bool {
		return len(only) == 0 || slices.Contains(only, name)
	})
	if len(unread) > 0 {
		p.writeMarkup(`<p class="note warn">Repository {} can't be read, so its backups are not shown.</p>`,
			words.List(words.Quoted(unread)))
	}
}

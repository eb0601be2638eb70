package ui

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// writeBreadcrumbs writes the heading for a path in a backup, with a link to each parent directory.
func (p *page) writeBreadcrumbs(at BackupPath, d *state.BackupData) {
	owner := d.ID()
	if names := applicationsIn(p.backupByID(at.BackupID)); slices.Contains(names, d.Application) {
		owner = d.Application
	}
	p.writeMarkup(`<p class="soft"><a href="{}">{}</a>, <a href="{}">{}</a></p><h1 class="trail">`,
		pageURL("application", "name", owner, "backup", at.BackupID), owner,
		backupURL(at.BackupID), p.formatBackupTime(at.BackupID))
	above, name := BackupPath{BackupID: at.BackupID, SourceID: at.SourceID}, state.UnescapeSourceNameWithoutNode(d.Name)
	if d.File { // the source is a single file, and has its name
		at.Path = ""
	}
	for part := range strings.FieldsFuncSeq(at.Path, func(r rune) bool { return r == '/' }) {
		p.writeMarkup(`<a href="{}">{}</a> / `, above.pageURL("files"), name)
		above.Path, name = path.Join(above.Path, part), part
	}
	p.writeMarkup("{}</h1>", name)
	if statusOfBackup(p.backupByID(at.BackupID)) == dayFailed {
		p.writeMarkup(`<p class="note warn">This backup is suspect, or was not verified.</p>`)
	}
	p.warnOfSuspectCopy(d)
}

// writePathRestoreCommand writes the command that restores a path. For a path with a database's files, the command
// restores the whole source, since those files are only usable together.
func (p *page) writePathRestoreCommand(at BackupPath, d *state.BackupData) {
	isInServer := func(db state.Database) bool {
		dir, own := path.Join("/", db.Directory), "/"+at.Path
		return db.Kind != state.SQLite && (state.IsPathWithin(own, dir) || state.IsPathWithin(dir, own))
	}
	p.writeWhereToRun()
	if at.Path == "" || d.File || slices.ContainsFunc(d.Databases, isInServer) {
		p.writeSourceRestoreCommand("Restore all of "+d.ID(), p.backupByID(at.BackupID), at.SourceID)
		return
	}
	p.writeRestoreCommand("Restore this path as of "+p.formatBackupTime(at.BackupID),
		cmdline.ApplyRestore(at.BackupID, at.SourceID).WithFiles(at.Path))
}

// directoryListingPage returns one page of a directory's listing, with directories first. number counts from 1.
func (p *page) directoryListingPage(at BackupPath, d *state.BackupData, files []DirectoryEntry, number int) string {
	files = slices.Concat(
		lists.Filter(files, func(f DirectoryEntry) bool { return f.IsDirectory }),
		lists.Filter(files, func(f DirectoryEntry) bool { return !f.IsDirectory }))
	shown, position := paginate(files, number)
	p.begin(cmp.Or(at.Path, at.SourceID))
	p.writeBreadcrumbs(at, d)
	p.writePathRestoreCommand(at, d)
	p.writeMarkup(`<div class="actions"><span>{}</span><a class="button" href="{}">Download this folder</a></div>`,
		words.Count(len(files), "entry", "entries"), at.pageURL("folder"))
	p.beginTable("Name", "Changed?", "Size#")
	for _, f := range shown {
		inner := BackupPath{at.BackupID, at.SourceID, path.Join(at.Path, f.Name)}
		size := ""
		switch {
		case f.IsDirectory:
			p.writeMarkup(`<tr><td><a href="{}"><b>{}/</b></a>`, inner.pageURL("files"), f.Name)
		case f.SymlinkTarget != "":
			p.writeMarkup(`<tr><td>{} <span class="soft">link to {}</span>`, f.Name, f.SymlinkTarget)
		case f.IsLinkOrDevice:
			p.writeMarkup(`<tr><td>{} <span class="soft">device, pipe or socket</span>`, f.Name)
		default:
			size = words.Size(f.Size)
			p.writeMarkup(`<tr><td><a href="{}">{}</a>`, inner.pageURL("file"), f.Name)
		}
		p.writeMarkup(`</td><td class="wide">{}</td><td class="number">{}</td></tr>`+"\n", p.formatTime(f.Modified), size)
	}
	p.endTable()
	p.writePagination(at.pageURL("files"), position)
	return p.end()
}

// filePage returns the page of one file. Its versions have a page of their own, because finding them means searching
// all backups.
func (p *page) filePage(at BackupPath, d *state.BackupData, f DirectoryEntry, neighbours []DirectoryEntry) string {
	p.begin(f.Name)
	p.writeBreadcrumbs(at, d)
	isLog := func(o DirectoryEntry) bool {
		return o.Size > 0 && (o.Name == f.Name+"-wal" || o.Name == f.Name+"-journal")
	}
	if slices.ContainsFunc(neighbours, isLog) {
		p.writeMarkup(`<p class="note warn">This database is not complete without the log file next to it. `+
			`<a href="{}">Download the whole folder</a>.</p>`, BackupPath{
			at.BackupID, at.SourceID, path.Dir(at.Path),
		}.pageURL("folder"))
	}
	p.writeMarkup(`<div class="actions"><span>{}, changed {}</span><a class="button main" href="{}">Download</a>`+
		`<a class="button" href="{}">All versions</a></div>`,
		words.Size(f.Size), p.formatTime(f.Modified), at.pageURL("download"), at.pageURL("versions"))
	p.writePathRestoreCommand(at, d)
	return p.end()
}

// missingPathPage returns the page for a path that the backup does not contain.
func (p *page) missingPathPage(at BackupPath, d *state.BackupData) string {
	p.begin(at.Path)
	p.writeBreadcrumbs(at, d)
	p.writeMarkup(`<p class="note">This backup does not contain this path. <a href="{}">Search the other backups</a>.</p>`,
		at.pageURL("versions"))
	return p.end()
}

// writeSearchResults writes the results of a search, with the newest version of each file first.
func (p *page) writeSearchResults(found SearchResult, err error) {
	if err != nil {
		p.writeError(err)
	}
	if len(found.UnsearchableSources) > 0 {
		p.writeMarkup(`<p class="note">Not searched, since they are stored as streams: {}. You can browse them.</p>`,
			words.Few(found.UnsearchableSources, 5))
	}
	list := found.Versions
	if len(list) == 0 {
		p.writeMarkup(`<p class="note">No file name matches in the backups that were searched.</p>`)
		return
	}
	slices.SortStableFunc(list, func(a, b FileVersion) int {
		return cmp.Or(cmp.Compare(a.SourceID, b.SourceID), cmp.Compare(a.Path, b.Path), cmp.Compare(b.BackupID, a.BackupID))
	})
	if len(list) > entriesPerPage {
		p.writeMarkup(`<p class="note">These are the first {} of {} versions.</p>`, strconv.Itoa(entriesPerPage),
			strconv.Itoa(len(list)))
	}
	p.beginTable("File", "Changed?", "Last backup with it", "Size#")
	for i, v := range list[:min(len(list), entriesPerPage)] {
		to, size, changed := "file", words.Size(v.Size), p.formatTime(v.Modified)
		if v.IsDirectory {
			to, size, changed = "files", "folder", ""
		}
		p.writeMarkup(`<tr><td><a href="{}">{}</a>`, v.pageURL(to), v.Path)
		isVersionAt := func(j int) bool {
			return j >= 0 && j < len(list) && list[j].SourceID == v.SourceID && list[j].Path == v.Path
		}
		if !isVersionAt(i-1) && isVersionAt(i+1) {
			p.writeMarkup(` <span class="badge">newest</span>`)
		}
		p.writeMarkup(`<small>{}</small></td><td class="wide">{}</td>`+
			`<td>{} · {}<small>in {} since {}</small></td><td class="number">{}</td></tr>`+"\n", v.SourceID,
			changed, p.formatBackupTime(v.BackupID), shortID(v.BackupID), words.Count(v.BackupCount, "backup", "backups"),
			p.formatBackupTime(v.FirstBackupID), size)
	}
	p.endTable()
}

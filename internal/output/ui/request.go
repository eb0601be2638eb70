package ui

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"path"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// authorizedRequest is an HTTP request that has presented the server's token.
type authorizedRequest struct {
	*http.Request
	store Store
	w     http.ResponseWriter
	page  *page
}

func (r *authorizedRequest) queryValue(name string) string { return r.URL.Query().Get(name) }

// pageNumber returns the requested page of a list, or 0 if the request names none.
func (r *authorizedRequest) pageNumber() int {
	number, _ := strconv.Atoi(r.queryValue("page"))
	return number
}

func (r *authorizedRequest) serve(name string) {
	r.page = &page{Overview: r.store.Overview(r.Context(), name == "" || name == "application")}
	switch name {
	case "":
		r.respondHTML(http.StatusOK, r.page.overviewPage())
	case "sheet":
		r.respondHTML(http.StatusOK, r.page.recoverySheetPage())
	case "application":
		r.respondHTML(http.StatusOK, r.page.applicationPage(r.queryValue("name"), r.queryValue("backup")))
	case "backups":
		r.respondHTML(http.StatusOK, r.page.backupListPage(r.queryValue("day"), r.pageNumber()))
	case "backup":
		r.respondHTML(http.StatusOK, r.page.backupPage(r.queryValue("id")))
	case "search":
		r.serveSearch()
	case "tables":
		r.serveDatabaseTables()
	case "transactions":
		r.serveTransactions()
	case "dump":
		r.serveDump()
	case "files", "file", "versions", "download", "folder":
		r.serveBackupPath(name)
	default:
		r.respondError(http.StatusNotFound, fmt.Errorf("there is no page %q", name))
	}
}

func (r *authorizedRequest) respondHTML(code int, document string) {
	r.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	r.w.WriteHeader(code)
	_, _ = io.WriteString(r.w, document) // a write fails only if the browser has disconnected
}

func (r *authorizedRequest) respondError(code int, err error) {
	r.page.begin("Error")
	r.page.writeError(err)
	r.respondHTML(code, r.page.end())
}

func (r *authorizedRequest) serveBackupPath(name string) {
	at := BackupPath{r.queryValue("backup"), r.queryValue("source"),
		strings.TrimPrefix(path.Clean("/"+r.queryValue("path")), "/")}
	var d *state.BackupData
	if b := r.page.backupByID(at.BackupID); b != nil {
		d = b.Source(at.SourceID)
	}
	if d == nil || !hasFiles(*d) {
		r.respondError(http.StatusNotFound, fmt.Errorf("backup %q does not exist, or has no files of %q", at.BackupID,
			at.SourceID))
		return
	}
	base := path.Base(cmp.Or(at.Path, state.UnescapeSourceNameWithoutNode(d.Name)))
	switch name {
	case "download":
		r.serveDownload(base, func(to io.Writer) error { return r.store.WriteFile(r.Context(), at, to) })
	case "folder":
		r.serveDownload(base+".tar", func(to io.Writer) error { return r.store.WriteFolder(r.Context(), at, to) })
	case "versions":
		r.page.begin(base)
		r.page.writeMarkup("<h1>Versions of {}</h1>", base)
		r.page.writeSearchResults(r.store.Find(r.Context(),
			FileSearchQuery{SourceIDs: []string{at.SourceID}, ExactPath: at.Path}))
		r.respondHTML(http.StatusOK, r.page.end())
	case "file":
		r.serveFile(at, d)
	default:
		r.serveDirectory(at, d)
	}
}

func (r *authorizedRequest) serveDirectory(at BackupPath, d *state.BackupData) {
	files, err := r.store.List(r.Context(), at)
	switch {
	case errors.Is(err, ErrNoFolder):
		r.respondHTML(http.StatusNotFound, r.page.missingPathPage(at, d))
	case err != nil:
		r.respondError(http.StatusBadGateway, err)
	case d.File && len(files) == 1:
		at.Path = files[0].Name
		r.respondHTML(http.StatusOK, r.page.filePage(at, d, files[0], nil))
	default:
		r.respondHTML(http.StatusOK, r.page.directoryListingPage(at, d, files, r.pageNumber()))
	}
}

func (r *authorizedRequest) serveFile(at BackupPath, d *state.BackupData) {
	dir, name := path.Split(at.Path)
	files, err := r.store.List(r.Context(), BackupPath{at.BackupID, at.SourceID, strings.TrimSuffix(dir, "/")})
	switch f := lists.FindPointer(files, func(f *DirectoryEntry) bool { return f.Name == name }); {
	case err != nil && !errors.Is(err, ErrNoFolder):
		r.respondError(http.StatusBadGateway, err)
	case f == nil:
		r.respondHTML(http.StatusNotFound, r.page.missingPathPage(at, d))
	default:
		r.respondHTML(http.StatusOK, r.page.filePage(at, d, *f, files))
	}
}

func (r *authorizedRequest) serveSearch() {
	p, name := r.page, r.queryValue("name")
	q, a := FileSearchQuery{NameSubstring: r.queryValue("text")}, p.applicationVerdict(name)
	for _, b := range p.distinctBackupsNewestFirst() {
		for _, d := range sourcesOfApplication(a, b) {
			q.SourceIDs = lists.AppendIfAbsent(q.SourceIDs, d.ID())
		}
	}
	p.begin("Search")
	p.writeMarkup(`<h1>Search in all backups of <a href="{}">{}</a></h1><div class="forms">`,
		pageURL("application", "name", name), name)
	p.writeSearchForm(name, q.NameSubstring)
	p.writeMarkup("</div>")
	p.warnOfUnassignedSources()
	p.writeSearchResults(r.store.Find(r.Context(), q))
	r.respondHTML(http.StatusOK, p.end())
}

// serveDump sends a dump of a backed-up database. It accepts only POST, since a browser may prefetch a link, and a dump
// starts a database server.
func (r *authorizedRequest) serveDump() {
	if r.Method != http.MethodPost {
		r.respondError(http.StatusMethodNotAllowed, fmt.Errorf("a %s request can't start a dump. Use the download button",
			r.Method))
		return
	}
	backup, database := r.queryValue("backup"), r.queryValue("database")
	name := database[strings.LastIndex(database, ":")+1:] + "-" + backup + ".dump"
	r.serveDownload(name, func(to io.Writer) error { return r.store.WriteDump(r.Context(), backup, database, to) })
}

// downloadWriter is a writer for a download. It sets the HTTP headers with the first write, so that an earlier failure
// can still be shown as an error page.
type downloadWriter struct {
	w        http.ResponseWriter
	name     string
	hasBegun bool
}

func (a *downloadWriter) Write(p []byte) (int, error) {
	if !a.hasBegun {
		a.hasBegun = true
		a.w.Header().Set("Content-Type", "application/octet-stream")
		disposition := mime.FormatMediaType("attachment", map[string]string{"filename": replaceControlCharacters(a.name)})
		a.w.Header().Set("Content-Disposition", cmp.Or(disposition, "attachment"))
	}
	return a.w.Write(p)
}

// downloadBufferBytes is how much of a download is buffered before it starts, because a dump writes its first lines
// before it can fail.
const downloadBufferBytes = 64 << 10

func (r *authorizedRequest) serveDownload(name string, write func(io.Writer) error) {
	to := &downloadWriter{w: r.w, name: name}
	held := bufio.NewWriterSize(to, downloadBufferBytes)
	switch err := write(held); {
	case err == nil:
		_, _ = to.Write(nil) // an empty file needs the headers too
		_ = held.Flush()     // a write fails only if the browser has disconnected
	case to.hasBegun:
		panic(http.ErrAbortHandler) // the browser must not take a partial download for a complete one
	default:
		r.respondError(http.StatusBadGateway, err)
	}
}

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

// request is an HTTP request that has presented the server's token.
type request struct {
	*http.Request
	store Store
	w     http.ResponseWriter
	page  *page
}

func (r *request) value(name string) string { return r.URL.Query().Get(name) }

func (r *request) serve(name string) {
	r.page = &page{Overview: r.store.Overview(r.Context(), name == "")}
	switch name {
	case "":
		r.show(http.StatusOK, r.page.overview())
	case "sheet":
		r.show(http.StatusOK, r.page.sheet())
	case "application":
		r.show(http.StatusOK, r.page.applicationPage(r.value("name"), r.value("backup")))
	case "search":
		r.search()
	case "tables":
		r.tables()
	case "dump":
		r.dump()
	case "files", "file", "versions", "download", "folder":
		r.servePlace(name)
	default:
		r.fail(http.StatusNotFound, fmt.Errorf("there is no page %q", name))
	}
}

func (r *request) show(code int, document string) {
	r.w.Header().Set("Content-Type", "text/html; charset=utf-8")
	r.w.WriteHeader(code)
	_, _ = io.WriteString(r.w, document) // a write fails only if the browser has disconnected
}

func (r *request) fail(code int, err error) {
	r.page.begin("Error", false)
	r.page.failure(err)
	r.show(code, r.page.end())
}

func (r *request) servePlace(name string) {
	at := Place{r.value("backup"), r.value("source"), strings.TrimPrefix(path.Clean("/"+r.value("path")), "/")}
	b := cmp.Or(r.page.backup(at.Backup), &state.Backup{})
	d := b.Source(at.Source)
	if d == nil || !hasFiles(*d) {
		r.fail(http.StatusNotFound, fmt.Errorf("no backup %q has files of %q", at.Backup, at.Source))
		return
	}
	base := path.Base(cmp.Or(at.Path, state.SourceSubject(d.Name)))
	switch name {
	case "download":
		r.download(base, func(to io.Writer) error { return r.store.WriteFile(r.Context(), at, to) })
	case "folder":
		r.download(base+".tar", func(to io.Writer) error { return r.store.WriteFolder(r.Context(), at, to) })
	case "versions":
		r.page.begin(base, false)
		r.page.put("<h1>Versions of {}</h1>", base)
		r.page.versions(r.store.Find(r.Context(), Query{Sources: []string{at.Source}, Path: at.Path}))
		r.show(http.StatusOK, r.page.end())
	case "file":
		r.file(at, d)
	default:
		r.files(at, d)
	}
}

func (r *request) files(at Place, d *state.BackupData) {
	files, err := r.store.List(r.Context(), at)
	switch {
	case errors.Is(err, ErrNoFolder):
		r.show(http.StatusNotFound, r.page.absentPage(at, d))
	case err != nil:
		r.fail(http.StatusBadGateway, err)
	case d.File && len(files) == 1:
		at.Path = files[0].Name
		r.show(http.StatusOK, r.page.filePage(at, d, files[0], nil))
	default:
		number, _ := strconv.Atoi(r.value("page"))
		r.show(http.StatusOK, r.page.filesPage(at, d, files, number))
	}
}

func (r *request) file(at Place, d *state.BackupData) {
	dir, name := path.Split(at.Path)
	files, err := r.store.List(r.Context(), Place{at.Backup, at.Source, strings.TrimSuffix(dir, "/")})
	switch f := lists.Pointer(files, func(f *File) bool { return f.Name == name }); {
	case err != nil && !errors.Is(err, ErrNoFolder):
		r.fail(http.StatusBadGateway, err)
	case f == nil:
		r.show(http.StatusNotFound, r.page.absentPage(at, d))
	default:
		r.show(http.StatusOK, r.page.filePage(at, d, *f, files))
	}
}

func (r *request) search() {
	p, name := r.page, r.value("name")
	q, a := Query{Text: r.value("text")}, p.application(name)
	for _, b := range p.backups() {
		for _, d := range dataOf(a, b) {
			q.Sources = lists.AppendNew(q.Sources, d.ID())
		}
	}
	p.begin("Search", false)
	p.put(`<h1>Search in all backups of <a href="{}">{}</a></h1><div class="forms">`, link("application", "name", name), name)
	p.searchForm(name, q.Text)
	p.put("</div>")
	p.warnOfUnassigned()
	p.versions(r.store.Find(r.Context(), q))
	r.show(http.StatusOK, p.end())
}

// dump sends a dump of a backed-up database. It accepts only POST, since a browser may prefetch a link, and a dump
// starts a database server.
func (r *request) dump() {
	if r.Method != http.MethodPost {
		r.fail(http.StatusMethodNotAllowed, fmt.Errorf("a dump is not made for %s. Use its button", r.Method))
		return
	}
	backup, database := r.value("backup"), r.value("database")
	name := database[strings.LastIndex(database, ":")+1:] + "-" + backup + ".dump"
	r.download(name, func(to io.Writer) error { return r.store.WriteDump(r.Context(), backup, database, to) })
}

// attachment is a writer for a download. It sets the HTTP headers with the first write, so that an earlier failure can
// still be shown as an error page.
type attachment struct {
	w        http.ResponseWriter
	name     string
	hasBegun bool
}

func (a *attachment) Write(p []byte) (int, error) {
	if !a.hasBegun {
		a.hasBegun = true
		a.w.Header().Set("Content-Type", "application/octet-stream")
		disposition := mime.FormatMediaType("attachment", map[string]string{"filename": visible(a.name)})
		a.w.Header().Set("Content-Disposition", cmp.Or(disposition, "attachment"))
	}
	return a.w.Write(p)
}

// heldBytes is how much of a download is buffered before it starts, because a dump writes its first lines before it can
// fail.
const heldBytes = 64 << 10

func (r *request) download(name string, write func(io.Writer) error) {
	to := &attachment{w: r.w, name: name}
	held := bufio.NewWriterSize(to, heldBytes)
	switch err := write(held); {
	case err == nil:
		_, _ = to.Write(nil) // an empty file needs the headers too
		_ = held.Flush()     // a write fails only if the browser has disconnected
	case to.hasBegun:
		panic(http.ErrAbortHandler) // the browser must not take a partial download for a complete one
	default:
		r.fail(http.StatusBadGateway, err)
	}
}

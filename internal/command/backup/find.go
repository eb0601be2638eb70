package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// FindOptions are the options of FindFiles and ShowRows.
type FindOptions struct {
	Text   string // a part of a name, or a pattern with *
	Source string // the one volume or directory to search, "" for all
	All    bool   // show every version, however many there are
}

// searchedBackup is a backup with the repository from which it is read.
type searchedBackup struct {
	state.Backup
	repo   *repository.Repository
	search *repository.Search
}

// FindFiles lists each version of the files and directories with a name, in all backups.
func (s *Commands) FindFiles(ctx context.Context, opts FindOptions) error {
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	dir, name := path.Split(strings.Trim(strings.ToLower(opts.Text), "/"))
	if name == "" {
		return diag.Diagnostic{Severity: diag.Error, Summary: "There is nothing to search for",
			Remedy: "give part of a file name: requeen backup find invoice"}
	}
	open, err := s.OpenToRead(ctx, s.Repository)
	if err != nil {
		return err
	}
	backups, err := searched(ctx, open, nameMatcher(name))
	if err != nil {
		return err
	}
	if err := checkSource(backups, opts.Source); err != nil {
		return err
	}
	f := &fileSearch{opts: opts, dir: dir, versions: map[view.Version]*view.FoundFile{}}
	lastSaid := s.Now()
	for i := range backups {
		if s.Now().Sub(lastSaid) >= findProgress {
			lastSaid = s.Now()
			_, _ = fmt.Fprintf(s.Err, "Searched %d of %d backups …\n", i, len(backups))
		}
		if f.searchIn(ctx, &backups[i]); ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if len(f.skipped) > 0 {
		_, _ = fmt.Fprintf(s.Err, "These sources were not searched, because they are stored as streams: %s. "+
			"To search one, add: -in %s\n", words.Few(f.skipped, 5), words.Argument(f.skipped[0]))
	}
	screen := s.Screen(s.Out)
	screen.CheckAdvice = s.restoreChecker(ctx, nil)
	screen.FoundFiles(f.sorted(), opts.All, view.Typed(s.Chdir, "apply"+workspace.AsOfFlag(s.AsOf)))
	return f.result(len(backups))
}

// findProgress is how often a long search says how far it is.
const findProgress = 5 * time.Second

// nameMatcher accepts the names that contain a text in any letter case. A text with * has to fit the whole name.
func nameMatcher(text string) func(name string) bool {
	if !strings.Contains(text, "*") {
		return func(name string) bool { return strings.Contains(strings.ToLower(name), text) }
	}
	pattern := onlyStar.Replace(text)
	return func(name string) bool {
		fits, _ := path.Match(pattern, strings.ToLower(name))
		return fits
	}
}

// searched returns each backup once, the oldest first, from the first repository that has it whole.
func searched(ctx context.Context, o catalog.Catalog, accepts func(string) bool) ([]searchedBackup, error) {
	byID := map[string]searchedBackup{}
	for _, repo := range o.All() {
		list, err := repo.List(ctx)
		if err != nil {
			return nil, err
		}
		search := repo.NewSearch(accepts)
		for _, b := range list {
			if earlier, isKnown := byID[b.ID]; !isKnown || !catalog.IsWhole(earlier.Backup) && catalog.IsWhole(b) {
				byID[b.ID] = searchedBackup{b, repo, search}
			}
		}
	}
	return lists.Map(slices.Sorted(maps.Keys(byID)), func(id string) searchedBackup { return byID[id] }), nil
}

// checkSource refuses a value of -in that no backup lists, unless one of them can't be read.
func checkSource(backups []searchedBackup, name string) error {
	var ids []string
	for _, b := range backups {
		if b.Problem != nil || len(catalog.SourcesNamed(&b.Backup, name)) > 0 {
			return nil
		}
		ids = append(ids, lists.Map(b.Data, state.BackupData.ID)...)
	}
	if name == "" {
		return nil
	}
	return noSource(name, lists.Set(ids))
}

func noSource(name string, ids []string) error {
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("No backup holds %q", name),
		Remedy: words.DidYouMean(name, ids, "to see the sources: requeen backup show latest -all")}
}

// fileSearch is a search that is under way.
type fileSearch struct {
	opts     FindOptions
	dir      string // in lower case: the end of the directory in which a match has to lie
	versions map[view.Version]*view.FoundFile
	searched int      // sources, in all backups
	skipped  []string // sources
	unread   []string // backups
	failure  error    // the first
}

func (f *fileSearch) searchIn(ctx context.Context, b *searchedBackup) {
	if b.Problem != nil {
		f.fail(b.ID, diag.Diagnostic{Summary: b.Problem.Text})
		return
	}
	sources := lists.Map(b.Data, func(d state.BackupData) *state.BackupData { return &d })
	if f.opts.Source != "" {
		sources = catalog.SourcesNamed(&b.Backup, f.opts.Source)
	}
	for _, d := range sources {
		if d.Missing || d.Kind != state.DataVolume && d.Kind != state.DataDirectory {
			continue
		}
		if b.SnapshotOf(*d).Stream && f.opts.Source == "" { // as a database's own copy: its names are among its content
			f.skipped = lists.AppendNew(f.skipped, d.ID())
			continue
		}
		matches, err := b.search.In(ctx, &b.Backup, *d)
		if f.searched++; err != nil {
			f.fail(b.ID, err)
		}
		for _, m := range matches {
			f.add(b.ID, d, m)
		}
	}
}

func (f *fileSearch) fail(backup string, err error) {
	if f.unread = lists.AppendNew(f.unread, backup); f.failure == nil {
		f.failure = err
	}
}

func (f *fileSearch) add(backup string, d *state.BackupData, m repository.Match) {
	if dir, _ := path.Split(strings.ToLower(m.Path)); !strings.HasSuffix(dir, f.dir) {
		return
	}
	v := view.Version{Source: d.ID(), IsSource: d.File, Path: m.Path, IsDirectory: m.IsDirectory}
	if !m.IsDirectory {
		v.Size, v.Modified = m.Size, m.Modified.Unix()
	}
	if f.versions[v] == nil {
		f.versions[v] = &view.FoundFile{Version: v, First: backup}
	}
	f.versions[v].Last = backup
	f.versions[v].Backups++
}

// sorted returns the versions of each file together, the oldest first.
func (f *fileSearch) sorted() []view.FoundFile {
	list := lists.Map(slices.Collect(maps.Values(f.versions)), func(found *view.FoundFile) view.FoundFile { return *found })
	slices.SortFunc(list, func(a, b view.FoundFile) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Path, b.Path), cmp.Compare(a.Last, b.Last))
	})
	return list
}

// result is an error where a backup could not be searched, or nothing was found.
func (f *fileSearch) result(backups int) error {
	d := diag.Diagnostic{Severity: diag.Error}
	switch {
	case f.failure != nil:
		d.Summary, d.Remedy = words.Count(len(f.unread), "backup", "backups")+" could not be searched", "to see what is wrong: requeen backup verify "+f.unread[0]
		d.Detail = fmt.Sprintf("The file may also be in %s.", words.Some(f.unread))
		if ds := terminal.Explain(f.failure); len(ds) > 0 {
			d.Code, d.Detail, d.Remedy = ds[0].Code, strings.TrimSpace(d.Detail+" "+words.Sentence(ds[0].Summary)+" "+ds[0].Detail), cmp.Or(ds[0].Remedy, d.Remedy)
		}
	case f.searched == 0 && f.opts.Source != "":
		return noSource(f.opts.Source, nil)
	case len(f.versions) == 0:
		d.Summary, d.Detail = fmt.Sprintf("No file name matches %q", f.opts.Text),
			words.Count(backups, "backup was", "backups were")+" searched."
		d.Remedy = "try a shorter part of the name"
	default:
		return nil
	}
	return d
}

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
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// FindOptions are the options of FindFiles and ShowRowCountHistory.
type FindOptions struct {
	NamePattern     string // a part of a name, or a pattern with *
	Source          string // limits the search to one volume or directory; "" searches all
	ShowAllVersions bool   // shows every version, however many there are
}

// searchedBackup is a backup with the repository from which it is read.
type searchedBackup struct {
	state.Backup
	repo   *repository.Repository
	search *repository.Search
}

// FindFiles searches all backups for files and directories by name, and prints each version that it finds.
func (s *Commands) FindFiles(ctx context.Context, opts FindOptions) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	dir, name := splitSearchText(opts.NamePattern)
	if name == "" {
		return diag.Diagnostic{Severity: diag.Error, Summary: "There is nothing to search for",
			Remedy: "give part of a file name: requeen backup find invoice"}
	}
	open, err := s.OpenRepositoriesWithSalvage(ctx, s.OnlyRepositoryName)
	if err != nil {
		return err
	}
	backups, err := listSearchableBackups(ctx, open, nameMatcher(name))
	if err != nil {
		return err
	}
	if err := checkSourceExists(backups, opts.Source); err != nil {
		return err
	}
	f := &fileSearch{opts: opts, requiredDirSuffix: dir, versions: map[view.Version]*view.FoundFile{}}
	lastProgress := s.Now()
	for i := range backups {
		if s.Now().Sub(lastProgress) >= searchProgressInterval {
			lastProgress = s.Now()
			_, _ = fmt.Fprintf(s.Err, "Searched %d of %d backups …\n", i, len(backups))
		}
		f.searchBackup(ctx, &backups[i])
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if len(f.skippedStreamSourceIDs) > 0 {
		_, _ = fmt.Fprintf(s.Err, "These sources were not searched, because they are stored as streams: %s. "+
			"To search one, add: -in %s\n", words.Few(f.skippedStreamSourceIDs, 5), words.Argument(f.skippedStreamSourceIDs[0]))
	}
	screen := s.Screen(s.Out)
	screen.Advisor = s.restoreAdvisor(ctx, nil)
	screen.WriteFoundFiles(f.sortedVersions(), opts.ShowAllVersions)
	return f.errorIfIncompleteOrEmpty(len(backups))
}

// splitSearchText returns the directory and the name in a search text, in lower case and without surrounding spaces.
func splitSearchText(text string) (dir, name string) {
	return path.Split(strings.Trim(strings.ToLower(strings.TrimSpace(text)), "/"))
}

// searchedDirectory returns the directory of a path in a source, in lower case. It begins with the source's ID, so that
// a search text may name the volume or the bind mount too.
func searchedDirectory(d *state.BackupData, file string) string {
	full := d.Kind + "." + state.UnescapeSourceNameWithoutNode(d.Name)
	if !d.File {
		full += "/" + file
	}
	dir, _ := path.Split(strings.ToLower(full))
	return dir
}

// searchProgressInterval is how often a long search prints its progress.
const searchProgressInterval = 5 * time.Second

// nameMatcher returns a function that reports whether a file name contains text, ignoring case. text must be in lower
// case. If text contains *, it is a pattern that must match the whole name.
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

// listSearchableBackups returns every backup once, oldest first. Each comes from the first repository that has an
// intact copy, if any does. accepts selects the file names that a search will match.
func listSearchableBackups(ctx context.Context, o catalog.Catalog, accepts func(string) bool) ([]searchedBackup, error) {
	byID := map[string]searchedBackup{}
	for _, repo := range o.RepositoriesInConfigOrder() {
		list, err := repo.List(ctx)
		if err != nil {
			return nil, err
		}
		search := repo.NewSearch(accepts)
		for _, b := range list {
			earlier, isKnown := byID[b.ID]
			isBetterCopy := !catalog.IsWhole(earlier.Backup) && catalog.IsWhole(b)
			if !isKnown || isBetterCopy {
				byID[b.ID] = searchedBackup{b, repo, search}
			}
		}
	}
	return lists.Map(slices.Sorted(maps.Keys(byID)), func(id string) searchedBackup { return byID[id] }), nil
}

// checkSourceExists returns an error if no backup contains the source that -in names. It returns nil if a backup can't
// be read, since that backup may contain the source.
func checkSourceExists(backups []searchedBackup, name string) error {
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
	return unknownSourceError(name, lists.SortedUnique(ids))
}

func unknownSourceError(name string, ids []string) error {
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("No backup holds %q", name),
		Remedy: words.DidYouMean(name, ids, "to see the sources: requeen backup show latest -all")}
}

// fileSearch collects the results of a search for files across backups.
type fileSearch struct {
	opts                   FindOptions
	requiredDirSuffix      string // the lower-case suffix that a match's directory must have
	versions               map[view.Version]*view.FoundFile
	searchedSourceCount    int      // the number of sources searched, summed over all backups
	skippedStreamSourceIDs []string // the IDs of the sources that were skipped because they are streams
	unsearchableBackupIDs  []string // the IDs of the backups that could not be searched
	firstErr               error    // the first error of the search
}

func (f *fileSearch) searchBackup(ctx context.Context, b *searchedBackup) {
	if b.Problem != nil {
		f.recordFailure(b.ID, diag.Diagnostic{Summary: b.Problem.Text})
		return
	}
	sources := lists.Map(b.Data, func(d state.BackupData) *state.BackupData { return &d })
	if f.opts.Source != "" {
		sources = catalog.SourcesNamed(&b.Backup, f.opts.Source)
	}
	for _, d := range sources {
		hasFiles := d.Kind == state.DataVolume || d.Kind == state.DataDirectory
		if d.Missing || !hasFiles {
			continue
		}
		// A stream, such as a database's own copy, has no index: finding its file names means reading all of it.
		if b.SnapshotOf(*d).Stream && f.opts.Source == "" {
			f.skippedStreamSourceIDs = lists.AppendIfAbsent(f.skippedStreamSourceIDs, d.ID())
			continue
		}
		matches, err := b.search.FindInSource(ctx, &b.Backup, *d)
		f.searchedSourceCount++
		if err != nil {
			f.recordFailure(b.ID, err)
		}
		for _, m := range matches {
			f.addMatch(b.ID, d, m)
		}
	}
}

func (f *fileSearch) recordFailure(backup string, err error) {
	f.unsearchableBackupIDs = lists.AppendIfAbsent(f.unsearchableBackupIDs, backup)
	if f.firstErr == nil {
		f.firstErr = err
	}
}

func (f *fileSearch) addMatch(backup string, d *state.BackupData, m repository.Match) {
	if !strings.HasSuffix(searchedDirectory(d, m.Path), f.requiredDirSuffix) {
		return
	}
	v := view.Version{Source: d.ID(), IsWholeSource: d.File, Path: m.Path, IsDirectory: m.IsDirectory}
	if !m.IsDirectory {
		v.Size, v.Modified = m.Size, m.Modified.Unix()
	}
	if f.versions[v] == nil {
		f.versions[v] = &view.FoundFile{Version: v, FirstBackup: backup}
	}
	f.versions[v].LastBackup = backup
	f.versions[v].IsPartOfDatabase = plan.IsPartOfDatabase(*d, m.Path)
	f.versions[v].BackupCount++
}

// sortedVersions returns the versions that were found, grouped by file, with the oldest version first.
func (f *fileSearch) sortedVersions() []view.FoundFile {
	found := slices.Collect(maps.Values(f.versions))
	list := lists.Map(found, func(file *view.FoundFile) view.FoundFile { return *file })
	slices.SortFunc(list, func(a, b view.FoundFile) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Path, b.Path), cmp.Compare(a.LastBackup, b.LastBackup))
	})
	return list
}

// errorIfIncompleteOrEmpty returns an error if a backup could not be searched or nothing was found, and otherwise nil. backups is
// the number of backups in the search.
func (f *fileSearch) errorIfIncompleteOrEmpty(backups int) error {
	d := diag.Diagnostic{Severity: diag.Error}
	switch {
	case f.firstErr != nil:
		d.Summary = words.Count(len(f.unsearchableBackupIDs), "backup", "backups") + " could not be searched"
		d.Remedy = "to see what is wrong: requeen backup verify " + f.unsearchableBackupIDs[0]
		d.Detail = fmt.Sprintf("The file may also be in %s.", words.Some(f.unsearchableBackupIDs))
		if ds := terminal.ErrorDiagnostics(f.firstErr); len(ds) > 0 {
			d.Code = ds[0].Code
			d.Detail = strings.TrimSpace(d.Detail + " " + words.Sentence(ds[0].Summary) + " " + ds[0].Detail)
			d.Remedy = cmp.Or(ds[0].Remedy, d.Remedy)
		}
	case f.searchedSourceCount == 0 && f.opts.Source != "":
		return unknownSourceError(f.opts.Source, nil)
	case len(f.versions) == 0:
		d.Summary = fmt.Sprintf("No file name matches %q", f.opts.NamePattern)
		d.Detail = words.Count(backups, "backup was", "backups were") + " searched."
		d.Remedy = "try a shorter part of the name"
	default:
		return nil
	}
	return d
}

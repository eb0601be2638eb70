package backup

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
)

// DiffFiles prints how the files of one volume or directory differ between the two backups in args. It compares sizes
// and modification times.
func (s *Commands) DiffFiles(ctx context.Context, args []string, source string) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if slices.Contains(args, live) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Files can't be compared with the running swarm",
			Detail: "-in compares two backups.",
			Remedy: "make a backup now, " +
				"then type latest in place of live: requeen backup run NAME -only=application.NAME"}
	}
	open, err := s.OpenRepositoriesWithSalvage(ctx, s.OnlyRepositoryName)
	if err != nil {
		return err
	}
	var ids [2]string
	var files [2][]state.Spec
	for i, id := range args {
		if ids[i], files[i], err = comparableFileSpecsOfSource(ctx, open, id, source); err != nil {
			return err
		}
	}
	list := specdiff.Compare(files[0], files[1])
	slices.SortStableFunc(list, func(a, b specdiff.Object) int { return cmp.Compare(a.Name, b.Name) })
	if s.JSON {
		return terminal.WriteJSONLines(s.Out, view.BackupDiff{First: ids[0], Second: ids[1], Objects: list})
	}
	s.ScreenOf(s.Out).SpecDiff(ids[0], ids[1], list)
	return nil
}

// comparableFileSpecsOfSource returns the full ID of a backup, and a comparable description of each file and folder in one of its
// sources.
func comparableFileSpecsOfSource(ctx context.Context, o catalog.Catalog, id, source string) (string, []state.Spec, error) {
	repo, b, err := o.FindBackupWithSource(ctx, id, source)
	if err != nil {
		return "", nil, err
	}
	d, err := catalog.SingleSourceNamed(&b, source)
	if err != nil {
		return "", nil, err
	}
	matches, err := repo.NewSearch(func(string) bool { return true }).FindInSource(ctx, &b, *d)
	list := make([]state.Spec, len(matches))
	for i, m := range matches {
		list[i] = comparableFileSpec(m)
	}
	return b.ID, list, err
}

// comparableFileSpec describes a file or folder for a comparison. It uses whole seconds, because every kind of backup stores
// those. It omits a folder's time, which only reflects changes to the folder's entries.
func comparableFileSpec(m repository.Match) state.Spec {
	if m.IsDirectory {
		return state.Spec{Kind: "folder", Name: m.Path}
	}
	return state.Spec{Kind: "file", Name: m.Path, Fields: map[string]state.SpecField{
		"bytes":    {Value: strconv.FormatInt(m.Size, 10)},
		"modified": {Value: m.Modified.UTC().Format(time.DateTime) + " UTC"},
	}}
}

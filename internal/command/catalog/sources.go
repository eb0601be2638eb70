package catalog

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// FindBackupWithSource finds an intact copy of a backup from which to read the named source. The ID "latest" means the
// newest backup that holds that source.
func (o Catalog) FindBackupWithSource(
	ctx context.Context, id, source string,
) (*repository.Repository, state.Backup, error) {
	var sourceErr error // why the newest backup with any data does not match the source
	hasSeenData := false
	repo, b, err := o.FindSource(ctx, id, source, func(b *state.Backup) string {
		// The name is ambiguous. Don't fall back to an older backup that has only one of the matches.
		if found := SourcesNamed(b, source); len(found) > 1 {
			return found[0].ID()
		}
		d, err := SingleSourceNamed(b, source)
		hasData := len(b.Data) > 0
		if sourceErr == nil || !hasSeenData && hasData {
			sourceErr, hasSeenData = err, hasData
		}
		if err != nil {
			return ""
		}
		return d.ID()
	})
	var diagnostic diag.Diagnostic
	if errors.As(err, &diagnostic) && diagnostic.Code == "" && sourceErr != nil { // no backup holds the source
		return nil, b, sourceErr
	}
	return repo, b, err
}

// SourcesNamed returns the sources in a backup that match a name. An exact ID or name takes precedence. Otherwise the
// kind and the @NODE suffix are optional, and a path may have the trailing slash that a shell's completion adds.
func SourcesNamed(b *state.Backup, name string) []*state.BackupData {
	var exact, loose []*state.BackupData
	for i := range b.Data {
		d := &b.Data[i]
		if d.ID() == name {
			return []*state.BackupData{d}
		}
		if d.Name == name {
			exact = append(exact, d)
		} else if looselyMatchesSource(name, d) {
			loose = append(loose, d)
		}
	}
	if len(exact) > 0 {
		return exact
	}
	return loose
}

// looselyMatchesSource reports whether name matches a source when the kind prefix and the @NODE suffix are ignored.
func looselyMatchesSource(name string, d *state.BackupData) bool {
	name = strings.TrimSuffix(strings.TrimPrefix(name, d.Kind+"."), "@"+d.Node)
	if path.IsAbs(name) {
		name = path.Clean(name)
	}
	written, _, _ := strings.Cut(d.Name, "@")
	return name == written || name == state.UnescapeSourceNameWithoutNode(d.Name)
}

// SingleSourceNamed returns the single volume, directory or file in a backup that matches name. It returns an error if there is
// no match, several matches, or only an image or a missing source.
func SingleSourceNamed(b *state.Backup, name string) (*state.BackupData, error) {
	var ids, matchedIDs []string
	for _, d := range b.Data {
		if d.Kind != state.DataImage {
			ids = append(ids, d.ID())
		}
	}
	found := SourcesNamed(b, name)
	for _, d := range found {
		matchedIDs = append(matchedIDs, d.ID())
	}
	refuse := func(summary, detail, remedy string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
	}
	hasFiles := func(d *state.BackupData) bool { return d.Kind != state.DataImage }
	switch {
	case len(found) > 0 && !slices.ContainsFunc(found, hasFiles):
		return nil, refuse(matchedIDs[0]+" is an image",
			"requeen backup files reads volumes, directories and single files.",
			"to load the image on its nodes: "+cmdline.PlanRestore(b.ID, matchedIDs[0]).String())
	case len(found) == 2 && found[0].Kind != found[1].Kind:
		return nil, refuse(fmt.Sprintf("%q is a volume and a directory", name), "Backup "+b.ID+" holds both.",
			"name one of them: "+words.List(matchedIDs))
	case len(found) > 1:
		return nil, refuse(fmt.Sprintf("%q is on several nodes", name), "Backup "+b.ID+" holds each of them.",
			"name one of them: "+words.List(matchedIDs))
	case len(found) == 1 && found[0].Missing:
		return nil, refuse("Backup "+b.ID+" was made without "+found[0].ID(),
			"The source could not be read at that time.", "use another backup: requeen backup list")
	case len(found) == 1:
		return found[0], nil
	case len(b.Data) == 0:
		return nil, refuse("Backup "+b.ID+" holds no volume and no directory", "It holds only the swarm.",
			"use another backup: requeen backup list")
	case len(ids) == 0:
		return nil, refuse("Backup "+b.ID+" holds no volume and no directory", "It holds only the swarm and images.",
			"use another backup: requeen backup list")
	}
	return nil, refuse(fmt.Sprintf("Backup %s does not hold %q", b.ID, name), "It holds "+words.List(ids)+".",
		words.DidYouMean(name, ids, "name one of them"))
}

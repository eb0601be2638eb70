package operation

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/agext/levenshtein"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// place is a repository that a backup is looked for in.
type place struct {
	repo    *repository.Repository
	cluster string // the cluster block's label
}

// findBackup finds one backup by its ID, a unique prefix of it, or "latest",
// over all opened repositories.
func (o opened) findBackup(ctx context.Context, id string) (*repository.Repository, state.Backup, error) {
	return o.findBackupThat(ctx, id, func(state.Backup) bool { return true })
}

// whole tells whether nothing is known to be wrong with what is stored of a backup.
func whole(b state.Backup) bool { return b.Problem == nil && !b.StoredDamaged() }

// findWhole is findBackup, and gives a copy that is whole where one is.
func (o opened) findWhole(ctx context.Context, id string) (*repository.Repository, state.Backup, error) {
	return findWholeIn(ctx, o.places(), id, func(state.Backup) bool { return true })
}

// findBackupThat is findBackup, and latest is the newest one that serves.
func (o opened) findBackupThat(ctx context.Context, id string, serves func(state.Backup) bool) (*repository.Repository, state.Backup, error) {
	return findIn(ctx, o.places(), id, serves)
}

// places are the opened repositories, in the order of the configuration.
func (o opened) places() (list []place) {
	for _, r := range o.cfg.Repositories {
		if repo := o.repositories[r.Name]; repo != nil {
			list = append(list, place{repo, o.cfg.Cluster.Name})
		}
	}
	return list
}

// findWholeIn is findIn, and gives of several copies that serve one that is whole.
func findWholeIn(ctx context.Context, places []place, id string, serves func(state.Backup) bool) (*repository.Repository, state.Backup, error) {
	repo, b, err := findIn(ctx, places, id, serves)
	if err != nil || whole(b) {
		return repo, b, err
	}
	better := func(b state.Backup) bool { return serves(b) && whole(b) }
	if other, copied, err := findIn(ctx, places, b.ID, better); err == nil && better(copied) {
		return other, copied, nil
	}
	return repo, b, ctx.Err()
}

// findIn finds one backup in any of the places: the newest of those that serve, or the
// one that is named, where several places hold it in the first in which it serves. One
// that is named is found also where another place can't be looked at. The newest is not
// known where a storage does not give the manifest of one that is newer.
func findIn(ctx context.Context, places []place, id string, serves func(state.Backup) bool) (*repository.Repository, state.Backup, error) {
	if err := checkLatest(id, ""); err != nil {
		return nil, state.Backup{}, err
	}
	var found []state.Backup
	var in []*repository.Repository
	var unlisted []error
	var unread []state.Backup
	read, clusters := map[string]bool{}, map[string]bool{}
	lists := make([]state.Repository, len(places))
	for i, p := range places {
		clusters[p.cluster] = true
		backups, err := p.repo.List(ctx)
		if err != nil && (id == "latest" || ctx.Err() != nil) {
			return nil, state.Backup{}, err
		}
		if err != nil {
			unlisted = append(unlisted, err)
		}
		lists[i].Backups = backups
	}
	state.ShareDrills(lists)
	for i, p := range places {
		for _, b := range lists[i].Backups {
			if b.Problem != nil && b.Problem.Code == diag.BackupUnread {
				unread = append(unread, b)
			} else {
				read[b.ID] = true
			}
			newest := id == "latest" && serves(b) && (len(found) == 0 || b.TakenAt.After(found[0].TakenAt))
			if newest {
				found, in = nil, nil
			}
			if newest || (id != "latest" && strings.HasPrefix(b.ID, id)) {
				found, in = append(found, b), append(in, p.repo)
			}
		}
	}
	if id == "latest" {
		for _, b := range unread {
			if !read[b.ID] && (len(found) == 0 || b.TakenAt.After(found[0].TakenAt)) {
				return nil, state.Backup{}, diag.Diagnostic{Severity: diag.Error, Code: diag.BackupUnread, Summary: "requeen can't tell which backup is the latest",
					Detail: "It may be " + b.ID + ": " + words.Sentence(b.Problem.Text), Remedy: words.Sentence(b.Problem.Remedy) + " Or use the ID of a verified backup: requeen backup list"}
			}
		}
	}
	switch {
	case len(found) == 0 && len(unlisted) > 0:
		return nil, state.Backup{}, errors.Join(unlisted...)
	case len(found) == 0 && id == "latest":
		return nil, state.Backup{}, diag.Diagnostic{Severity: diag.Error, Summary: `There is no backup "latest"`,
			Detail: "These repositories contain no backup of cluster " + strings.Join(slices.Sorted(maps.Keys(clusters)), ", ") + " that can be used for this.",
			Remedy: "to see all backups: requeen backup list"}
	case len(found) == 0:
		return nil, state.Backup{}, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no backup %q", id),
			Detail: "No backup of cluster " + strings.Join(slices.Sorted(maps.Keys(clusters)), ", ") + " in these repositories has this ID.",
			Remedy: "to see all backups: requeen backup list"}
	}
	ids := map[string]bool{}
	for _, b := range found {
		ids[b.ID] = true
	}
	if len(ids) > 1 {
		return nil, state.Backup{}, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q matches %d backups", id, len(ids)),
			Remedy: "type more of the ID"}
	}
	at := max(0, slices.IndexFunc(found, serves))
	return in[at], found[at], nil
}

// checkLatest refuses a word that is no backup's ID and was probably meant to be latest. before is what
// stands in front of it where it is typed.
func checkLatest(typed, before string) error {
	if typed == "latest" || levenshtein.Distance(strings.ToLower(typed), "latest", nil) > 2 {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no backup %q", typed),
		Detail: "Nothing was done.", Remedy: fmt.Sprintf("Did you mean %slatest?", before)}
}

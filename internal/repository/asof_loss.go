package repository

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const (
	// lostBackupSearchTimeout is the time limit for searching a bucket's old versions for lost backups.
	lostBackupSearchTimeout = 30 * time.Second
	// lossIncidentWindow is the period before the latest loss of a backup in which other losses count as the same
	// incident.
	lossIncidentWindow = 24 * time.Hour
	// skipLossSearchMaxBackupAge is the age below which a backup lets an otherwise healthy repository skip the search for lost
	// backups. An hourly schedule, whose bucket has very many versions to list, always has such a backup.
	skipLossSearchMaxBackupAge = 2 * time.Hour
)

// AsOfTimeBeforeLoss returns the time to pass to -as-of in order to see the backups that a versioned bucket has lost. It
// returns "" if the bucket has no old versions of lost backups. A backup that requeen has removed, or whose loss the
// user has accepted, does not count as lost.
func (r *Repository) AsOfTimeBeforeLoss(ctx context.Context) string {
	return lastBackupTimeBeforeLoss(ctx, r.store, r.clusterKeyPrefix(), r.clock.Now(), r.ListWithAbsences)
}

// AsOfTimeBeforeEmptied returns the time to pass to -as-of for a bucket URL under which no cluster has any backups left. It
// returns "" if the bucket has no old versions of backups.
func AsOfTimeBeforeEmptied(ctx context.Context, url string) string {
	s, err := openStore(Options{URL: url})
	if err != nil {
		return ""
	}
	defer func() { _ = s.Close() }()
	noBackups := func(context.Context) ([]state.Backup, []state.Absence, error) { return nil, nil, nil }
	return lastBackupTimeBeforeLoss(ctx, s, "", time.Now(), noBackups)
}

// lastBackupTimeBeforeLoss returns, in RFC 3339, when the last backup before the latest loss was stored, or "" if it finds no
// loss. The moment just before the first manifest disappeared would be too late, because the backup's data may have
// been deleted minutes earlier. list returns the current backups and the records of absent ones.
func lastBackupTimeBeforeLoss(
	ctx context.Context, s store.Store, prefix string, now time.Time,
	list func(context.Context) ([]state.Backup, []state.Absence, error),
) string {
	bucket, ok := store.As[store.Versioned](s)
	if !ok {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, lostBackupSearchTimeout)
	defer cancel()
	present, notes, err := list(ctx)
	isLost, isRemoved := map[string]bool{}, map[string]bool{}
	for _, note := range notes {
		if note.Cause == state.AbsenceLost {
			isLost[note.ID] = true
		} else {
			isRemoved[note.ID] = true
		}
	}
	whole := lists.Filter(present, func(b state.Backup) bool { return b.Problem == nil || b.Problem.Code != diag.BackupDamaged })
	hasRecent := slices.ContainsFunc(whole, func(b state.Backup) bool { return now.Sub(b.TakenAt) < skipLossSearchMaxBackupAge })
	isHealthy := hasRecent && len(whole) == len(present) && len(isLost) == 0
	if err != nil || isHealthy {
		return ""
	}
	all, _ := bucket.Versions(ctx, prefix) // if the versions can't be listed, no time is suggested
	// These maps hold, by backup ID, when a manifest was first stored, when it last changed, and whether it is deleted.
	stored, changed, isDeleted := map[string]time.Time{}, map[string]time.Time{}, map[string]bool{}
	for key, versions := range all {
		id, first := path.Base(path.Dir(key)), versions[len(versions)-1]
		isKept := !first.IsDeleteMarker && (len(versions) > 1 || first.ID != store.NullVersionID)
		if taken, err := layout.ParseBackupIDTime(id); err == nil && path.Base(key) == layout.ManifestName && isKept {
			isDeleted[id] = versions[0].IsDeleteMarker
			stored[id] = first.Modified
			changed[id] = versions[0].Modified
			if first.Modified.IsZero() {
				stored[id] = taken
			}
		}
	}
	lastStored := func(until time.Time) (last time.Time) {
		for _, at := range stored {
			if !at.After(until) {
				last = newest(last, at)
			}
		}
		return last
	}
	var losses []time.Time
	var lastBroken string // the newest backup ID at or before which no intact backup exists
	for id, at := range changed {
		if isRemoved[id] {
			continue
		}
		isPastNewest := len(whole) > 0 && !slices.ContainsFunc(present, func(b state.Backup) bool { return b.ID >= id })
		wasNewestWhenChanged := func() bool { return lastStored(at).Equal(stored[id]) }
		hasVanished := isDeleted[id] && (isLost[id] || isPastNewest && wasNewestWhenChanged())
		isGarbage := at.After(stored[id]) &&
			slices.ContainsFunc(present, func(b state.Backup) bool { return b.ID == id && b.TakenAt.IsZero() })
		if isGarbage || hasVanished {
			losses = append(losses, at)
		}
		hasWhole := slices.ContainsFunc(whole, func(b state.Backup) bool { return b.ID <= id })
		if !hasWhole && wasNewestWhenChanged() { // pruning never removes the newest backup
			lastBroken = max(lastBroken, id)
		}
	}
	if lastBroken != "" {
		losses = append(losses, changed[lastBroken])
	}
	if len(losses) == 0 {
		return ""
	}
	end := slices.MaxFunc(losses, time.Time.Compare)
	incident := lists.Filter(losses, func(at time.Time) bool { return end.Sub(at) < lossIncidentWindow })
	begin := slices.MinFunc(incident, time.Time.Compare)
	return lastStored(begin).UTC().Format(time.RFC3339)
}

// corruptManifestRemovalHint returns a sentence to append to a message, with the command that removes the backups whose
// manifests can't be parsed. It returns "" if list has no such backup.
func (r *Repository) corruptManifestRemovalHint(list []state.Backup) string {
	unparsable := lists.Filter(list, func(b state.Backup) bool { return b.TakenAt.IsZero() })
	ids := lists.Map(unparsable, func(b state.Backup) string { return b.ID })
	if len(ids) == 0 {
		return ""
	}
	return ". If the manifests were overwritten: requeen backup remove -auto-approve -repository " + r.name + " " +
		strings.Join(ids, " ")
}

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
	lossSearchTime = 30 * time.Second
	incidentLength = 24 * time.Hour // losses within this time count as one
	recentBackup   = 2 * time.Hour  // an hourly schedule, whose bucket has very many versions, always has a younger backup
)

// TimeBeforeLoss returns the value for -as-of that shows the backups which the bucket has lost, or "" if it has no
// such versions. A backup that requeen removed, or whose loss was accepted, is not lost.
func (r *Repository) TimeBeforeLoss(ctx context.Context) string {
	return timeBeforeLoss(ctx, r.store, r.clusterPrefix(), r.clock.Now(), r.ListWithAbsences)
}

// TimeBeforeEmptied is TimeBeforeLoss for a URL at which no cluster is left.
func TimeBeforeEmptied(ctx context.Context, url string) string {
	s, err := openStore(Options{URL: url})
	if err != nil {
		return ""
	}
	defer func() { _ = s.Close() }()
	return timeBeforeLoss(ctx, s, "", time.Now(), func(context.Context) ([]state.Backup, []state.Absence, error) { return nil, nil, nil })
}

// timeBeforeLoss returns when the last backup before the loss was stored. The moment before the first manifest was
// lost would be too late: its data may have gone minutes earlier.
func timeBeforeLoss(ctx context.Context, s store.Store, prefix string, now time.Time, list func(context.Context) ([]state.Backup, []state.Absence, error)) string {
	bucket, ok := store.As[store.Versioned](s)
	if !ok {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, lossSearchTime)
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
	hasRecent := slices.ContainsFunc(whole, func(b state.Backup) bool { return now.Sub(b.TakenAt) < recentBackup })
	if isHealthy := hasRecent && len(whole) == len(present) && len(isLost) == 0; err != nil || isHealthy {
		return ""
	}
	all, _ := bucket.Versions(ctx, prefix) // without them there is no advice
	stored, changed, isDeleted := map[string]time.Time{}, map[string]time.Time{}, map[string]bool{}
	for key, versions := range all {
		id, first := path.Base(path.Dir(key)), versions[len(versions)-1]
		isKept := !first.IsDeletion && (len(versions) > 1 || first.ID != store.Unversioned)
		if taken, err := layout.ParseID(id); err == nil && path.Base(key) == layout.ManifestName && isKept {
			isDeleted[id] = versions[0].IsDeletion
			if stored[id], changed[id] = first.Modified, versions[0].Modified; first.Modified.IsZero() {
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
	var lastBroken string // the newest backup up to which none is whole
	for id, at := range changed {
		if isRemoved[id] {
			continue
		}
		isPastNewest := len(whole) > 0 && !slices.ContainsFunc(present, func(b state.Backup) bool { return b.ID >= id })
		hasVanished := isDeleted[id] && (isLost[id] || isPastNewest && lastStored(at).Equal(stored[id]))
		isGarbage := at.After(stored[id]) && slices.ContainsFunc(present, func(b state.Backup) bool { return b.ID == id && b.TakenAt.IsZero() })
		if isGarbage || hasVanished {
			losses = append(losses, at)
		}
		hasWhole := slices.ContainsFunc(whole, func(b state.Backup) bool { return b.ID <= id })
		if !hasWhole && lastStored(at).Equal(stored[id]) { // pruning never removes the newest backup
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
	begin := slices.MinFunc(lists.Filter(losses, func(at time.Time) bool { return end.Sub(at) < incidentLength }), time.Time.Compare)
	return lastStored(begin).UTC().Format(time.RFC3339)
}

// removalAdvice returns the end of a sentence with the command that removes the backups whose manifests are garbage, or "".
func (r *Repository) removalAdvice(list []state.Backup) string {
	ids := lists.Map(lists.Filter(list, func(b state.Backup) bool { return b.TakenAt.IsZero() }), func(b state.Backup) string { return b.ID })
	if len(ids) == 0 {
		return ""
	}
	return ". If the manifests were overwritten: requeen backup remove -auto-approve -repository " + r.name + " " + strings.Join(ids, " ")
}

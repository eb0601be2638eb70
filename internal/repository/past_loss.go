package repository

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const (
	lossSearchTime = 30 * time.Second
	incidentLength = 24 * time.Hour // losses within this time count as one
)

// TimeBeforeLoss returns the value for -as-of that shows the backups which the bucket has lost, or "" if it has no
// such versions. vanished are the IDs of backups that are known to be lost; it finds others by itself.
func (r *Repository) TimeBeforeLoss(ctx context.Context, vanished ...string) string {
	return timeBeforeLoss(ctx, r.store, r.clusterPrefix(), vanished, r.List)
}

// TimeBeforeEmptied is TimeBeforeLoss for a URL at which no cluster is left.
func TimeBeforeEmptied(ctx context.Context, url string) string {
	s, err := openStore(Options{URL: url})
	if err != nil {
		return ""
	}
	defer func() { _ = s.Close() }()
	return timeBeforeLoss(ctx, s, "", nil, func(context.Context) ([]state.Backup, error) { return nil, nil })
}

// timeBeforeLoss returns when the last backup before the loss was stored. The moment before the first manifest was
// lost would be too late: its data may have gone minutes earlier.
func timeBeforeLoss(ctx context.Context, s store.Store, prefix string, vanished []string, list func(context.Context) ([]state.Backup, error)) string {
	bucket, ok := store.As[store.Versioned](s)
	if !ok {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, lossSearchTime)
	defer cancel()
	all, _ := bucket.Versions(ctx, prefix) // without them there is no advice
	stored, changed := map[string]time.Time{}, map[string]time.Time{}
	for key, versions := range all {
		id, first := path.Base(path.Dir(key)), versions[len(versions)-1]
		isKept := !first.IsDeletion && (len(versions) > 1 || first.ID != store.Unversioned)
		if taken, err := layout.ParseID(id); err == nil && path.Base(key) == layout.ManifestName && isKept {
			if stored[id], changed[id] = first.Modified, versions[0].Modified; first.Modified.IsZero() {
				stored[id] = taken
			}
		}
	}
	if len(stored) == 0 {
		return ""
	}
	present, err := list(ctx)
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
		isGarbage := at.After(stored[id]) && slices.ContainsFunc(present, func(b state.Backup) bool { return b.ID == id && b.TakenAt.IsZero() })
		if isGarbage || slices.Contains(vanished, id) {
			losses = append(losses, at)
		}
		hasWhole := slices.ContainsFunc(present, func(b state.Backup) bool {
			return b.ID <= id && (b.Problem == nil || b.Problem.Code != diag.BackupDamaged)
		})
		if !hasWhole && lastStored(at).Equal(stored[id]) { // pruning never removes the newest backup
			lastBroken = max(lastBroken, id)
		}
	}
	if lastBroken != "" {
		losses = append(losses, changed[lastBroken])
	}
	if err != nil || len(losses) == 0 {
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

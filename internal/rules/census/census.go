// Package census detects backups that have vanished from a repository. It compares a repository's listing with the
// backups that this machine saw there earlier, and performs no I/O.
package census

import (
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/retention"
	"github.com/requeen/requeen/internal/state"
)

// Census is the inventory of the backups that this machine expects to find in a repository.
type Census struct {
	Backups map[string]Entry `json:"backups"` // keyed by backup ID
	Rules   Rules            `json:"rules,omitempty"`
}

// Rules maps the name of each backup block to its retention rules.
type Rules map[string]retention.KeepRules

// Entry records a backup that this machine has seen intact in the repository.
type Entry struct {
	Block             string    `json:"block,omitempty"`
	Swarm             string    `json:"swarm,omitempty"` // the swarm's ID; older releases did not record it
	Kind              string    `json:"kind,omitempty"`
	TakenAt           time.Time `json:"taken_at,omitzero"`
	SeenAt            time.Time `json:"seen_at"`
	IsPinned          bool      `json:"pinned,omitempty"`
	IsKeptBeyondRules bool      `json:"held,omitempty"` // retention keeps the backup beyond the numbers in keep
	IsLost            bool      `json:"lost,omitempty"`
}

// History holds one inventory of backups for each disk that has been seen under a repository's URL, the most recent
// first.
type History []Census

const maxRememberedDisks = 10

// RecordIntactBackup records that an intact backup was seen at the given time.
func (c Census) RecordIntactBackup(b *state.Backup, now time.Time) {
	c.Backups[b.ID] = Entry{
		Block: b.Backup, Swarm: b.SwarmID, Kind: b.Kind, TakenAt: b.TakenAt, SeenAt: now,
		IsPinned: b.Pinned != nil && b.Pinned.Until.IsZero(),
	}
}

// VanishedBackups returns the vanished backups, the oldest first.
func (c Census) VanishedBackups() (lost []state.Absence) {
	for _, id := range slices.Sorted(maps.Keys(c.Backups)) {
		if e := c.Backups[id]; e.IsLost {
			lost = append(lost, state.Absence{ID: id, Cause: state.AbsenceLost, SeenAt: e.SeenAt})
		}
	}
	return lost
}

// WithRepositoryListing returns the history updated with a new listing of the repository. The first census of the
// result describes that listing, and marks the backups that have vanished without explanation as lost.
func (h History) WithRepositoryListing(r *state.Repository, rules Rules, now time.Time) History {
	last, others := h.splitOffMatchingCensus(r)
	next, missing := Census{Backups: map[string]Entry{}, Rules: rules}, map[string]Entry{}
	maps.Copy(missing, last.Backups)
	for _, a := range r.Absences {
		if e := missing[a.ID]; a.Cause == state.AbsenceLost {
			e.IsLost, e.SeenAt = true, slices.MaxFunc([]time.Time{e.SeenAt, a.SeenAt}, time.Time.Compare)
			missing[a.ID] = e
		}
	}
	maps.Copy(next.Backups, missing)
	for i := range r.Backups {
		b := &r.Backups[i]
		if b.Problem == nil {
			next.RecordIntactBackup(b, now)
		}
		if b.Problem == nil || b.Problem.Code != diag.BackupDamaged {
			delete(missing, b.ID)
		}
	}
	for id := range backupsKeptBeyondRules(r.Backups) {
		if e, isKnown := next.Backups[id]; isKnown {
			e.IsKeptBeyondRules = true
			next.Backups[id] = e
		}
	}
	expired := append(next.expiredBackupIDs(rules, now), next.expiredBackupIDs(last.Rules, now)...)
	for id, e := range missing {
		isRemoved := slices.ContainsFunc(r.Absences, func(a state.Absence) bool {
			return a.ID == id && a.Cause != state.AbsenceLost
		})
		needsRemovalRecord := e.IsPinned || e.IsKeptBeyondRules && hasAllPruneRecordsSince(r, e.SeenAt)
		e.IsLost = e.IsLost || needsRemovalRecord || !slices.Contains(expired, id)
		if e.IsLost && !isRemoved {
			next.Backups[id] = e
		} else {
			delete(next.Backups, id)
		}
	}
	return append(History{next}, others[:min(len(others), maxRememberedDisks-1)]...)
}

// backupsKeptBeyondRules returns the IDs of the backups that retention keeps beyond the numbers in keep. Each of them
// has the last good copy of a source that newer backups lack, or is the last backup before a loss of data.
func backupsKeptBeyondRules(backups []state.Backup) map[string]bool {
	whole := lists.Filter(backups, func(b state.Backup) bool { return b.Problem == nil && b.Kind == state.KindRegular })
	slices.SortFunc(whole, func(a, b state.Backup) int { return b.TakenAt.Compare(a.TakenAt) })
	held, isBeforeLoss, sources := map[string]bool{}, map[string]bool{}, map[string]map[string]bool{}
	for _, b := range whole {
		isNewest, hasLastCopy := sources[b.Backup] == nil, false
		if isNewest {
			sources[b.Backup] = map[string]bool{}
		}
		for _, c := range b.Changes {
			isBeforeLoss[c.Before] = true
		}
		for _, d := range b.Data {
			isBeforeLoss[d.LostSince] = true
			if d.Kind != state.DataImage && !sources[b.Backup][d.ID()] && b.HoldsWhole(d.ID()) {
				sources[b.Backup][d.ID()], hasLastCopy = true, true
			}
		}
		if isBeforeLoss[b.ID] || hasLastCopy && !isNewest {
			held[b.ID] = true
		}
	}
	return held
}

// hasAllPruneRecordsSince reports whether the repository is certain to still have every record of a pruned backup since
// the given time. A repository keeps only a limited number of those records.
func hasAllPruneRecordsSince(r *state.Repository, since time.Time) bool {
	const few = 50 // half of what a repository keeps, to allow for clock skew
	isPrunedSince := func(a state.Absence) bool { return a.Cause == state.AbsencePruned && a.SeenAt.After(since) }
	return lists.Count(r.Absences, isPrunedSince) < few
}

// splitOffMatchingCensus returns the census that shares the most backups with a listing, or else the most recent
// census, and the remaining history. If the listing shares no backup and contains older ones, it is from a disk that
// this machine has not seen, and own is empty.
func (h History) splitOffMatchingCensus(r *state.Repository) (own Census, others History) {
	if len(h) == 0 {
		return Census{}, nil
	}
	shared := lists.Map(h, func(c Census) int {
		return lists.Count(r.Backups, func(b state.Backup) bool { return !c.Backups[b.ID].SeenAt.IsZero() })
	})
	at, newest := slices.Index(shared, slices.Max(shared)), ""
	for id := range h[at].Backups {
		newest = max(newest, id) // IDs begin with their time
	}
	if shared[at] == 0 && slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.Problem == nil && b.ID < newest }) {
		return Census{}, h
	}
	return h[at], slices.Delete(slices.Clone(h), at, at+1)
}

// expiredBackupIDs returns the IDs of the backups that the retention rules no longer keep, counting each swarm's backups
// separately. Such a backup may disappear without a removal record, because those records expire, and neither an older
// release nor a bucket's lifecycle rule writes one.
func (c Census) expiredBackupIDs(rules Rules, now time.Time) (ids []string) {
	swarms := lists.Map(slices.Collect(maps.Values(c.Backups)), func(e Entry) string { return e.Swarm })
	slices.Sort(swarms)
	for _, swarm := range slices.Compact(swarms) {
		ids = append(ids, c.expiredBackupIDsOfSwarm(swarm, rules, now)...)
	}
	return ids
}

func (c Census) expiredBackupIDsOfSwarm(swarm string, rules Rules, now time.Time) (ids []string) {
	for block, keep := range rules {
		var items []retention.Item
		for id, e := range c.Backups {
			switch {
			case e.Block != block, e.Swarm != swarm && e.Swarm != "":
			case e.Kind == state.KindRegular:
				items = append(items, retention.Item{ID: id, At: e.TakenAt})
			case e.Kind == state.KindQuick && now.Sub(e.TakenAt) >= retention.QuickKept:
				ids = append(ids, id)
			}
		}
		verdicts, _ := retention.Judge(keep, items) // under invalid rules nothing expires
		for _, v := range verdicts {
			if !v.Keep {
				ids = append(ids, v.ID)
			}
		}
	}
	return ids
}

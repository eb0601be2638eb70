package repository

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

const (
	// absenceRecordDir is the directory of the records that explain why a backup no longer exists. A record's name
	// holds all of its data, so listing the backups also reads the records.
	absenceRecordDir = "absent/"
	// maxPrunedAbsenceRecords is the maximum number of absence records that are kept for backups which retention has
	// removed.
	maxPrunedAbsenceRecords = 100
)

func (r *Repository) absenceRecordKey(a state.Absence) string {
	return r.clusterKeyPrefix() + absenceRecordDir + a.SeenAt.UTC().Format(state.IDTime) + "." + a.ID + "." + a.Cause
}

// parseAbsenceRecords parses the records of removed and lost backups from a listing of the cluster's objects, oldest
// first.
func (r *Repository) parseAbsenceRecords(objects []store.Object) (list []state.Absence) {
	for _, o := range objects {
		parts := strings.Split(strings.TrimPrefix(o.Key, r.clusterKeyPrefix()+absenceRecordDir), ".")
		if at, err := time.Parse(state.IDTime, parts[0]); err == nil && len(parts) == 3 && layout.IsBackupID(parts[1]) {
			list = append(list, state.Absence{ID: parts[1], Cause: parts[2], SeenAt: at})
		}
	}
	slices.SortStableFunc(list, func(a, b state.Absence) int { return a.SeenAt.Compare(b.SeenAt) })
	return list
}

func (r *Repository) writeAbsenceRecord(ctx context.Context, a state.Absence) error {
	return store.WriteAll(ctx, r.store, r.absenceRecordKey(a), []byte(a.Cause+"\n"))
}

// RecordBackupRemoval records in the repository that requeen has removed a backup, so that no machine reports it as lost.
// failure is the removal's error; if it is not nil, the record is written only if the backup is really gone. A failure
// to write the record is ignored, because it causes at most a false alarm.
func (r *Repository) RecordBackupRemoval(ctx context.Context, id, cause string, failure error) {
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	if failure != nil {
		if _, err := r.get(ctx, id); !errors.Is(err, repoerr.ErrNotFound) {
			return
		}
	}
	_ = r.writeAbsenceRecord(ctx, state.Absence{ID: id, Cause: cause, SeenAt: r.clock.Now()})
}

// SyncAbsenceRecords stores those of the wanted records of absent backups that the observation seen lacks. It then deletes
// the records that are outdated, and those whose backups have reappeared.
func (r *Repository) SyncAbsenceRecords(ctx context.Context, seen *state.Repository, wanted []state.Absence) error {
	has := func(list []state.Absence, a state.Absence) bool {
		return slices.ContainsFunc(list, func(o state.Absence) bool { return o.ID == a.ID && o.Cause == a.Cause })
	}
	for _, a := range lists.Filter(wanted, func(a state.Absence) bool { return !has(seen.Absences, a) }) {
		if err := r.writeAbsenceRecord(ctx, a); err != nil {
			return err
		}
	}
	pruned := 0
	for _, a := range slices.Backward(seen.Absences) {
		isOutdated := a.Cause == state.AbsenceLost && !has(wanted, a)
		if a.Cause == state.AbsencePruned {
			pruned++
			isOutdated = pruned > maxPrunedAbsenceRecords
		}
		isBack := slices.ContainsFunc(seen.Backups, func(b state.Backup) bool { return b.ID == a.ID && b.Problem == nil })
		if (isOutdated || isBack) && r.store.Remove(ctx, r.absenceRecordKey(a)) != nil {
			break // the storage may forbid deletions
		}
	}
	return nil
}

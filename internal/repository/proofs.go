package repository

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/jsonlimit"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// The results of application drills (proofs) are stored in <cluster>/proofs/<number>-<random>.json. A writer adds a
// file with all results under the next number, and then removes the files that it has read. No object is ever replaced,
// so writers need no lock.

const (
	// maxDrillResultFilesRead is the number of newest result files that are read. The limit matters on storages that forbid
	// deletions. No more writers than this are expected at the same time.
	maxDrillResultFilesRead = 4
	// keepAllDrillResultsPeriod is the period for which every drill result is kept. A schedule computes its budget for drills
	// from them.
	keepAllDrillResultsPeriod = 48 * time.Hour
)

func (r *Repository) drillResultsKeyPrefix() string { return r.clusterKeyPrefix() + "proofs/" }

// drillFileSequenceNumber returns the sequence number in the name of a file of drill results, or 0 for any other
// object.
func (r *Repository) drillFileSequenceNumber(o store.Object) int {
	text, _, _ := strings.Cut(strings.TrimPrefix(o.Key, r.drillResultsKeyPrefix()), "-")
	if n, err := strconv.Atoi(text); err == nil && strings.HasSuffix(o.Key, ".json") {
		return n
	}
	return 0
}

// Proofs returns the stored results of application drills, newest first.
func (r *Repository) Proofs(ctx context.Context) ([]state.Proof, error) {
	proofs, _, err := r.readDrillResults(ctx)
	if errors.Is(err, fs.ErrNotExist) { // a writer has replaced a file since the listing
		proofs, _, err = r.readDrillResults(ctx)
	}
	if err != nil {
		return nil, repoerr.Failed(r.url, "the results of drills can't be read", "",
			"check read access to the repository", err)
	}
	return proofs, nil
}

// readDrillResults returns the merged drill results of the newest result files, and those files.
func (r *Repository) readDrillResults(ctx context.Context) (proofs []state.Proof, files []store.Object, err error) {
	if files, err = r.store.List(ctx, r.drillResultsKeyPrefix()); err != nil {
		return nil, nil, err
	}
	files = lists.Filter(files, func(o store.Object) bool { return r.drillFileSequenceNumber(o) > 0 && o.Size <= manifestLimit })
	files = files[max(0, len(files)-maxDrillResultFilesRead):]
	for _, o := range files {
		data, err := store.ReadAll(ctx, r.store, o.Key, manifestLimit)
		if err != nil {
			return nil, nil, err
		}
		var some []state.Proof
		if jsonlimit.Unmarshal(data, &some) == nil { // a corrupt file is skipped, so its applications are drilled again
			proofs = append(lists.Map(some, state.Proof.Migrated), proofs...)
		}
	}
	return drillResultsToKeep(proofs), files, nil
}

// RecordDrillResult stores the result of an application drill, without its log. It replaces any result with the same
// application and time.
func (r *Repository) RecordDrillResult(ctx context.Context, p state.Proof) error {
	p.Log = nil
	p.At = p.At.UTC()
	proofs, files, err := r.readDrillResults(ctx)
	if err == nil {
		number := 1
		if len(files) > 0 {
			number += r.drillFileSequenceNumber(files[len(files)-1])
		}
		proofs = lists.Filter(proofs, func(o state.Proof) bool { return o.At.Sub(p.At) < wrongClock })
		data, _ := json.Marshal(drillResultsToKeep(slices.Insert(proofs, 0, p))) // this type always encodes
		err = store.WriteAll(ctx, r.store,
			fmt.Sprintf("%s%010d-%s.json", r.drillResultsKeyPrefix(), number, rand.Text()[:8]), data)
	}
	if err != nil {
		return repoerr.Failed(r.url, "the result of the drill can't be stored", "The status command will not show it",
			"check write access to the repository, then run the drill again", err)
	}
	for _, o := range files {
		_ = r.store.Remove(ctx, o.Key) // a file that can't be removed only duplicates results of the new one
	}
	return nil
}

// drillResultsToKeep returns the drill results that are worth keeping, newest first and without duplicates. These are all
// results within keepAllDrillResultsPeriod of the newest, and each application's last two results of each outcome.
func drillResultsToKeep(proofs []state.Proof) []state.Proof {
	order := func(a, b state.Proof) int {
		return cmp.Or(b.At.Compare(a.At), cmp.Compare(a.Application, b.Application))
	}
	slices.SortStableFunc(proofs, order)
	proofs = slices.CompactFunc(proofs, func(a, b state.Proof) bool { return order(a, b) == 0 })
	seen := map[string]int{}
	return lists.Filter(proofs, func(p state.Proof) bool {
		kind := fmt.Sprintln(p.Application, p.Result, p.Certain)
		seen[kind]++
		return seen[kind] <= 2 || proofs[0].At.Sub(p.At) < keepAllDrillResultsPeriod
	})
}

// Package restored decides whether a database has the rows of the backup that was restored.
//
// The application works again by the time that the rows are counted, so fewer rows alone prove nothing: it may have
// drained a queue. A table that has lost most of its rows counts only together with one of the reasons in Expectation,
// or if the database as a whole looks new.
package restored

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

const (
	// minRowsLost is the smallest loss that counts without an earlier alarm.
	minRowsLost = 100
	// maxQueueTables is how many tables an application may drain without its database looking new.
	maxQueueTables = 2
)

// Expectation is what is known about one restored database.
type Expectation struct {
	// Restored holds the counts in the restored backup.
	Restored state.Contents
	// Alarmed is the source's newest copy if that reports lost rows, which the restore then has to bring back.
	Alarmed *state.BackupData
	// HasUnrestoredPeers is set if the server replicates with one that has kept its data.
	HasUnrestoredPeers bool
}

// MayBeUndone reports whether there is a reason to doubt the restore, so that the counts are worth waiting for.
func (e Expectation) MayBeUndone() bool { return e.HasUnrestoredPeers || len(e.alarmedTables()) > 0 }

// Lack returns a sentence on the restored rows that the database lacks now, or "".
func (e Expectation) Lack(now state.Contents) string {
	lost := lostTables(e.Restored, now)
	alarmed := e.alarmedTables()
	stillLost := lists.Filter(lost, func(t state.Table) bool { return slices.Contains(alarmed, t) })
	switch {
	case len(stillLost) > 0:
		return describe(stillLost, now) + " The loss that raised the alarm is still there."
	case rowsLost(lost, now) < minRowsLost:
		return ""
	case e.HasUnrestoredPeers:
		return describe(lost, now) + " It has probably copied the data of a peer that was not restored."
	case e.looksNew(lost, now):
		return describe(lost, now) + " It may have started on other files than the restored ones."
	}
	return ""
}

// alarmedTables returns the restored tables whose loss the alarm is about.
func (e Expectation) alarmedTables() []state.Table {
	if e.Alarmed == nil || e.Alarmed.ContentsLike(e.Restored) == nil {
		return nil
	}
	return lists.Filter(lostTables(e.Restored, *e.Alarmed.ContentsLike(e.Restored)), func(t state.Table) bool {
		isWholeDatabase := len(e.Alarmed.LostTables) == 0
		return isWholeDatabase && t.Rows >= minRowsLost || slices.Contains(e.Alarmed.LostTables, t.Mark)
	})
}

// looksNew reports whether a database has no tables, or has lost the rows of most of them. The keys of Redis and its
// relatives may all belong to queues.
func (e Expectation) looksNew(lost []state.Table, now state.Contents) bool {
	if database.KindByName(now.Kind).IsCache {
		return false
	}
	hasLostMostTables := len(lost) > max(maxQueueTables, len(durableTables(e.Restored))/2)
	restored := e.Restored.List()
	var rowsInNewTables int64
	for _, t := range now.List() {
		if !slices.ContainsFunc(restored, func(was state.Table) bool { return was.Mark == t.Mark }) {
			rowsInNewTables += t.Rows
		}
	}
	mayHaveRenamedThem := 2*rowsInNewTables >= rowsLost(lost, now) // A release migrates an older schema when it starts.
	return now.Count == 0 || hasLostMostTables && !mayHaveRenamedThem
}

func durableTables(c state.Contents) []state.Table {
	return lists.Filter(c.List(), func(t state.Table) bool { return t.Rows > 0 && !t.Transient && !t.Partition })
}

// lostTables returns the tables in was that have certainly lost most of their rows, the largest first. Estimates are not
// used, because a restore resets them.
func lostTables(was, now state.Contents) []state.Table {
	find := now.Index()
	return lists.Filter(durableTables(was), func(t state.Table) bool {
		later, _ := find(t.Mark)
		return later.HasLostMost(t)
	})
}

func rowsLost(lost []state.Table, now state.Contents) (sum int64) {
	find := now.Index()
	for _, t := range lost {
		later, _ := find(t.Mark)
		sum += t.LeastRows() - later.Rows
	}
	return sum
}

// describe does not name the tables, because the text is stored in the swarm.
func describe(lost []state.Table, now state.Contents) string {
	largest, _ := now.Index()(lost[0].Mark)
	text := fmt.Sprintf("%s has %d of %s restored", now.Words(), largest.Rows, lost[0].RowsWords())
	switch {
	case database.KindByName(now.Kind).IsCache:
		return text + " keys."
	case len(lost) > 1:
		return text + " rows in a table, and lacks most rows of " + words.Count(len(lost)-1, "other", "others") + "."
	}
	return text + " rows in a table."
}

package waldump

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// dump returns records as pg_waldump prints them. Each is given as "MANAGER XID DESCRIPTION".
func dump(records ...string) *strings.Reader {
	var text strings.Builder
	for i, r := range records {
		parts := strings.SplitN(r, " ", 3)
		fmt.Fprintf(&text, "rmgr: %-11s len (rec/tot):     54/    54, tx: %10s, lsn: 1/%08X, prev 0/01BDC988, desc: %s\n",
			parts[0], parts[1], 0xA0+8*i, parts[2])
	}
	return strings.NewReader(text.String())
}

var anyBatch = Batch{Start: 1 << 32, End: 2 << 32}

func summarize(t *testing.T, b Batch, records ...string) Result {
	t.Helper()
	result, err := Summarize(dump(records...), b)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func commit(xid int, second, lists string) string {
	return fmt.Sprintf("Transaction %d COMMIT 2027-01-08 21:59:%s UTC%s", xid, second, lists)
}

func deletions(xid, count int) (records []string) {
	for i := range count {
		form := "Heap %d DELETE off 1 flags 0x00 KEYS_UPDATED , blkref #0: rel 1663/5/16384 blk 0 FPW" // up to version 15
		if i%2 == 0 {
			form = "Heap %d DELETE xmax: 758, off: 1, infobits: [KEYS_UPDATED], flags: 0x00, blkref #0: rel 1663/5/16384 blk 0"
		}
		records = append(records, fmt.Sprintf(form, xid))
	}
	return records
}

func TestOnlyCommittedSubtransactionsCount(t *testing.T) {
	records := append(append(deletions(701, 12), deletions(702, 30)...), "Transaction 702 ABORT 2027-01-08 21:59:35.000001 UTC",
		"Transaction 0 COMMIT_PREPARED 700: 2027-01-08 21:59:35.099449 UTC; subxacts: 701")
	r := summarize(t, anyBatch, records...)
	if len(r.Commits) != 1 || r.Commits[0].ChangedRows() != 12 || r.Commits[0].At.Nanosecond() != 99449000 || len(r.Open) > 0 {
		t.Errorf("got %+v", r)
	}
}

// The database is invalid from a record on that has no transaction, and others commit while that is flushed.
func TestDropOfDatabaseBeginsBeforeItsTransaction(t *testing.T) {
	r := summarize(t, anyBatch, commit(760, "01.000000", ""),
		"Heap 0 INPLACE off: 4; inval msgs: catcache 21, blkref #0: rel 1664/0/1262 blk 0", commit(761, "02.000000", ""),
		"Heap 762 DELETE xmax: 762, off: 4, infobits: [KEYS_UPDATED], flags: 0x00, blkref #0: rel 1664/0/1262 blk 0",
		commit(763, "03.000000", ""), "Database 762 DROP dir 1663/16396",
		commit(762, "04.000000", "; dropped stats: 1/16396/0; inval msgs: catcache 21; sync"))
	if len(r.Commits) != 1 || r.Commits[0].DroppedDatabase != 16396 || r.Commits[0].NextCommitAt.Second() != 2 {
		t.Errorf("got %+v", r.Commits)
	}
}

func TestTransactionsThatACrashHasEndedAreForgotten(t *testing.T) {
	b := anyBatch
	b.Open, b.OldestRunning = map[uint32]state.LSN{1<<32 - 5: 8, 9: 16}, 7 // The IDs have wrapped around.
	if r := summarize(t, b, append(deletions(6, 1), deletions(8, 1)...)...); len(r.Open) != 2 || r.Open[9] != 16 || r.Open[8] != b.Start {
		t.Errorf("got the open transactions %v", r.Open)
	}
}

func TestBusyServerKeepsItsLargestTransactions(t *testing.T) {
	records := append(deletions(5, 100), commit(5, "01.000000", ""))
	for xid := 10; xid < 20+maxRowCommits; xid++ {
		records = append(append(records, deletions(xid, 10)...), commit(xid, "02.000000", ""))
	}
	if r := summarize(t, anyBatch, records...); len(r.Commits) != 1 || r.LeastRows != 100 {
		t.Errorf("got %d commits of at least %d rows", len(r.Commits), r.LeastRows)
	}
}

func TestUnknownFormIsAnError(t *testing.T) {
	for _, record := range []string{"Heap 5 DELETE off 1, block 1663/5/16384", "Transaction 5 COMMIT at noon"} {
		if _, err := Summarize(dump(record), anyBatch); err == nil {
			t.Errorf("%q was accepted", record)
		}
	}
}

package formats

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

func addFrozenSummaries(t *testing.T) {
	must(t, os.CopyFS("repository", os.DirFS(filepath.Join(testdata, "wal-history"))))
}

var frozenTransactions = []string{"deleted 1,200 rows of orders", "truncated events", "dropped the table coupons", "dropped the database"}

func TestHistoryIsReadWithoutHosts(t *testing.T) {
	o := newOperator(t, withoutHosts(time.Date(2027, time.January, 9, 0, 0, 0, 0, time.UTC)))
	frozenWAL.copyTo(o)
	addFrozenSummaries(t)
	history := func(flags string) string {
		return strings.Join(strings.Fields(o.succeed("backup history shop_db "+flags)), " ")
	}
	withoutBlock := history("")
	expectText(t, withoutBlock, "deleted 1,200 rows of orders", "No point_in_time block names shop_db")
	expectEqual(t, "whether a command is offered that replays no WAL", strings.Contains(withoutBlock, "requeen backup dump"), false)
	o.succeed(frozenWAL.getConfiguration(o) + " " + walBase)
	must(t, os.Rename("recovered/cluster.rq.hcl", "cluster.rq.hcl")) // it has the point_in_time block
	for _, want := range []string{
		"2027-01-08 22:15:12 UTC shop deleted 1,200 rows of orders", "staging dropped the database",
		"are unknown, because an earlier version of requeen has stored that WAL without a summary",
		"to 2027-01-08 22:15:09 UTC are unknown, because the WAL of that time was not stored",
		"-restore=2027-01-08T22:15:12.008999Z -only=database.shop_db", "shop_db -database=shop -table=public.orders -out=orders.sql",
	} {
		expectText(t, history(""), want)
	}
	expectText(t, history("-table events"), "To export shop as it was then")
	expectText(t, history("-since 2027-01-08T22:15:13Z"), "No transaction was found")
	expectText(t, history("-since 1m"), "No WAL of shop_db is stored for that time")
	for flags, want := range map[string]int{
		"": 4, "-min-rows 1201": 3, "-table shop.coupons": 1, "-table events_1": 1, "-since 2027-01-08T22:15:12Z": 1,
		"-until 2027-01-08T22:15:11Z": 3, "-table nothing": 0,
	} {
		expectEqual(t, "the transactions with "+flags, len(decode[walhistory.History](t, history("-json "+flags)).Transactions), want)
	}
	expectRefusal := func(arguments, want string) {
		status, _, stderr := o.run("backup history " + arguments)
		expectEqual(t, "the exit status", status, 1)
		expectText(t, stderr, want)
	}
	expectRefusal("shop_bd", "shop_db")
	expectRefusal("shop_db -since noon", "is not a time")
	expectRefusal("shop_db -min-rows 1", "fewer than 10 rows")
	must(t, os.Remove(identityFile))
	expectRefusal("shop_db", "can't be read")
}

func TestLossIsFoundWithoutIdentity(t *testing.T) {
	repo := frozenWAL.open(t)
	addFrozenSummaries(t)
	must(t, os.Remove(identityFile))
	history, err := wal.ReadPublicHistory(t.Context(), "shop_db", time.Date(2027, time.January, 8, 22, 15, 9, 0, time.UTC), time.Time{}, repo)
	must(t, err)
	for table, want := range map[string]string{"coupons": "dropped a table", "events": "truncated a table", "orders": "deleted many rows"} {
		if loss := history.FirstLoss([]string{state.NewTable("shop."+table, 0).Mark}); loss == nil || loss.Deed != want {
			t.Errorf("the loss of %s is %+v in %+v", table, loss, history)
		}
	}
}

func TestSummariesAreCopiedAndPrunedWithTheirWAL(t *testing.T) {
	from := frozenWAL.open(t)
	addFrozenSummaries(t)
	to, err := repository.Open(t.Context(), repository.Options{Name: "plain", URL: "file://" + t.TempDir(), Cluster: "prod", Plaintext: true})
	must(t, err)
	t.Cleanup(func() { must(t, to.Close()) })
	streams, err := from.WALStreams(t.Context())
	must(t, err)
	stream := &streams[len(streams)-1]
	for _, b := range stream.Batches {
		must(t, to.WAL().ImportBatch(t.Context(), from.WAL(), stream, b))
	}
	transactions := func() []string {
		history, err := wal.ReadHistory(t.Context(), "shop_db", walhistory.Query{}, to)
		must(t, err)
		return lists.Map(history.Transactions, walhistory.Transaction.Words)
	}
	expectEqual(t, "the copy's transactions", transactions(), frozenTransactions)
	_, _, err = to.WAL().RemoveExpired(t.Context(), "shop_db", map[string]state.LSN{stream.ID: stream.End()})
	must(t, err)
	expectEqual(t, "the number of transactions after the prune", len(transactions()), 0)
}

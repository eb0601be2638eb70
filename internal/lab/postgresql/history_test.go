//go:build lab && torture

package postgresql

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

func (s *walServer) history(q walhistory.Query) walhistory.History {
	s.t.Helper()
	h, err := wal.ReadHistory(s.t.Context(), databaseName, q, s.repositories...)
	must(s.t, err)
	return h
}

// expectHistory expects some lines, the oldest first, and no unknown span. It returns the transactions in that order.
func (s *walServer) expectHistory(q walhistory.Query, want ...string) []walhistory.Transaction {
	s.t.Helper()
	h := s.history(q)
	slices.Reverse(h.Transactions)
	got := lists.Map(h.Transactions, func(t walhistory.Transaction) string {
		return t.Database + ": " + t.Words() + map[bool]string{true: " (undone)"}[t.IsUndone]
	})
	if !slices.Equal(got, want) || len(h.Unknown) > 0 {
		s.t.Fatalf("got:\n%s\nunknown: %v\nwant:\n%s", strings.Join(got, "\n"), h.Unknown, strings.Join(want, "\n"))
	}
	return h.Transactions
}

// queryEach runs each statement on its own, in one session.
func (s server) queryEach(statements ...string) {
	s.t.Helper()
	args := []string{"psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-h", s.data() + ".socket"}
	for _, statement := range statements {
		args = append(args, "-c", statement)
	}
	s.run(args...)
}

// openSession returns a function that runs statements in a session which stays open.
func (s server) openSession() func(statements string) {
	psql := s.command("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", s.data()+".socket")
	in, err := psql.StdinPipe()
	must(s.t, err)
	out, err := psql.StdoutPipe()
	must(s.t, errors.Join(err, psql.Start()))
	s.t.Cleanup(func() { _, _ = in.Close(), psql.Wait() })
	lines := bufio.NewReader(out)
	return func(statements string) {
		s.t.Helper()
		_, err := fmt.Fprintf(in, "%s;\n\\echo done\n", statements)
		_, readErr := lines.ReadString('\n')
		must(s.t, errors.Join(err, readErr))
	}
}

func tableWithRows(name string, rows int) string {
	return fmt.Sprintf("create table %[1]s (n int primary key, t text); insert into %[1]s select generate_series(1, %[2]d)", name, rows)
}

const partitionedEvents = `create table events (n int, t text) partition by range (n);
create table events_1 partition of events for values from (0) to (300);
create table events_2 partition of events for values from (300) to (600);
create table events_3 partition of events default; insert into events select generate_series(0, 899)`

// TestHistoryUnderLoad makes each mistake while pgbench runs. Its restore must have the data, and every commit before it.
func TestHistoryUnderLoad(t *testing.T) {
	mistakes := []struct{ statement, line, check, before string }{
		{"delete from orders where n > 1000", "postgres: deleted 9,000 rows of orders", "select count(*) from orders", "10000"},
		{"update orders set t = 'x'", "postgres: updated 1,000 rows of orders", "select count(*), count(t) from orders", "1000|0"},
		{"alter table orders drop t", "postgres: changed the definition of orders", "select count(t) from orders", "1000"},
		{"truncate orders", "postgres: truncated orders", "select count(*) from orders orders(n)", "1000"},
		{"drop table coupons", "postgres: dropped the table coupons", "select count(*) from coupons", "50"},
		{"delete from events where n % 6 = 0", "postgres: deleted 150 rows of events", "select count(*) from events", "900"},
		{"drop table events", "postgres: dropped the table events", "select count(*) from events", "750"},
		{"drop database shop", "shop: dropped the database", "select datconnlimit from pg_database where datname = 'shop'", "-1"},
	}
	forVersions(t, func(m *machine) {
		s, restored := m.newWALServer(), m.server("restored")
		s.queryEach(tableWithRows("orders", 10000), tableWithRows("coupons", 50), partitionedEvents, "create database shop")
		s.store()
		base := s.makeBase("base")
		load := s.command("pgbench", "-n", "-c", "2", "-R", "300", "-T", "600", "-h", s.data()+".socket", "postgres")
		must(t, load.Start())
		var lines []string
		for i, mistake := range mistakes {
			s.await("select count(*) > " + s.query("select count(*) from pgbench_history") + " from pgbench_history")
			s.query(mistake.statement)
			if lines = append(lines, mistake.line); i%3 == 1 {
				s.store()
			}
		}
		s.nextSecond()
		must(t, load.Process.Kill())
		_ = load.Wait()
		s.store()
		for i, transaction := range s.expectHistory(walhistory.Query{Since: base.EndedAt}, lines...) {
			target, _ := state.ParseBackupCutoffTime(transaction.Restore(databaseName).Backup, time.Now())
			must(t, s.tryToReplay(restored, base, target))
			restored.start()
			restored.expect(mistakes[i].check, mistakes[i].before)
			// A commit takes its time before it gets its place in the WAL, so one of each client may be on the other side.
			restored.expect("select count(*) between "+s.query(fmt.Sprintf("select count(*) - 2 || ' and ' || count(*) from pgbench_history "+
				"where pg_xact_commit_timestamp(xmin) < '%s'", state.TimeArgument(target)))+" from pgbench_history", "t")
			restored.stop("immediate")
		}
	}, 13, 15, 18)
}

// TestHistoryTellsStatementsApart runs most statements between the same two runs, so that no catalog shows their files.
func TestHistoryTellsStatementsApart(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newWALServer("max_prepared_transactions = 2", "autovacuum = off")
		s.queryEach("create schema sales", tableWithRows("sales.orders", 500), partitionedEvents, tableWithRows("a", 500),
			tableWithRows("b", 500), tableWithRows("c", 500), tableWithRows("d", 500), tableWithRows("e", 500),
			"alter table a add x int default 1", "create materialized view view as table a", "create unlogged table scratch (n int)")
		s.store()
		since := walhistory.Query{Since: s.nextSecond()}
		s.queryEach("vacuum full a", "vacuum full a", "reindex table a", "analyze", "refresh materialized view view",
			"create index on a (t)", "begin; delete from a; drop table b; rollback", "vacuum", "vacuum full pg_class",
			"create temporary table temporary as table a; delete from temporary; drop table temporary", "delete from a where n > 450",
			"create table parted (n int) partition by list (n)", "begin; lock a; commit",
			"begin; savepoint s; delete from a; rollback to s; commit", "begin; delete from a; prepare transaction 'no'",
			"rollback prepared 'no'")
		s.store()
		s.expectHistory(since)

		s.queryEach("truncate b", "insert into b select generate_series(1, 200)", "delete from b", "truncate b", "truncate b",
			"alter table c alter n type bigint", "alter table c rename to renamed", "vacuum full d", "drop table d",
			"begin; truncate e; drop table scratch; commit", "update events set n = n + 1000 where n < 200", "drop table events_1",
			"truncate events", tableWithRows("brief", 300), "delete from brief", "drop table brief", tableWithRows("new", 1), "truncate new",
			"do $$ begin for i in 1..120 loop begin delete from sales.orders where n = i; exception when others then end; end loop; end $$",
			"begin; update sales.orders set t = ''; prepare transaction 'yes'")
		session, aborted := s.openSession(), s.openSession()
		session("begin; delete from a where n <= 60; savepoint s; delete from a where n > 400")
		aborted("begin; delete from renamed")
		s.store()
		session("rollback to s; delete from a where n <= 130")
		s.store()
		s.store()
		late := walhistory.Query{Since: s.nextSecond()}
		session("commit")
		aborted("rollback")
		s.queryEach("commit prepared 'yes'", "delete from renamed", "vacuum renamed")
		s.store()
		s.stop("immediate")
		lastLines := []string{"postgres: deleted 130 rows of a", "postgres: updated 380 rows of sales.orders",
			"postgres: deleted 500 rows of renamed"}
		s.expectHistory(since, append([]string{"postgres: truncated b", "postgres: deleted 200 rows of b", "postgres: truncated b",
			"postgres: truncated b", "postgres: changed the definition of c", "postgres: changed the definition of c",
			"postgres: dropped the table d", "postgres: dropped the table scratch; truncated e", "postgres: updated 200 rows of events",
			"postgres: dropped the table events_1; changed the definition of events", "postgres: truncated events",
			"postgres: deleted 300 rows of an unknown table", "postgres: dropped or truncated an unknown table or index",
			"postgres: truncated new", "postgres: deleted 120 rows of sales.orders"}, lastLines...)...)
		s.expectHistory(late, lastLines...)
		s.expectHistory(walhistory.Query{Since: late.Since, Table: "orders"}, lastLines[1])

		public, err := wal.ReadPublicHistory(t.Context(), databaseName, since.Since, time.Time{}, s.repositories...)
		must(t, err)
		if loss := public.FirstLoss([]string{state.NewTable("postgres.d", 0).Mark}); loss == nil || loss.Deed != "dropped a table" {
			t.Errorf("without an identity, the loss of d is %+v", loss)
		}
		for _, file := range s.storedFiles("*.json") {
			if manifest, err := os.ReadFile(file); err != nil || strings.Contains(string(manifest), "orders") {
				t.Errorf("%s has a table's name, or can't be read: %v", file, err)
			}
		}
	}, 13, 15, 18)
}

// TestHistoryAcrossTimelinesAndFailures expects a run without pg_waldump to store its WAL, and the history to admit the gap.
func TestHistoryAcrossTimelinesAndFailures(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newWALServer("max_wal_size = 1GB")
		s.queryEach(tableWithRows("a", 500), tableWithRows("b", 500))
		s.store()
		base := s.makeBase("base")
		since := walhistory.Query{Since: base.EndedAt}
		s.queryEach("delete from a where n > 300", "drop table b")
		s.nextSecond()
		s.store()
		s.stop("fast")
		drop := s.expectHistory(since, "postgres: deleted 200 rows of a", "postgres: dropped the table b")[1]
		must(t, s.tryToReplay(s.server, base, drop.RestoreTo))
		s.start()
		s.expect("select (select count(*) from a), count(*) from b", "300|500")
		s.query("truncate b")
		s.store()
		s.expectHistory(since, "postgres: deleted 200 rows of a", "postgres: dropped the table b (undone)", "postgres: truncated b")

		s.query("drop table a")
		broken := s.client()
		broken.Run = func(command []string, stdout io.Writer) error {
			return s.client().Run(lists.Map(command, strings.NewReplacer("pg_waldump", "pg_missing").Replace), stdout)
		}
		stored, err := s.tryToStore(broken)
		must(t, err)
		s.query("drop table b")
		s.store()
		h := s.history(since)
		if stored.Segments == 0 || len(h.Unknown) != 1 || !strings.Contains(h.Unknown[0].Reason, "the image has no pg_missing") ||
			len(h.Transactions) != 4 || h.Transactions[0].Words() != "dropped the table b" {
			t.Errorf("the run has stored %+v, and the history is %+v", stored, h)
		}
	}, 13, 18)
}

// TestHistoryOfBacklog has one run store two batches, with a transaction and a record that lie in both.
func TestHistoryOfBacklog(t *testing.T) {
	forVersions(t, func(m *machine) {
		m.initdbFlags = []string{"--wal-segsize=16"}
		s := m.newWALServer("max_slot_wal_keep_size = 4GB", "min_wal_size = 64MB", "max_wal_size = 4GB")
		s.query(tableWithRows("orders", 500))
		s.store()
		since := walhistory.Query{Since: s.nextSecond()}
		s.query("delete from orders where n > 200; " +
			"select count(pg_logical_emit_message(false, '', repeat('x', 3000000))) from generate_series(1, 380); delete from orders")
		s.store()
		if len(s.storedFiles("*-partial.json")) != 1 {
			t.Errorf("the run has stored %q", s.storedFiles("*.json"))
		}
		s.expectHistory(since, "postgres: deleted 500 rows of orders")
	}, 13, 18)
}

// A migration swaps two tables between two runs. The dump of the dropped one's former name would export the new table.
func TestHistoryDoubtsANameAfterARename(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newWALServer()
		s.queryEach(tableWithRows("orders", 500), tableWithRows("orders_new", 500))
		s.store()
		since := walhistory.Query{Since: s.nextSecond()}
		s.queryEach("alter table orders rename to orders_old", "alter table orders_new rename to orders", "drop table orders_old",
			"delete from orders")
		s.store()
		for _, listed := range s.expectHistory(walhistory.Query{Since: since.Since, Table: "orders"},
			"postgres: changed the definition of orders", "postgres: dropped the table orders (its last known name)",
			"postgres: deleted 500 rows of orders_new (its last known name)") {
			if listed.Changes[0].Action != walhistory.Altered && listed.DumpedTable() != "" {
				t.Errorf("the dump before %q names a table", listed.Words())
			}
		}
	}, 15)
}

// No run follows the restore before the mistake, so the new timeline has neither a catalog nor an early time.
func TestHistoryRightAfterARestore(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newWALServer("max_wal_size = 1GB")
		s.queryEach(tableWithRows("a", 500), tableWithRows("b", 500))
		s.store()
		base := s.makeBase("base")
		s.query("drop table b")
		s.nextSecond()
		s.store()
		s.stop("fast")
		must(t, s.tryToReplay(s.server, base, s.history(walhistory.Query{Since: base.EndedAt}).Transactions[0].RestoreTo))
		s.start()
		since := s.nextSecond()
		s.query("begin; drop table a; create table a (n int); commit")
		until := s.nextSecond()
		s.nextSecond()
		s.store()
		s.expectHistory(walhistory.Query{Since: since, Until: until, Table: `"a"`}, "postgres: dropped or truncated an unknown table or index")
	}, 15)
}

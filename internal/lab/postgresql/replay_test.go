//go:build lab && torture

package postgresql

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state/walchain"
)

func (s server) queryIn(database, statement string) string {
	s.t.Helper()
	return s.run("psql", "-XAtq", "-h", s.data()+".socket", "-c", statement, database)
}

// newShopServer returns a server that commits nothing by itself, with a base backup of 100 orders in a database "shop".
func (m *machine) newShopServer(settings ...string) (*walServer, walchain.Base) {
	s := m.newWALServer(append(settings, "autovacuum = off")...)
	s.query("create database shop")
	s.queryIn("shop", "create table orders as select generate_series(1, 100) as n")
	s.store()
	return s, s.makeBase("base")
}

// restoresOrders replays into a stopped server, starts it, and counts its orders.
func (s *walServer) restoresOrders(into server, base walchain.Base, target time.Time, want string) {
	s.t.Helper()
	must(s.t, s.tryToReplay(into, base, target))
	into.start()
	if got := into.queryIn("shop", "select count(*) from orders"); got != want {
		s.t.Errorf("restored to %s, the shop has %s orders, want %s", target, got, want)
	}
}

func (s *walServer) refusesReplay(base walchain.Base, target time.Time, cause string) {
	s.t.Helper()
	if err := s.tryToReplay(s.machine.server("restored"), base, target); err == nil || !strings.Contains(err.Error(), cause) {
		s.t.Errorf("got %v, want a refusal with %q", err, cause)
	}
}

// TestRestoreToBeforeDropDatabase names times at which the next commit is that of the drop. The last commit before them
// lies in the base backup, on an earlier timeline, and on the server's own.
func TestRestoreToBeforeDropDatabase(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, base := m.newShopServer("max_wal_size = 1GB")
		dropsAndRestores := func(orders string) {
			s.nextSecond()
			target := s.nextSecond()
			s.query("drop database shop")
			s.store()
			s.stop("fast")
			s.restoresOrders(s.server, base, target, orders)
			_, err := s.client().Reserve(nil) // This creates the slot, and commits nothing.
			must(t, err)
		}
		dropsAndRestores("100")
		dropsAndRestores("100")
		// The second record spans several pages and segments.
		s.queryIn("shop", "insert into orders values (0); select pg_logical_emit_message(true, 'filler', repeat('x', 3000000))")
		dropsAndRestores("101")
		s.expect("select timeline_id from pg_control_checkpoint()", "4")
	}, 13, 15, 18)
}

// beginDrop starts a DROP DATABASE that makes the database invalid, and then waits for a checkpoint until resume is called.
func (s *walServer) beginDrop(database string) (resume func()) {
	s.t.Helper()
	checkpointer := s.query("select pid from pg_stat_activity where backend_type = 'checkpointer'")
	s.shell("kill -STOP " + checkpointer)
	drop := s.command("psql", "-Xh", s.data()+".socket", "-c", "drop database "+database)
	must(s.t, drop.Start())
	s.await("select exists (select from pg_stat_activity where wait_event like 'Checkpoint%' and query like 'drop%')")
	return func() {
		_ = s.command("sh", "-c", "kill -CONT "+checkpointer).Run() // It is gone after a crash.
		_ = drop.Wait()
	}
}

// TestRestoreIntoDropDatabaseFails commits in another session while the drop runs.
func TestRestoreIntoDropDatabaseFails(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, base := m.newShopServer()
		before := s.nextSecond()
		resume := s.beginDrop("shop")
		s.query("insert into rows values (2)")
		beforeRun := s.nextSecond()
		s.store() // This batch lacks the drop's end.
		s.nextSecond()
		afterRun := s.nextSecond()
		resume()
		s.store()
		s.refusesReplay(base, beforeRun, "DROP DATABASE shop had already begun")
		s.refusesReplay(base, afterRun, "DROP DATABASE shop had already begun")
		s.restoresOrders(m.server("restored"), base, before, "100")
	}, 15, 18)
}

// TestReplayOfInterruptedDrops interrupts drops, so that the server itself keeps invalid databases.
func TestReplayOfInterruptedDrops(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, base := m.newShopServer()
		s.query("create database cancelled")
		s.query("create database crashed")
		s.nextSecond()
		resume := s.beginDrop("cancelled")
		s.query("select pg_cancel_backend(pid) from pg_stat_activity where query like 'drop%'")
		s.await("select not exists (select from pg_stat_activity where query like 'drop%')")
		resume()
		resume = s.beginDrop("crashed")
		s.query("insert into rows values (2)")
		s.stop("immediate")
		resume()
		s.start()
		s.queryIn("shop", "insert into orders values (0)")
		target := s.nextSecond()
		s.store()
		restored := m.server("restored")
		toleratesBoth := func(base walchain.Base, at time.Time) {
			t.Helper()
			s.restoresOrders(restored, base, at, "101")
			restored.stop("fast")
			if got := slices.Sorted(slices.Values(s.lastReplay.InvalidDatabases)); !slices.Equal(got, []string{"cancelled", "crashed"}) {
				t.Errorf("the replay to %s names the invalid databases %q", at, got)
			}
		}
		toleratesBoth(base, time.Time{})

		refusal := s.tryToReplay(restored, base, target)
		advice := regexp.MustCompile(`had already begun.*such as (\S+Z)`).FindStringSubmatch(fmt.Sprint(refusal))
		if advice == nil {
			t.Fatalf("the replay to a time after the drops has ended with %v", refusal)
		}
		advised, err := time.Parse(time.RFC3339, advice[1])
		must(t, err)
		s.restoresOrders(restored, base, advised, "100")
		restored.expect("select count(*) from pg_database where datname in ('cancelled', 'crashed') and datconnlimit = -1", "2")
		restored.stop("fast")

		laterBase := s.makeBase("later")
		s.nextSecond()
		target = s.nextSecond()
		s.query("drop database cancelled")
		s.store()
		toleratesBoth(laterBase, target)
	}, 15, 18)
}

// TestReplayFollowsChangedSettings also expects a transaction to stay prepared if nothing commits after it.
func TestReplayFollowsChangedSettings(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, base := m.newShopServer("track_commit_timestamp = off")
		changed := []string{"max_prepared_transactions = 2", "max_connections = 150", "track_commit_timestamp = on"}
		s.configure(changed...)
		s.stop("fast")
		s.start()
		s.queryIn("shop", "insert into orders values (-1)")
		s.queryIn("shop", "begin; insert into orders values (0); prepare transaction 'open'")
		prepared := s.nextSecond()
		s.queryIn("shop", "commit prepared 'open'")
		committed := s.nextSecond()
		s.store()
		m.server(base.Backup).configure(changed...)
		restored := m.server("restored")
		s.restoresOrders(restored, base, prepared, "101")
		restored.expect("select gid from pg_prepared_xacts", "open")
		if got := restored.queryIn("shop", "select pg_xact_commit_timestamp(xmin) from orders where n = -1"); got == "" {
			t.Error("the replay has erased the commit times")
		}
		restored.stop("fast")
		s.restoresOrders(restored, base, committed, "102")
	}, 13, 18)
}

// TestReplayRollsBackTheUndoneTwoPhaseCommit uses awkward names, and a commit whose record is longer than a page. With
// the level logical, that record also has the transaction's name.
func TestReplayRollsBackTheUndoneTwoPhaseCommit(t *testing.T) {
	for _, level := range []string{"replica", "logical"} {
		forVersions(t, func(m *machine) {
			s, base := m.newShopServer("max_prepared_transactions = 2", "track_commit_timestamp = on", "wal_level = "+level)
			const odd = "-it's a\n\\ name"
			s.query(`create database "` + odd + `"`)
			inOdd := func(on server, statement string) string {
				return on.queryIn("postgresql:///"+url.PathEscape(odd), statement)
			}
			s.queryIn("shop", "begin; insert into orders values (0); prepare transaction 'other'")
			inOdd(s.server, `begin; do $$ begin for i in 1..200 loop execute format('create table t%s (n text)', i); end loop; end $$;
				prepare transaction $x$`+odd+`$x$`)
			s.queryIn("shop", "insert into orders values (-1)")
			inOdd(s.server, "commit prepared $x$"+odd+"$x$")
			micros, err := strconv.ParseInt(inOdd(s.server, "select (extract(epoch from pg_xact_commit_timestamp(xmin)) * 1e6)::bigint "+
				"from pg_class where relname = 't1'"), 10, 64)
			must(t, err)
			s.queryIn("shop", "commit prepared 'other'")
			s.nextSecond()
			s.store()

			restored := m.server("restored")
			s.restoresOrders(restored, base, time.UnixMicro(micros), "101")
			restored.expect("select gid from pg_prepared_xacts", "other")
			want := []database.PreparedTransaction{{Name: "other", Database: "shop"}, {Name: odd, Database: odd, IsRolledBack: true}}
			if got := s.lastReplay.PreparedTransactions; !slices.Equal(got, want) {
				t.Errorf("the replay reports %+v", got)
			}
			if tables := inOdd(restored, "select count(*) from pg_class where relname = 't1'"); tables != "0" {
				t.Error("the undone transaction is committed")
			}
		}, 13, 18)
	}
}

func TestReplayReportsUnloggedTables(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, base := m.newShopServer()
		logged := s.nextSecond()
		before, err := s.client().Status()
		must(t, err)
		s.query("alter table rows set unlogged")
		if after, err := s.client().Status(); err != nil || before.HasUnloggedTables || !after.HasUnloggedTables {
			t.Errorf("the server has reported %+v, and then %+v; %v", before, after, err)
		}
		unlogged := s.nextSecond()
		s.store()
		for at, want := range map[time.Time]bool{logged: false, unlogged: true} {
			if must(t, s.tryToReplay(m.server("restored"), base, at)); s.lastReplay.HasUnloggedTables != want {
				t.Errorf("the replay to %s reports %+v", at, s.lastReplay)
			}
		}
	}, 18)
}

func TestReplayPassesTablespace(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, base := m.newShopServer()
		m.shell("mkdir space")
		s.query("create tablespace space location '" + m.dir + "/space'")
		s.queryIn("shop", "alter table orders set tablespace space")
		during := s.nextSecond()
		s.queryIn("shop", "alter table orders set tablespace pg_default")
		s.query("drop tablespace space")
		after := s.nextSecond()
		s.store()
		m.shell("rm -r space")
		s.refusesReplay(base, during, "it had a tablespace")
		m.shell("rm -r space")
		s.restoresOrders(m.server("restored"), base, after, "100")
	}, 13, 18)
}

// extensionSource is an extension whose function writes a WAL record that only the extension can replay.
const extensionSource = `#include "postgres.h"
#include "fmgr.h"
#include "access/xlog_internal.h"
#include "access/xloginsert.h"
PG_MODULE_MAGIC;
static void redo(XLogReaderState *record) {}
static void describe(StringInfo text, XLogReaderState *record) {}
static const char *identify(uint8 info) { return "MARK"; }
static RmgrData manager = {.rm_name = "marks", .rm_redo = redo, .rm_desc = describe, .rm_identify = identify};
PGDLLEXPORT void _PG_init(void) { RegisterCustomRmgr(RM_EXPERIMENTAL_ID, &manager); }
PG_FUNCTION_INFO_V1(mark);
Datum mark(PG_FUNCTION_ARGS) {
	XLogBeginInsert();
	XLogRegisterData("mark", 4);
	XLogInsert(RM_EXPERIMENTAL_ID, 0);
	PG_RETURN_VOID();
}`

// TestReplayLoadsLibraries adds a library after the base backup. It needs a C compiler.
// The headers of conda-forge's version 18 don't fit Debian's C library.
func TestReplayLoadsLibraries(t *testing.T) {
	forVersions(t, func(m *machine) {
		m.run("sh", "-ec", `printf %s "$0" | cc -shared -fPIC -I"$(pg_config --includedir-server)" -o marks.so -x c -`, extensionSource)
		library := m.dir + "/marks.so"
		s, base := m.newShopServer()
		s.configure("shared_preload_libraries = '" + library + "'")
		s.stop("fast")
		s.start()
		s.queryIn("shop", "insert into orders values (0)")
		beforeMark := s.nextSecond()
		s.query("create function mark() returns void language c as '" + library + "'; select mark()")
		afterMark := s.nextSecond()
		s.store()
		restored := m.server("restored")
		s.libraries = "missing"
		s.refusesReplay(base, afterMark, "missing")
		s.restoresOrders(restored, base, beforeMark, "101")
		restored.stop("fast")
		s.libraries = ""
		s.restoresOrders(restored, base, afterMark, "101")
	}, 15)
}

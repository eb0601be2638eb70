//go:build lab && torture

package postgresql

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
)

// customers has an address in each place to which PostgreSQL copies values by itself.
const customers = `
create table customers (id int primary key, email text unique, city text, status text);
insert into customers select n, 'Real' || n || '@real.example', 'Old Town ' || n, 'confirmed' from generate_series(1, 500) n;
create table orders (email text references customers (email) on update cascade, status text);
insert into orders select email, status from customers;
create materialized view newsletter as select email from customers;
create view plain as table newsletter;
create materialized view of_view as table plain;
create view broken as select current_setting('app.tenant') as tenant;
create table audit (old_row json);
create function keep() returns trigger language plpgsql as
  $$ begin insert into audit values (row_to_json(old)); return new; end $$;
create trigger keep before update on customers for each row execute procedure keep();
create table cities as select city as name from customers;`

const maskAddresses = "update customers set email = id || '@masked.invalid', status = 'masked';\n"

// prepares makes a copy of the server's files for a copy of the cluster, and returns it with the report.
func (s server) prepares(name, script string, publicColumns ...string) (server, database.PreparedCopy) {
	s.t.Helper()
	s.run("pg_basebackup", "-h", s.data()+".socket", "-D", s.dir+"/"+name, "-c", "fast")
	copied := s.server(name)
	return copied, copied.prepare(script, publicColumns...)
}

func (s server) prepare(script string, publicColumns ...string) database.PreparedCopy {
	s.t.Helper()
	file := ""
	if s.shell("rm -rf work"); script != "" {
		file = s.dir + "/mask.sql"
		must(s.t, os.WriteFile(file, []byte(script), 0o644))
	}
	start := database.TimelineStart{Directory: s.data(), WorkDirectory: s.dir + "/work"}
	report, err := database.ParsePreparedCopy(s.run(start.PrepareCopyCommand(file, publicColumns)...))
	must(s.t, err)
	return report
}

func (m *machine) expectNames(what string, objects []database.ServerObject, want ...string) {
	m.t.Helper()
	if got := lists.Map(objects, func(o database.ServerObject) string { return o.Database + "/" + o.Name }); !slices.Equal(got, want) {
		m.t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func TestMaskingIsProven(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newPrimary("logging_collector = on")
		s.query(customers)
		_ = s.command("psql", "-h", s.data()+".socket", "-c", "select 'Real1@real.example'::int").Run() // for the log

		_, report := s.prepares("audited", maskAddresses)
		m.expectNames("after the trigger", report.Survivors, "postgres/audit.old_row")

		const complete = maskAddresses + "truncate audit;\n"
		copied, report := s.prepares("masked", complete)
		m.expectNames("after the whole script", report.Survivors)
		m.expectNames("unsearched views", report.UnsearchedViews, "postgres/broken")
		if files := m.shell("grep -rli @real.example masked || :"); files != "" || report.RemovedValues != 100 {
			m.t.Errorf("%d values were sampled, and these files have real addresses:\n%s", report.RemovedValues, files)
		}
		copied.start()
		copied.expect("select count(*) from of_view join orders using (email) where email like '%masked%'", "500")

		const withCities = complete + "update customers set city = null; truncate audit;"
		_, report = s.prepares("cities", withCities)
		m.expectNames("with a list of cities", report.Survivors, "postgres/cities.name")
		_, report = s.prepares("public", withCities, "cities.name")
		m.expectNames("with public cities", report.Survivors)
		_, report = s.prepares("source", maskAddresses, "customers.email")
		m.expectNames("with a public source", report.Survivors, "postgres/audit.old_row")

		s.query(`create table subscribers as select 'reader' || n || '@list.example' as email from generate_series(1, 50000) n;
			create table bounces as select email from subscribers limit 2;
			create table links as select '/share?to=mailto%3A' || replace(email, '@', '%40') as url from subscribers`)
		_, report = s.prepares("few", "update subscribers set email = null")
		m.expectNames("with a few addresses of a large table", report.Survivors, "postgres/bounces.email", "postgres/links.url")

		s.query(`create database "it's ö"`)
		m.run("psql", "-X", "-h", s.data()+".socket", "-d", "it's ö", "-c", `create schema "a b"; create table "a b"."%s" as `+
			`select convert_to(E'to:\nreal' || n || '@real.example.', 'UTF8') as "v'" from generate_series(1, 500) n`)
		s.query(`create table escaped as select format('"\u003creal%s@real.example\u003e"', n)::json as header, ` +
			`format('CORP\real%s@real.example', n) as login from generate_series(1, 500) n`)
		_, report = s.prepares("elsewhere", "\\connect postgres\n"+complete)
		m.expectNames("in another database", report.Survivors, "it's ö/a b.%s.v'",
			"postgres/escaped.header", "postgres/escaped.login")
	}, 10, 15, 18)
}

func TestACopyTakesNoRowsOfItsOriginal(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newPrimary("wal_level = logical")
		s.query("create database subscriber")
		s.query("create publication everything for table rows") // 10.6 can't change its catalogs if all tables are published
		s.query("select pg_create_logical_replication_slot('shop', 'pgoutput')")
		inSubscriber := func(on server, statement string) string {
			return m.run("psql", "-XAtq", "-h", on.data()+".socket", "-d", "subscriber", "-c", statement)
		}
		inSubscriber(s, `create table rows (n int); create extension postgres_fdw;
			create server billing foreign data wrapper postgres_fdw options (host 'billing.real.example', port '5432');
			create server neighbour foreign data wrapper postgres_fdw options (host 'shop_reports')`)
		inSubscriber(s, "create subscription shop connection 'dbname=postgres host="+s.data()+".socket' "+
			"publication everything with (create_slot = false)")

		m.run("pg_basebackup", "-R", "-h", s.data()+".socket", "-D", m.dir+"/standby", "-c", "fast")
		m.server("standby").prepare("")
		m.shell("rm -r work; sed -i 's/host=[^ ]*/host=db,10.0.0.5/' standby/*.conf")
		start := database.TimelineStart{Directory: m.dir + "/standby", WorkDirectory: m.dir + "/work"}
		if said, err := m.command(start.PrepareCopyCommand("", nil)...).CombinedOutput(); !strings.Contains(string(said), "outside") {
			m.t.Errorf("a standby of another host is prepared: %v\n%s", err, said)
		}

		for name, script := range map[string]string{"plain": "", "masked": "select 1"} {
			copied, report := s.prepares(name, script)
			m.expectNames("subscriptions", report.Subscriptions, "subscriber/shop")
			m.expectNames("foreign servers", report.ForeignServers, "subscriber/billing")
			if timeline := m.run(copied.timelineCommand(false)...); timeline == "" && script == "" && m.version >= 12 {
				m.t.Error("the copy stays on the timeline of its original")
			}
			copied.start()
			copied.expect("select subenabled, subslotname is null, current_setting('archive_mode') from pg_subscription", "f|t|off")
			inSubscriber(copied, "drop subscription shop")
			if hosts := inSubscriber(copied, "select srvoptions from pg_foreign_server"); strings.Contains(hosts, "real") ||
				!strings.Contains(hosts, "shop_reports") {
				m.t.Errorf("the foreign servers are %s", hosts)
			}
		}
		s.expect("select count(*) from pg_replication_slots where slot_name = 'shop'", "1")
	}, 10, 15, 18)
}

// TestTimeOfTheProof prints what the preparation of 1 GB takes, beside the script and the rewrite alone.
func TestTimeOfTheProof(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newPrimary("archive_mode = off", "shared_buffers = 128MB", "max_wal_size = 4GB")
		s.query(`create table customers as select n as id, 'real' || n || '@real.example' as email, md5(n::text) as token
				from generate_series(1, 500000) n;
			create table orders as select n as id, n % 500000 as customer, now() as at, 'order ' || n as title,
				repeat(md5(n::text) || ' ', 6) as note from generate_series(1, 3200000) n;
			alter table customers add primary key (id);
			alter table orders add primary key (id);
			create index on orders (customer)`)
		size := s.query("select pg_size_pretty(pg_database_size('postgres'))")
		s.stop("fast")
		m.shell("cp -a primary copy")
		const script = "update customers set email = id || '@masked.invalid'"
		timeOf := func(work func()) time.Duration {
			began := time.Now()
			work()
			return time.Since(began).Round(100 * time.Millisecond)
		}
		s.configure("wal_level = minimal", "max_wal_senders = 0", "max_worker_processes = 0", "autovacuum = off")
		s.start()
		masking := timeOf(func() { s.query(script) })
		rewrite := timeOf(func() { s.query("vacuum (full, analyze)") })
		s.stop("immediate")
		var report database.PreparedCopy
		whole := timeOf(func() { report = m.server("copy").prepare(script) })
		if report.RemovedValues == 0 || len(report.Survivors) > 0 {
			m.t.Errorf("the proof has not searched all rows in vain: %+v", report)
		}
		fmt.Printf("%s: script %s, rewrite %s, proof and starts %s\n", size, masking, rewrite, whole-masking-rewrite)
	}, 15)
}

//go:build lab

package scenario

import (
	"strings"
)

// countsRows fills a table in each database and empties it, while another one is locked. No writer may run.
func (s databases) countsRows() {
	s.t.Helper()
	sql := func(service, statements string) string {
		return s.in(service, map[string]string{"postgres": "/sql", "mariadb": "/sql", "sqlite": "sqlite3 /data/app/main.db"}[service]+" '"+statements+"'")
	}
	s.on(s.worker, sql("postgres", `create table orders as select generate_series(1, 70); create table "Odd name" as select generate_series(1, 30000);
		create table held as select 1; create view shown as select 1; analyze`))
	s.on(s.worker, sql("mariadb", "set names utf8mb4; create table orders as select * from seq_1_to_71; create table `Odd näme` as select * from seq_1_to_5; create table held as select 1; create view shown as select 1"))
	s.on(s.worker, sql("sqlite", "create table orders as select value from generate_series(1, 72)"))
	shown := func() string {
		s.does("apply", "-auto-approve", "-backup")
		return strings.Join(strings.Fields(s.does("backup", "show", "latest", "-all").both()), " ") + " "
	}
	expect := func(text string, parts ...string) {
		s.t.Helper()
		for _, part := range parts {
			if !strings.Contains(text, part) || strings.Contains(text, ".shown") {
				s.t.Errorf("%q is missing, or a view is counted: %s", part, text)
			}
		}
	}
	expect(shown(), "postgres.orders 70 ", "postgres.Odd name about ", "shop.orders 71 ", "shop.Odd näme 5 ", "app/main.db:orders 72 ", "keys that don't expire db0 ")
	manifests := strings.Join(strings.Fields(s.does("backup", "list", "-json").both()), "")
	if expect(manifests, `"marks":`, `"service.data_mariadb":[3306]`); strings.Contains(manifests, "orders") {
		s.t.Error("a manifest names a table")
	}

	s.on(s.worker, sql("postgres", "truncate orders; select pg_stat_reset()")+" && "+sql("mariadb", "drop table shop.orders")+" && "+sql("sqlite", "delete from orders"))
	s.on(s.worker, strings.Replace(sql("postgres", "begin; lock held; select pg_sleep(600)"), "exec", "exec -d", 1))
	s.succeeds(s.worker, "! "+sql("postgres", "begin; lock held in access share mode nowait"))
	expect(shown(), "postgres.orders 0 ", "postgres.held not counted", "postgres.Odd name about 30000")
	lost := s.does("backup", "rows")
	if s.prints(lost, "postgres.orders", "shop.orders", "gone", "app/main.db:orders"); strings.Contains(lost.both(), "held") {
		s.t.Errorf("a locked table counts as lost:\n%s", lost.both())
	}
	_, command, _ := strings.Cut(s.does("backup", "rows", "postgres.orders").stdout, " apply ")
	flags := strings.Fields(command)
	if len(flags) != 2 {
		s.t.Fatalf("the restore has the flags %q", flags)
	}
	s.prints(s.does("backup", "diff", strings.TrimPrefix(flags[0], "-restore="), "latest"), "shop.orders in volume.data_mariadb removed", "rows: 72 -> 0")
	s.applies(0, flags...)
	s.succeeds(s.worker, sql("postgres", "select count(*) from orders")+" | grep -x 70")
}

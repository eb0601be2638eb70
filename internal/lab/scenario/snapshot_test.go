//go:build lab && torture

package scenario

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

// TestServerGoesBackAndIsCloned puts a server back to a disk snapshot, and restores the newer rows as status says. Its
// schedule then runs under another machine ID.
func TestServerGoesBackAndIsCloned(t *testing.T) {
	s := newWALServer(t)
	s.setsLimit("'1GB'")
	s.does("apply", "-auto-approve")
	must(t, s.lab.Snapshot(s.ctx, lab.DefaultSnapshot))
	s.succeeds("m1", inDatabase("psql -c 'insert into orders values (2)'"))
	s.succeeds("m1", "test $(date +%s) -gt "+s.on("m1", "date +%s")) // A run covers the commits before its second.
	s.on("m1", "systemctl start "+s.unit)
	s.does("status")

	must(t, s.lab.Reset(s.ctx, lab.DefaultSnapshot))
	s.succeeds("m1", inDatabase("psql -c 'insert into orders values (100)'"))
	s.prints(s.run("backup", "wal", "state"), diag.HostForked)
	s.on("m1", startNight+" || true")
	s.awaitsMessage("m1 went back to a snapshot", "-approve=RQ541:m1")
	s.hasProblem(diag.HostForked)
	s.restoresNewerData()
	s.succeeds("m1", inDatabase("psql -c 'select 1'"))
	if rows := s.sql("select string_agg(o::text, '' order by o) from orders o"); rows != "(1)(2)" {
		t.Errorf("the restored rows are %s", rows)
	}
	s.does("status")
	for len(s.messages) > 0 { // that the alarm has ended
		t.Log(<-s.messages)
	}

	before := s.does("backup", "list", "-json").stdout
	s.on("m1", "echo 0123456789abcdef0123456789abcdef >/etc/machine-id && hostname trial")
	for range 2 {
		s.on("m1", "! "+startNight+" && ! systemctl start "+s.unit)
	}
	s.awaitsMessage("trial is a copy of m1", diag.ScheduleCopied)
	s.hasNoMessage()
	if after := s.does("backup", "list", "-json").stdout; after != before {
		t.Errorf("the copy has changed the backups from\n%s\nto\n%s", before, after)
	}
	s.on("m1", "hostname m1")
	s.hasProblem("another machine ID")
	s.does("apply", "-auto-approve")
	s.on("m1", startNight)
}

// TestWorkerAndManagerGoBack puts a worker, and then the only manager, back to a disk snapshot while the other node goes on.
// Their older data does not become latest, and the commands that status prints bring back the newer data and swarm state.
func TestWorkerAndManagerGoBack(t *testing.T) {
	options := lab.Options{Name: "back", Suite: "sid", Managers: 1, Workers: 1}
	s := &shop{swarm: newSwarm(t, options), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployShop(s.ctx, lab.Shop{Rows: 100}, func(line string) { t.Log(line) }))
	must(t, s.lab.DeployBlog(s.ctx))
	s.initialisesForMove()
	s.does("apply", "-auto-approve")
	must(t, s.lab.Snapshot(s.ctx, lab.DefaultSnapshot))
	const newerPost, post = "written after the snapshot\n", "/var/lib/docker/volumes/blog_posts/_data/index.html"
	s.succeeds(s.worker, inDatabase(`psql -c "insert into orders values (101, 'newer')"`))
	s.on(s.manager, "printf "+singleQuoted(newerPost)+" >"+post+" && echo newer | docker config create newer -")
	must(t, s.lab.WaitPage(s.ctx, s.manager, lab.ShopPort, lab.Shop{Rows: 101}.Page()))
	s.does("apply", "-auto-approve", "-backup")

	s.goesBack(s.worker, s.manager)
	must(t, s.lab.WaitPage(s.ctx, s.manager, lab.ShopPort, lab.Shop{Rows: 100}.Page()))
	s.prints(s.run("apply", "-auto-approve", "-backup"), "do not become latest")
	s.restoresNewerData()
	must(t, s.lab.WaitPage(s.ctx, s.manager, lab.ShopPort, lab.Shop{Rows: 101}.Page()))
	s.does("apply", "-auto-approve", "-backup")
	s.does("status")

	s.goesBack(s.manager, s.worker)
	must(t, s.lab.WaitPage(s.ctx, s.manager, lab.BlogPort, lab.BlogPage))
	s.run("apply", "-auto-approve", "-backup")
	s.restoresNewerData()
	must(t, s.lab.WaitPage(s.ctx, s.manager, lab.BlogPort, newerPost))
	must(t, s.lab.WaitPage(s.ctx, s.manager, lab.ShopPort, lab.Shop{Rows: 101}.Page()))

	_, advice, _ := strings.Cut(s.run("status").stdout, "requeen plan ")
	flags, _, _ := strings.Cut(advice, "\n")
	s.applies(0, strings.Fields(flags)...)
	s.on(s.manager, "docker config inspect newer")
	must(t, s.lab.WaitPage(s.ctx, s.manager, lab.BlogPort, newerPost))
	must(t, s.lab.WaitPage(s.ctx, s.manager, lab.ShopPort, lab.Shop{Rows: 101}.Page()))
	s.does("apply", "-auto-approve", "-backup")
	s.does("status")
}

// goesBack puts a node back to the snapshot, and expects status to report that node alone.
func (s *shop) goesBack(node, other string) {
	s.t.Helper()
	must(s.t, s.lab.ResetNode(s.ctx, lab.DefaultSnapshot, node))
	s.says(diag.ExitChanges, "status", diag.HostForked, node+" went back to a snapshot")
	if r := s.run("status"); hasText(r.stdout, other+" went back") {
		s.t.Errorf("status reports %s too:\n%s", other, r.both())
	}
}

// restoresNewerData runs the restore that status prints for a host that went back.
func (s *shop) restoresNewerData() {
	s.t.Helper()
	status := s.run("status").stdout
	_, advice, isPrinted := strings.Cut(strings.Join(strings.Fields(status), " "), "newer data: requeen apply ")
	if !isPrinted {
		s.t.Fatalf("status prints no restore:\n%s", status)
	}
	flags, _, _ := strings.Cut(advice, " Or ")
	p := s.planFile("newer.plan", strings.Fields(flags)...)
	s.does("apply", "-digest", p.Digest, "newer.plan")
}

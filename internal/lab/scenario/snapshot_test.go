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
	s.on("m1", "systemctl start "+s.unit)
	s.does("status")

	must(t, s.lab.Reset(s.ctx, lab.DefaultSnapshot))
	s.succeeds("m1", inDatabase("psql -c 'insert into orders values (100)'"))
	s.prints(s.run("backup", "wal", "state"), diag.HostForked)
	s.on("m1", startNight+" || true")
	s.awaitsMessage("m1 went back to a snapshot", "-approve=RQ541:m1")
	s.hasProblem(diag.HostForked)
	_, advice, _ := strings.Cut(strings.Join(strings.Fields(s.run("status").stdout), " "), "newer data: requeen apply ")
	flags, _, _ := strings.Cut(advice, " Or ")
	p := s.planFile("newer.plan", strings.Fields(flags)...)
	s.does("apply", "-digest", p.Digest, "newer.plan")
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

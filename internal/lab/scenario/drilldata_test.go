//go:build lab

package scenario

import (
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const drillOfBooks = `  drill {
    every = "7d"
    on    = "w1"
  }

  directory "books" {
    node = "w1"
    path = "/srv/books"
    drill {
      command = ["sh", "-c", "said=$(sqlite3 books.db 'pragma integrity_check') || exit; echo \"$said\"; [ \"$said\" = ok ]"]
    }
  }

  swarm {`

const booksOf5000 = `rm -f /srv/books/books.db; sqlite3 /srv/books/books.db 'create table t(h);
	with recursive n(i) as (select 1 union all select i+1 from n where i<5000) insert into t select hex(randomblob(50)) from n'`

// drillsData backs a database up whose file is damaged, which makes the backup suspect, and then a whole one.
// Whoever dies meanwhile, the data that was unpacked goes.
func (s *swarm) drillsData() {
	must(s.t, lab.Install(s.ctx, map[string]string{"sqlite3": "sqlite3"}, func(line string) { s.t.Log(line) }))
	s.edit(`from = "follower"`, "from = \"follower\"\n    consistency = \"live\"")
	s.edit("  swarm {", drillOfBooks)
	s.on("w1", "mkdir -p /srv/books; "+booksOf5000+"; dd if=/dev/zero of=/srv/books/books.db bs=4096 seek=20 count=3 conv=notrunc 2>/dev/null")
	defer s.on("w1", "rm -r /srv/books")
	same := s.staysAsItIs()

	r := s.run("apply", "-auto-approve")
	for _, words := range []string{"is suspect", "directory.books: the drill command ended with status", "drill of directory.books ended with this output"} {
		if !hasText(r.both(), words) {
			s.t.Errorf("the run does not say %q", words)
		}
	}
	same("the drill of the damaged database")

	s.on("w1", booksOf5000)
	s.does("apply", "-backup", "-auto-approve")
	same("the drill of the whole database")
	s.does("backup", "drill", "-on", "w1")
	if r := s.does("backup", "show", "latest"); !hasText(r.stdout, "unpacked, and the drill command succeeded") {
		s.t.Error("the manifest does not say that the database is good")
	}

	s.edit(`command = ["sh", "-c", "said`, `command = ["sh", "-c", "sleep 1234; said`)
	cmd := s.command(nil, "backup", "drill", "-on", "w1")
	must(s.t, cmd.Start())
	s.eventually(time.Minute, "the command to run", func() (bool, error) {
		return s.on("w1", "pgrep -xf 'sleep 1234' || true") != "", nil
	})
	must(s.t, cmd.Process.Kill())
	_ = cmd.Wait()
	same("the kill")
}

//go:build lab

package scenario

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// takeAlong puts a program of this machine into a root, with the libraries that it needs:
// busybox may be the static one or not.
const takeAlong = `
	take_along() {
		for f in "$(command -v "$1")" $(ldd "$(command -v "$1")" 2>/dev/null | grep -o '/[^ )]*'); do install -D "$f" "root$f"; done
	}
`

// databaseImage is a root with a shell and SQLite of Debian's packages.
const databaseImage = takeAlong + `
	mkdir -p root/bin root/data
	take_along busybox
	take_along sqlite3
	for name in sh sleep sha256sum; do ln -sf "$(command -v busybox)" root/bin/$name; done
	tar -C root -c . >database.tar`

// databaseLoad writes a row after the other, each for good before the next.
const databaseLoad = `trap exit TERM
	sqlite3 /data/app.db "pragma journal_mode=wal; create table if not exists t(n integer primary key autoincrement, h text)"
	while :; do sqlite3 /data/app.db "insert into t(h) values(hex(randomblob(200)))"; done`

const databaseVolume = `
  volume "app" {
    node    = "w1"
    volume  = "appdata"
    quiesce = ["db"]
  }
`

// comesBackToItsData has a database backed up that nothing ties to w1, while the swarm would rather start it on m1.
func (s *swarm) comesBackToItsData(backup func()) {
	s.t.Helper()
	image, err := os.ReadFile(s.lab.Disk("w1", "database.tar"))
	must(s.t, err)
	must(s.t, os.WriteFile(s.lab.Disk("m1", "database.tar"), image, 0o600))
	s.on("m1", "docker import /var/lib/docker/database.tar localhost/database:1 >/dev/null")
	s.on("m1", "docker service create --quiet --detach --no-resolve-image --name many --replicas 9 --constraint node.hostname==w1 localhost/lab-web:1 >/dev/null")
	s.on("m1", "docker service update --quiet --detach --constraint-rm node.hostname==w1 db >/dev/null")
	const spec = "docker service inspect --format '{{json .Spec.Labels}} {{json .Spec.TaskTemplate.Placement}} {{json .Spec.Mode}}' db"
	was := s.on("m1", spec)
	backup()
	s.databaseRuns() // on w1
	if is := s.on("m1", spec); is != was {
		s.t.Errorf("after a backup the database is %s; it was %s", is, was)
	}
	s.on("m1", "docker service rm many >/dev/null; docker service update --quiet --detach --constraint-add node.hostname==w1 db >/dev/null")
}

// deploysDatabase has a database on w1, under load as long as it runs.
func (s *swarm) deploysDatabase() {
	s.t.Helper()
	must(s.t, lab.Install(s.ctx, map[string]string{"sqlite3": "sqlite3", "busybox": "busybox-static"}, func(line string) { s.t.Log(line) }))
	dir := s.t.TempDir()
	build := exec.CommandContext(s.ctx, "sh", "-euc", databaseImage)
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		s.t.Fatalf("the database's image: %v\n%s", err, out)
	}
	image, err := os.ReadFile(filepath.Join(dir, "database.tar"))
	must(s.t, err)
	must(s.t, os.WriteFile(s.lab.Disk("w1", "database.tar"), image, 0o600))
	s.on("w1", "docker import /var/lib/docker/database.tar localhost/database:1 >/dev/null")
	s.on("m1", "docker service create --quiet --detach --no-resolve-image --name db --constraint node.hostname==w1 --restart-delay 1s "+
		"--mount type=volume,source=appdata,target=/data localhost/database:1 sh -c '"+databaseLoad+"' >/dev/null")
	s.databaseRuns()
}

// databaseRuns waits until the swarm sees w1, which it does not for a while after its
// only manager was stopped, and the database is at its scale and answers.
func (s *swarm) databaseRuns() {
	s.t.Helper()
	var last error // of the database's answers
	defer func() {
		if s.t.Failed() {
			tasks, _ := s.lab.Run(s.ctx, "m1", "timeout 20 docker service ps --no-trunc db; timeout 20 docker service logs --tail 5 db 2>&1")
			s.t.Logf("the database answered %v, and its tasks are:\n%s", last, tasks)
		}
	}()
	s.eventually(4*time.Minute, "the database to run", func() (bool, error) {
		node, _ := s.lab.Run(s.ctx, "m1", "timeout 10 docker node ls --filter name=w1 --format '{{.Status}}'")
		out, _ := s.lab.Run(s.ctx, "m1", "timeout 10 docker service ls --filter name=db --format '{{.Replicas}}'")
		if strings.TrimSpace(out) != "1/1" || !strings.Contains(node, "Ready") {
			return false, nil
		}
		_, last = s.asks("select count(*) from t")
		return last == nil, nil
	})
}

// asks has the database's container answer a query.
func (s *swarm) asks(query string) (string, error) {
	out, err := s.lab.Run(s.ctx, "w1", `docker exec "$(docker ps -q -f label=com.docker.swarm.service.name=db | head -n 1)" sqlite3 -cmd '.timeout 5000' /data/app.db "`+query+`"`)
	return strings.TrimSpace(out), err
}

func (s *swarm) query(query string) string {
	s.t.Helper()
	out, err := s.asks(query)
	must(s.t, err)
	return out
}

func (s *swarm) rows() int {
	s.t.Helper()
	n, err := strconv.Atoi(s.query("select count(*) from t"))
	must(s.t, err)
	return n
}

// digestOf is of the first rows, which nobody changes.
func (s *swarm) digestOf(rows int) string {
	s.t.Helper()
	return s.query(fmt.Sprintf("select group_concat(substr(h,1,16)) from (select h from t where n<=%d order by n)", rows))
}

// hasBack says that the database is whole, and has all that was written before the
// backup was begun. What the load has written since it is back follows that of the
// backup without a gap.
func (s *swarm) hasBack(before, after int, digest string) {
	s.t.Helper()
	if out := s.query("pragma integrity_check"); out != "ok" {
		s.t.Errorf("the database is damaged: %s", out)
	}
	if have := s.digestOf(before); have != digest {
		s.t.Errorf("the first %d rows are not what they were", before)
	}
	if out := s.query("select max(n)=count(*) from t"); out != "1" {
		s.t.Error("rows are missing among those that came back")
	}
	if n := s.rows(); n < before {
		s.t.Errorf("%d rows are back, before the backup there were %d, after it %d", n, before, after)
	}
}

// killedWhileQuiet kills apply after a journal write of a backup, and goes on without
// the journal: the service is at its scale again, with no word of it left.
func (s *swarm) killedWhileQuiet(write int, meanwhile func()) {
	s.t.Helper()
	p := s.planFile("backup.plan")
	r := s.runWith([]string{fmt.Sprintf("%s=%d", killVariable, write)}, "apply", "-digest", p.Digest, "backup.plan")
	if r.status != -1 {
		s.t.Fatalf("apply was not killed: exit %d", r.status)
	}
	must(s.t, os.RemoveAll(s.journal))
	s.t.Logf("killed after write %d, db is at %s", write, s.on("m1", "docker service ls --filter name=db --format '{{.Replicas}}'"))
	meanwhile()
	p = s.planFile("again.plan")
	s.does("apply", "-digest", p.Digest, "again.plan")
	s.databaseRuns()
	s.unlabelled()
	s.noHolders()
	must(s.t, os.RemoveAll(filepath.Join(s.repository(), s.lab.Name())))
	must(s.t, os.RemoveAll(s.journal))
}

// killedInRestore kills apply after a journal write of a restore of data into the
// living swarm, and goes on from the journal, or without it by new plans. The writes count from the
// first step of a kind.
func (s *swarm) killedInRestore(from string, write int, journal bool, before, after int, digest string) {
	s.t.Helper()
	p := s.planFile("data.plan", "-restore=latest", "-only=volume.app")
	step := 1
	for p.Steps[step-1].Kind != from {
		step++
	}
	kill := fmt.Sprintf("%s=%d,step=%d", killVariable, write, step)
	r := s.runWith([]string{kill}, "apply", "-digest", p.Digest, "data.plan")
	if r.status != -1 {
		s.t.Fatalf("apply was not killed after write %d: exit %d", write, r.status)
	}
	if journal {
		s.does("apply", "-digest", p.Digest, "data.plan")
	} else {
		must(s.t, os.RemoveAll(s.journal))
		s.plansToTheEnd()
	}
	s.databaseRuns()
	s.hasBack(before, after, digest)
	s.unlabelled()
}

// unlabelled says that the database has no label of a run any more.
func (s *swarm) unlabelled() {
	s.t.Helper()
	if out := s.on("m1", `docker service inspect db -f '{{json .Spec.Labels}}'`); strings.Contains(out, "io.requeen") {
		s.t.Errorf("db still has the labels %s", out)
	}
}

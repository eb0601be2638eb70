//go:build lab && torture

package scenario

import (
	"bufio"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// rollbackFunctions make images and services. At each start, data_web and notes log their image, spec and data.
const rollbackFunctions = `set -e
build() { docker run --name built localhost/box:1 sh -c "echo $2 >/release"; docker commit built "$1"; docker rm built; }
create() { docker service create -dq --no-resolve-image --stop-signal KILL --name "$@"; }
stack='--label com.docker.stack.namespace=data --container-label com.docker.stack.namespace=data'
log='echo $(cat /release) $SPEC $(cat /files/version) >>/starts/$NAME; exec sleep 9999999'
notes() { docker run -d --name notes-1 --stop-signal KILL -l com.docker.compose.project=notes -e NAME=notes -e SPEC=$1 \
	-v notes_files:/files -v /srv/starts:/starts localhost/notes:1 sh -c "$log"; }
write() { for v in data_files notes_files; do docker run --rm -v $v:/files localhost/box:1 sh -c "echo $1 >/files/version"; done; }
`

const firstRelease = rollbackFunctions + `docker service rm data_mariadb data_redis data_queue data_sqlite
mkdir -p /srv/starts
build localhost/web:1 old; build localhost/notes:1 old; write old
for i in $(seq 502); do echo $i >/var/lib/docker/volumes/data_files/_data/$i.jpg; done
echo old | docker config create --label com.docker.stack.namespace=data web_old -
create data_web $stack -e NAME=web -e SPEC=old --config web_old --mount src=data_files,dst=/files --mount type=bind,src=/srv/starts,dst=/starts localhost/web:1 sh -c "$log"
create data_mail $stack localhost/box:1 sleep 9999999
create blog --mount src=blog,dst=/blog localhost/box:1 sh -c 'echo old >/blog/page; exec sleep 9999999'
notes old`

const secondRelease = rollbackFunctions + `build localhost/web:1 new; build localhost/notes:1 new; write new
rm /var/lib/docker/volumes/data_files/_data/*.jpg
docker service update -q --no-resolve-image --env-add SPEC=new --config-rm web_old --replicas 2 data_web
docker config rm web_old
docker service rm data_mail
create data_worker $stack localhost/web:1 sleep 9999999
create data_agent $stack --mode global localhost/box:1 sleep 9999999
docker rm -f notes-1; notes new
docker run -d --name notes-cache --stop-signal KILL -l com.docker.compose.project=notes localhost/box:1 sleep 9999999
echo new >/var/lib/docker/volumes/blog/_data/page`

type rolledBack struct{ databases }

// TestRollback takes a stack and a Compose project back after a bad release, and undoes that.
func TestRollback(t *testing.T) {
	s := rolledBack{databases{&shop{swarm: newSwarm(t, lab.Options{Name: "rollback", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	_, err := s.lab.DeployDatabases(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	s.on("m1", firstRelease)
	s.succeeds("m1", s.in("postgres", `/sql "insert into a(t) select 'order' from generate_series(1, 200000)"`))
	s.runs("old", "200000", "blog data_mail data_postgres data_web notes-1")
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit(initApplications, "\n  applications { exclude = [\"image.localhost/postgres:1\", \"directory./srv/starts\"] }")
	s.does("backup", "run", "state")
	restore := "-restore=" + s.backups()[0].ID

	s.on("m1", secondRelease)
	s.on("m1", s.in("postgres", `/sql "truncate a"`))
	const broken = "blog data_agent data_postgres data_web data_web data_worker notes-1 notes-cache"
	s.runs("new", "0", broken)
	neighbour := s.on("m1", "docker ps -q --filter name=blog")
	s.refuses([]string{"does not hold application.dada", "It has blog, data and notes"}, "plan", restore, "-only=application.dada")
	s.refuses([]string{"RQ238", "Did you mean volume.data_files?"}, "apply", restore, "-only=application.data", "-exclude=volume.files", "-auto-approve", rollbackApproval)
	s.prints(s.does("plan", restore, "-only=stack.data"), "the image localhost/web:1, which is not the one in the backup", "volume.data_postgres",
		"data_agent and data_worker, added since", "-only=application.data")
	s.on("m1", rollbackFunctions+"create other --replicas 0 localhost/web:1")
	s.refuses([]string{"RQ281", "other also uses image.localhost/web:1"}, "plan", restore, "-only=application.data")
	s.on("m1", "docker service rm other")

	const good = "blog data_mail data_postgres data_web notes-1"
	undo := s.undoOf(s.applies(0, restore, "-only=application.data,application.no*"))
	s.runs("old", "200000", good)
	s.prints(s.does(undo...), "is suspect")
	s.runs("new", "0", broken)

	s.killedAt("update-service", "apply", restore, "-only=application.data,application.notes", "-auto-approve", rollbackApproval)
	s.refuses([]string{"RQ238", "does not continue", "Did you mean volume.data_files?"}, "apply", "-exclude=volume.files", "-auto-approve")
	s.prints(s.run("plan"), "RQ282", "-only=application.data,application.notes")
	s.undoOf(s.does("apply", "-auto-approve"))
	s.runs("old", "200000", good)
	s.does("backup", "run", "state")
	s.showsProtected()

	// Specs alone: the service waits without a task, also through an interruption.
	s.on("m1", "docker service update -q --no-resolve-image --env-add BAD=1 data_mail")
	s.killedAt("update-service", "apply", restore, "-only=application.data", "-exclude=volume.*,image.*", "-auto-approve", rollbackApproval)
	s.prints(s.run("plan"), "RQ282")
	s.undoOf(s.does("apply", "-auto-approve", rollbackApproval))
	s.runs("old", "200000", good)
	s.succeeds("m1", "! docker exec $(docker ps -q --filter name=data_mail) env | grep BAD")

	again := []string{"apply", restore, "-only=application.notes", "-auto-approve", rollbackApproval}
	s.prints(s.does(append(again, "-skip-backup")...), "no command undoes this rollback", "1 of 1 container")

	if starts := s.on("m1", "cat /srv/starts/* | sort -u"); starts != "new new new\nold old old" {
		t.Errorf("image, spec and data at the starts:\n%s", starts)
	}
	if now := s.on("m1", "docker ps -q --filter name=blog; cat /var/lib/docker/volumes/blog/_data/page"); now != neighbour+"\nnew" {
		t.Errorf("blog ran in %s, and has now: %s", neighbour, now)
	}
}

const rollbackApproval = "-approve=RQ135,RQ138,RQ176,RQ191"

// runs waits until exactly these services and containers run, on one release and with so many rows.
func (s rolledBack) runs(release, rows, names string) {
	s.t.Helper()
	s.succeeds("m1", `[ "$(docker ps --format '{{.Names}}' | grep -v ^requeen | cut -d. -f1 | sort | xargs)" = "`+names+`" ]`)
	s.succeeds("m1", `[ "$(`+s.in("postgres", "/check")+`)" = "`+rows+` 0" ]`)
	found := s.on("m1", `for c in $(docker ps -q --filter name=data_web --filter name=notes-1); do docker exec $c sh -c 'cat /release /files/version; echo $SPEC'; done | sort -u`)
	if found != release {
		s.t.Fatalf("images, specs and data are of %q, want %s", found, release)
	}
}

// undoOf returns the arguments of the command above a run's result, with their approval.
func (s rolledBack) undoOf(r result) []string {
	s.t.Helper()
	out, _, _ := strings.Cut(r.stdout, "\nApply ")
	out = strings.TrimSpace(out)
	last := strings.Fields(out[strings.LastIndex(out, "\n"):])
	if len(last) < 4 || last[0] != "requeen" {
		s.t.Fatalf("the line above the result is %q", last)
	}
	return append(last[1:], "-auto-approve", rollbackApproval)
}

// killedAt kills a run once it has begun a step of a kind.
func (s rolledBack) killedAt(kind string, args ...string) {
	s.t.Helper()
	cmd := s.command(nil, append(args, "-json")...)
	out, err := cmd.StdoutPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	lines := bufio.NewScanner(out)
	for lines.Buffer(nil, 1<<20); lines.Scan(); {
		if strings.Contains(lines.Text(), `"step_started"`) && strings.Contains(lines.Text(), `"kind":"`+kind+`"`) {
			must(s.t, cmd.Process.Kill())
		}
	}
	if err := cmd.Wait(); cmd.ProcessState.Exited() {
		s.t.Fatalf("the run was not killed: %v", err)
	}
}

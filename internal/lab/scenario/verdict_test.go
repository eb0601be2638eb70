//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/command/notify/notifytest"
	"github.com/requeen/requeen/internal/lab"
)

// watchedServer has PostgreSQL and a blog, the configuration that init writes, and a receiver of its messages.
type watchedServer struct {
	databases
	phone notifiedSwarm
}

// TestVerdicts goes through the events of a year on real engines: each gives its message in that night, or none.
func TestVerdicts(t *testing.T) {
	s := newWatchedServer(t, "data_mariadb data_redis data_queue data_sqlite")
	s.night(0, 1)
	s.showsProtected("blog", "data")

	s.on("m1", ": >/srv/blog/access.log")
	s.night(0, 1)

	s.approvesOneSource()
	s.meetsAnUndeclaredWorker()
	s.losesItsDatabase()
	s.losesAnAnonymousVolume()

	must(t, s.lab.Break(s.ctx, "m1", lab.Crash, lab.BreakOptions{}))
	s.night(1, 0, "blog, crm, data and 1 more are not backed up: m1 can't be reached (")
}

func newWatchedServer(t *testing.T, unusedServices string) watchedServer {
	s := watchedServer{databases: databases{&shop{swarm: newSwarm(t, lab.Options{Name: "verdict", Suite: "sid", Managers: 1}), manager: "m1", worker: "m1"}}}
	s.phone = notifiedSwarm{swarm: s.swarm, receiver: notifytest.HTTP(t)}
	_, err := s.lab.DeployDatabases(s.ctx, func(line string) { t.Log(line) })
	must(t, err)
	s.on("m1", `docker service rm `+unusedServices+`
		mkdir -p /srv/blog /srv/spool /srv/uploads && echo page >/srv/blog/index.html
		head -c 8000000 /dev/urandom >/srv/blog/access.log && head -c 8000000 /dev/urandom >/srv/spool/trace.out
		for i in $(seq 502); do echo $i >/srv/uploads/$i.jpg; done
		docker service create -d --name blog --constraint node.role==manager --stop-signal SIGKILL --mount type=bind,src=/srv/blog,dst=/blog \
			--mount type=bind,src=/srv/spool,dst=/spool --mount type=bind,src=/srv/uploads,dst=/uploads localhost/postgres:1 sleep 9999999`)
	s.succeeds("m1", s.in("postgres", `/sql "insert into a(t) values ('order')"`))
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	address := s.phone.receiver.Address
	s.edit(initApplications, withoutImages+"\n  notify {\n urls = [\"ntfy://"+address+"/topic?scheme=http\"]\n heartbeat = \"http://"+address+"/beat\"\n }")
	return s
}

// night makes a backup as a schedule does, and expects an exit status, heartbeats and messages.
func (s watchedServer) night(status, heartbeats int, messages ...string) result {
	s.t.Helper()
	r := s.run("backup", "run", "state")
	if r.status != status {
		s.t.Fatalf("exit %d, want %d:\n%s", r.status, status, r.both())
	}
	s.phone.arrives(heartbeats, messages...)
	return r
}

// approvesOneSource deletes uploads between the alarm on another source and its approval.
func (s watchedServer) approvesOneSource() {
	s.on("m1", ": >/srv/spool/trace.out")
	s.night(0, 0, "blog is at risk: directory./srv/spool has shrunk")
	s.on("m1", "cd /srv/uploads && rm $(seq -f %g.jpg 481)")
	s.prints(s.does("apply", "-auto-approve", "-backup", "-approve=RQ191:directory./srv/spool"), "Accepted (RQ191): directory./srv/spool")
	s.phone.arrives(0, "blog is at risk: directory./srv/uploads has shrunk from 502 files to 21")
	s.applies(0, "-restore=latest", "-only=directory./srv/uploads")
	if count := s.on("m1", "ls /srv/uploads | wc -l"); count != "502" {
		s.t.Errorf("%s uploads are back", count)
	}
	s.night(0, 1, "blog is protected again")
}

func (s watchedServer) meetsAnUndeclaredWorker() {
	worker, err := s.lab.Add(s.ctx, lab.AddOptions{Role: "worker", Join: true})
	must(s.t, err)
	must(s.t, s.lab.ImportDatabaseImages(s.ctx, worker.Name))
	s.on("m1", "docker service create -d --name wiki --constraint node.role==worker --stop-signal SIGKILL --mount src=wiki,dst=/wiki localhost/postgres:1 sleep 9999999")
	s.succeeds(worker.Name, "echo page >/var/lib/docker/volumes/wiki/_data/page")
	s.night(1, 0, "wiki is not backed up: "+worker.Name+" is in the swarm, but not in the configuration")
	s.does("node", "add")
	s.night(0, 1, "wiki is protected again")
	s.worker = worker.Name
}

// losesItsDatabase moves PostgreSQL onto an empty volume, and then replaces that volume after a night in which it is down.
func (s watchedServer) losesItsDatabase() {
	rowsAre := func(want string) { s.succeeds(s.worker, `[ "$(`+s.in("postgres", "/check")+`)" = "`+want+` 0" ]`) }
	s.on("m1", `docker service update -d --constraint-add node.role==worker data_postgres \
		--constraint-rm "$(docker service inspect -f '{{index .Spec.TaskTemplate.Placement.Constraints 0}}' data_postgres)"`)
	rowsAre("0")
	s.prints(s.run("status"), "RQ188", "data_postgres runs on "+s.worker+" without volume.data_postgres, which is on m1")
	s.night(1, 0, "data is at risk: data_postgres runs on "+s.worker+" without volume.data_postgres, which is on m1")
	if r := s.run("status"); r.status != 2 || !hasText(r.stdout, "data at risk") {
		s.t.Errorf("status ends with %d:\n%s", r.status, r.both())
	}
	s.applies(0, "-restore=latest")
	rowsAre("1")
	s.phone.arrives(1, "data is protected again")

	s.on("m1", "docker service scale -d data_postgres=0")
	s.succeeds(s.worker, "[ -z \"$(docker ps -q --filter name=data_postgres)\" ]")
	s.night(0, 1)
	s.succeeds(s.worker, "docker container prune -f && docker volume rm data_postgres")
	s.on("m1", "docker service scale -d data_postgres=1")
	rowsAre("0")
	s.prints(s.night(1, 0, "data is at risk: volume.data_postgres holds a new PostgreSQL"), "RQ188")
	s.applies(0, "-restore=latest", "-only=database.data_postgres")
	rowsAre("1")
	s.night(0, 1, "data is protected again")
}

// losesAnAnonymousVolume makes a container outside the swarm anew, which gives its database another volume. A
// recovery has to put the real database into that one.
func (s watchedServer) losesAnAnonymousVolume() {
	const create = `mkdir -p /srv/crm && echo secret >/srv/crm/password && docker rm -fv crm
		docker run -d --name crm --restart always --network none --stop-signal SIGINT -v /var/lib/postgresql -v /srv/crm:/run/secrets:ro \
			-e POSTGRES_USER=shop -e POSTGRES_PASSWORD_FILE=/run/secrets/password localhost/postgres:1 /start`
	s.on("m1", create)
	s.succeeds("m1", `docker exec crm /sql "insert into a(t) values ('customer')"`)
	s.night(0, 1)
	s.on("m1", create)
	s.succeeds("m1", `[ "$(docker exec crm /check)" = "0 0" ]`)
	s.night(0, 0, "crm is at risk: ")
	s.applies(0, "-restore=latest")
	s.succeeds("m1", `[ "$(docker exec crm /check)" = "1 0" ]`)
	s.phone.arrives(1, "crm is protected again")
}

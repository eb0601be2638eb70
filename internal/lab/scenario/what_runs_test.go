//go:build lab && torture

package scenario

// whatRunsImages makes two releases of an API and a second one of PostgreSQL. Neither second release can start.
const whatRunsImages = `set -e
	release() { docker run --name release --network none "$2" sh -c "$3"; docker commit release "$1"; docker rm release; }
	release localhost/api:1 localhost/postgres:1 'printf "#!/bin/sh\nexec sleep 86400\n" >/start'
	release localhost/api:2 localhost/postgres:1 'rm /start'
	release localhost/postgres:2 localhost/postgres:1 'printf "#!/bin/sh\nexit 1\n" >/start'`

// whatRunsServices adds the API, a one-shot that fails and a job that completes. Each of the last two writes a line.
const whatRunsServices = `set -e
	serve() { name=$1; shift; docker service create -d --no-resolve-image --dns 127.0.0.1 --stop-signal KILL --constraint node.hostname==w1 --name $name "$@"; }
	serve api --update-order start-first --env RELEASE=1 localhost/api:1 /start
	serve once --restart-condition none --mount src=once,dst=/data localhost/api:1 sh -c 'echo ran >>/data/log; exit 1'
	serve job --mode replicated-job --mount src=job,dst=/data localhost/api:1 sh -c 'echo ran >>/data/log'
	docker service update -d --no-resolve-image --restart-condition on-failure data_redis`

const (
	releaseBadAPI = "docker service update -d --no-resolve-image --image localhost/api:2 --env-add RELEASE=2 api"
	apiIsStuck    = "docker service inspect -f '{{.UpdateStatus.State}}' api | grep -x paused"
	apiServes     = `[ "$(docker exec $(docker ps -qf name=api. -f ancestor=localhost/api:1) sh -c 'echo $RELEASE')" = 1 ]`
)

// recoversWhatRan backs up a swarm whose services do not run as their specs say, and recovers it on empty hosts.
func (s databases) recoversWhatRan() {
	s.t.Helper()
	s.on(s.manager, "docker service rm data_mariadb data_queue data_sqlite")
	s.on(s.worker, whatRunsImages)
	s.on(s.manager, whatRunsServices)
	s.succeeds(s.manager, "docker service inspect -f '{{.UpdateStatus.State}}' data_redis | grep -x completed")
	s.succeeds(s.worker, apiServes)
	s.applies(0, "-backup")

	s.on(s.manager, releaseBadAPI+" && docker service update -d --no-resolve-image --image localhost/postgres:2 data_postgres")
	s.on(s.worker, "docker stop $(docker ps -qf name=data_redis.)")
	s.succeeds(s.manager, apiIsStuck+" && docker service ps data_postgres | grep Failed && docker service ps data_redis | grep Complete")
	s.prints(s.run("apply", "-auto-approve", "-backup"), "PostgreSQL of data_postgres, which can't start", "-only=application.data")
	s.newestHolds([]string{"image.localhost/api:1"})

	s.emptiesHosts()
	s.prints(s.does("plan", "-verbose"), "The update of api was stuck", "the release that was serving (localhost/api:1)",
		"Service data_postgres gets its definition and its image (localhost/postgres:1)", "Service once had failed")
	if r := s.applies(0, "-verbose"); hasText(r.both(), "jobs that use the data") {
		s.t.Errorf("the completed job is said to run again:\n%s", r.both())
	}
	s.on(s.worker, apiServes+" && "+s.in("postgres", "/check")+" && "+s.in("redis", "/check"))
	if runs := s.on(s.worker, "cd /var/lib/docker/volumes && cat once/_data/log job/_data/log"); runs != "ran\nran" {
		s.t.Errorf("the one-shot and the job have written %q, want a line each", runs)
	}
}

//go:build lab

package scenario

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// members is a swarm with an etcd of three members, a Redis with a replica, and two unrelated Redis servers.
type members struct{ *shop }

const memberService = `
  %[1]s:
    image: localhost/%[2]s:1
    command: %[3]s
    dns: 127.0.0.1
    stop_grace_period: 3s
    volumes: ["%[1]s:/data"]
    deploy:
      endpoint_mode: dnsrr
      restart_policy: {delay: 1s}
      placement: {constraints: [node.hostname==%[4]s]}`

var memberNodes = []string{"m1", "w1", "w2"}

// newMembers returns a swarm without services, whose nodes have the images of etcd and Redis.
func newMembers(t *testing.T, name string) members {
	t.Helper()
	s := members{&shop{swarm: newSwarm(t, lab.Options{Name: name, Suite: "sid", Managers: 1, Workers: 2}), manager: "m1", worker: "w1"}}
	for _, node := range memberNodes {
		must(t, s.lab.ImportMembers(s.ctx, node, func(line string) { t.Log(line) }))
	}
	s.on("m1", "docker service ls -q | xargs -r docker service rm")
	return s
}

func (s members) initialisesMembers() {
	s.does("init", "-out", "written", "-name", s.lab.Name(), "-from", "ssh://root@"+s.address("m1"), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
	s.edit("\nrecovery {", "\nrecovery {\n service_timeout = \"90s\"")
}

func (s members) deploys(stack string, services [][]any) {
	text, volumes := "version: \"3.8\"\nservices:", "\nvolumes:"
	for _, fields := range services {
		text, volumes = text+fmt.Sprintf(memberService, fields...), volumes+fmt.Sprintf("\n  %s:", fields[0])
	}
	s.on("m1", "docker stack deploy --resolve-image never -c - "+stack+" 2>&1 <<'END'\n"+text+volumes+"\nEND")
}

func (s members) deploysEtcd() {
	var services [][]any
	for i, node := range memberNodes {
		name := fmt.Sprint("e", i+1)
		services = append(services, []any{name, "etcd", fmt.Sprintf("etcd --name %[1]s --data-dir /data/etcd --election-timeout 5000 --listen-client-urls http://0.0.0.0:2379 "+
			"--advertise-client-urls http://%[1]s:2379 --listen-peer-urls http://0.0.0.0:2380 --initial-advertise-peer-urls http://%[1]s:2380 "+
			"--initial-cluster e1=http://e1:2380,e2=http://e2:2380,e3=http://e3:2380", name), node})
	}
	s.deploys("kv", services)
	s.etcdServes()
}

// deploysRedis deploys east on w2 and west on w1, of which one is the master. other and another have no peers.
func (s members) deploysRedis(master string) {
	var services [][]any
	for name, node := range map[string]string{"east": "w2", "west": "w1", "other": "w1", "another": "m1"} {
		command := "redis-server --dir /data --appendonly yes --protected-mode no --repl-diskless-sync-delay 0"
		if !strings.HasSuffix(name, "other") && name != master {
			command += " --replicaof " + master + " 6379"
		}
		services = append(services, []any{name, "redis", command, node})
	}
	s.deploys("cache", services)
}

func inMember(service, command string) string {
	return fmt.Sprintf("docker exec $(docker ps -q --filter name=^%s[.]) %s", service, command)
}

// etcdServes waits until each member takes a write.
func (s members) etcdServes() {
	s.t.Helper()
	for i, node := range memberNodes {
		s.succeeds(node, inMember(fmt.Sprint("kv_e", i+1), "etcdctl put probe 1"))
	}
}

// writesKeys writes to the master east, and waits until its replica has the keys.
func (s members) writesKeys(from, to int) {
	s.t.Helper()
	s.succeeds("w2", inMember("cache_east", fmt.Sprintf(`sh -c 'seq %d %d | sed "s/.*/set & &/" | redis-cli >/dev/null'`, from, to)))
	s.hasKeys("w1", "cache_west", to)
}

func (s members) hasKeys(node, service string, count int) {
	s.t.Helper()
	s.succeeds(node, inMember(service, "redis-cli dbsize")+" | grep -x "+strconv.Itoa(count))
}

var pauseNote = regexp.MustCompile(`(?:kv_e\d|slots_etcd)\S* for [\d.]+ s`)

// inconsistentCopyNote matches each way in which a run or status reports a copy that is not from one point in time.
var inconsistentCopyNote = regexp.MustCompile(
	`may be inconsistent|not a point-in-time copy|not copied at the same point in time|not from a single point in time`)

// backsUpUnderLoad requires that no write fails, and that the copies of etcd's members are of one moment.
func (s members) backsUpUnderLoad(service string) {
	s.t.Helper()
	const writer = `sh -c 'n=0; until [ -e /tmp/end ]; do etcdctl put k$((n += 1)) v >/dev/null 2>>/tmp/failed; sleep 0.05; done'`
	s.on("m1", strings.Replace(inMember(service, writer), "exec", "exec -d", 1))
	r := s.does("apply", "-auto-approve")
	if failed := s.on("m1", inMember(service, "sh -c 'touch /tmp/end; cat /tmp/failed'")); failed != "" {
		s.t.Errorf("writes have failed: %s", failed)
	}
	pauses := pauseNote.FindAllString(oneLine(r.stdout), -1)
	if len(pauses) != len(memberNodes) || inconsistentCopyNote.MatchString(oneLine(r.both())) {
		s.t.Errorf("the members were not paused together: %v", pauses)
	}
}

// replacesHostOfMaster loses w2, when only the replica has the newest keys.
func (s members) replacesHostOfMaster() {
	s.t.Helper()
	s.writesKeys(101, 1000)
	must(s.t, s.lab.Break(s.ctx, "w2", lab.Destroy, lab.BreakOptions{}))
	s.succeeds("m1", "docker node ls | grep -q Down")
	must(s.t, s.lab.Heal(s.ctx, "w2"))
	s.prints(s.does("plan"), "RQ155", "cache_west", "replicates with cache_east", "add it again empty")
	apply := []string{"apply", "-auto-approve", "-approve=RQ155"}
	if r := s.run(apply...); r.status != 1 || !strings.Contains(r.stderr, "RQ154") {
		s.t.Fatalf("an old master returns: exit %d", r.status)
	}
	s.hasKeys("w1", "cache_west", 1000)

	s.deploysRedis("west")
	s.succeeds("w1", inMember("cache_west", "redis-cli role")+" | grep -x master")
	s.on("m1", "docker service update --quiet --force kv_e1 && docker service update --quiet --force kv_e2") // a new leader knows nothing of the lost member's log
	s.prints(s.does(apply...), "first, from cache_west, kv_e1 and kv_e2", "2 members of Redis of cache are working", "3 members of etcd of kv are working")
	s.hasKeys("w2", "cache_east", 1000)
	s.hasKeys("w1", "cache_west", 1000)
	s.etcdServes()
	s.does("apply", "-auto-approve")
}

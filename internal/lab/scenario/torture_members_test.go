//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
)

// slotsStack has etcd's members as the slots of one service. The member whose volume has the file late starts last.
const slotsStack = `version: "3.8"
services:
  etcd:
    image: localhost/etcd:1
    hostname: "e{{.Task.Slot}}"
    dns: 127.0.0.1
    stop_grace_period: 3s
    command:
      - sh
      - -c
      - >-
        [ ! -e /data/late ] || sleep 8; n=$$(hostname); exec etcd --name $$n --data-dir /data/etcd --election-timeout 5000
        --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://$$n:2379 --listen-peer-urls http://0.0.0.0:2380
        --initial-advertise-peer-urls http://$$n:2380 --initial-cluster e1=http://e1:2380,e2=http://e2:2380,e3=http://e3:2380
    volumes: ["data:/data"]
    deploy: {replicas: 3, endpoint_mode: dnsrr, restart_policy: {delay: 1s}, placement: {max_replicas_per_node: 1}}
volumes:
  data: {name: "slots_{{.Task.Slot}}"}`

// sentinelService watches the master east from each node, and finds the replicas through that.
const sentinelService = `docker service create --quiet --detach --no-resolve-image --dns 127.0.0.1 --mode global --name cache_sentinel --network cache_default ` +
	`--label com.docker.stack.namespace=cache localhost/redis:1 sh -c 'printf "%s\n" "sentinel resolve-hostnames yes" "sentinel monitor cache east 6379 2" ` +
	`"sentinel down-after-milliseconds cache 5000" >/tmp/conf; exec redis-server /tmp/conf --sentinel'`

// TestMembersAsSlots rolls etcd back, and loses the host of its leader and then all hosts.
func TestMembersAsSlots(t *testing.T) {
	s := newMembers(t, "slots")
	s.on("m1", "docker stack deploy --resolve-image never -c - slots 2>&1 <<'END'\n"+slotsStack+"\nEND")
	serves := func(key string) {
		for _, node := range memberNodes {
			s.succeeds(node, inMember("slots_etcd", "etcdctl put probe 1")+" && "+inMember("slots_etcd", "etcdctl get "+key)+" | grep -x "+key)
		}
	}
	s.succeeds("m1", inMember("slots_etcd", "sh -c 'touch /data/late && etcdctl put first 1'"))
	serves("first")
	s.initialisesMembers()
	s.backsUpUnderLoad("slots_etcd")
	for range 2 {
		s.restoresSlots("-restore=latest", "-only=application.slots")
		serves("first")
	}
	if left := s.on("m1", "docker service inspect -f '{{.Spec.TaskTemplate.Placement.Constraints}} {{.Spec.Labels}}' slots_etcd"); strings.Contains(left, "requeen") {
		t.Errorf("the service keeps %s", left)
	}
	s.prints(s.run("backup", "drill", "latest", "-only=application.slots"), "starts only 1 of 3")

	s.replacesHostOfLeader()

	s.replacesHosts(memberNodes...)
	s.restoresSlots("-approve=RQ467") // The newest backup was made while w2 was lost, so an older one is restored.
	serves("first")
}

// replacesHostOfLeader loses w2 while a writer runs. Afterwards each member has all acknowledged writes.
func (s members) replacesHostOfLeader() {
	s.t.Helper()
	id := s.on("w2", inMember("slots_etcd", "etcdctl endpoint status")+" | cut -d , -f 2")
	s.succeeds("w2", inMember("slots_etcd", "etcdctl --endpoints=e1:2379,e2:2379,e3:2379 move-leader "+id))
	const writer = `sh -c 'n=0; until [ -e /tmp/stop ]; do etcdctl put w$((n += 1)) v >/dev/null 2>&1 && echo w$n >>/tmp/written; sleep 0.2; done'`
	s.on("m1", strings.Replace(inMember("slots_etcd", writer), "exec", "exec -d", 1))
	s.replacesHosts("w2")
	s.restoresSlots()
	written := strings.Fields(s.on("m1", inMember("slots_etcd", "sh -c 'touch /tmp/stop; cat /tmp/written'")))
	for _, node := range memberNodes {
		keys := strings.Fields(s.on(node, inMember("slots_etcd", "etcdctl get --prefix --keys-only w")))
		if lost := lists.Filter(written, func(key string) bool { return !slices.Contains(keys, key) }); len(lost) > 0 || len(written) == 0 {
			s.t.Errorf("of %d writes the member on %s lacks %v", len(written), node, lost)
		}
	}
}

// restoresSlots applies a restore, after which each slot has to serve.
func (s members) restoresSlots(flags ...string) {
	s.t.Helper()
	s.prints(s.does(append([]string{"apply", "-auto-approve", "-approve=RQ125,RQ135,RQ155"}, flags...)...), "3 members of etcd of slots are working")
}

// replacesHosts gives some nodes empty disks.
func (s members) replacesHosts(nodes ...string) {
	for _, node := range nodes {
		must(s.t, s.lab.Break(s.ctx, node, lab.Destroy, lab.BreakOptions{}))
	}
	if len(nodes) < len(memberNodes) {
		s.succeeds("m1", "docker node ls | grep -q Down")
	}
	must(s.t, os.RemoveAll(s.journal))
	s.atOnce(nodes, func(node string) error { return s.lab.Heal(s.ctx, node) })
}

// TestMembersWithSentinel replaces the host of a master after Sentinel has promoted its replica.
func TestMembersWithSentinel(t *testing.T) {
	s := newMembers(t, "sentinel")
	s.deploysRedis("east")
	s.writesKeys(1, 100)
	s.on("m1", sentinelService)
	for _, node := range memberNodes {
		s.succeeds(node, inMember("cache_sentinel", "redis-cli -p 26379 info sentinel")+" | grep 'slaves=1,sentinels=3'")
	}
	s.initialisesMembers()
	s.does("apply", "-auto-approve")
	s.writesKeys(101, 1000)
	s.replacesHosts("w2")
	s.succeeds("w1", inMember("cache_west", "redis-cli role")+" | grep -x master")

	r := s.run("apply", "-auto-approve", "-approve=RQ155")
	s.hasKeys("w1", "cache_west", 1000)
	role := s.on("w2", inMember("cache_east", "redis-cli role")+" | head -n 1")
	if follows := role == "slave"; follows != (r.status == 0) || !follows && !strings.Contains(oneLine(r.both()), "one of several primaries") {
		t.Errorf("apply exits %d, and the old member is a %s", r.status, role)
	}
}

// TestMembersOfMongoDB replaces the host of a replica set's primary, and rolls the set back. Its image has no client that
// requeen knows, so each run has to say that it has not checked the members.
func TestMembersOfMongoDB(t *testing.T) {
	s := newMembers(t, "replicaset")
	var services [][]any
	for i, node := range memberNodes {
		must(t, s.lab.ImportReplicaSet(s.ctx, node, func(line string) { t.Log(line) }))
		services = append(services, []any{fmt.Sprint("db", i+1), "mongodb", "mongod --dbpath /data --replSet rs --bind_ip_all --wiredTigerCacheSizeGB 0.25", node})
	}
	s.deploys("set", services)
	ask := func(member int, script string) string {
		return inMember(fmt.Sprint("set_db", member), "/ask '"+script+"'")
	}
	writes := func(member, rows int) {
		s.succeeds(memberNodes[member-1], ask(member, fmt.Sprintf(`pymongo.MongoClient("db%d", replicaSet="rs", w="majority").shop.rows.insert_many([{} for _ in range(%d)])`, member, rows)))
	}
	have := func(rows int) {
		for i, node := range memberNodes {
			s.succeeds(node, ask(i+1, "print(own.shop.rows.count_documents({}))")+fmt.Sprint(" | grep -x ", rows))
		}
	}
	s.succeeds("w2", ask(3, `own.admin.command("replSetInitiate", {"_id": "rs", "members": [{"_id": n, "host": "db%d" % n, "priority": n} for n in (1, 2, 3)]})`))
	writes(3, 100)
	have(100)
	s.initialisesMembers()
	s.does("apply", "-auto-approve")
	first := s.backups()[0].ID
	writes(3, 900)
	s.replacesHosts("w2")
	s.prints(s.does("apply", "-auto-approve", "-approve=RQ155"), "first, from set_db1 and set_db2", "members of MongoDB of set could not be checked")
	have(1000)
	s.applies(0, "-restore="+first, "-only=application.set")
	have(100)
	writes(1, 1)
	have(101)
}

// replicatedStack has a MariaDB on w2, and a server on w1 that can be its replica.
const replicatedStack = `version: "3.8"
x-server: &server
  image: localhost/mariadb:1
  dns: 127.0.0.1
  command: [sh, -c, 'echo secret >$$MARIADB_ROOT_PASSWORD_FILE; printf "[mysqld]\nserver-id=$$ID\nlog-bin=bin\nrelay-log=relay\n" >/etc/my.cnf; exec /start']
services:
  primary:
    <<: *server
    environment: {ID: 1, MARIADB_ROOT_PASSWORD_FILE: /tmp/password}
    volumes: ["primary:/var/lib/mysql"]
    deploy: {endpoint_mode: dnsrr, placement: {constraints: [node.hostname==w2]}}
  replica:
    <<: *server
    environment: {ID: 2, MARIADB_ROOT_PASSWORD_FILE: /tmp/password}
    volumes: ["replica:/var/lib/mysql"]
    deploy: {endpoint_mode: dnsrr, placement: {constraints: [node.hostname==w1]}}
volumes: {primary: {}, replica: {}}`

// TestMembersOfMariaDB restores a primary beside its newer replica, which connects to it again.
func TestMembersOfMariaDB(t *testing.T) {
	s := newMembers(t, "binlog")
	s.atOnce([]string{"w1", "w2"}, func(node string) error { return s.lab.ImportDatabaseImages(s.ctx, node) })
	s.on("m1", "docker stack deploy --resolve-image never -c - db 2>&1 <<'END'\n"+replicatedStack+"\nEND")
	sql := func(service, text string) string {
		return inMember(service, `/usr/bin/mariadb -psecret -Ne "`+text+`"`)
	}
	addsRow := func(rows string) {
		s.on("w2", sql("db_primary", "insert into shop.b values ()"))
		s.succeeds("w1", sql("db_replica", "select count(*) from shop.b")+" | grep -x "+rows)
	}
	s.succeeds("w2", sql("db_primary", "grant replication slave on *.* to copier identified by 'secret'; reset master"))
	s.succeeds("w1", sql("db_replica", "change master to master_host='primary', master_user='copier', master_password='secret'; start slave"))
	addsRow("1")
	s.initialisesMembers()
	s.does("apply", "-auto-approve")
	addsRow("2")
	s.prints(s.does("backup", "drill", "latest", "-only=application.db"), "copy of db_replica has no replication settings")
	s.prints(s.applies(1, "-restore=latest", "-only=volume.db_primary"), "first, from db_replica", "does not serve in MariaDB of db", "-only=volume.db_replica")
	s.succeeds("w1", sql("db_replica", "select count(*) from shop.b")+" | grep -x 2")
}

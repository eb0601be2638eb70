//go:build lab && torture

package scenario

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

const mariaDBService = `
  %[1]s:
    image: localhost/galera:1
    command: /start %[2]s
    dns: 127.0.0.1
    environment: {MARIADB_ROOT_PASSWORD: secret}
    volumes: ["%[1]s:/var/lib/mysql"]
    deploy: {endpoint_mode: dnsrr, restart_policy: {delay: 1s}}`

// mariaDBs is a single host with replicated MariaDB servers.
type mariaDBs struct{ members }

func newMariaDBs(t *testing.T, name string) mariaDBs {
	s := mariaDBs{members{&shop{swarm: newSwarm(t, lab.Options{Name: name, Suite: "sid", Managers: 1}), manager: "m1"}}}
	must(t, s.lab.ImportGalera(s.ctx, "m1", func(line string) { t.Log(line) }))
	s.on("m1", "docker service ls -q | xargs -r docker service rm")
	return s
}

// deploysPair deploys the servers one and two, with their options.
func (s mariaDBs) deploysPair(stack, one, two string) {
	text := "version: \"3.8\"\nservices:" + fmt.Sprintf(mariaDBService, "one", one) + fmt.Sprintf(mariaDBService, "two", two)
	s.on("m1", "docker stack deploy --resolve-image never -c - "+stack+" 2>&1 <<'END'\n"+text+"\nvolumes: {one: {}, two: {}}\nEND")
}

func inMariaDB(service, statement string) string {
	return inMember(service, `/usr/bin/mariadb -psecret -Ne "`+statement+`" shop`)
}

func (s mariaDBs) haveOrders(rows int, services ...string) {
	s.t.Helper()
	for _, service := range services {
		s.succeeds("m1", inMariaDB(service, "select count(*) from orders")+fmt.Sprint(" | grep -x ", rows))
	}
}

const createOrders = "create table orders (n serial primary key); insert into orders select seq from seq_1_to_1000"

var advisedRestore = regexp.MustCompile(`requeen (?:-chdir=\S+ )?apply (-restore=\S+) (-only=[\w.,]*\w)`)

// TestMembersOfGalera undoes a deletion that has reached both members on one host.
func TestMembersOfGalera(t *testing.T) {
	s := newMariaDBs(t, "galera")
	const options = "--binlog-format=row --wsrep-on --wsrep-provider=/usr/lib/galera/libgalera_smm.so " +
		"--wsrep-provider-options=gcache.size=8M;pc.ignore_sb=true --wsrep-node-address=%s --wsrep-cluster-address=gcomm://%s"
	s.deploysPair("g", fmt.Sprintf(options, "one", ""), fmt.Sprintf(options, "two", "one"))
	s.succeeds("m1", inMariaDB("g_two", createOrders))
	s.haveOrders(1000, "g_one", "g_two")
	s.initialisesMembers()
	s.does("apply", "-auto-approve")
	good := "-restore=" + s.backups()[0].ID

	s.on("m1", inMariaDB("g_one", "delete from orders where n > 5"))
	s.run("apply", "-auto-approve", "-backup")
	const both = "-only=volume.g_one,volume.g_two"
	for _, command := range [][]string{{"status"}, {"backup", "rows", "shop.orders"}} {
		advice := advisedRestore.FindAllStringSubmatch(oneLine(s.run(command...).both()), -1)
		if len(advice) == 0 || advice[0][1] != good || advice[0][2] != both {
			t.Errorf("%s advises %q", command, advice)
		}
	}

	tasks := s.on("m1", "docker ps -q")
	s.refuses([]string{"undoes the restore", "-only=volume.g_two,volume.g_one"}, "apply", "-auto-approve", "-approve=RQ155", good, "-only=volume.g_two")
	if now := s.on("m1", "docker ps -q"); now != tasks {
		t.Errorf("the refused restore has replaced a task of %q: %q", tasks, now)
	}

	// Without its peer in the backup, only the rows show what has happened.
	s.on("m1", "docker service update --quiet --detach --label-add io.requeen.store=none g_one")
	s.on("m1", inMariaDB("g_one", "insert into orders select seq from seq_6_to_1000"))
	s.does("apply", "-auto-approve", "-backup")
	s.on("m1", inMariaDB("g_one", "delete from orders where n > 5"))
	s.prints(s.applies(1, "-restore=latest", "-only=volume.g_two"), "MariaDB of g_two has 5 of 1000 restored rows")
	s.on("m1", "docker service update --quiet --detach --label-rm io.requeen.store g_one")

	s.prints(s.applies(0, good, both), "2 members of MariaDB of g are working")
	s.haveOrders(1000, "g_one", "g_two")
	s.on("m1", inMariaDB("g_two", "insert into orders values ()"))
	s.haveOrders(1001, "g_one")
	s.does("status")
}

// TestMembersOfMariaDBOnOneHost restores a primary and a replica whose copies are of different moments.
func TestMembersOfMariaDBOnOneHost(t *testing.T) {
	s := newMariaDBs(t, "replica")
	s.deploysPair("db", "--server-id=1 --log-bin=bin", "--server-id=2 --relay-log=relay --read-only")
	s.succeeds("m1", inMariaDB("db_one", `grant replication slave on *.* to copier identified by 'it''s'; reset master`))
	s.succeeds("m1", inMariaDB("db_two", `change master to master_host='one', master_user='copier', master_password='it''s', `+
		`master_connect_retry=1; start slave`))
	s.on("m1", inMariaDB("db_one", createOrders+"; create table ticks (n serial primary key)"))
	s.haveOrders(1000, "db_two")
	s.initialisesMembers()
	backsUpUnderWrites := func(flags ...string) string {
		s.on("m1", strings.Replace(inMember("db_one",
			`sh -c 'while :; do /usr/bin/mariadb -psecret -e "insert into shop.ticks values ()"; sleep 0.2; done'`), "exec", "exec -d", 1))
		s.does(append([]string{"apply", "-auto-approve"}, flags...)...)
		return "-restore=" + s.backups()[0].ID
	}
	replicates := func(orders int) {
		t.Helper()
		s.on("m1", inMariaDB("db_one", "insert into orders values ()"))
		s.haveOrders(orders, "db_one", "db_two")
		if one, two := s.on("m1", inMariaDB("db_one", "checksum table ticks")), s.on("m1", inMariaDB("db_two", "checksum table ticks")); one != two {
			t.Errorf("the primary has %s, and the replica %s", one, two)
		}
	}
	first := backsUpUnderWrites()
	s.on("m1", inMariaDB("db_one", "insert into orders values (), ()"))
	s.prints(s.does("plan", first, "-only=application.db"), "dump of its primary", "db_two")
	s.prints(s.applies(0, first, "-only=application.db"), "2 members of MariaDB of db are working")
	replicates(1001)

	// The replica has a row that the restored primary lacks. Only the printed command may replace it.
	s.refuses([]string{"undoes the restore"}, "plan", first, "-only=volume.db_two")
	s.prints(s.applies(1, first, "-only=volume.db_one"), "requeen apply "+first+" -only=volume.db_two")
	s.applies(0, first, "-only=volume.db_two")
	replicates(1001)

	s.on("m1", inMariaDB("db_two", "stop slave; change master to master_use_gtid=slave_pos; start slave"))
	s.applies(0, backsUpUnderWrites("-backup"), "-only=application.db")
	replicates(1002)
	s.succeeds("m1", inMariaDB("db_two", "show slave status")+" | grep Slave_Pos")

	s.on("m1", inMariaDB("db_one", "create table plain (n int) engine=MyISAM"))
	s.prints(s.applies(1, backsUpUnderWrites("-backup"), "-only=application.db"), "shop.plain is no InnoDB table", "mariadb-dump")
}

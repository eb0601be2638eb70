//go:build lab

package scenario

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// databaseKind is one of the lab's databases. In its scripts for the node, $c is its container and $root the
// container's files.
type databaseKind struct {
	service, title, method string
	slows                  string // a command in the container, after which a copy takes a while
	isCopying              string // a script for the node
	leftovers              string // a command in the container that counts what a copy has in the server
	wrongPassword          string // flags of docker service update; "" where the method needs no password
	refusal                string // what the server says of that password
	keeps                  string // files in the container that its tool leaves out, and that have to come back
}

const (
	isPaused     = "docker inspect -f '{{.State.Paused}}' $c | grep -q true"
	hasScratch   = "[ -e $root/var/tmp/requeen-copy/data/ibdata1 ]"
	isSaving     = "ls $root/data/temp-*.rdb"
	slowSave     = "/ask config set rdb-key-save-delay 1000000"
	countsSaves  = "sh -c '/ask info persistence | grep -c rdb_bgsave_in_progress:1; true'"
	mysqlClients = "select count(*) from information_schema.processlist where user = 'root' and db is null"
	// hiddenPassword is a command from which requeen can't read the password.
	hiddenPassword = ` --args "sh -c 'read -r p </run/secrets/password; exec %s-server --dir /data --requirepass \"\$p\"'"`
)

var databaseKinds = []databaseKind{
	{service: "postgres", title: "PostgreSQL", method: "by pg_basebackup",
		slows:         `/sql "create table large as select md5(n::text) || repeat('x', 900) from generate_series(1, 200000) n"`,
		isCopying:     "pgrep -x pg_basebackup",
		leftovers:     `/sql "select (select count(*) from pg_replication_slots) + (select count(*) from pg_stat_activity where application_name = 'requeen')"`,
		wrongPassword: "--env-add POSTGRES_PASSWORD_FILE=/etc/image", refusal: "password authentication failed"},
	{service: "mariadb", title: "MariaDB", method: "by mariadb-backup",
		slows:         `/sql "create table large as select seq, repeat('x', 900) from seq_1_to_50000"`,
		isCopying:     hasScratch,
		leftovers:     `/sql "` + mysqlClients + `"`,
		wrongPassword: "--env-add MARIADB_ROOT_PASSWORD_FILE=/etc/image", refusal: "Access denied",
		keeps: "/var/lib/mysql/mysql_upgrade_info"},
	{service: "mysql", title: "MySQL", method: "by its clone plugin",
		slows: `/sql "set cte_max_recursion_depth = 200000; create table large as
			with recursive s(n) as (select 1 union all select n + 1 from s where n < 200000) select n, repeat('x', 900) t from s"`,
		isCopying:     hasScratch,
		leftovers:     `/sql "select (` + mysqlClients + `) + (select count(*) from information_schema.plugins where plugin_name = 'clone')"`,
		wrongPassword: "--env-add MYSQL_ROOT_PASSWORD_FILE=/etc/image", refusal: "Access denied",
		keeps: "/var/lib/mysql/auto.cnf /var/lib/mysql/server-key.pem /var/lib/mysql/mysql_upgrade_history"},
	{service: "mongodb", title: "MongoDB", method: "in a short pause", isCopying: isPaused,
		slows: "dd if=/dev/zero of=/data/db/large bs=1M count=300"},
	{service: "redis", title: "Redis", method: "from a snapshot of its own", slows: slowSave, isCopying: isSaving, leftovers: countsSaves,
		wrongPassword: "--env-add REDIS_PASSWORD=wrong" + fmt.Sprintf(hiddenPassword, "redis"), refusal: "no login was found"},
	{service: "valkey", title: "Valkey", method: "from a snapshot of its own", slows: slowSave, isCopying: isSaving, leftovers: countsSaves,
		wrongPassword: "--env-add VALKEY_PASSWORD=wrong" + fmt.Sprintf(hiddenPassword, "valkey"), refusal: "no login was found"},
	{service: "queue", title: "Redis", method: "in a short pause", isCopying: isPaused,
		slows: "dd if=/dev/zero of=/data/large bs=1M count=500"},
	{service: "sqlite", title: "SQLite", method: "in a short pause", isCopying: isPaused,
		slows: "sqlite3 -cmd '.timeout 60000' /data/app/main.db 'create table large as select zeroblob(1000000) from generate_series(1, 400)'"},
}

func (k databaseKind) words() string { return k.title + " of data_" + k.service }

// wasCopied returns the note that a run prints with -verbose or -json once it has copied the database.
func (k databaseKind) wasCopied(method string) string {
	return fmt.Sprintf("%s in volume.data_%s was copied %s", k.words(), k.service, method)
}

// newestHasCopied expects the newest backup's manifest to record a method for the database of each service.
func (s databases) newestHasCopied(methodByService map[string]string) {
	s.t.Helper()
	newest := s.manifest(s.backups()[0].ID)
	for service, method := range methodByService {
		hasMethod := func(db state.Database) bool { return strings.HasPrefix(db.MethodWords(), method) }
		isSuchACopy := func(d state.BackupData) bool {
			return d.ID() == "volume.data_"+service && slices.ContainsFunc(d.Databases, hasMethod)
		}
		if !slices.ContainsFunc(newest.Data, isSuchACopy) {
			s.t.Errorf("backup %s has not copied %s %s: %+v", newest.ID, service, method, newest.Data)
		}
	}
}

// onNode returns a script for the node that has $c and $root.
func (k databaseKind) onNode(script string) string {
	return "c=$(docker ps -q --filter name=data_" + k.service + ".); root=/proc/$(docker inspect -f '{{.State.Pid}}' $c)/root\n" + script
}

// whileCopying returns a script for the node that goes on in the middle of the next copy.
func (k databaseKind) whileCopying(script string) string {
	return k.onNode("end=$(($(date +%s) + 120)); until " + k.isCopying + "; do [ $(date +%s) -lt $end ] || exit 1; sleep 0.02; done >/dev/null 2>&1\n" + script)
}

func (s databases) answersAll() {
	s.t.Helper()
	for _, k := range databaseKinds {
		s.succeeds(s.worker, s.in(k.service, "/check"))
	}
}

// movesTo moves every task to a node, where it begins an empty volume. The old volumes stay behind, without rows.
func (s databases) movesTo(node string) {
	s.t.Helper()
	for _, k := range databaseKinds {
		s.on(s.manager, fmt.Sprintf("docker service update -d --constraint-rm node.hostname==%s --constraint-add node.hostname==%s data_%s", s.worker, node, k.service))
	}
	s.worker = node
}

// comesBackWhole backs up all kinds under load, drills the backup, and restores it.
func (s databases) comesBackWhole() {
	s.t.Helper()
	kept := func() (sums string) {
		for _, k := range databaseKinds {
			sums += s.on(s.worker, s.in(k.service, "md5sum /etc/image "+k.keeps))
		}
		return sums
	}
	s.startWriters()
	before := kept()
	acknowledged, _ := s.backsUpUnderLoad()
	drill := s.does("backup", "drill", "-on", s.manager)
	for _, k := range databaseKinds {
		s.newestHasCopied(map[string]string{k.service: k.method})
		if k.title != "SQLite" {
			s.prints(drill, k.words()+" started")
		}
		s.hasNoLeftovers(k)
	}
	s.restoresRemovedVolumes(acknowledged)
	if now := kept(); now != before {
		s.t.Errorf("the files were\n%s\nand are\n%s", before, now)
	}
}

// hasNoLeftovers waits until a copy has left no pause, process or scratch copy, and nothing in the server.
func (s databases) hasNoLeftovers(k databaseKind) {
	s.t.Helper()
	s.succeeds(s.worker, k.onNode(`! `+isPaused+` && ! [ -e $root/var/tmp/requeen-copy ] && ! systemctl list-timers | grep requeen-unpause &&
		! docker top $c -o pid,stat,args | grep -E ' Z|requeen( |$|-copy)'`))
	if k.leftovers != "" {
		s.succeeds(s.worker, "[ \"$("+s.in(k.service, k.leftovers)+")\" = 0 ]")
	}
}

func (s databases) rows(k databaseKind) int {
	s.t.Helper()
	s.succeeds(s.worker, s.in(k.service, "/check"))
	n, err := strconv.Atoi(strings.Fields(s.on(s.worker, s.in(k.service, "/check")))[1])
	must(s.t, err)
	return n
}

// survivesInterruptions kills requeen, and then the container, in the middle of a copy.
func (s databases) survivesInterruptions(k databaseKind) {
	s.t.Helper()
	s.on(s.worker, s.in(k.service, k.slows))
	container := s.on(s.worker, k.onNode("echo $c"))
	var output bytes.Buffer
	killed := s.command(nil, "apply", "-auto-approve", "-backup", "-json") // text would hold the note back
	killed.Stdout = &output
	must(s.t, killed.Start())
	s.on(s.worker, k.whileCopying(""))
	must(s.t, killed.Process.Kill())
	if _ = killed.Wait(); hasText(output.String(), k.wasCopied("")) {
		s.t.Errorf("requeen was killed after the copy:\n%s", &output)
	}
	s.hasNoLeftovers(k)
	rows := s.rows(k)
	s.on(s.worker, "docker exec -d "+container+" /write") // no lock is in its way
	s.succeeds(s.worker, fmt.Sprintf("[ $(docker exec %s cat /tmp/acknowledged) -gt %d ]", container, rows))

	died := make(chan error, 1)
	go func() {
		_, err := s.lab.Run(s.ctx, s.worker, k.whileCopying("docker kill $c"))
		died <- err
	}()
	r := s.does("apply", "-auto-approve")
	must(s.t, <-died)
	if left := s.on(s.worker, "docker diff "+container+" | grep requeen-copy/; true"); left != "" {
		s.t.Errorf("the container that has ended keeps %s", left)
	}
	rows = min(rows, s.rows(k)) // the crash itself may lose some
	s.hasNoLeftovers(k)
	s.prints(r, k.words()+" can't be copied "+k.method)
	s.applies(0, "-restore=latest", "-only=volume.data_"+k.service)
	s.holds(map[string]int{k.service: rows})
}

// meetsWrongPasswords expects a pause in place of each tool, and a failure where that would store an old snapshot.
func (s databases) meetsWrongPasswords() {
	s.t.Helper()
	for _, k := range databaseKinds {
		if k.wrongPassword != "" {
			old := s.on(s.worker, k.onNode("echo $c"))
			s.on(s.manager, "docker service update -d "+k.wrongPassword+" data_"+k.service)
			s.succeeds(s.worker, "! docker ps -q | grep "+old)
		}
	}
	s.startWriters()
	acknowledged := map[string]int{}
	for _, k := range databaseKinds {
		acknowledged[k.service] = s.rows(k)
	}
	r := s.refuses([]string{"RQ452"}, "apply", "-auto-approve", "-backup")
	var restored []string
	for _, k := range databaseKinds {
		if k.wrongPassword != "" {
			s.prints(r, k.words()+" can't be copied "+k.method, k.refusal)
		}
		if s.hasNoLeftovers(k); k.isCopying == isSaving {
			s.prints(r, "no new snapshot of "+k.words(), strings.ToUpper(k.title)+"_PASSWORD_FILE")
			s.prints(s.run("status"), "no new snapshot of "+k.words())
			delete(acknowledged, k.service)
			continue
		}
		s.newestHasCopied(map[string]string{k.service: "in a short pause"})
		restored = append(restored, "database.data_"+k.service)
	}
	s.applies(0, "-restore=latest", "-only="+strings.Join(restored, ","))
	s.holds(acknowledged)
}

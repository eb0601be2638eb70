package database

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// askStub runs a kind's member function with a shell script in place of its client.
func askStub(t *testing.T, kind Kind, client, script string, env ...string) (Standing, error) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, client), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	args := kind.scriptCommand("member", "/socket")
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(env, "PATH="+dir+":"+os.Getenv("PATH"))
	output, err := cmd.Output()
	if err != nil {
		return Standing{}, err
	}
	return ParseReplicationStatus(string(output))
}

func TestAReplicaIsAskedWithThePasswordOfItsPrimary(t *testing.T) {
	const client = `[ "$MYSQL_PWD" = 'of primary' ] || exit 1
		case $* in *'replica status'*) echo IO_Running: Yes SQL_Running: Yes ;; esac`
	for _, prefix := range []string{"MYSQL", "MARIADB"} {
		got, err := askStub(t, mariaDB, "mariadb", client, prefix+"_MASTER_ROOT_PASSWORD=of primary")
		if err != nil || got != (Standing{Role: Secondary}) {
			t.Errorf("%s: %+v, %v", prefix, got, err)
		}
	}
}

func TestAServerThatHidesItsReplicationIsNotAlone(t *testing.T) {
	if got, err := askStub(t, mySQL, "mariadb", `case $* in *--vertical*) exit 1 ;; esac`); err == nil {
		t.Errorf("the answer is %+v", got)
	}
}

func TestGroupReplicationHasPeers(t *testing.T) {
	const client = `case $* in
		*group_name*) echo group_replication_group_name g ;;
		*group_members*) echo "$ONLINE" ;;
		*gtid_executed*) printf %s '11111111-1111-1111-1111-111111111111:1-5:9,\naaaaaaaa-1111-1111-1111-111111111111:1-2' ;;
		esac`
	for _, online := range []string{"1", "0", "NULL"} {
		got, err := askStub(t, mySQL, "mariadb", client, "ONLINE="+online)
		if err != nil || got.Role != Peer || got.Group == "" || got.Position != 8 || (got.Fault == "") != (online == "1") {
			t.Errorf("%s: %+v, %v", online, got, err)
		}
	}
}

func TestGaleraWithoutPeersIsAlone(t *testing.T) {
	const client = `case $* in
		*state_uuid*) echo name u ;;
		*wsrep_ready*) echo name ON ;;
		*cluster_status*) echo name Primary ;;
		*cluster_size*) echo name "$SIZE" ;;
		*last_committed*) echo name 7 ;;
		*cluster_address*) echo name "gcomm://$PEERS" ;;
		esac`
	for env, isAlone := range map[[2]string]bool{{"SIZE=1", "PEERS="}: true, {"SIZE=2", "PEERS="}: false, {"SIZE=1", "PEERS=a,b"}: false} {
		if got, err := askStub(t, mariaDB, "mariadb", client, env[:]...); err != nil || got.IsAlone != isAlone {
			t.Errorf("%s: %+v, %v", env, got, err)
		}
	}
}

func TestRedisClusterNamesItsShards(t *testing.T) {
	const client = `case $* in
		*ping) echo PONG ;;
		*'cluster info') echo cluster_state:ok ;;
		*) printf '%s\r\n' cluster_enabled:1 role:slave master_link_status:up master_replid:a master_repl_offset:7 ;;
		esac`
	got, err := askStub(t, redis, "redis-cli", client)
	if want := (Standing{Role: Secondary, Group: identifierDigest("cluster"), Shard: identifierDigest("a"), Position: 7}); err != nil || got != want {
		t.Errorf("got %+v, want %+v: %v", got, want, err)
	}
}

func TestThePortOfAServerIsFound(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	got, err := exec.Command("sh", "-c", mongoDBScript+`listening_port /proc/$PPID`).Output()
	if err != nil || "127.0.0.1:"+strings.TrimSpace(string(got)) != listener.Addr().String() {
		t.Errorf("got %q for %s: %v", got, listener.Addr(), err)
	}
}

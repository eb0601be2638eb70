package source

import (
	"archive/tar"
	"bytes"
	"io"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/state"
)

func TestAnIncompleteBaseBackupIsRefused(t *testing.T) {
	whole := []string{"backup_label", "PG_VERSION", "global/pg_control", "pg_wal/000000010000000000000002"}
	for count := range len(whole) + 1 {
		var archive bytes.Buffer
		sent := tar.NewWriter(&archive)
		for _, name := range whole[:count] {
			if err := sent.WriteHeader(&tar.Header{Name: name}); err != nil {
				t.Fatal(err)
			}
		}
		if err := serverTools[state.ByBaseBackup].copyArchive(tar.NewWriter(io.Discard), &archive, "."); (err == nil) != (count == len(whole)) {
			t.Errorf("with %v: %v", whole[:count], err)
		}
	}
}

func TestRedisLogin(t *testing.T) {
	for want, args := range map[string][]string{
		"RQ_PASSWORD=a $b":                    {"redis-server", "--requirepass", "a $b"},
		"RQ_PASSWORD=plain":                   {"-c", "redis-server --requirepass plain --port 1"},
		"RQ_PASSWORD=a $c":                    {"-c", "redis-server --requirepass 'a $c'"},
		"RQ_PASSWORD=from=env":                {"-c", `redis-server --requirepass "${PASS}"`},
		"RQ_PASSWORD_FILE=/run/secrets/redis": {"-c", `redis-server --requirepass "$(cat /run/secrets/redis)"`},
		"RQ_CONFIG=/etc/redis/redis.conf":     {"redis-server", "/etc/redis/redis.conf"},
	} {
		if env := redisLogin(engine.Started{Args: args, Env: []string{"PASS=from=env"}}); !slices.Contains(env, want) {
			t.Errorf("%q gives %q, want %s", args, env, want)
		}
	}
}

func TestTheNextMethod(t *testing.T) {
	for _, c := range []struct{ failed, container, want string }{
		{state.ByClone, "same", state.ByPause},
		{state.ByClone, "next", state.ByPause}, // the tool may be what has ended the container
		{state.ByPause, "same", state.ByReading},
		{state.ByPause, "next", state.ByPause},
		{state.BySnapshot, "same", state.ByOldSnapshot},
		{state.BySnapshot, "next", state.BySnapshot},
	} {
		failed := foundDatabase{Database: state.Database{Name: "db", Method: c.failed}, containers: []string{"same"}}
		db := foundDatabase{Database: failed.Database, containers: []string{c.container}}
		if db.giveUp(failed); db.Method != c.want {
			t.Errorf("after %s the %s container is copied by %s, want %s", c.failed, c.container, db.Method, c.want)
		}
	}
}

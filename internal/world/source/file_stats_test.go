package source

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

func TestLogsAndCachesAreRecognised(t *testing.T) {
	for want, files := range map[int64]string{
		0: `app.log app.log.1 app.log.2.gz app.log-20260101.gz 20260101.log access_log error_log.1 a/Logs/x a/.cache/b/c tmp/x 000003.log
			pg_wal/000000010000000000000001 binlog.000002 mysql-bin.000013 db-relay-bin.000001 #innodb_redo/#ib_redo9 ib_logfile0 undo_001
			aria_log.00000001 journal/WiredTigerLog.0000000001 main.db-wal main.db-journal appendonlydir/appendonly.aof.1.incr.aof
			performance_schema/users_153.sdi requeen-copy/data/ibdata1 spool/mail a/upload.part`,
		1: `catalog/a blog/a blog catalog.1 logo.png change.log.md log cache journal/2026.md my-journal backup.202601 a/spool/mail dump.rdb main.db
			topic-0/00000000000000000000.log logs/topic-0/00000000000000000042.log logs/events.ibd base/5/16384 aria_log_control`,
	} {
		for file := range strings.FieldsSeq(files) {
			c := newFileStatsCounter([]string{"/spool", "*.part"})
			if c.countRegularFile(changes.File{Path: file}); c.result().Lasting.Files != want {
				t.Errorf("%s is not counted as %d lasting files", file, want)
			}
		}
	}
}

func TestTheRuleMarkFollowsThePatterns(t *testing.T) {
	if logAndCacheRuleDigest([]string{"a", "b"}) != logAndCacheRuleDigest([]string{"b", "a", "b"}) || logAndCacheRuleDigest([]string{"a"}) == logAndCacheRuleDigest(nil) {
		t.Error("the mark has to differ exactly where the set of patterns does")
	}
}

func TestASourceMayShrinkByItsNameUnlessItHasADatabase(t *testing.T) {
	volume := func(name string) state.BackupData { return state.BackupData{Kind: state.DataVolume, Volume: name} }
	directory := func(path string) state.BackupData { return state.BackupData{Kind: state.DataDirectory, Path: path} }
	for _, c := range []struct {
		source state.BackupData
		file   string
		want   bool
	}{
		{volume("shop_cache"), "dump.rdb", true},
		{volume("shop_logs"), "global/pg_control", false},
		{volume("kafka-logs"), "a-0/00000000000000000000.log", false},
		{volume("logs_grafana"), "a", false},
		{volume("shop_catalog"), "a", false},
		{directory("/var/log/blog"), "a", true},
		{directory("/srv/blog"), "a", false},
		{directory("/mnt/cache/appdata/photos"), "a", false},
		{state.BackupData{Kind: state.DataVolume, Name: "web:/var/cache/nginx@w1", Volume: "0a1b", Anonymous: "0a1b"}, "a", true},
		{state.BackupData{Kind: state.DataVolume, Volume: "test_db", MayShrink: true}, "ibdata1", true},
	} {
		counter := newFileStatsCounter(nil)
		counter.countRegularFile(changes.File{Path: c.file})
		if counter.result().applyTo(&c.source); c.source.MayShrink != c.want {
			t.Errorf("%s%s with %s: MayShrink is not %v", c.source.Volume, c.source.Path, c.file, c.want)
		}
	}
}

func TestTheFilesOfAStoreMakeALogDurable(t *testing.T) {
	for file, want := range map[string]state.Durability{
		"access.log": state.LogOrCache, "dump.rdb": state.LogOrCache, "a/db": state.LogOrCache,
		"000000010000000000000002": state.DurableStore, "a-0/00000000000000000000.log": state.DurableStore,
		"mysql-bin.000007": state.DurableStore, "member/snap/db": state.DurableStore,
	} {
		counter, d := newFileStatsCounter(nil), state.BackupData{Kind: state.DataVolume, Volume: "logs", Durability: state.LogOrCache}
		counter.countRegularFile(changes.File{Path: file})
		if counter.result().applyTo(&d); d.Durability != want {
			t.Errorf("with %s the volume is %q, want %q", file, d.Durability, want)
		}
	}
}

func TestRabbitNodesAreCountedPerDirectory(t *testing.T) {
	counter := newFileStatsCounter(nil)
	for _, node := range []string{"a/rabbit@x", "a/rabbit@x", "a/rabbit@x-upgrade-backup", "a/rabbit@y", "b/rabbit@z"} {
		counter.countRegularFile(changes.File{Path: node + "/msg_stores/vhosts/628W/.vhost"})
	}
	if got := counter.result().RabbitNodes; got != 2 {
		t.Errorf("got %d nodes, want 2", got)
	}
}

func TestAWalkAndAnArchiveHaveTheSameCensus(t *testing.T) {
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"upload", strings.Repeat("long/", 30) + "name", "logs/a", "db/global/pg_control", "requeen-copy/data/global/pg_control", "deleted"} {
		check(os.MkdirAll(filepath.Dir(at(name)), 0o700), os.WriteFile(at(name), []byte("0123456789"), 0o600))
	}
	check(os.Link(at("upload"), at("again")), os.Symlink("upload", at("link")), os.Truncate(at("db/global/pg_control"), 200_000))

	var walked *fileStatsCounter
	tree, err := changes.RecordBaseline(changes.Source{Path: dir, NewPerWalkFileCallback: func() func(changes.File) {
		walked = newFileStatsCounter(nil)
		return walked.countWalkedFile
	}})
	check(err, os.Remove(at("deleted"))) // while restic reads
	defer tree.Close()
	_, err = tree.CompareAndCopyChanges(t.Context(), changes.CompareOptions{})
	check(err)

	packed, err := exec.CommandContext(t.Context(), "tar", "--create", "--file=-", "--format=posix", "--sparse", "-C", dir, ".").Output()
	check(err)
	listed := newFileStatsCounter(nil)
	listing := archive.NewTarValidatorWithVisitor(bytes.NewReader(packed), listed.countArchiveEntry)
	_, err = io.Copy(io.Discard, listing)
	_, _, ended := listing.Finish()
	check(err, ended)

	got := walked.finishWalk(dir)
	if !reflect.DeepEqual(got, listed.result()) {
		t.Errorf("the walk has %+v, and the archive %+v", got, listed.result())
	}
	if got.Lasting.Files != 3 || got.Lasting.Bytes != 200_020 {
		t.Errorf("the lasting files are %+v", got.Lasting)
	}
	if len(got.Instances) != 1 || got.Instances[0].Directory != "./db" {
		t.Errorf("the instances are %+v", got.Instances)
	}
}

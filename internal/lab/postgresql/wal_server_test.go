//go:build lab && torture

package postgresql

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

const (
	databaseName = "shop_db"
	segmentBytes = 1 << 20
)

// walServer is a primary with pgbench's tables, and the repositories that store its WAL.
type walServer struct {
	server
	identityFile, recipient string
	repositories            []*repository.Repository
	libraries               string // libraries are those that the base backup has recorded.
	lastReplay              database.ReplayResult
}

func (m *machine) newWALServer(settings ...string) *walServer {
	m.initdbFlags = append(m.initdbFlags, "--data-checksums")
	base := []string{"archive_mode = off", "track_commit_timestamp = on", "max_slot_wal_keep_size = 1GB",
		"min_wal_size = 2MB", "max_wal_size = 4MB"}
	s := &walServer{server: m.newPrimary(append(base, settings...)...)}
	identity, recipient, err := encryption.GenerateKeyPair()
	must(m.t, err)
	s.identityFile, s.recipient = filepath.Join(m.t.TempDir(), "identity"), recipient
	must(m.t, os.WriteFile(s.identityFile, []byte(identity+"\n"), 0o600))
	s.addRepository()
	m.run("pgbench", "-iq", "-h", s.data()+".socket", "postgres")
	s.query("create extension amcheck; alter table pgbench_history add id bigint generated always as identity")
	return s
}

// addRepository adds an encrypted repository, and returns its directory.
func (s *walServer) addRepository() string {
	name := "repository" + strconv.Itoa(len(s.repositories)+1)
	dir := filepath.Join(s.dir, name)
	repo, err := repository.Open(s.t.Context(), repository.Options{
		Name: name, URL: "file://" + dir, Cluster: "shop", Recipients: []string{s.recipient}, IdentityFile: s.identityFile,
	})
	must(s.t, err)
	s.t.Cleanup(func() { _ = repo.Close() })
	s.repositories = append(s.repositories, repo)
	return dir
}

func (s *walServer) client() database.WALClient {
	return database.WALClient{Directory: s.data(), Run: func(command []string, stdout io.Writer) error {
		var stderr bytes.Buffer
		c := s.command(command...)
		c.Stdout, c.Stderr = stdout, &stderr
		if err := c.Run(); err != nil {
			return fmt.Errorf("%w: %s", err, &stderr)
		}
		return nil
	}}
}

func (s *walServer) tryToStore(client database.WALClient) (ports.StoredWAL, error) {
	return wal.Store(s.t.Context(), wal.Server{Name: databaseName, Node: "w1", Machine: "w1", Client: client}, s.repositories...)
}

func (s *walServer) store() ports.StoredWAL {
	s.t.Helper()
	stored, err := s.tryToStore(s.client())
	must(s.t, err)
	return stored
}

func (s *walServer) keptFrom() uint64 {
	s.t.Helper()
	status, err := s.client().Status()
	must(s.t, err)
	return status.KeptFrom
}

// makeBase makes a base backup in a directory.
func (s *walServer) makeBase(directory string) walchain.Base {
	s.t.Helper()
	s.baseBackup("-X fetch -D " + directory)
	timeline, start, _ := database.ParseWALSegmentName(
		s.shell("ls "+directory+"/pg_wal | grep -x '[0-9A-F]*' | tail -n 1"), segmentBytes)
	return walchain.Base{Backup: directory, IsTrusted: true,
		WALBase: state.WALBase{Timeline: timeline, End: state.LSN(start + segmentBytes), EndedAt: s.nextSecond()}}
}

// nextSecond waits for the next full second, and returns that time.
func (s *walServer) nextSecond() time.Time {
	s.t.Helper()
	next := time.Now().UTC().Truncate(time.Second).Add(time.Second)
	s.await(fmt.Sprintf("select now() >= to_timestamp(%d)", next.Unix()))
	return next
}

// runLoad commits with pgbench for some seconds.
func (s *walServer) runLoad(seconds int) error {
	return s.command("pgbench", "-n", "-c", "2", "-R", "150", "-T", strconv.Itoa(seconds), "-h", s.data()+".socket", "postgres").Run()
}

// commitsBefore returns the count and a digest of the transactions of pgbench that have committed before a time.
func (s server) commitsBefore(at time.Time) string {
	s.t.Helper()
	return s.query(fmt.Sprintf("select count(*), md5(string_agg(id || ':' || delta, ' ' order by id)) from pgbench_history "+
		"where pg_xact_commit_timestamp(xmin) < to_timestamp(%d)", at.Unix()))
}

// tryToReplay replaces a stopped server's data with a base backup, and replays the stored WAL as a restore does.
func (s *walServer) tryToReplay(into server, base walchain.Base, target time.Time) error {
	s.t.Helper()
	replay, err := wal.FindReplay(s.t.Context(), databaseName, base, target, s.repositories...)
	if err != nil {
		return err
	}
	var archive bytes.Buffer
	if err := replay.WriteArchive(s.t.Context(), &archive); err != nil {
		return err
	}
	into.restoreFrom(base.Backup)
	unpack := s.command("tar", "-x", "-C", into.data()+"/pg_wal")
	unpack.Stdin = &archive
	must(s.t, unpack.Run())
	s.shell("rm -rf work")
	for _, directory := range replay.Tablespaces {
		s.run("mkdir", directory)
	}
	start := database.TimelineStart{Directory: into.data(), WorkDirectory: s.dir + "/work", WasRunning: true,
		Libraries: replay.Libraries(s.libraries), HasStoredWAL: true}
	start.HighestTimeline = replay.HighestTimeline
	said, err := s.command(start.Command()...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, said)
	}
	s.lastReplay, _ = database.ParseReplayResult(string(said))
	return nil
}

// restoresTo replays into a stopped server, starts it, and expects it to be consistent and to have exactly some commits.
func (s *walServer) restoresTo(into server, base walchain.Base, target time.Time, commits string) {
	s.t.Helper()
	must(s.t, s.tryToReplay(into, base, target))
	s.shell("! ls " + into.name + " | grep -e signal -e recovery -e 'label$'")
	into.start()
	if got := into.commitsBefore(time.Now().Add(time.Hour)); got != commits || strings.HasPrefix(got, "0|") {
		s.t.Errorf("restored to %s, the server has the commits %s, want %s", target, got, commits)
	}
	into.expect("select pg_is_in_recovery(), sum(abalance) = (select sum(delta) from pgbench_history) from pgbench_accounts", "f|t")
	if s.version >= 14 {
		s.run("pg_amcheck", "--heapallindexed", "--parent-check", "-h", into.data()+".socket", "postgres")
	} else {
		into.query("select bt_index_parent_check(c.oid, true) from pg_class c join pg_am a on a.oid = relam where amname = 'btree'")
	}
}

// archive returns what the first repository holds, with some base backups.
func (s *walServer) archive(bases ...walchain.Base) walchain.Archive {
	s.t.Helper()
	streams, err := s.repositories[0].WALStreams(s.t.Context())
	must(s.t, err)
	archive := walchain.Of(databaseName, state.Repository{Name: s.repositories[0].Name(), Looked: state.Present, WAL: streams})
	archive.Bases = bases
	return archive
}

// storedFiles returns the paths of the files in the first repository whose names match a pattern, oldest WAL first.
func (s *walServer) storedFiles(pattern string) []string {
	s.t.Helper()
	files, err := filepath.Glob(filepath.Join(s.dir, "repository1", "shop.wal", databaseName, "*", pattern))
	must(s.t, err)
	return files
}

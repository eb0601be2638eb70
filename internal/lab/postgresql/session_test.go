//go:build lab && torture

package postgresql

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/world/helper/pgbackup"
)

// pipe runs a command until it exits, even if its input stays open, and returns its error output.
func (m *machine) pipe(args []string, stdin io.Reader, stdout io.Writer) (string, error) {
	var stderr strings.Builder
	c := m.command(args...)
	c.Stdout, c.Stderr = stdout, &stderr
	input, err := c.StdinPipe()
	if err != nil {
		return "", err
	}
	go func() { _, _ = io.Copy(input, stdin); _ = input.Close() }()
	err = c.Run()
	return strings.TrimSpace(stderr.String()), err
}

// backupMethods make a backup, and call meanwhile while it is open.
var backupMethods = map[string]func(s server, meanwhile func()) error{
	database.ByBackupAPI: func(s server, meanwhile func()) error {
		client := func(stdin io.Reader, stdout io.Writer) error {
			said, _ := s.pipe(database.PostgreSQLBackupSessionCommand(s.data()), stdin, stdout)
			return errors.New(said)
		}
		b, err := pgbackup.Start(pgbackup.Server{DataDirectory: s.data(), ContainerRoot: "/", Client: client})
		if err != nil {
			return err
		}
		defer b.Close()
		meanwhile()
		if _, err := b.Stop(); err != nil {
			return err
		}
		return b.VerifyWAL()
	},
	database.ByBaseBackup: func(s server, meanwhile func()) error {
		stdin, input := io.Pipe()
		defer input.Close()
		archive, stdout, err := os.Pipe()
		must(s.t, err)
		defer archive.Close()
		ended := make(chan string, 1)
		go func() {
			defer stdout.Close()
			said, _ := s.pipe(database.KindByName(database.PostgreSQL).BackupToolTarCommand(s.data()), stdin, stdout)
			ended <- said
		}()
		if _, err := archive.Read(make([]byte, 1)); err == nil { // the full pipe holds the backup open
			meanwhile()
		}
		_, _ = io.Copy(io.Discard, archive)
		if said := <-ended; !strings.HasSuffix(said, database.CopyCompleteMarker) {
			return errors.New(said)
		}
		return nil
	},
}

const countSlots = "select count(*) from pg_replication_slots where slot_name like 'requeen%'"

func TestBothMethodsBehaveAlike(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newPrimary("archive_mode = off", "max_replication_slots = 1")
		check := func(situation, wantError string, before, meanwhile func()) {
			for method, backUp := range backupMethods {
				before()
				err := backUp(s, meanwhile)
				if (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) {
					m.t.Errorf("%s %s: got %v, want %q", method, situation, err, wantError)
				}
				s.await("select (" + countSlots + ") = 0")
			}
		}
		nothing := func() {}
		check("with much WAL", "", nothing, func() { s.writeSegments(3) })

		s.query("select pg_create_physical_replication_slot('taken')")
		check("without a free slot", "", nothing, nothing)
		s.query("select pg_drop_replication_slot('taken')")
		if m.version < 13 {
			return
		}

		s.query("alter system set max_slot_wal_keep_size = '2MB'")
		s.query("select pg_reload_conf()")
		s.await("select current_setting('max_slot_wal_keep_size') = '2MB'")
		check("beyond the limit", "than max_slot_wal_keep_size lets it keep (2MB)", nothing, func() { s.writeSegments(5) })
		check("long after a checkpoint", "", func() { s.query("insert into rows select generate_series(1, 100000)") },
			func() { s.expect(countSlots, "1") })

		if m.version < 14 {
			return
		}
		s.query("alter role postgres set idle_session_timeout = '2s'")
		check("with a timeout", "", nothing, func() {
			s.await("select not exists (select from pg_stat_activity where application_name = 'requeen' " +
				"and state = 'idle' and state_change > now() - interval '3s')")
			s.expect(countSlots, "1")
		})
	}, 10, 13, 18)
}

//go:build lab && torture

package postgresql

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/application/database"
)

// timelineCommand inspects a stopped server and its archive, and returns the command that starts its new timeline.
func (s server) timelineCommand(wasRunning bool) []string {
	s.t.Helper()
	start := database.TimelineStart{Directory: s.data(), WorkDirectory: s.dir + "/work", WasRunning: wasRunning}
	start.Add(s.run(start.InspectCommand([]string{s.dir + "/archive"})...))
	s.shell("rm -rf work")
	return start.Command()
}

func (s server) expectNewTimeline(wasRunning bool, want string) {
	s.t.Helper()
	if got := s.run(s.timelineCommand(wasRunning)...); got != want {
		s.t.Fatalf("the new timeline is %q, want %q", got, want)
	}
}

func (s server) expectRefusal(cause string) {
	s.t.Helper()
	said, err := s.command(s.timelineCommand(true)...).CombinedOutput()
	if err == nil || !strings.Contains(string(said), cause) {
		s.t.Errorf("got %v, want a refusal with %q: %s", err, cause, said)
	}
}

func (s server) restoreFrom(directory string) {
	s.t.Helper()
	s.shell(fmt.Sprintf("rm -rf %[1]s && cp -a %[2]s %[1]s", s.name, directory))
}

func (s server) baseBackup(flags string) {
	s.t.Helper()
	s.shell("pg_basebackup -N -c fast -h " + s.data() + ".socket " + flags)
}

// TestOneCopyIsRestoredTwice expects a working archive, and no effect of the user's own recovery settings.
func TestOneCopyIsRestoredTwice(t *testing.T) {
	for name, makeCopy := range map[string]func(server){
		"online":    func(s server) { s.baseBackup("-X fetch -D copy") },
		"shut down": func(s server) { s.stop("fast"); s.shell("cp -a primary copy"); s.start() },
		"crashed with a backlog": func(s server) {
			s.awaitArchive()
			s.stop("immediate")
			s.shell("cp -a primary copy && for f in copy/pg_wal/archive_status/*.done; do mv $f ${f%.done}.ready; done")
			s.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			forVersions(t, func(m *machine) {
				s := m.newPrimary("track_commit_timestamp = on")
				if m.version >= 12 {
					s.configure("max_prepared_transactions = 2")
					s.stop("fast")
					s.start()
					s.query("begin; insert into rows values (2); prepare transaction 'open'")
					s.query("alter system set restore_command = 'cp " + m.dir + "/archive/%f %p'")
					s.query("alter system set recovery_target_name = 'never reached'")
				}
				s.query("select pg_switch_wal()")
				makeCopy(s)
				switch {
				case m.version < 12 && name == "shut down":
					m.server("copy").expectNewTimeline(false, "")
					return
				case m.version < 12 && name != "online":
					m.server("copy").expectRefusal("before version 12")
					return
				}
				for timeline := 2; timeline <= 3; timeline++ {
					s.writeSegments(3)
					s.awaitArchive()
					s.stop("fast")
					s.restoreFrom("copy")
					s.expectNewTimeline(name != "shut down", strconv.Itoa(timeline))
					m.shell(`cmp copy/postgresql.conf primary/postgresql.conf; cmp copy/postgresql.auto.conf primary/postgresql.auto.conf
						! ls primary | grep -e signal -e recovery -e 'label$'`)
					s.start()
					s.expect("select timeline_id from pg_control_checkpoint()", strconv.Itoa(timeline))
					s.expect("select n, pg_xact_commit_timestamp(xmin) is not null from rows", "1|t")
					if m.version >= 12 {
						s.query("commit prepared 'open'")
					}
				}
				s.writeSegments(3)
				s.awaitArchive()
				m.shell("test -e archive/00000002.history && test -e archive/00000003.history")
			}, 10, 13, 18)
		})
	}
}

// TestAMoveKeepsEverything starts a timeline on a server that was shut down, as in the last backup of a move.
func TestAMoveKeepsEverything(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, standby := m.newPrimary("wal_level = logical", "max_connections = 20"), m.server("standby")
		s.query("create unlogged table cache as select 1 as n")
		s.query("select pg_create_logical_replication_slot('changes', 'pgoutput')")
		s.baseBackup("-R -C -S first -D standby")
		standby.start()
		s.await("select count(*) = 1 from pg_stat_replication where state = 'streaming'")
		s.query("alter system set archive_command = 'false'")
		s.query("select pg_reload_conf()")
		s.await("select current_setting('archive_command') = 'false'")
		s.writeSegments(1)
		s.query("alter system reset archive_command")
		s.stop("fast")
		standby.stop("fast")
		backlog := strings.Fields(m.shell("cd primary/pg_wal/archive_status && ls *.ready"))
		m.shell("touch archive/00000004.history")

		standby.expectNewTimeline(false, "")
		s.expectNewTimeline(false, "5")
		s.start()
		standby.start()
		s.expect("table cache", "1")
		s.expect("select n_tup_ins from pg_stat_user_tables where relname = 'cache'", "1")
		s.expect("select wal_status from pg_replication_slots where slot_name = 'changes'", "reserved")
		s.query("insert into rows values (7)")
		standby.await("select exists (select from rows where n = 7)")
		for _, file := range backlog {
			s.await(fmt.Sprintf("select size > 0 from pg_stat_file('%s/archive/%s', true)", m.dir, strings.TrimSuffix(file, ".ready")))
		}
	}, 13, 18)
}

// TestTheUsersOwnRecoveryCrossesTheRestore recovers a base backup from before a rollback with the archive.
func TestTheUsersOwnRecoveryCrossesTheRestore(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, own := m.newPrimary(), m.server("own")
		s.baseBackup("-X fetch -D own")
		own.expectNewTimeline(false, "")
		s.baseBackup("-X fetch -D copy")
		for timeline := 2; timeline <= 3; timeline++ {
			s.writeSegments(2)
			s.awaitArchive()
			s.stop("fast")
			s.restoreFrom("copy")
			s.expectNewTimeline(true, strconv.Itoa(timeline))
			s.start()
		}
		s.query("insert into rows values (7)")
		s.query("select pg_switch_wal()")
		s.awaitArchive()
		own.configure("archive_mode = off", "restore_command = 'cp "+m.dir+"/archive/%f %p'")
		m.shell("touch own/recovery.signal")
		own.start()
		own.await("select not pg_is_in_recovery()")
		own.expect("select string_agg(n::text, ' ' order by n) from rows", "1 7")
	}, 13, 18)
}

// TestAnInterruptedReplayLeavesAServerThatStarts puts back the label, which the command removes last.
func TestAnInterruptedReplayLeavesAServerThatStarts(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newPrimary()
		s.baseBackup("-X fetch -D copy")
		s.stop("fast")
		for _, isRepeated := range []bool{false, true} {
			s.restoreFrom("copy")
			m.shell("rm -f archive/*")
			s.expectNewTimeline(true, "2")
			m.shell("mv primary/backup_label.old primary/backup_label")
			if isRepeated {
				s.expectNewTimeline(true, "3")
			}
			s.start()
			s.expect("table rows", "1")
			s.stop("fast")
		}
	}, 13, 18)
}

// TestARepeatedReplayArchivesEveryHistoryFile matters because a recovery stops at the first history file that is missing.
func TestARepeatedReplayArchivesEveryHistoryFile(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newPrimary()
		s.baseBackup("-X fetch -D copy")
		s.awaitArchive()
		s.stop("fast")
		s.restoreFrom("copy")
		s.expectNewTimeline(true, "2")
		s.expectNewTimeline(true, "3")
		s.start()
		s.writeSegments(1)
		s.awaitArchive()
		m.shell("ls archive/00000002.history archive/00000003.history")
	}, 13, 18)
}

func TestDataThatCannotGetATimelineStillStart(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newPrimary()
		m.shell("mkdir space")
		s.query("create tablespace space location '" + m.dir + "/space'")
		s.stop("immediate")
		s.expectRefusal("tablespace")
		s.configure("archive_mode = off", "max_wal_senders = 0", "wal_level = minimal")
		s.start()
		s.expect("table rows", "1")
		s.stop("fast")
		s.expectNewTimeline(false, "")
	}, 18)
	forVersions(t, func(m *machine) { // conda-forge's newest release of version 10 lacks the fix
		s := m.newPrimary("max_prepared_transactions = 2")
		s.query("begin; insert into rows values (2); prepare transaction 'open'")
		s.baseBackup("-X fetch -D copy")
		s.stop("fast")
		s.restoreFrom("copy")
		s.expectRefusal("before 10.17")
		s.start()
		s.query("commit prepared 'open'")
	}, 10)
}

// TestAKilledServerKeepsItsBacklog moves a server whose archiver had not finished at the stop timeout.
func TestAKilledServerKeepsItsBacklog(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newPrimary("archive_command = 'false'")
		s.writeSegments(3)
		s.stop("immediate")
		m.shell("sed -i /\"'false'\"/d primary/postgresql.conf")
		backlog := strings.Fields(m.shell("ls primary/pg_wal/archive_status | sed -n 's/.ready$//p'"))
		if len(backlog) < 3 {
			m.t.Fatalf("the backlog is %v", backlog)
		}
		m.shell("cp primary/pg_wal/" + backlog[0] + " archive")
		m.shell("gzip <primary/pg_wal/" + backlog[1] + " >archive/" + backlog[1] + ".gz")
		m.shell("head -c 8192 primary/pg_wal/" + backlog[2] + " >archive/" + backlog[2])
		stopped := database.TimelineStart{Directory: s.data()}
		if stopped.Add(s.run(stopped.InspectCommand([]string{"archive"})...)); !slices.Equal(stopped.ArchivedFiles, backlog[:2]) {
			m.t.Errorf("of %v, these files count as archived: %v", backlog, stopped.ArchivedFiles)
		}
		m.shell("rm archive/" + backlog[1] + ".gz archive/" + backlog[2])
		running := database.TimelineStart{Directory: s.data(), WasRunning: true}
		if running.Add(s.run(running.InspectCommand([]string{"archive"})...)); len(running.ArchivedFiles) > 0 {
			m.t.Errorf("the archive is searched for the WAL of a running server: %v", running.ArchivedFiles)
		}

		s.expectNewTimeline(false, "2")
		m.shell("rm -f primary/pg_stat/*") // version 13 has saved the failures of the first archive command
		s.start()
		s.awaitArchive()
		m.shell("cd archive && ls " + strings.Join(backlog, " "))
	}, 13, 18)
}

// TestAFailedReplayLeavesNoFiles gives the replay a server that can't start.
func TestAFailedReplayLeavesNoFiles(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newPrimary()
		s.writeSegments(2)
		s.awaitArchive()
		s.stop("immediate")
		m.shell("touch archive/00000004.history && echo '# older' >primary/pg_wal/00000002.history && mv primary/pg_notify .")
		before := m.shell("ls -R primary/pg_wal")
		s.expectRefusal("pg_notify")
		if after := m.shell("ls -R primary/pg_wal"); after != before {
			m.t.Errorf("before the replay:\n%s\nafter it:\n%s", before, after)
		}
		m.shell("mv pg_notify primary && rm primary/pg_wal/00000002.history")
		s.start()
		s.expect("select count(*) from rows", "3")
	}, 13, 18)
}

func TestNewFilesGetTheModesOfTheDataDirectory(t *testing.T) {
	for mode, flags := range map[string][]string{"600": nil, "640": {"--allow-group-access"}} {
		t.Run(mode, func(t *testing.T) {
			forVersions(t, func(m *machine) {
				m.initdbFlags = flags
				s := m.newPrimary()
				s.stop("fast")
				m.shell("touch archive/00000002.history")
				s.expectNewTimeline(false, "3")
				if others := m.shell("find primary -type f ! -perm " + mode); others != "" {
					m.t.Errorf("these files have another mode:\n%s", others)
				}
			}, 13, 18)
		})
	}
}

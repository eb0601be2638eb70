//go:build lab && torture

package postgresql

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/pages"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

// TestRestoreToFiveTimes stores the WAL while pgbench runs, and expects exactly the commits before each target.
func TestRestoreToFiveTimes(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, restored := m.newWALServer(), m.server("restored")
		s.store()
		base := s.makeBase("base")
		loadEnded := make(chan error, 1)
		go func() { loadEnded <- s.runLoad(12) }()
		s.await("select exists (table pgbench_history)")
		var targets []time.Time
		for range 5 {
			targets = append(targets, s.nextSecond())
			s.store()
			s.query("checkpoint")
		}
		must(t, <-loadEnded)
		end := s.nextSecond()
		s.store()
		for _, target := range append(targets, end) {
			s.restoresTo(restored, base, target, s.commitsBefore(target))
			restored.stop("fast")
		}
		s.restoresTo(restored, base, time.Time{}, s.commitsBefore(end))
	}, 13, 15, 18)
}

// TestRestoreAcrossTimelines restores twice in place, and then to a time on each of the three timelines.
func TestRestoreAcrossTimelines(t *testing.T) {
	forVersions(t, func(m *machine) {
		// With the default size, a restored server still has its first segment when its WAL is next stored.
		s, restored := m.newWALServer("max_wal_size = 1GB"), m.server("restored")
		s.store()
		base := s.makeBase("base")
		commitsByTime := map[time.Time]string{}
		commitAndMark := func() time.Time {
			must(t, s.runLoad(1))
			at := s.nextSecond()
			commitsByTime[at] = s.commitsBefore(at)
			return at
		}
		for range 2 {
			target := commitAndMark()
			s.writeSegments(2)
			commitAndMark() // a time that only the abandoned timeline has, as for an undo
			s.store()
			s.stop("fast")
			s.restoresTo(s.server, base, target, commitsByTime[target])
			if !s.store().IsNewStream {
				t.Error("the restored server has continued the stream of its former timeline")
			}
		}
		last := commitAndMark()
		s.store()
		s.expect("select timeline_id from pg_control_checkpoint()", "3")
		for at, commits := range commitsByTime {
			s.restoresTo(restored, base, at, commits)
			restored.expect("select timeline_id from pg_control_checkpoint()", "4")
			restored.stop("fast")
		}
		s.restoresTo(restored, base, time.Time{}, commitsByTime[last])
	}, 13, 15, 18)
}

// TestFailedRunsLoseNothing interrupts an upload, and takes the storage away. The slot must stay where it was.
func TestFailedRunsLoseNothing(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newWALServer()
		s.store()
		base, keptFrom := s.makeBase("base"), s.keptFrom()
		must(t, s.runLoad(1))

		killed := s.client()
		killed.Run = func(command []string, stdout io.Writer) error {
			var output bytes.Buffer
			err := s.client().Run(command, &output)
			if output.Len() >= segmentBytes {
				output.Truncate(output.Len() - segmentBytes/2)
				err = errors.New("killed")
			}
			_, _ = output.WriteTo(stdout)
			return err
		}
		if _, err := s.tryToStore(killed); err == nil {
			t.Error("an interrupted upload has succeeded")
		}

		dir := filepath.Join(m.dir, "repository1")
		must(t, os.Rename(dir, dir+".away"))
		must(t, os.WriteFile(dir, nil, 0o600))
		s.writeSegments(8)
		if _, err := s.tryToStore(s.client()); err == nil {
			t.Error("a run without its storage has succeeded")
		}
		if now := s.keptFrom(); now != keptFrom {
			t.Errorf("failed runs have moved the slot from %d to %d", keptFrom, now)
		}
		must(t, os.Remove(dir))
		must(t, os.Rename(dir+".away", dir))

		end := s.nextSecond()
		if s.store().IsNewStream || s.keptFrom() <= keptFrom {
			t.Error("the run after the outage has not continued the stream, or has not advanced the slot")
		}
		s.restoresTo(m.server("restored"), base, time.Time{}, s.commitsBefore(end))
	}, 13, 18)
}

// TestLostSlotLeavesAGap expects no time in the gap to be offered, and the next base backup to start a new window.
func TestLostSlotLeavesAGap(t *testing.T) {
	for name, loseSlot := range map[string]func(*walServer){
		"over the limit": func(s *walServer) {
			s.writeSegments(12)
			s.expect("select wal_status from pg_replication_slots", "lost")
		},
		"dropped": func(s *walServer) {
			must(s.t, s.client().DropSlot())
			s.writeSegments(12)
		},
	} {
		t.Run(name, func(t *testing.T) {
			forVersions(t, func(m *machine) {
				s, restored := m.newWALServer("max_slot_wal_keep_size = 8MB"), m.server("restored")
				s.store()
				first := s.makeBase("first")
				must(t, s.runLoad(1))
				beforeGap := s.nextSecond()
				s.store()
				s.nextSecond()
				inGap := s.nextSecond()
				loseSlot(s)
				if !s.store().IsNewStream || !s.archive(first).HasGap() {
					t.Fatal("the gap was not noticed")
				}
				second := s.makeBase("second")
				must(t, s.runLoad(1))
				afterGap := s.nextSecond()
				s.store()
				if archive := s.archive(first, second); archive.HasGap() || len(archive.Windows()) != 2 {
					t.Errorf("after the second backup, the windows are %v", archive.Windows())
				}
				if err := s.tryToReplay(restored, first, inGap); !errors.Is(err, wal.ErrNoRoute) {
					t.Errorf("a restore into the gap has ended with %v", err)
				}
				s.restoresTo(restored, first, beforeGap, s.commitsBefore(beforeGap))
				restored.stop("fast")
				s.restoresTo(restored, second, afterGap, s.commitsBefore(afterGap))
			}, 13, 18)
		})
	}
}

// TestIdleServerStoresNoSegments expects the window to grow nevertheless.
func TestIdleServerStoresNoSegments(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newWALServer("autovacuum = off")
		s.store()
		base := s.makeBase("base")
		must(t, s.runLoad(1))
		s.nextSecond()
		s.store()
		files := len(s.storedFiles("*"))
		var idleTime time.Time
		for range 3 {
			idleTime = s.nextSecond()
			if stored := s.store(); stored.Segments > 0 || stored.Until.Before(idleTime) {
				t.Errorf("at %s, an idle server has stored %+v", idleTime, stored)
			}
		}
		if added := len(s.storedFiles("*")) - files; added != 1 {
			t.Errorf("three idle runs have added %d files, want 1", added)
		}
		s.restoresTo(m.server("restored"), base, idleTime, s.commitsBefore(idleTime))
	}, 13, 18)
}

// TestCopyReplacesDamagedWAL expects a replay to fail on a damaged batch, unless another repository has caught up with it.
// The next run then repairs the batch.
func TestCopyReplacesDamagedWAL(t *testing.T) {
	forVersions(t, func(m *machine) {
		s, restored := m.newWALServer(), m.server("restored")
		s.store()
		base := s.makeBase("base")
		must(t, s.runLoad(1))
		end := s.nextSecond()
		s.store()
		archives := s.storedFiles("*.age")
		s.addRepository()
		s.store()

		damaged := archives[len(archives)-1]
		content, err := os.ReadFile(damaged)
		must(t, err)
		content[len(content)/2]++
		must(t, os.WriteFile(damaged, content, 0o600))
		s.restoresTo(restored, base, end, s.commitsBefore(end))
		restored.stop("fast")

		both := s.repositories
		s.repositories = both[:1]
		if err := s.tryToReplay(restored, base, end); err == nil || !s.archive(base).IsDamagedAtGap() {
			t.Errorf("the replay of damaged WAL has ended with %v, and left the windows %v", err, s.archive(base).Windows())
		}
		s.repositories = both
		s.store()
		s.repositories = both[:1]
		s.restoresTo(restored, base, end, s.commitsBefore(end))
	}, 18)
}

// TestServerThatCouldFillItsDiskGetsNoSlot also covers a version that has no such limit.
func TestServerThatCouldFillItsDiskGetsNoSlot(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := &walServer{server: m.newPrimary()}
		_, err := s.tryToStore(s.client())
		if refusal, _ := errors.AsType[diag.Diagnostic](err); refusal.Code != diag.WALRefused {
			t.Errorf("got %v, want a refusal", err)
		}
		s.expect("select count(*) from pg_replication_slots", "0")
	}, 10, 13)
}

// TestServerThatLosesItsLimitLosesItsSlot expects the next run to drop a slot that no run would advance any more.
func TestServerThatLosesItsLimitLosesItsSlot(t *testing.T) {
	forVersions(t, func(m *machine) {
		s := m.newWALServer()
		s.store()
		s.query("alter system set max_slot_wal_keep_size = -1")
		s.query("select pg_reload_conf()")
		s.await("select current_setting('max_slot_wal_keep_size') = '-1'")
		if _, err := s.tryToStore(s.client()); err == nil {
			t.Error("a server without a limit was accepted")
		}
		s.expect("select count(*) from pg_replication_slots", "0")
	}, 13)
}

// TestPageReplaysWAL runs the manual's commands for a restore by hand.
func TestPageReplaysWAL(t *testing.T) {
	page, err := pages.Read("../../../docs/how-to/point-in-time.md")
	must(t, err)
	block, err := page.Marked("wal: run by TestPageReplaysWAL")
	must(t, err)
	forVersions(t, func(m *machine) {
		s, restored := m.newWALServer(), m.server("restored")
		s.store()
		restored.restoreFrom(s.makeBase("base").Backup)
		must(t, s.runLoad(1))
		s.query("create database shop")
		target := s.nextSecond()
		s.query("drop database shop")
		must(t, s.runLoad(1))
		s.store()
		byHand := exec.Command("sh", "-euc", block.Text)
		byHand.Env = append(os.Environ(), "cluster="+m.dir+"/repository1/shop", "identity="+s.identityFile, "database="+databaseName,
			"data="+restored.data(), "wal="+m.dir+"/wal", "time="+target.Format(time.DateTime), "PATH="+m.bin+":"+os.Getenv("PATH"))
		if said, err := byHand.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		restored.start()
		restored.await("select not pg_is_in_recovery()")
		restored.run("psql", "-Xh", restored.data()+".socket", "-c", "", "shop")
		if got, want := restored.commitsBefore(time.Now()), s.commitsBefore(target); got != want {
			t.Errorf("the server has the commits %s, want %s", got, want)
		}
	}, 18)
}

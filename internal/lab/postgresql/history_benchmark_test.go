//go:build lab && torture

package postgresql

import (
	"errors"
	"flag"
	"io"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state/walhistory"
)

var historyRuns = flag.Int("history-runs", 12, "the number of WAL runs of 7 MB in TestHistoryIsCheap; 288 are a day with 2 GB")

// processorTime returns the time that this process, and its children that have ended, have computed.
func processorTime(t *testing.T) (sum time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		must(t, syscall.Getrusage(who, &usage))
		sum += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return sum
}

// withoutSummaries returns a client that runs no pg_waldump.
func (s *walServer) withoutSummaries() database.WALClient {
	client := s.client()
	client.Run = func(command []string, stdout io.Writer) error {
		if slices.ContainsFunc(command, func(argument string) bool { return strings.HasSuffix(argument, `wal_records "$@"`) }) {
			return errors.New("turned off")
		}
		return s.client().Run(command, stdout)
	}
	return client
}

// TestHistoryIsCheap measures the runs that store pgbench's WAL, with and without summaries, and the reading of their history.
func TestHistoryIsCheap(t *testing.T) {
	const bytesPerRun, runsPerDay, maxKeptBytes = 7 << 20, 288, 8 << 20
	forVersions(t, func(m *machine) {
		m.initdbFlags = []string{"--wal-segsize=16"}
		s := m.newWALServer("min_wal_size = 64MB", "max_wal_size = 1GB", "shared_buffers = 64MB", "track_commit_timestamp = off")
		s.run("pgbench", "-iq", "-s", "5", "-h", s.data()+".socket", "postgres")
		s.query("checkpoint")
		s.store()
		measure := func(client database.WALClient, runs int) (processor, elapsed time.Duration) {
			for range runs {
				s.query("checkpoint") // By default there is one between any two runs.
				end := s.query("select pg_current_wal_lsn() + " + strconv.Itoa(bytesPerRun))
				for s.query("select pg_current_wal_lsn() < '"+end+"'") == "t" {
					s.run("pgbench", "-n", "-t", "300", "-M", "prepared", "-h", s.data()+".socket", "postgres")
				}
				s.query("update pgbench_accounts set abalance = abalance where aid <= 200")
				began, used := time.Now(), processorTime(t)
				_, err := s.tryToStore(client)
				must(t, err)
				processor, elapsed = processor+processorTime(t)-used, elapsed+time.Since(began)
			}
			return processor / time.Duration(runs), elapsed / time.Duration(runs)
		}
		plainProcessor, plainElapsed := measure(s.withoutSummaries(), min(*historyRuns, 24))
		since := s.nextSecond()
		processor, elapsed := measure(s.client(), *historyRuns)
		t.Logf("a run computes for %s and takes %s; without a summary %s and %s", processor, elapsed, plainProcessor, plainElapsed)

		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		used := processorTime(t)
		history := s.history(walhistory.Query{Since: since})
		perDay := (processorTime(t) - used) * runsPerDay / time.Duration(*historyRuns)
		runtime.GC()
		runtime.ReadMemStats(&after)
		t.Logf("a day's history computes for %s, and %d runs allocate %d kB", perDay, *historyRuns, (after.TotalAlloc-before.TotalAlloc)>>10)
		if len(history.Transactions) != *historyRuns || perDay > 10*time.Second || after.HeapAlloc > before.HeapAlloc+maxKeptBytes {
			t.Errorf("got %d transactions after %s for a day, and kept %d bytes", len(history.Transactions), perDay, after.HeapAlloc-before.HeapAlloc)
		}
	}, 18)
}

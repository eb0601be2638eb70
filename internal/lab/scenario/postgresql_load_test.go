//go:build lab

package scenario

import (
	"errors"
	"testing"

	"golang.org/x/sys/unix"
)

// TestPostgreSQLUnderLoad makes incremental backups in a row under pgbench, and then restores each one. make torture
// has twenty rounds, and adds the oldest and the newest supported version.
func TestPostgreSQLUnderLoad(t *testing.T) {
	rounds, condaVersions := 2, []string(nil)
	if torture() {
		rounds, condaVersions = 20, []string{"10", "18"}
	}
	h := newPostgresHost(t, "pgload", condaVersions...)
	wasRead := map[string]func() bool{}
	for _, server := range h.servers {
		file := h.query(server, "select pg_relation_filepath('unchanged')")
		wasRead[server] = watchReads(t, h.lab.Disk("m1", "volumes", server, "_data/data", file))
	}
	h.startsLoad()

	var backups []postgresBackup
	for round := range rounds {
		backups = append(backups, h.backsUpByAPI())
		for _, server := range h.servers {
			if isRead := wasRead[server](); isRead != (round == 0) {
				t.Errorf("backup %d has read the unchanged file of %s: %t", round+1, server, isRead)
			}
			if round > 0 && backups[round].before[server].count <= backups[round-1].before[server].count {
				t.Fatalf("%s has committed nothing during backup %d", server, round)
			}
		}
	}
	h.inEachServer("! grep . /tmp/load.log >&2 && pidof pgbench")
	h.hasNoAlarm(h.does("status"))
	for _, b := range backups {
		h.restores(b, "-lock=false", "-skip-backup") // no backup follows then, which halves the time
	}
}

// watchReads returns a function that reports whether any process has read a file since the last call.
func watchReads(t *testing.T, file string) func() bool {
	t.Helper()
	events, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	must(t, err)
	t.Cleanup(func() { _ = unix.Close(events) })
	_, err = unix.InotifyAddWatch(events, file, unix.IN_ACCESS)
	must(t, err)
	return func() bool {
		_, err := unix.Read(events, make([]byte, 4096)) // the kernel merges equal events
		if errors.Is(err, unix.EAGAIN) {
			return false
		}
		must(t, err)
		return true
	}
}

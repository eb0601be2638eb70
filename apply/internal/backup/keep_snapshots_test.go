package backup_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// prunesSnapshots is an archive whose restic leaves a note and fails.
type prunesSnapshots struct {
	ports.Archive
	asked func(repository string, released bool)
}

func (p prunesSnapshots) PruneSnapshots(_ context.Context, repository string, released bool, _ func(ports.StoreProgress)) ([]string, error) {
	p.asked(repository, released)
	return []string{"orders has to wait"}, errors.New("the storage is away")
}

func TestPruneOfSnapshotsComesLastAndFailsNoStep(t *testing.T) {
	w, ids := days(5)
	q := runtest.Request(pruning(t, w, 2, false), t.TempDir())
	process := w.Process()
	runPorts := process.Ports()
	runPorts.Archive = prunesSnapshots{runPorts.Archive, func(repository string, released bool) {
		expectLeft(t, w, ids[3:])
		if repository != "offsite" || !released {
			t.Errorf("it prunes %s, released %v", repository, released)
		}
	}}
	_, err := apply.Start(t.Context(), runPorts, q)
	if said := runtest.Texts(process, ports.Note); err != nil || !strings.Contains(said, "orders has to wait") || !strings.Contains(said, "the storage is away") {
		t.Errorf("%v, with the notes:\n%s", err, said)
	}
}

package apply

import (
	"cmp"
	"fmt"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// meters are those of a run, each nil until its first transfer.
type meters struct {
	reading, restoring *meter
	all                []*meter
}

// addMeter returns a meter from which each step is dropped when it ends. Its sizes come from the plan and from the
// last observation, so no host is asked for them.
func (r *runner) addMeter() *meter {
	m := newMeter()
	r.meters.all = append(r.meters.all, m)
	return m
}

// readingMeter returns the meter of all that the run has still to back up.
func (r *runner) readingMeter() *meter {
	if r.meters.reading != nil {
		return r.meters.reading
	}
	m := r.addMeter()
	m.estimated = true
	for _, s := range r.plan.Steps {
		if s.Kind != plan.ArchiveData || !r.isToCome(s) {
			continue
		}
		for _, source := range r.task(s).unread() {
			m.expect(readPart(s, source), expectedSize(source, r.lastStored(s.Repository, source.ID())))
		}
	}
	r.meters.reading = m
	return m
}

// restoringMeter returns the meter of all that the run has still to restore.
func (r *runner) restoringMeter() *meter {
	if r.meters.restoring != nil {
		return r.meters.restoring
	}
	m := r.addMeter()
	for _, s := range r.plan.Steps {
		if transfers := s.RestoresSource() || s.Kind == plan.RestoreFiles; !transfers || !r.isToCome(s) {
			continue
		}
		for _, node := range append([]string{s.Node}, s.With...) {
			m.expect(restoredPart(s, node), s.DataRestore.Bytes)
		}
		// Of files that restic has stored, only what is read from the repository can be counted.
		if s.Kind == plan.RestoreFiles || r.heldSource(s.DataRestore.Backup, sourceOf(s)).Estimated {
			m.estimated, m.compressed = true, true
		}
	}
	r.meters.restoring = m
	return m
}

func (r *runner) isToCome(s plan.Step) bool {
	return !r.journal.Done(s.ID) && !r.ByStep[s.ID].Met && !r.LeftBehind(s)
}

func readPart(s plan.Step, source plan.DataSource) part {
	return part{step: s.ID, source: source.ID(), node: source.Node}
}

func restoredPart(s plan.Step, node string) part {
	return part{step: s.ID, source: sourceOf(s), node: node}
}

// transferName names the sources of one transfer.
func transferName(parts []part) string {
	if len(parts) == 1 {
		return parts[0].source
	}
	return fmt.Sprintf("%d sources of %s", len(parts), parts[0].node)
}

// lastStored returns a source as the newest backup of a repository has it, or nil.
func (r *runner) lastStored(repository, source string) *state.BackupData {
	if repo := r.seen.Repository(repository); repo != nil {
		for i := range repo.Backups {
			if d := repo.Backups[i].Source(source); d != nil && !d.Missing {
				return d
			}
		}
	}
	return nil
}

// expectedSize returns how much a backup will read of a source. last may be nil.
func expectedSize(s plan.DataSource, last *state.BackupData) int64 {
	switch {
	case last == nil:
		return cmp.Or(s.Bytes, unknownSize)
	case s.Image != nil && last.Image != nil && s.Image.ID == last.Image.ID:
		return 0 // it is not read again
	}
	return cmp.Or(s.Bytes, last.Bytes)
}

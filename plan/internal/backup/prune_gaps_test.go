package backup_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

const oneDay = 24 * time.Hour

// nightly simulates a schedule. A backup's ID is the number of its night, whatever the clock says.
type nightly struct {
	keep     schema.Keep
	backups  []state.Backup
	isWarned bool
}

func nightID(night int) string { return fmt.Sprintf("%04d", night) }

func (s *nightly) has(id string) bool {
	return slices.ContainsFunc(s.backups, func(b state.Backup) bool { return b.ID == id })
}

// run plans a night's backup with a clock that is ahead, and carries the plan out. An application is removed
// after night 62, files are rewritten in night 66, and night 68 has a quick backup.
func (s *nightly) run(t *testing.T, night int, ahead time.Duration) {
	t.Helper()
	cfg, st, b := plantest.Literal(3, "state"), plantest.Observed(3), plantest.Aged(time.Duration(900-night)*oneDay-ahead)
	cfg.Backups[0].Keep, cfg.Backups[0].MaxAge = &s.keep, 26*time.Hour
	st.ObservedAt, st.Repositories[0].Backups = b.TakenAt, s.backups
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: b.TakenAt, ToolVersion: "test", Backup: true})
	if err != nil {
		t.Fatal(err)
	}
	b.ID, b.Gaps, b.Misdated = nightID(night), state.RecentBackupGaps("state", 26*time.Hour, s.backups, b.TakenAt), state.FutureDatedBackupIDs(s.backups, b.TakenAt)
	b.Changes = verdict.DataChangesForManifest(nil, "state", s.backups, b.TakenAt, b.Gaps...)
	switch {
	case night <= 62:
		b.Data = []state.BackupData{{Kind: state.DataVolume, Name: "wiki", Node: "m1", Found: true, Files: 9, Bytes: 900}}
	case night == 66:
		b.Changes = append(b.Changes, state.DataChange{Kind: state.FilesRewritten, Source: "volume.shop", Before: nightID(65), At: b.TakenAt})
	case night == 68:
		quick := b
		quick.ID, quick.Kind = b.ID+"q", state.KindQuick
		s.backups = append([]state.Backup{quick}, s.backups...)
	}
	s.backups = append([]state.Backup{b}, s.backups...)
	for _, step := range p.Steps {
		if step.Kind == document.PruneBackups {
			s.backups = slices.DeleteFunc(s.backups, func(b state.Backup) bool {
				return slices.ContainsFunc(step.Prune.Remove, func(j document.Judged) bool { return j.ID == b.ID })
			})
		}
	}
	s.isWarned = s.isWarned || slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.ClockMayBeAhead })
}

func TestRetentionResumesAfterRealGaps(t *testing.T) {
	off, rare := nightly{keep: schema.Keep{Within: 60 * oneDay}}, nightly{keep: schema.Keep{Daily: 3}}
	for night := 100; night < 142; night++ {
		off.run(t, night+min(1, night/110)*200, 0)
		rare.run(t, night*5, 0)
	}
	if off.has(nightID(109)) || !off.isWarned || len(rare.backups) > 6 {
		t.Errorf("%d backups stay a month after an outage, and %d of a backup every five days", len(off.backups), len(rare.backups))
	}
}

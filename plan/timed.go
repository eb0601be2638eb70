package plan

import (
	"cmp"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// timed is a restore of the backup that a time names.
type timed struct {
	typed   string
	before  time.Time
	meaning string // for the end of the summary
	refusal *Unmet
}

// admits reports whether a backup is from before the time, if one is named.
func (t timed) admits(b *state.Backup) bool { return t.typed == "" || b.Taken().Before(t.before) }

// meansLatest reports whether requeen chooses the backup: nobody has named one by its ID.
func (p *planner) meansLatest() bool {
	return p.in.Restore == "" || p.in.Restore == "latest" || p.timed.typed != ""
}

// limitToTime makes a time in Restore mean latest, among the backups before that time.
func (p *planner) limitToTime() {
	if before, isTime := state.TimeNamed(p.in.Restore, p.in.Now.In(cmp.Or(p.in.Zone, time.UTC))); isTime {
		p.timed = timed{typed: p.in.Restore, before: before}
		p.in.Restore, p.selector.Before = "latest", before
	}
}

// resolveTime puts that backup's ID in Restore, so that the rest of the planner need not search by time.
func (p *planner) resolveTime() {
	if p.timed.typed == "" {
		return
	}
	before := p.timed.before
	c, why := p.askedBackup()
	p.selector.Before = time.Time{}
	if c != nil {
		p.in.Restore = c.Backup.ID
		p.timed.meaning = fmt.Sprintf("; %s means backup %s of %s", words.Argument(p.timed.typed), c.Backup.ID, words.LocalTime(c.Backup.TakenAt.In(before.Location())))
		return
	}
	if len(p.choice.Newer) == 0 && !p.choice.IsAmbiguous() {
		why = "no repository that could be read has a good backup from before " + words.LocalTime(before)
	}
	p.timed.refusal = new(p.noBackup(cluster.RestoreGoal(p.timed.typed), why))
}

package restore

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
	refusal *cluster.Unmet
}

// admits reports whether a backup is from before the named time, or from before the loss of the parts that are asked for.
func (t timed) admits(b *state.Backup) bool { return t.before.IsZero() || b.Taken().Before(t.before) }

// meansLatest reports whether requeen chooses the backup: nobody has named one by its ID.
func (p *Planner) meansLatest() bool {
	return p.in.Restore == "" || p.in.Restore == "latest" || p.timed.typed != ""
}

// limitToTime makes a time in Restore mean latest, among the backups before that time.
func (p *Planner) limitToTime() {
	if before, isTime := state.TimeNamed(p.in.Restore, p.in.Now.In(cmp.Or(p.in.Zone, time.UTC))); isTime {
		p.timed = timed{typed: p.in.Restore, before: before}
		p.in.Restore, p.selector.Before = "latest", before
	}
}

// resolveTime puts that backup's ID in Restore, so that the rest of the planner need not search by time.
func (p *Planner) resolveTime() {
	if p.timed.typed == "" {
		return
	}
	before := p.timed.before
	c, why := p.AskedBackup()
	p.selector.Before = time.Time{}
	if c != nil {
		p.in.Restore = c.Backup.ID
		p.timed.meaning = fmt.Sprintf("; %s means backup %s of %s", words.Argument(p.timed.typed), c.Backup.ID, words.LocalTime(c.Backup.TakenAt.In(before.Location())))
		return
	}
	if len(p.choice.Newer) == 0 && !p.choice.IsAmbiguous() {
		why = "no repository that could be read has a good backup from before " + words.LocalTime(before)
	}
	p.timed.refusal = new(p.NoBackup(cluster.RestoreGoal(p.timed.typed), why))
}

// TimeMeaning returns the end of the summary that says which backup a time means, or "".
func (p *Planner) TimeMeaning() string { return p.timed.meaning }

// TimeRefusal says why no backup fits the time, nil if one does or no time is named.
func (p *Planner) TimeRefusal() *cluster.Unmet { return p.timed.refusal }

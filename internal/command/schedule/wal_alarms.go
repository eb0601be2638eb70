package schedule

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/schema"
)

// alarmRepeatInterval is how often a lasting alarm on the WAL is sent again.
const alarmRepeatInterval = 24 * time.Hour

// walHistory is what a schedule's runs remember about one database.
type walHistory struct {
	StoredUntil time.Time `json:"stored_until,omitzero"`
	// CheckedAt is when a run last looked for a gap.
	CheckedAt time.Time `json:"checked_at,omitzero"`
	// ProblemSince is when the first of the latest runs with a problem has ended.
	ProblemSince time.Time `json:"problem_since,omitzero"`
	// WasKilled reports that one of those runs was killed.
	WasKilled bool `json:"was_killed,omitempty"`
	// NotifiedCode is the RQ code of the alarm that was last sent, and has not ended.
	NotifiedCode string    `json:"notified_code,omitempty"`
	NotifiedAt   time.Time `json:"notified_at,omitzero"`
}

// hasAlarm reports whether three runs in a row have had a problem, or one of them was killed. A shorter problem may be a
// restart, or a restore whose backup is still to come.
func (h *walHistory) hasAlarm(p *schema.PointInTime, now time.Time) bool {
	return h.WasKilled || !h.ProblemSince.IsZero() && now.Sub(h.ProblemSince) > p.MaxLag()-p.Every*3/2
}

func (s *Runner) walHistoryPath(block *schema.Backup) string {
	return filepath.Join(s.JournalRoot(), "wal:"+s.Config().Cluster.Name+":"+block.Name+".json")
}

// loadWALHistory returns the history of each of a block's databases. Without the file, an alarm only comes later.
func (s *Runner) loadWALHistory(block *schema.Backup) map[string]*walHistory {
	var saved map[string]walHistory
	if text, err := os.ReadFile(s.walHistoryPath(block)); err == nil {
		_ = json.Unmarshal(text, &saved)
	}
	history := map[string]*walHistory{}
	for _, database := range block.PointInTime.Databases {
		history[database] = new(saved[database])
	}
	return history
}

// recordAndNotify adds a scheduled run's result to a database's history, and sends a message if an alarm begins or ends.
func (s *Runner) recordAndNotify(block *schema.Backup, database string, h *walHistory, result walResult) {
	now := s.Now()
	switch {
	case result.isStopped:
	case result.problem == nil:
		h.ProblemSince, h.WasKilled = time.Time{}, false
		if h.NotifiedCode != "" && s.notifier.NotifyOfWAL(block.Name, database, nil) {
			h.NotifiedCode = ""
		}
	default:
		h.ProblemSince, h.WasKilled = cmp.Or(h.ProblemSince, now), h.WasKilled || result.isKilled
		isNews := h.NotifiedCode != result.problem.Code || now.Sub(h.NotifiedAt) >= alarmRepeatInterval
		if h.hasAlarm(block.PointInTime, now) && isNews && s.notifier.NotifyOfWAL(block.Name, database, result.problem) {
			h.NotifiedCode, h.NotifiedAt = result.problem.Code, now
		}
	}
}

// saveWALHistory writes a schedule's history, and the metrics if they are asked for.
func (s *Runner) saveWALHistory(opts BackupRunOptions, block *schema.Backup, history map[string]*walHistory, results []walResult) {
	var runs []view.WALRun
	for i, database := range block.PointInTime.Databases {
		h := history[database]
		if until := results[i].stored.Until; !until.IsZero() {
			h.StoredUntil = until
		}
		hasAlarm := results[i].problem != nil && (opts.Given == "" || h.hasAlarm(block.PointInTime, s.Now()))
		runs = append(runs, view.WALRun{Database: database, StoredUntil: h.StoredUntil, HasAlarm: hasAlarm})
	}
	if opts.Given != "" {
		text, err := json.Marshal(history)
		if err = errors.Join(err, atomicfile.Write(s.walHistoryPath(block), text)); err != nil {
			s.Warn("The result of this run could not be saved, so a lasting problem may raise no alarm", err)
		}
	}
	if opts.Textfile != "" { // The backup's own runs write that file, and do so far less often.
		file := strings.TrimSuffix(opts.Textfile, ".prom") + ".wal-" + block.Name + ".prom"
		if err := s.writeTextfile(opts, walTextfileMarker, file, view.WALMetrics(s.Config().Cluster.Name, block.Name, runs)); err != nil {
			s.Warn("The metrics could not be written to "+file, err)
		}
	}
}

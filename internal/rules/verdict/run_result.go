package verdict

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// BackupRunResult is the result of one run of a backup block, from which notifications and the heartbeat are derived.
type BackupRunResult struct {
	Cluster, Block string
	Report         Report
	Flaws          []Flaw // the block's flaws that raise an alarm, and the failures of the run itself
	// OneTimeWarnings are sent only once. They raise no alarm, and no notification is sent when they end.
	OneTimeWarnings []state.Problem
	// MadeNoBackup is true if the run made no backup, and therefore can't tell whether earlier flaws have been fixed.
	MadeNoBackup bool
	// IsSkippedForFreshBackup is true if the run was skipped because a fresh backup exists. Suspect data may have been
	// restored since that backup, so it triggers no notification.
	IsSkippedForFreshBackup bool
	// ScheduledOn is the node whose schedule has started the run, or "" for a manual run.
	ScheduledOn string
	Now         time.Time
}

// NewFlawWithoutApplications returns a flaw that affects no particular application. name becomes its Kind, and must
// stay the same from one backup run to the next.
func NewFlawWithoutApplications(name, block, cause, remedy string) Flaw {
	return Flaw{Kind: FlawKind(name), BackupBlockName: block, causeTemplate: cause, remedy: remedy}
}

// ResultOfConfigFailure returns the result of a backup run that could not load its configuration. The affected
// applications are then known only from the History of earlier runs.
func ResultOfConfigFailure(cluster, block, cause, remedy string, now time.Time) BackupRunResult {
	r := Report{unreadableBlocks: map[string]bool{block: true}}
	flaws := []Flaw{r.FailedRunFlaw(block, cause, remedy)}
	return BackupRunResult{Cluster: cluster, Block: block, Report: r, Flaws: flaws, MadeNoBackup: true, Now: now}
}

// ShouldSendHeartbeat reports whether the run was able to check the backups, no application has a flaw, and no backup
// has vanished. The heartbeat is sent only in that case.
func (n BackupRunResult) ShouldSendHeartbeat() bool {
	return !n.MadeNoBackup && !slices.ContainsFunc(n.Flaws, func(f Flaw) bool { return f.State != "" || f.Kind == Vanished })
}

// History is the notification state that each run of a backup block stores on its machine for the next run.
type History struct {
	// Troubles holds the problems that have been reported and still exist, keyed by the values of Flaw.StableKeys.
	Troubles map[string]Trouble `json:"troubles,omitempty"`
	// Warned holds the texts of the warnings that have already been sent.
	Warned []string `json:"warned,omitempty"`
	// Applications and LastGood hold the block's applications and the time of their last good backup, for use by a run
	// that can't read the repository.
	Applications []string  `json:"applications,omitempty"`
	LastGood     time.Time `json:"last_good,omitzero"`
}

// Trouble records one problem that a notification has reported, with when it began and when it was last reported.
type Trouble struct {
	Text         string    `json:"text"`
	Applications []string  `json:"applications,omitempty"`
	Since        time.Time `json:"since"`
	ReportedAt   time.Time `json:"reported_at"`
	isDamage     bool      // set on an ended problem whose kind was NewDamage
}

// A problem is reported again after about as long as it had lasted at its last notification, within these bounds. The
// bounds are slightly less than whole days, because daily runs do not finish at the same time each day.
const (
	minReminderInterval = 20 * time.Hour
	maxReminderInterval = 13*24*time.Hour + minReminderInterval
)

// isNotificationDue reports whether it is time to send a notification about the problem, for the first time or as a
// reminder.
func (t Trouble) isNotificationDue(now time.Time) bool {
	silence := min(t.ReportedAt.Sub(t.Since)+minReminderInterval, maxReminderInterval)
	return now.Sub(t.ReportedAt) >= silence || now.Before(t.ReportedAt)
}

// Notification is the result of a backup run compared with what earlier runs have already reported. It determines whether a
// notification is sent, and its content.
type Notification struct {
	BackupRunResult
	// IsDue is true if a notification should be sent, because a flaw is new, needs a reminder or has ended, or because
	// a warning is new.
	IsDue         bool
	EndedProblems []Trouble // the problems that were reported earlier and no longer exist
	// NextHistory is the history to store for the next run, provided that the notification is delivered.
	NextHistory  History
	newFlawCount int // the number of flaws at the start of Flaws that have never been reported
}

// CompareWithHistory compares the run's result with the history of its backup block, and returns what has to be reported. The new
// flaws come first in the result's Flaws.
func (n BackupRunResult) CompareWithHistory(before History) Notification {
	out := Notification{
		BackupRunResult: n,
		NextHistory:     History{Troubles: map[string]Trouble{}, Applications: n.Report.applicationsByBlock[n.Block]},
	}
	if out.NextHistory.LastGood = n.Report.EarliestRestorePoint(
		out.NextHistory.Applications); len(out.NextHistory.Applications) == 0 {
		out.NextHistory.LastGood = n.Report.lastGoodBackupTimeByBlock[n.Block]
	}
	if n.Report.unreadableBlocks[n.Block] || n.MadeNoBackup && len(out.NextHistory.Applications) == 0 {
		out.NextHistory.Applications = before.Applications
	}
	if n.Report.unreadableBlocks[n.Block] {
		out.NextHistory.LastGood = before.LastGood
	}
	var fresh, known []Flaw
	for _, f := range n.Flaws {
		if f.Kind == Overdue && len(f.Applications) == 0 {
			f.Applications = out.NextHistory.Applications
		}
		isNew := false
		for _, key := range f.StableKeys() {
			t := before.Troubles[key]
			isNew = isNew || t.ReportedAt.IsZero()
			isSilenced := f.Kind == Suspect && n.IsSkippedForFreshBackup
			if t.isNotificationDue(n.Now) && !isSilenced {
				out.IsDue = true
			}
			t.Text, t.Applications, t.Since = f.Reason(), f.Applications, cmp.Or(t.Since, n.Now)
			out.NextHistory.Troubles[key] = t
		}
		if isNew {
			fresh = append(fresh, f)
		} else {
			known = append(known, f)
		}
	}
	out.Flaws, out.newFlawCount = append(fresh, known...), len(fresh)
	for _, key := range slices.Sorted(maps.Keys(before.Troubles)) {
		switch _, lasts := out.NextHistory.Troubles[key]; {
		case lasts:
		case n.MadeNoBackup:
			out.NextHistory.Troubles[key] = before.Troubles[key]
		default:
			t := before.Troubles[key]
			t.isDamage = strings.HasPrefix(key, string(NewDamage)+" ")
			out.EndedProblems = append(out.EndedProblems, t)
		}
	}
	hasNoEntries := len(before.Applications)+len(before.Troubles)+len(before.Warned) == 0
	if isFirstRunHere := before.LastGood.IsZero() && hasNoEntries; isFirstRunHere {
		before.Warned = n.alreadyReportedChanges()
	}
	silenced := slices.Concat(before.Warned, n.changesLeftToSchedule())
	out.OneTimeWarnings = lists.Filter(n.OneTimeWarnings, func(w state.Problem) bool {
		return !slices.Contains(silenced, w.Text)
	})
	out.NextHistory.Warned = slices.Concat(before.Warned,
		lists.Map(out.OneTimeWarnings, func(w state.Problem) string { return w.Text }))
	if out.IsDue = out.IsDue || len(out.EndedProblems)+len(out.OneTimeWarnings) > 0; out.IsDue {
		out.markReported()
	}
	return out
}

// alreadyReportedChanges returns the texts of the data changes that a machine without a history does not send, because
// runs on earlier days have detected them. A schedule does not rely on a manual run, which may have had no way to notify.
func (n BackupRunResult) alreadyReportedChanges() (texts []string) {
	for _, c := range n.Report.DatedDataLossWarnings(n.Block) {
		isOld := n.Report.lastGoodBackupTimeByBlock[n.Block].Sub(c.DetectedAt) > minReminderInterval
		if isOld && (n.ScheduledOn == "" || n.scheduleNodeOfBackupAt(c.DetectedAt) != "") {
			texts = append(texts, c.Text)
		}
	}
	return texts
}

// changesLeftToSchedule returns the texts of the data changes that a manual run does not send, because a schedule has
// detected them and retries until they are delivered. They must not be stored as sent.
func (n BackupRunResult) changesLeftToSchedule() (texts []string) {
	for _, c := range n.Report.DatedDataLossWarnings(n.Block) {
		if n.ScheduledOn == "" && n.scheduleNodeOfBackupAt(c.DetectedAt) != "" {
			texts = append(texts, c.Text)
		}
	}
	return texts
}

// scheduleNodeOfBackupAt returns the node whose schedule made the block's backup that was taken at a time. The result is ""
// if that backup was made manually, or has been deleted.
func (n BackupRunResult) scheduleNodeOfBackupAt(takenAt time.Time) string {
	for _, b := range n.Report.backupsByID {
		if b.Backup == n.Block && b.TakenAt.Equal(takenAt) {
			return b.ScheduledOn
		}
	}
	return ""
}

func (n Notification) markReported() {
	for _, f := range n.Flaws {
		for _, key := range f.StableKeys() {
			t := n.NextHistory.Troubles[key]
			t.ReportedAt = n.Now
			n.NextHistory.Troubles[key] = t
		}
	}
}

// HistoryIfUndelivered returns the history to store for the next run if the notification could not be delivered. That run then
// reports the same new and ended problems again.
func (n Notification) HistoryIfUndelivered(before History) History {
	h := n.NextHistory
	h.Troubles, h.Warned = maps.Clone(h.Troubles), before.Warned
	for key, t := range h.Troubles {
		t.ReportedAt = before.Troubles[key].ReportedAt
		h.Troubles[key] = t
	}
	for key, t := range before.Troubles {
		if _, lasts := h.Troubles[key]; !lasts {
			h.Troubles[key] = t
		}
	}
	return h
}

// applicationsProtectedAgain returns the applications whose reported problems have ended and that are now protected.
func (n Notification) applicationsProtectedAgain() (names []string) {
	for _, a := range n.Report.Applications {
		wasAffected := func(t Trouble) bool { return slices.Contains(t.Applications, a.Name) }
		if a.State == Protected && slices.ContainsFunc(n.EndedProblems, wasAffected) {
			names = lists.AppendIfAbsent(names, a.Name)
		}
	}
	return names
}

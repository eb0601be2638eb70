package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Schedule is a schedule of this cluster as its host has it.
type Schedule struct {
	Backup      string    `json:"backup"` // the backup block's label
	Node        string    `json:"node"`   // whose host it is on
	Timer       string    `json:"timer"`  // systemd's word
	LastEndedAt time.Time `json:"last_ended_at,omitzero"`
	LastOK      bool      `json:"last_ok"`
	LastSeconds float64   `json:"last_duration_seconds,omitempty"`
	// Next says in words when its next run starts. It is absent where the timer does not run, or is not declared.
	Next string `json:"next,omitempty"`
}

// schedules judges the timers on the hosts, and how their last runs ended.
func (j *judge) schedules() {
	there := map[string]bool{}
	for _, h := range j.in.State.Hosts {
		for _, s := range h.Schedules {
			if s.Cluster == j.in.Config.Cluster.Name {
				there[s.Backup+" "+h.Name] = true
				j.schedule(h.Name, s)
			}
		}
	}
	j.checkScheduleLogins()
	for _, b := range plan.StraySchedules(j.in.Config, j.in.State, j.in.Now) {
		j.find(NeedsHand, diag.ScheduleStray, b.ScheduledOn, fmt.Sprintf("The schedule of backup %[2]q may still run on %[4]s, which is no longer in the configuration. It made backup %[1]s %[3]s.",
			b.ID, b.Backup, ago(j.in.Now, b.TakenAt), b.ScheduledOn), state.StrayScheduleRemedy(&b))
	}
	for _, b := range j.in.Config.Backups {
		if b.Schedule == nil || there[b.Name+" "+b.Schedule.On] {
			continue
		}
		if h := j.in.State.Host(b.Schedule.On); h == nil || h.Looked != state.Present {
			j.add(Finding{Severity: CannotTell, Node: b.Schedule.On, follows: rootCause{unavailableNodeName: b.Schedule.On},
				Text: fmt.Sprintf("requeen could not check the schedule of backup %q on %s.", b.Name, b.Schedule.On)})
			continue
		}
		j.find(NeedsHand, "", b.Schedule.On, fmt.Sprintf("The schedule of backup %q is missing on %s.", b.Name, b.Schedule.On), "To install it: requeen apply")
	}
}

func (j *judge) schedule(node string, s state.HostSchedule) {
	r := Schedule{Backup: s.Backup, Node: node, Timer: s.Timer, Next: j.nextRun(node, s)}
	unit := fmt.Sprintf("requeen-schedule-%s:%s", s.Cluster, s.Backup)
	if !s.Sound() {
		j.find(NeedsHand, "", node, fmt.Sprintf("The schedule of backup %q on %s is broken: %s.", s.Backup, node, cmp.Or(s.Damage, "its timer is "+cmp.Or(s.Timer, "not known"))), "To repair it: requeen apply")
	}
	if s.SkippedDay != "" {
		text := fmt.Sprintf("The time zone of %s has changed, so the schedule of backup %q would not run on %s, "+
			"when the clocks go forward.", node, s.Backup, s.SkippedDay)
		j.find(Note, "", node, text, "To renew its timer: requeen apply")
	}
	if why := s.Unrehearsed(); why != "" {
		j.find(NeedsHand, diag.ScheduleUnrehearsed, node, fmt.Sprintf("The schedule of backup %q on %s may not work: %s.", s.Backup, node, why), "To see what to fix: requeen apply")
	}
	if s.TextfileProblem != "" {
		j.find(NeedsHand, diag.MetricsNotWritten, node, fmt.Sprintf("The schedule of backup %q on %s can't write its metrics: %s",
			s.Backup, node, words.Sentence(s.TextfileProblem)), "")
	}
	if lacking := j.lacksLast(node, s); len(lacking) > 0 {
		j.find(NeedsHand, "", node, fmt.Sprintf("The last scheduled run of backup %q on %s succeeded, but its backup %s is not in repository %s.", s.Backup, node, s.Last.BackupID, words.List(lacking)),
			fmt.Sprintf("If somebody else deleted that backup: requeen explain break-in. If nobody did, %[1]s may be storing its backups somewhere else. Check that both machines have the same repository. To repeat the schedule's preflight check, on %[1]s: systemctl stop %[2]s.timer. Then: requeen apply", node, unit))
	}
	if l := s.Last; l != nil {
		r.LastEndedAt, r.LastOK, r.LastSeconds = l.EndedAt, l.OK, l.Took.Seconds()
		if !l.OK {
			j.reportFailedRun(node, unit, s)
		}
	}
	j.r.Schedules = append(j.r.Schedules, r)
}

// reportFailedRun adds the finding on a schedule whose last run failed. It is only a note once something other than
// that schedule has made a complete backup since. The times alone can't rule out the failed run's own backup, because
// clocks differ. If the schedule itself is at fault, its other checks or its next run report that.
func (j *judge) reportFailedRun(node, unit string, s state.HostSchedule) {
	f := Finding{
		Severity: NeedsHand, Node: node,
		Text:   fmt.Sprintf("The last scheduled run of backup %q failed %s.", s.Backup, ago(j.in.Now, s.Last.EndedAt)),
		Remedy: fmt.Sprintf("To see why, on %s: journalctl -u %s.service", node, unit),
	}
	if len(s.OtherCredentials) > 0 {
		f.Remedy = fmt.Sprintf("If the storage refuses its credentials, %s installs those of this shell. %s",
			state.ReplaceCredentialsCommand, f.Remedy)
	}
	var newest *state.Backup
	if need := lists.Find(j.needs, func(n *cluster.Need) bool { return n.Block.Name == s.Backup }); need != nil {
		newest = need.Newest
	}
	isComplete := !slices.ContainsFunc(j.flaws, func(f verdict.Flaw) bool {
		return f.BackupBlockName == s.Backup && f.Kind == verdict.Missing
	})
	endedAt := s.Last.EndedAt.Add(-j.in.State.Host(node).ClockSkew)
	if newest != nil && isComplete && newest.ScheduledOn != node && newest.TakenAt.After(endedAt) {
		f.Severity = Note
		f.Text += " Backup " + newest.ID + " has succeeded since."
	} else {
		f.follows = j.rootCauseOfFailedRun(node, s.Backup, newest, s.Last)
	}
	j.add(f)
}

// nextRun says when the next run of a schedule starts, "" where none is expected.
func (j *judge) nextRun(node string, s state.HostSchedule) string {
	block := j.in.Config.Backup(s.Backup)
	if block == nil || block.Schedule == nil || block.Schedule.On != node || !s.Sound() {
		return ""
	}
	declared := block.Schedule
	if declared.Every == 0 {
		return fmt.Sprintf("%s (%s)", declared.At, cmp.Or(declared.TimeZone, "the host's time"))
	}
	if s.Last != nil { // the timer counts from the start of a run
		began := s.Last.EndedAt.Add(-s.Last.Took - j.in.State.Host(node).ClockSkew)
		if left := began.Add(declared.Every).Sub(j.in.Now); left > 0 {
			return "in " + words.ShortSpan(left)
		}
	}
	return "within " + words.ShortSpan(declared.Every)
}

// lacksLast returns the repositories of a backup if all of them hold neither the backup of a schedule's last run
// nor a newer one, after which it may have been removed. A missing copy is reported as such.
func (j *judge) lacksLast(node string, s state.HostSchedule) []string {
	last, block := s.Last, j.in.Config.Backup(s.Backup)
	if last == nil || last.BackupID == "" || block == nil {
		return nil
	}
	if r := j.in.Config.Repository(block.Repository); r != nil && r.AsOf != "" {
		return nil // the run may be later than the listing's time
	}
	if last.EndedAt.Add(-j.in.State.Host(node).ClockSkew).After(j.in.State.ObservedAt) {
		return nil // the repositories may have been listed before the backup was stored
	}
	lacking := lists.Filter(block.Places(), func(label string) bool {
		r := j.in.State.Repository(label)
		return r != nil && r.Looked == state.Present && !slices.ContainsFunc(r.Backups, func(b state.Backup) bool {
			return b.ID == last.BackupID || b.Backup == s.Backup && b.Taken().After(last.BackupAt)
		})
	})
	if len(lacking) < len(block.Places()) {
		return nil
	}
	return lacking
}

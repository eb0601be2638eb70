package verdict

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Drills summarises the results of an application's drills (test restores).
type Drills struct {
	Result string    `json:"result"`           // the result of the last drill: proved, failed or not_judged
	At     time.Time `json:"at"`               // the time of the last drill
	Reason string    `json:"reason,omitempty"` // why the last drill did not pass
	// ProvedAt is when the application last passed a drill. The field is absent if it never has.
	ProvedAt time.Time `json:"proved_at,omitzero"`
	// the backup that passed; retention may have removed it since
	ProvedBackup string  `json:"proved_backup_id,omitempty"`
	BackSeconds  float64 `json:"back_seconds,omitempty"` // how long the restore took in that drill
	// the content that this drill verified; absent if the application was only started
	Checked string `json:"checked,omitempty"`
	// HasFailed is true if the last drill failed and the application is not excluded from drills.
	HasFailed bool `json:"-"`
}

// Text describes the last passed drill, such as "proved 3 days ago: 14 tables, back in 14 s", followed by any later
// result without its reason. when formats the times.
func (d Drills) Text(when func(time.Time) string) string {
	text := "never proved"
	if d.Checked != "" {
		took := time.Duration(max(d.BackSeconds, 1) * float64(time.Second)).Round(time.Second)
		text = "proved " + when(d.ProvedAt) + ": " + d.Checked + ", back in " + words.Span(took)
	} else if !d.ProvedAt.IsZero() {
		text = "started " + when(d.ProvedAt) + "; its content was not checked"
	}
	switch d.Result {
	case state.ProofFailed:
		text += "; failed " + when(d.At)
	case state.ProofInconclusive:
		text += "; not judged " + when(d.At)
	}
	return text
}

// RelativeTimeFormatter returns a function that formats a time relative to now, such as "3 days ago", for use with Drills.Text.
func RelativeTimeFormatter(now time.Time) func(time.Time) string {
	return func(at time.Time) string {
		if age := now.Sub(at); age >= 2*oneDay {
			return words.RoundSpan(age.Truncate(oneDay)) + " ago"
		}
		return words.Span(max(now.Sub(at), time.Second)) + " ago"
	}
}

const oneDay = 24 * time.Hour

// allDrillResults returns the drill results from all repositories, the newest first and without duplicates. Results
// dated a day or more in the future are ignored, because their clock was wrong.
func allDrillResults(st *state.State, now time.Time) (all []state.Proof) {
	for _, r := range st.Repositories {
		all = append(all, lists.Filter(r.Proofs, func(p state.Proof) bool { return p.At.Sub(now) < oneDay })...)
	}
	slices.SortStableFunc(all, func(a, b state.Proof) int { return b.At.Compare(a.At) })
	return slices.CompactFunc(all, func(a, b state.Proof) bool {
		return a.At.Equal(b.At) && a.Application == b.Application
	})
}

// drillHistory is the drill history of one application. last is its most recent drill, and lastPassed the most recent one
// that passed; each is zero if there is no such drill.
type drillHistory struct {
	last, lastPassed      state.Proof
	hasRepeatedResult     bool          // the last two drills both restored data and had the same result
	failuresSinceLastPass []state.Proof // the failures since the last passed drill, the newest first
}

// drillHistoryOf returns an application's drill history from all results, which must be sorted newest first. A failure
// caused by an incomplete backup counts only until another backup is drilled. Otherwise an application whose drills are
// inconclusive could never end the alarm.
func drillHistoryOf(all []state.Proof, application string) (r drillHistory) {
	for _, p := range slices.Backward(all) {
		if p.Application != application || p.Postponed {
			continue
		}
		r.failuresSinceLastPass = slices.DeleteFunc(r.failuresSinceLastPass, func(f state.Proof) bool {
			return f.Incomplete && f.Backup != p.Backup && !p.Certain
		})
		r.hasRepeatedResult = p.Result == r.last.Result && min(p.Bytes, r.last.Bytes) > 0
		switch r.last = p; p.Result {
		case state.ProofPassed:
			r.lastPassed, r.failuresSinceLastPass = p, nil
		case state.ProofFailed:
			r.failuresSinceLastPass = slices.Insert(r.failuresSinceLastPass, 0, p)
		}
	}
	return r
}

// LastPassedDrillAt returns when an application last passed a drill, or the zero time if it never has.
func LastPassedDrillAt(st *state.State, application string, now time.Time) time.Time {
	return drillHistoryOf(allDrillResults(st, now), application).lastPassed.At
}

// alarmReason returns why the drill results put the application at risk, or "" if they don't. Failures of an
// application that has never passed count only if they are certain, because it may simply be unable to run in
// isolation.
func (r drillHistory) alarmReason() string {
	switch {
	case len(r.failuresSinceLastPass) > 0 && r.failuresSinceLastPass[0].Certain:
		return "it could not be restored in a drill: " + words.Clause(r.failuresSinceLastPass[0].Reason)
	case len(r.failuresSinceLastPass) > 1 && r.lastPassed.Result != "":
		return "it passed a drill before, but has failed its last two: " + words.Clause(r.failuresSinceLastPass[0].Reason)
	}
	return ""
}

func isDrillExcluded(cfg *schema.Config, name string) bool {
	for _, b := range cfg.Backups {
		if slices.Contains(b.DrillExclude, name) || slices.Contains(b.DrillExclude, "application."+name) {
			return true
		}
	}
	return false
}

// checkDrills records each application's drill results. If they are alarming, it adds a flaw for each backup block that
// includes the application.
func (j *judge) checkDrills() {
	all := allDrillResults(j.Cluster.Observed, j.Now)
	for _, n := range j.Needs {
		for _, name := range j.applicationsByBlock[n.Block.Name] {
			r, a := drillHistoryOf(all, name), j.ensureApplication(name)
			if r.last.Result == "" {
				continue
			}
			a.Drills = Drills{
				Result: r.last.Result, At: r.last.At, Reason: r.last.Reason,
				ProvedAt: r.lastPassed.At, ProvedBackup: r.lastPassed.Backup,
				BackSeconds: r.lastPassed.Took.Seconds(), Checked: r.lastPassed.Checked,
			}
			a.Drills.HasFailed = r.last.Result == state.ProofFailed && !isDrillExcluded(j.Cluster.Declared, name)
			if cause := r.alarmReason(); cause != "" && !isDrillExcluded(j.Cluster.Declared, name) {
				remedy := "If it can't run in isolation, list it in drill { exclude }. " +
					"To see its log, or to test it after a fix and a new backup: requeen backup drill " +
					cmdline.Only("application."+name)
				j.flaws = append(j.flaws, Flaw{
					Kind: FailedDrill, State: AtRisk, Applications: []string{name}, Sources: []string{"application." + name},
					BackupBlockName: n.Block.Name, Code: diag.DrillFailed, causeTemplate: cause, remedy: remedy,
				})
			}
		}
	}
}

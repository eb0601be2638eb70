package verdict

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Drills is what the drills of an application have shown.
type Drills struct {
	Result string    `json:"result"`           // of the last one: proved, failed or not_judged
	At     time.Time `json:"at"`               // of the last one
	Reason string    `json:"reason,omitempty"` // why the last one was no proof
	// ProvedAt is when it last came back from a backup. It is absent where it never has.
	ProvedAt     time.Time `json:"proved_at,omitzero"`
	ProvedBackup string    `json:"proved_backup_id,omitempty"` // which retention may have removed since
	BackSeconds  float64   `json:"back_seconds,omitempty"`     // how long that took
	Checked      string    `json:"checked,omitempty"`          // the content that was found then; absent if it has only started
	// HasFailed reports that its last drill has failed, and that it is still drilled.
	HasFailed bool `json:"-"`
}

// Text returns "proved 3 days ago: 14 tables, back in 14 s", and a later result without its reason. when words a time.
func (d Drills) Text(when func(time.Time) string) string {
	text := "never proved"
	if d.Checked != "" {
		text = "proved " + when(d.ProvedAt) + ": " + d.Checked + ", back in " + words.Span(time.Duration(max(d.BackSeconds, 1)*float64(time.Second)).Round(time.Second))
	} else if !d.ProvedAt.IsZero() {
		text = "started " + when(d.ProvedAt) + "; its content was not checked"
	}
	switch d.Result {
	case state.ProofFailed:
		text += "; failed " + when(d.At)
	case state.NotJudged:
		text += "; not judged " + when(d.At)
	}
	return text
}

// Ago words times for Drills.Text.
func Ago(now time.Time) func(time.Time) string {
	return func(at time.Time) string {
		if age := now.Sub(at); age >= 2*proofDay {
			return words.RoundSpan(age.Truncate(proofDay)) + " ago"
		}
		return words.Span(max(now.Sub(at), time.Second)) + " ago"
	}
}

const proofDay = 24 * time.Hour

// proofsIn returns the results in all repositories, the newest first, without those of a clock that was far ahead.
func proofsIn(st *state.State, now time.Time) (all []state.Proof) {
	for _, r := range st.Repositories {
		all = append(all, lists.Filter(r.Proofs, func(p state.Proof) bool { return p.At.Sub(now) < proofDay })...)
	}
	slices.SortStableFunc(all, func(a, b state.Proof) int { return b.At.Compare(a.At) })
	return slices.CompactFunc(all, func(a, b state.Proof) bool { return a.At.Equal(b.At) && a.Application == b.Application })
}

// drillRecord is the history of one application. last and proved are zero where there is none.
type drillRecord struct {
	last, proved state.Proof
	isRepeated   bool          // the last two drills have restored data, and had the same result
	failures     []state.Proof // since proved, the newest first
}

// recordOf counts the failure of an incomplete backup only until another backup is drilled: an application that can't
// be judged has no proof with which to end an alarm.
func recordOf(all []state.Proof, application string) (r drillRecord) {
	for _, p := range slices.Backward(all) {
		if p.Application != application || p.IsPostponed() {
			continue
		}
		r.failures = slices.DeleteFunc(r.failures, func(f state.Proof) bool {
			return f.IsIncomplete() && f.Backup != p.Backup && !p.Certain
		})
		r.isRepeated = p.Result == r.last.Result && min(p.Bytes, r.last.Bytes) > 0
		switch r.last = p; p.Result {
		case state.Proved:
			r.proved, r.failures = p, nil
		case state.ProofFailed:
			r.failures = slices.Insert(r.failures, 0, p)
		}
	}
	return r
}

// ProvedAt returns when an application last came back in a drill, or the zero time.
func ProvedAt(st *state.State, application string, now time.Time) time.Time {
	return recordOf(proofsIn(st, now), application).proved.At
}

// alarm returns why the application is at risk, or "". One that has never been proved may just not run in isolation.
func (r drillRecord) alarm() string {
	switch {
	case len(r.failures) > 0 && r.failures[0].Certain:
		return "it did not come back in a drill: " + words.Clause(r.failures[0].Reason)
	case len(r.failures) > 1 && r.proved.Result != "":
		return "it was proved before, and has failed its last two drills: " + words.Clause(r.failures[0].Reason)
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

// drills enters the results of the applications' drills, and their alarms in each block that takes the application.
func (j *judge) drills() {
	all := proofsIn(j.Cluster.Observed, j.Now)
	for _, n := range j.Needs {
		for _, name := range j.byBlock[n.Block.Name] {
			r, a := recordOf(all, name), j.application(name)
			if r.last.Result == "" {
				continue
			}
			a.Drills = Drills{Result: r.last.Result, At: r.last.At, Reason: r.last.Reason, ProvedAt: r.proved.At, ProvedBackup: r.proved.Backup, BackSeconds: r.proved.Took.Seconds(), Checked: r.proved.Checked}
			a.Drills.HasFailed = r.last.Result == state.ProofFailed && !isDrillExcluded(j.Cluster.Declared, name)
			if cause := r.alarm(); cause != "" && !isDrillExcluded(j.Cluster.Declared, name) {
				j.flaws = append(j.flaws, Flaw{Kind: Drill, State: AtRisk, Applications: []string{name}, Sources: []string{"application." + name}, Block: n.Block.Name, Code: diag.DrillFailed,
					cause: cause, remedy: "If it can't run in isolation, name it in drill { exclude }. To see its log, or to prove it after a fix and a new backup: requeen backup drill -only=" + words.Argument("application."+name)})
			}
		}
	}
}

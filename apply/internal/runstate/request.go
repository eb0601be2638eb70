package runstate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// DefaultPollEvery is how often a wait looks where Request says nothing.
const DefaultPollEvery = 500 * time.Millisecond

// Request is one run of one plan.
type Request struct {
	Plan *plan.Plan
	// Digest is the plan file's: "sha256:" and 64 hex digits. The journal and
	// the lock are bound to it.
	Digest string
	// PlanBytes is the plan file as it was read. The journal keeps it, so that
	// a run can be finished without the file.
	PlanBytes []byte
	// JournalRoot is the directory under which each cluster has its journals.
	JournalRoot string
	Approval    Approval
	// Interrupt is closed, or sent to, when the operator asks to stop.
	Interrupt <-chan struct{}
	// NewID makes a backup's ID, YYYYMMDDThhmmssZ-<6 hex>.
	NewID       func(now time.Time) string
	ToolVersion string
	// ConfigSHA256 is the digest of the configuration as it is now; "" is that
	// of the plan.
	ConfigSHA256 string
	Owner        string // user@machine pid
	// Only is the label of the one backup block that is asked for, "" where there is none: a cut
	// run for others that fails again is not waited for then.
	Only string
	// LeaveOut are the parts of a backup that a run which was cut is not to restore any more, where it has
	// not begun to: names of sources, such as volume.pgdata.
	LeaveOut []string
	// Wanted are those that are asked for now, though an earlier try may have left them out.
	Wanted []string
	// NoLock takes neither the cluster's lock nor a repository's (-lock=false): the hosts' own locks remain.
	NoLock bool
	// PollEvery bounds how often a wait looks; 0 is DefaultPollEvery.
	PollEvery time.Duration
	// ServiceTimeout bounds a wait for services for which the plan names no time; 0 is five minutes.
	ServiceTimeout time.Duration
	// Unprotected is asked when all steps are done. It returns a sentence for each application that the run was to
	// back up and could not plan for; the run fails then. It may be nil.
	Unprotected func(Result) []string

	// RecordOwed has the observed swarm remember what the run owes its applications, before they are changed. It may be nil.
	RecordOwed func(ctx context.Context, seen *state.State, owed state.Owed) error
	// RecordRestored gets the steps that have restored sources, before the swarm forgets that restore. It may be nil.
	RecordRestored func(ctx context.Context, seen *state.State, steps []plan.Step)

	// Confirm is asked under the locks, before the first step of each try, whether the plan's approval still holds.
	// It is not asked once the run has begun to replace something. It may be nil.
	Confirm func(ctx context.Context, seen *state.State, isResumed bool) error
	// Omits returns why a step that has not begun must not run, or "". It may be nil.
	Omits func(plan.Step) string
	// StopForMove stops the applications in the last backup of a move.
	StopForMove func(context.Context) error
	// Drill is nil unless the plan has the steps of a drill.
	Drill ports.Drill

	fault journal.Fault // tests only: called around each journal write
}

// Complete checks a request and fills in its defaults.
func Complete(q Request) (Request, error) {
	switch {
	case q.Plan == nil:
		return q, errors.New("apply: no plan")
	case !DigestForm.MatchString(q.Digest):
		return q, fmt.Errorf("apply: %q is not a plan's digest", q.Digest)
	case !clusterForm.MatchString(q.Plan.Cluster):
		return q, fmt.Errorf("apply: %q can't name a journal", q.Plan.Cluster)
	case q.JournalRoot == "":
		return q, errors.New("apply: no place for the journal")
	case q.NewID == nil:
		return q, errors.New("apply: nothing makes a backup's ID")
	}
	if q.PollEvery <= 0 {
		q.PollEvery = DefaultPollEvery
	}
	q.ServiceTimeout = cmp.Or(q.ServiceTimeout, 5*time.Minute)
	return q, nil
}

// CheckStillRunning observes the services and containers again for which the run has waited. It waits only for those
// that have ended since, and fails if they do not stay up. It changes nothing, and needs no lock.
func (r Result) CheckStillRunning(ctx context.Context) error {
	if r.recheck == nil {
		return nil
	}
	return r.recheck(ctx)
}

// Result is what a run did.
type Result struct {
	Backups []state.Backup // made or found made by this plan, in the steps' order
	// LeftOut is the data that they were made without, by their IDs.
	LeftOut map[string][]ports.LeftOut
	// Unmade are the backups that were not made, or are not in each of their repositories, by their
	// blocks' labels, of a run that did everything else; nil of any other. It has "" for what else
	// failed.
	Unmade  []string
	Removed []string // the IDs of the backups that this try removed
	Skipped []int    // the steps that had nothing left to do
	Resumed bool     // an earlier try's journal was continued
	Journal string   // its directory
	// LacksData reports that the wait for the services has found data that are not back.
	LacksData bool
	// IsRolledBack reports that a rollback has changed something, so that there is something to undo.
	IsRolledBack bool

	// Awaited are the IDs of the services and containers that its waits have seen stay up.
	Awaited []string
	// Forced are the services whose tasks its waits have replaced, because the swarm had given them up.
	Forced []string

	recheck func(context.Context) error // see CheckStillRunning
}

var (
	DigestForm  = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
	clusterForm = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
)

// Accepts reports whether the approval covers the suspect copy of a source that was reported last. RQ191:SOURCE
// covers that source. A code without a source covers each one that was reported, and no other.
func (a Approval) Accepts(source string) bool {
	return slices.ContainsFunc(a.Codes, func(code string) bool {
		return code == diag.DataShrunk+":"+source || code == diag.DataShrunk || code == diag.SuspectBackup
	})
}

// Approval is what the operator agreed to.
type Approval struct {
	// Digest is the digest of the plan that was reviewed; it approves all of
	// that plan, and no other plan is run with it.
	Digest string
	// Codes are the codes that were approved one by one.
	Codes []string
	// Typed tells that the cluster's name was typed at the prompt.
	Typed bool
	// AtWork tells that another process was at work on the run when it was looked at. That approves
	// no run which has ended since and replaced nothing.
	AtWork bool
}

// NeedsApproval lists what of a plan must be approved: the codes of destructive
// hazards and of every hazard of a destructive step, and "step:N" for a
// destructive step without one. It is empty for a plan of safe and
// interrupting steps.
func NeedsApproval(p *plan.Plan) []string {
	var need []string
	add := func(s string) {
		need = lists.AppendNew(need, s)
	}
	for _, h := range p.Hazards {
		if row, ok := diag.Lookup(h.Code); ok && row.Class == diag.Destructive {
			add(h.Code)
		}
	}
	for _, s := range p.Steps {
		if s.Risk != plan.Destructive {
			continue
		}
		named := false
		for _, h := range p.Hazards {
			if h.Step == s.ID {
				named = true
				add(h.Code)
			}
		}
		if !named {
			add(fmt.Sprintf("step:%d", s.ID))
		}
	}
	slices.Sort(need)
	return need
}

// WithFault lets a test interrupt or break the writes of a run's journal.
func WithFault(q Request, f journal.Fault) Request {
	q.fault = f
	return q
}

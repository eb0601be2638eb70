package runstate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// DefaultPollEvery is the polling interval if Request.PollEvery is not set.
const DefaultPollEvery = 500 * time.Millisecond

// Request holds the plan, the approval and the options for one run.
type Request struct {
	Plan *document.Plan
	// Digest is the plan file's digest: "sha256:" and 64 hex digits. The journal and the lock are bound to it.
	Digest string
	// PlanBytes is the plan file as it was read. The journal keeps it, so that
	// a run can be finished without the file.
	PlanBytes []byte
	// JournalRoot is the directory under which each cluster has its journals.
	JournalRoot string
	Approval    Approval
	// Interrupt is closed, or sent to, when the operator asks to stop.
	Interrupt <-chan struct{}
	// NewID returns a new backup ID, in the form YYYYMMDDThhmmssZ-<6 hex>.
	NewID       func(now time.Time) string
	ToolVersion string
	// ConfigSHA256 is the digest of the current configuration. "" means that it equals the plan's.
	ConfigSHA256 string
	Owner        string // Owner identifies the process in locks and journals, as "user@machine pid".
	// Only is the label of the single backup block that was requested, or "". If it is set, an interrupted run for
	// other blocks that fails again is closed instead of blocking the request.
	Only string
	// LeaveOut names the sources, such as volume.pgdata, that a resumed run must skip unless it has begun to restore
	// them.
	LeaveOut []string
	// Wanted names the sources that must be restored even if an earlier attempt left them out.
	Wanted []string
	// NoLock skips the cluster and repository locks (-lock=false). The hosts' own locks still apply.
	NoLock bool
	// PollEvery is the interval at which waits poll. 0 means DefaultPollEvery.
	PollEvery time.Duration
	// ServiceTimeout limits a wait for services if the plan sets no timeout. 0 means five minutes.
	ServiceTimeout time.Duration
	// Unprotected is called when all steps are done. It returns a sentence for each application that should have been
	// backed up but could not be planned, and any sentence fails the run. It may be nil.
	Unprotected func(Result) []string

	// RecordOwed writes the run's pending checks to the observed swarm, before the applications are changed. It may be
	// nil.
	RecordOwed func(ctx context.Context, seen *state.State, owed state.Owed) error
	// RecordRestored is called with the steps that have restored sources, before the swarm's record of that restore is
	// removed. It may be nil.
	RecordRestored func(ctx context.Context, seen *state.State, steps []document.Step)

	// Confirm returns an error if the plan's approval no longer holds. It is called under the locks before the first
	// step of each attempt, unless the run has begun to replace something. It may be nil.
	Confirm func(ctx context.Context, seen *state.State, isResumed bool) error
	// Omits returns why a step that has not begun must not run, or "". It may be nil.
	Omits func(document.Step) string
	// StopForMove stops the applications in the last backup of a move.
	StopForMove func(context.Context) error
	// Drill is nil unless the plan has the steps of a drill.
	Drill ports.Drill

	journalWriteTestHook journal.Fault // journalWriteTestHook is called around each journal write. Only tests set it.
}

// ValidateAndDefault validates a request, and returns it with its defaults filled in.
func ValidateAndDefault(q Request) (Request, error) {
	switch {
	case q.Plan == nil:
		return q, errors.New("apply: no plan")
	case !DigestPattern.MatchString(q.Digest):
		return q, fmt.Errorf("apply: %q is not a plan's digest", q.Digest)
	case !clusterNamePattern.MatchString(q.Plan.Cluster):
		return q, fmt.Errorf("apply: %q can't name a journal", q.Plan.Cluster)
	case q.JournalRoot == "":
		return q, errors.New("apply: no journal directory")
	case q.NewID == nil:
		return q, errors.New("apply: no generator for backup IDs")
	}
	if q.PollEvery <= 0 {
		q.PollEvery = DefaultPollEvery
	}
	q.ServiceTimeout = cmp.Or(q.ServiceTimeout, 5*time.Minute)
	return q, nil
}

// CheckStillRunning observes the services and containers again that the run has waited for. It waits only for those
// that have exited since, and returns an error if they do not stay up. It changes nothing, and needs no lock.
func (r Result) CheckStillRunning(ctx context.Context) error {
	if r.checkStillRunningFunc == nil {
		return nil
	}
	return r.checkStillRunningFunc(ctx)
}

// Result describes what a run did.
type Result struct {
	Backups []state.Backup // Backups are the backups that the plan made or found already made, in step order.
	// LeftOut lists the sources that each backup lacks, by backup ID.
	LeftOut map[string][]ports.LeftOut
	// Unmade lists the labels of the backup blocks whose backup failed or is missing from one of its repositories, with
	// "" for any other failure. It is nil unless the run continued after a failure and did everything else.
	Unmade  []string
	Removed []string // Removed lists the IDs of the backups that this attempt removed.
	Skipped []int    // Skipped lists the IDs of the steps that had nothing left to do.
	Resumed bool     // Resumed is set if the run continued an earlier attempt.
	Journal string   // Journal is the directory of the run's journal.
	// HasBegunStep is set if this attempt or an earlier one has begun a step.
	HasBegunStep bool
	// LacksData is set if the wait for the services found that some data was not restored.
	LacksData bool
	// RestoredSteps are the steps that have restored a source, or files in one, in this attempt or an earlier one.
	RestoredSteps []document.Step
	// ProvenMasked names the database servers of a copy whose masking this attempt has proven.
	ProvenMasked []string
	// IsRolledBack is set if a rollback has changed something that can be undone.
	IsRolledBack bool
	// Undo is the restore that brings back what the run has replaced, or nil.
	Undo *cmdline.Restore

	// Awaited lists the IDs of the services and containers that the run has seen stay up.
	Awaited []string
	// Forced lists the services whose tasks the run has replaced, because the swarm had stopped restarting them.
	Forced []string

	// checkStillRunningFunc implements CheckStillRunning. It is nil if the run waited for nothing.
	checkStillRunningFunc func(context.Context) error
}

var (
	DigestPattern      = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
	clusterNamePattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
)

// Accepts reports whether the approval covers the most recently reported suspect copy of a source. The code
// RQ191:SOURCE covers that source. A code without a source covers every source that was reported, and no other.
func (a Approval) Accepts(source string) bool {
	return slices.ContainsFunc(a.Codes, func(code string) bool {
		return code == diag.DataShrunk+":"+source || code == diag.DataShrunk || code == diag.SuspectBackup
	})
}

// AcceptsFork reports whether the approval accepts the data of a node that went back to a snapshot, or has a twin.
func (a Approval) AcceptsFork(node string) bool {
	return slices.Contains(a.Codes, diag.HostForked+":"+node)
}

// Approval records which destructive steps the operator has agreed to.
type Approval struct {
	// Digest is the digest of the plan that was reviewed; it approves all of
	// that plan, and no other plan is run with it.
	Digest string
	// Codes are the hazard codes that were approved individually.
	Codes []string
	// Typed is set if the operator typed the cluster's name at the prompt, which approves the whole plan.
	Typed bool
	// AtWork is set if another process was executing the run when it was observed. That counts as an approval only if
	// the run has begun to replace something.
	AtWork bool
}

// WithJournalWriteTestHook returns the request with a hook by which a test can interrupt or fail journal writes.
func WithJournalWriteTestHook(q Request, f journal.Fault) Request {
	q.journalWriteTestHook = f
	return q
}

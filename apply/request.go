package apply

import (
	"github.com/requeen/requeen/apply/internal/restore"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
)

// Request is one run of one plan, Approval what the operator agreed to, and Result what the run did. They are defined
// in package runstate, which the runners share.
type (
	Request  = runstate.Request
	Approval = runstate.Approval
	Result   = runstate.Result
)

// The errors with which a run ends.
type (
	RunError         = runerr.RunError
	StaleError       = runerr.StaleError
	LockLostError    = runerr.LockLostError
	InterruptedError = runerr.InterruptedError
	NotBackError     = restore.IncompleteRestoreError
)

// ErrInterrupted matches the error of an interrupted run.
var ErrInterrupted = runerr.ErrInterrupted

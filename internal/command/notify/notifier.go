// Package notify reports the result of a backup run to hooks, notification services and heartbeat URLs.
//
//  1. hooks.go turns each backup block's result into an event, and runs on_success or on_failure.
//  2. report.go adds the alarms of package verdict, which also decides what is new and writes the message.
//  3. send.go sends the message to the shoutrrr URLs, requests the heartbeat, and records what was sent.
//
// The URLs are secrets, so no error of this package contains any part of one, except a known scheme.
package notify

import (
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Notifier reports the runs of one workspace to hooks and URLs.
type Notifier struct {
	*workspace.Workspace

	RecentBackupThatSkippedRun state.Backup    // the recent backup because of which the run made no new one
	WarningsForNextMessage     []state.Problem // added to the next message

	failureHookRanByBlock map[string]bool      // the backup blocks whose on_failure hook has run
	unsentEventByBlock    map[string]hookEvent // the last event of each backup block that has not been sent yet
	// wereAllManagersUpAtPlan is set if all managers were up when the last executed plan was made. A manager that is down
	// afterwards was stopped by that plan, and raises no alarm.
	wereAllManagersUpAtPlan bool
}

// New returns the Notifier of a workspace.
func New(ws *workspace.Workspace) *Notifier { return &Notifier{Workspace: ws} }

// ResetFailureHooks allows the on_failure hook of each backup block to run again.
func (s *Notifier) ResetFailureHooks() { s.failureHookRanByBlock = nil }

// InvalidURLWarnings returns a warning for each invalid URL in the configuration's notify blocks.
func InvalidURLWarnings(cfg *schema.Config) diag.Diagnostics { return ValidateURLs(cfg, diag.Warning) }

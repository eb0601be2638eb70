// Package notify reports how a backup's run has ended.
//
//  1. hooks.go makes an event of each block's result, and runs on_success or on_failure.
//  2. report.go adds the alarms of package verdict, which also decides what is news and words the message.
//  3. notifier.go sends it to the URLs of shoutrrr, requests the heartbeat, and notes what was sent.
//
// The URLs are secrets: no error of this package contains a part of one, except a known scheme.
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

	Fresh    state.Backup    // the backup for which a run made no other
	Warnings []state.Problem // for the next message

	hooked map[string]bool      // backups whose on_failure was run
	events map[string]hookEvent // the last one of each backup block, until it is notified
	// plannedHealthy is set if the last plan that was run found all managers up: one that is down since was stopped by it.
	plannedHealthy bool
}

// New returns the Notifier of a workspace.
func New(ws *workspace.Workspace) *Notifier { return &Notifier{Workspace: ws} }

// ForgetFailures lets on_failure run again for each block.
func (s *Notifier) ForgetFailures() { s.hooked = nil }

// ConfigWarnings returns a warning for each wrong URL in a configuration.
func ConfigWarnings(cfg *schema.Config) diag.Diagnostics { return CheckNotify(cfg, diag.Warning) }

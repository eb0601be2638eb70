package notify

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/schema"
)

// NotifyOfUnloadableConfig notifies of a run of the backup block name whose configuration can't be loaded. It uses the URLs
// that can still be read from the files. The message names the error and its position, but quotes no line, which could
// contain a secret.
func (s *Notifier) NotifyOfUnloadableConfig(name, on string, isScheduled bool, given schema.Options, cause error) {
	cluster, block := schema.SalvageNotify(".", given, name)
	ds := terminal.ErrorDiagnostics(cause)
	first := slices.IndexFunc(ds, func(d diag.Diagnostic) bool { return d.Severity == diag.Error })
	if block == nil || first < 0 {
		return
	}
	mistake := ds[first].Summary
	if at := ds[first].Subject; at != nil && at.Filename != "" {
		mistake += " (" + at.String() + ")"
	}
	machine, _ := os.Hostname()
	dir, _ := os.Getwd()
	remedy := "Correct the configuration. To see the details: " +
		cmdline.Invocation{Chdir: dir}.WithGlobalFlags("requeen validate")
	if isScheduled {
		remedy = "Install the schedule again: requeen apply"
	}
	reason := fmt.Sprintf("its configuration can't be used. On %s: %s", cmp.Or(on, machine), mistake)
	s.sendDueMessagesAndHeartbeats([]runNotification{
		{block, verdict.ResultOfConfigFailure(cluster, name, reason, remedy, s.Now()), false},
	})
}

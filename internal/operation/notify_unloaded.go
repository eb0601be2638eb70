package operation

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/notify"
	"github.com/requeen/requeen/internal/terminal"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/schema"
)

// notifyUnloaded reports a run whose configuration can't be loaded to the URLs that
// can still be read from it. Nothing is stored for that. The message names the mistake and its place, and quotes no line.
func (s *Session) notifyUnloaded(opts BackupRunOptions, cause error) {
	inputs, environ, _ := opts.values()
	cluster, block := schema.SalvageNotify(".", schema.Options{Inputs: slices.Concat(s.Inputs, inputs), Environ: append(os.Environ(), environ...)}, opts.Name)
	ds := terminal.Explain(cause)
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
	next := "Next: correct it. To see the details: " + view.Typed(dir, "validate")
	if opts.Given != "" {
		next = "Next: install the schedule again: requeen apply"
	}
	all := messages(opts.Name, block, notify.Message{
		Title: fmt.Sprintf("%s is not backed up: its configuration can't be used", cmp.Or(cluster, "The swarm")),
		Lines: []string{fmt.Sprintf("Backup %s did not start on %s: %s.", opts.Name, cmp.Or(opts.On, machine), mistake), next}})
	deliver(all)
	for _, d := range all {
		if d.err != nil {
			terminal.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{d.diagnostic(diag.Warning)})
		}
	}
}

package operation

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/terminal"
	"github.com/requeen/requeen/internal/verdict"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/schema"
)

// notifyUnloaded reports a run whose configuration can't be loaded to the URLs that
// can still be read from it. The message names the mistake and its place, and quotes no line.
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
	remedy := "Correct it. To see the details: " + view.Typed(dir, "validate")
	if opts.Given != "" {
		remedy = "Install the schedule again: requeen apply"
	}
	s.journal = s.journalRoot()
	s.send([]notice{{block, verdict.Unloaded(cluster, opts.Name, fmt.Sprintf("its configuration can't be used. On %s: %s", cmp.Or(opts.On, machine), mistake), remedy, s.Now()), false}})
}

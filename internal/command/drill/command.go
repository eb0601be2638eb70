package drill

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// Options are the flags of backup drill.
type Options struct {
	NodeName            string   // the node that runs the drill
	ApplicationPatterns []string // patterns of the applications to start; nil tests the backup as a whole
	KeepTestCopyRunning bool     // keeps the test copy running, and forwards its ports
	// OnWholeBackupResult is called with the result of a drill of a whole backup.
	OnWholeBackupResult func(context.Context, *repository.Repository, state.Backup, state.Drill)
}

func (o Options) validate() error {
	for _, part := range o.ApplicationPatterns {
		if name, isApplication := strings.CutPrefix(part, "application."); !isApplication || name == "" {
			return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not an application", part),
				Detail: "A drill starts whole applications. requeen status lists them.",
				Remedy: "use -only=application.NAME"}
		}
	}
	if o.KeepTestCopyRunning && len(o.ApplicationPatterns) == 0 {
		return errKeepNeedsOneApplication
	}
	return nil
}

var errKeepNeedsOneApplication = diag.Diagnostic{Severity: diag.Error, Summary: "-keep needs exactly one application",
	Detail: "The applications that it depends on are started automatically.",
	Remedy: "name the application: -only=application.NAME"}

// DrillLine is the result for one application, as a line of backup drill -json.
type DrillLine struct {
	state.Proof
	Ports []ForwardedPort `json:"ports,omitempty"` // the forwarded ports; only with -keep
}

// ForwardedPort is a port of a running test copy that is forwarded to this machine.
type ForwardedPort struct {
	Name    string `json:"name"` // the name of the service or container
	Port    int    `json:"port"`
	Address string `json:"address"` // the loopback address on this machine that leads to the port
}

// drillApplications drills the applications that -only names, one after the other.
func (s *Driller) drillApplications(ctx context.Context, open catalog.Catalog, id string, o Options) error {
	hasApplications := func(b *state.Backup) bool {
		return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Found })
	}
	copies, err := open.Find(ctx, id, true, hasApplications, catalog.AnyBackup)
	repo, b, err := open.BestCopy(copies, err)
	if err != nil {
		return err
	}
	contents, err := s.readBackupContents(ctx, repo.Name(), b)
	if err != nil {
		return err
	}
	available := contents.ApplicationNames()
	for _, part := range o.ApplicationPatterns {
		if !state.IncludesApplication([]string{part}, available...) {
			return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " does not hold " + part,
				Detail: "It holds " + cmp.Or(words.Few(available, 50), "no application") + ".",
				Remedy: words.DidYouMean(part, state.ApplicationIDs(available),
					"name one of those, or another backup: requeen backup list")}
		}
	}
	names := lists.Filter(available, func(name string) bool { return state.IncludesApplication(o.ApplicationPatterns, name) })
	if o.KeepTestCopyRunning && len(names) > 1 {
		return errKeepNeedsOneApplication
	}
	if block := s.Config().Backup(b.Backup); block != nil && !o.KeepTestCopyRunning {
		for _, e := range block.Expect {
			if !slices.Contains(available, e.Application) {
				_, _ = fmt.Fprintf(s.Err,
					"Warning: expect %q checks nothing, because backup %s has no such application. Use one of: %s\n",
					e.Application, b.ID, words.Few(available, 50))
			}
		}
	}
	var status error
	for _, name := range names {
		request := drillRequest{Backup: b, Repository: repo.Name(), Application: name, SandboxNodeName: o.NodeName}
		wasKept := false
		if o.KeepTestCopyRunning {
			request.onResultWhileStillRunning = func(d *drillRun) { wasKept, status = true, d.forwardPortsUntilStopped(ctx) }
		} else { // -keep skips the page check, since an old backup's page need not contain today's text
			expected := s.Config().Backup(b.Backup).Expectation(name)
			request.ExpectedURLPath, request.ExpectedPageText = expected.Path, expected.Text
		}
		proof, err := s.drillApplication(ctx, request)
		if wasKept { // Ctrl-C is the normal way to end -keep
			return status
		} else if err != nil {
			return err
		}
		if !o.KeepTestCopyRunning {
			s.recordProofUnlessSuperseded(ctx, repo, proof)
		}
		status = cmp.Or(s.printResult(DrillLine{Proof: proof}), status)
	}
	return status
}

// printResult prints the result of an application's drill. It returns an error with the exit status unless the
// application is proved.
func (s *Driller) printResult(p DrillLine) (status error) {
	text := "starts; its content was not checked"
	if p.Checked != "" {
		text = "is proved: " + p.Checked
	}
	text = fmt.Sprintf("%s %s.\nIt was restored from backup %s in %s.", p.Application, text, p.Backup,
		words.Span(p.Took.Round(time.Second)))
	if p.Result != state.ProofPassed {
		verb := map[string]string{state.ProofFailed: "failed", state.ProofInconclusive: "could not be judged in"}[p.Result]
		text = fmt.Sprintf("%s %s the drill of backup %s: %s", p.Application, verb, p.Backup, words.Sentence(p.Reason))
		status = terminal.SilentExitStatus(diag.ExitError)
	}
	if s.JSON {
		return cmp.Or(terminal.WriteJSONLines(s.Out, p), status)
	}
	text = strings.Join(append([]string{text}, p.Log...), "\n  ")
	if p.Result == state.ProofFailed {
		text += "\nIf it fails in production too, repair it there and make a new backup.\nTo try an older backup:\n" +
			"  requeen backup drill ID " + cmdline.Only("application."+p.Application)
	}
	if len(p.Ports) > 0 {
		text += "\n\nThe test copy runs until you press Ctrl-C. Any changes to it will be discarded."
	}
	for _, port := range p.Ports {
		text += fmt.Sprintf("\n  %s  port %d of %s", port.Address, port.Port, port.Name)
	}
	_, err := fmt.Fprintln(s.Out, text)
	return cmp.Or(err, status)
}

// forwardPortsUntilStopped forwards the ports of the test copy to this machine, prints the result, and waits until ctx is done or
// the sandbox stops.
func (d *drillRun) forwardPortsUntilStopped(ctx context.Context) error {
	line := DrillLine{Proof: d.proof}
	// If the sandbox does not answer, the drill's result already says why.
	listening, _ := d.sandboxEffects.Drills.ListeningPorts(ctx, d.proof.Node)
	for _, w := range d.selection.WorkloadsToStart {
		for _, port := range listening[w.ID()] {
			address, err := host.ForwardLocalPort(ctx, d.workloadPortDialer(w.Name, port))
			if err != nil {
				return err
			}
			line.Ports = append(line.Ports, ForwardedPort{w.Name, port, address})
		}
	}
	status := d.driller.printResult(line)
	if len(line.Ports) == 0 {
		return diag.Diagnostic{Severity: diag.Error, Summary: "The test copy was not kept",
			Detail: "No container of " + d.Application + " listens on a TCP port.",
			Remedy: "to read its files: requeen backup files " + d.Backup.ID}
	}
	select {
	case <-ctx.Done():
	case <-d.sandbox.Ended():
	}
	if ctx.Err() != nil {
		return status
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "The test copy has stopped",
		Detail: words.Sentence(words.Capital(d.sandbox.DescribeResourceShortage())),
		Remedy: "start it again, or choose another node: -on NODE"}
}

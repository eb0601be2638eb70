package cli

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/command/operation/observation"
)

// applyManPageText is the part of apply's help that only the man page and the command reference show.
const applyManPageText = `Interrupted runs: run apply again to finish them. If the run has not replaced or destroyed
anything yet, destructive steps need your approval again. If its plan has expired or
something that it relies on has changed, requeen closes the run and plans again. The
approval still holds if the run has begun to replace something and the new plan has no new
effects. requeen abandon gives up a run immediately. With -restore, requeen gives up an
interrupted backup, because it would contain the data that you want to replace.

Stopped managers: a manager that was stopped for a backup is restarted by its own host, even
if requeen loses its connection. A manager that a recovery stopped stays down until the
recovery starts it, even after a reboot; requeen status lists it.

Plan files: requeen takes the lock and plans the same request again, with the same backup.
It runs the file's steps only if the changes are the same and the forecast is no worse for
any service. Otherwise it prints the difference and changes nothing (RQ403). It also refuses
the plan if another configuration has been applied since. A plan that was already applied
does nothing.

Without a repository: -lock=false takes no lock in the cluster or in a repository. Only the
locks on the hosts prevent a concurrent run. A recovery still works, and a restore only
reads its backup. Steps that store a backup or change the nodes of the swarm are refused;
plan -lock=false omits them.

If the terminal disconnects, the run continues to its end. kill has the same effect as
Ctrl-C.

If a backup is due and no step makes it, its on_failure hook runs, regardless of the result
of the other steps.`

func newApplyCommand(a *app) *cobra.Command {
	var opts operation.ApplyOptions
	cmd := &cobra.Command{
		Use:   "apply [FILE]",
		Short: "Run a plan, or make one and run it",
		Long: `Without FILE, apply makes a plan, shows it, asks for confirmation, and runs it. If an
earlier run was interrupted, it finishes that run first. With FILE, it runs exactly that
plan without asking, and refuses it if the swarm has changed since.

Destructive steps run only if you approve them: with -digest (the whole reviewed plan) or
with -approve (individual codes). -auto-approve does not approve them.

Ctrl-C finishes the current step, restarts a stopped manager, and exits. A second Ctrl-C
exits immediately; the host then restarts its manager by itself.

Exit status: 1 after an error, if a problem is unsolved, if an application that this or an
earlier run has changed is not as planned, or if a service runs without its data. Otherwise
0. The last line gives the result, and names what still needs attention. A recovery or a
restore does not fail because it postpones a backup or a change to a node.`,
		Annotations: map[string]string{more: applyManPageText},
		Example: `  requeen apply
  requeen apply -restore=yesterday -only=application.shop
  requeen apply -cut-over
  requeen apply tonight.plan
  requeen apply -restore=9ef34f -only=volume.shop_uploads -files=2026/invoice.pdf
  requeen apply -digest sha256:… reviewed.plan`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.ApprovedCodes = normalizeApprovalCodes(opts.ApprovedCodes)
			if opts.ApprovedPlanDigest != "" {
				opts.ApprovedPlanDigest = normalizeDigest(opts.ApprovedPlanDigest)
			}
			var known observation.Knowledge
			err := opts.ValidateFlags(a.NoLock)
			if err == nil {
				known, err = a.operations.ValidateApprovals(cmd.Context(), opts.ApprovedCodes)
			}
			switch {
			case err != nil:
			case strings.ContainsAny(opts.ApprovedPlanDigest, "./"):
				err = diag.Diagnostic{Severity: diag.Error, Summary: "The value of -digest is a file name, not a digest",
					Detail: "Nothing was changed.",
					Remedy: "copy the line from the end of the plan: requeen apply -digest sha256:… FILE"}
			case len(args) == 1:
				err = a.keepSummaryForFinalReport(a.operations.ApplyFile(cmd.Context(), opts, known, args[0]))
			default:
				err = a.keepSummaryForFinalReport(a.operations.Apply(cmd.Context(), opts, known))
			}
			return a.writeErrorIfJSONMode(err)
		},
	}
	a.varFlags(cmd)
	a.addJournalFlag(cmd)
	a.addTimeoutFlag(cmd)
	a.addLockFlag(cmd)
	a.addLockTimeoutFlag(cmd)
	addPlanRequestFlags(cmd, &opts.Request, "without FILE: ")
	a.addCompactWarningsFlag(cmd)
	a.addVerboseFlag(cmd)
	cmd.Flags().BoolVar(&a.AutoApprove, "auto-approve", false,
		"without FILE: skip the confirmation (does not approve destructive steps)")
	cmd.Flags().StringVar(&opts.ApprovedPlanDigest, "digest", "",
		"run only the plan with this `DIGEST`, and approve all of its steps")
	cmd.Flags().StringSliceVar(&opts.ApprovedCodes, "approve", nil,
		"approve destructive steps by their `CODES`, separated by commas; some codes accept a problem: "+
			"RQ188:SOURCE (the copy of the data that a service now uses), RQ191:SOURCE (a suspect copy), "+
			"RQ451:service.NAME or RQ451:container.NAME@NODE (not running as planned), "+
			"RQ189 (vanished backups), RQ106 (a swarm that you emptied)")
	cmd.Flags().BoolVar(&a.JSON, "json", false,
		"print JSON lines (see requeen schema -for=apply-stream); needs FILE or -auto-approve")
	a.addInputFlag(cmd)
	return cmd
}

// normalizeDigest converts a pasted digest to the form "sha256:HEX". It tolerates a "Digest:" prefix, quotes,
// whitespace, upper case and a missing "sha256:".
func normalizeDigest(typed string) string {
	text := strings.ToLower(strings.Trim(typed, " \t\r\n\"'`"))
	text = strings.TrimSpace(strings.TrimPrefix(text, "digest:"))
	return "sha256:" + strings.TrimPrefix(text, "sha256:")
}

// rqCodePattern matches an RQ code in any letter case, with or without its "RQ" prefix.
var rqCodePattern = regexp.MustCompile(`(?i)^(rq)?\d+$`)

// normalizeApprovalCodes returns the values of -approve with their codes in canonical form: rq121 and 121 both become RQ121.
func normalizeApprovalCodes(typed []string) []string {
	var list []string
	for _, code := range typed {
		code, source, hasSource := strings.Cut(strings.TrimSpace(code), ":")
		if rqCodePattern.MatchString(code) {
			code = codeOf(code)
		}
		if hasSource {
			code += ":" + source
		}
		list = append(list, code)
	}
	return list
}

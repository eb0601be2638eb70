package cli

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

type applyFlags struct {
	configFlags
	wish
	auto, json bool
	digest     string
	approve    []string
	// unattended leaves a cut run as it is that waits for an approval.
	unattended bool
	// atWork: somebody is at work on the run, which says so when this one wants it.
	atWork bool
}

// applyMore is for the man page.
const applyMore = `Interrupted runs: run apply again to finish them. If the run has not replaced or
destroyed anything yet, destructive steps need your approval again. If its plan has
expired or no longer fits, requeen gives it up and makes a new plan. requeen abandon
gives a run up at once. If the run was changing the nodes of the swarm and the
configuration has changed since, requeen also makes a new plan. With -restore, requeen
gives an interrupted backup up: it would hold what you want to replace.

Stopped managers: a manager that was stopped for a backup is started again by its own
host, even if requeen is cut off. A manager that a recovery stopped stays down until
the recovery starts it, even after a reboot; requeen status lists it.

A plan that was already applied does nothing.

Without a repository: -lock=false takes no lock at all, neither in the cluster nor in
a repository. Only locks on the hosts keep a second run away. A recovery still works,
and a restore only reads its backup. Steps that store a backup or change the nodes of
the swarm are refused; plan -lock=false leaves them out.

If the terminal is lost, the run continues to its end. kill does the same as Ctrl-C.

If a backup is due and no step makes it, its on_failure hook runs, whatever the other
steps did.`

func newApplyCommand(a *app) *cobra.Command {
	var f applyFlags
	cmd := &cobra.Command{
		Use:   "apply [FILE]",
		Short: "Run a plan, or make one and run it",
		Long: `Without FILE, apply makes a plan, shows it, asks you, and runs it. If an earlier run
was interrupted, it finishes that run first. With FILE, it runs exactly that plan
without asking, and refuses it if the swarm has changed since.

Destructive steps run only if you approve them: with -digest (the whole reviewed
plan) or with -approve (single codes). -auto-approve does not approve them.

Ctrl-C finishes the current step, brings a stopped manager back, and ends there.
A second Ctrl-C ends at once; the host then restarts its manager by itself.

Exit status: 0 if all steps are done, or if nothing was due; 1 after an error, or if
something is due but can't be done.`,
		Annotations: map[string]string{more: applyMore},
		Example: `  requeen apply
  requeen apply tonight.plan
  requeen apply -digest sha256:… reviewed.plan`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.approve = approvedOf(f.approve); f.digest != "" {
				f.digest = digestOf(f.digest)
			}
			err := f.wish.check()
			if err == nil {
				err = f.lockFits(f.wish)
			}
			switch {
			case err != nil:
			case strings.ContainsAny(f.digest, "./"):
				err = diag.Diagnostic{Severity: diag.Error, Summary: "-digest has a file's name in place of a digest", Detail: "Nothing was changed.",
					Remedy: "copy the line from the end of the plan: requeen apply -digest sha256:… FILE"}
			case len(args) == 1:
				err = a.applyFile(cmd, f, args[0])
			default:
				err = a.applyNow(cmd, f)
			}
			return a.told(f.json, err)
		},
	}
	f.register(cmd)
	f.journalFlag(cmd)
	f.timeoutFlag(cmd)
	f.lockFlag(cmd)
	f.lockTimeoutFlag(cmd)
	f.wish.flags(cmd, "without FILE: ")
	a.compactFlag(cmd)
	cmd.Flags().BoolVar(&f.auto, "auto-approve", false, "without FILE: don't ask (does not approve destructive steps)")
	cmd.Flags().StringVar(&f.digest, "digest", "", "run only the plan with this `DIGEST`, and approve all of its steps")
	cmd.Flags().StringSliceVar(&f.approve, "approve", nil, "approve destructive steps by their `CODES`, separated by commas; RQ106 confirms that you emptied the swarm on purpose")
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON lines (see requeen schema -for=apply-stream); needs FILE or -auto-approve")
	f.questionsFlag(cmd)
	a.completeNodes(cmd, &f.configFlags)
	return cmd
}

// applyFile runs a plan file as it is.
func (a *app) applyFile(cmd *cobra.Command, f applyFlags, file string) error {
	if f.wish.asked() || f.auto {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-backup, -restore, -target and -auto-approve can't be used with a plan file",
			Detail: "apply runs a plan file exactly as it was reviewed, without asking.", Remedy: "remove those flags, or the file"}
	}
	p, digest, err := readPlan(file)
	if err != nil {
		return err
	}
	raw, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	s, err := a.open(&f.configFlags)
	if err != nil {
		return err
	}
	defer s.close()
	if err := s.fits(p); err != nil {
		return err
	}
	if len(p.Steps) == 0 {
		return s.applyNothing(f, p, digest)
	}
	return a.turn(&f.configFlags).of(s).wait(cmd.Context(), func() error { return s.applied(cmd.Context(), f, p, digest, raw, false) })
}

// applied runs a plan, and tells the hooks also of what it does not reach.
func (s *session) applied(ctx context.Context, f applyFlags, p *plan.Plan, digest string, raw []byte, typed bool) error {
	began := s.app.now()
	err := s.runPlan(ctx, f, p, digest, raw, typed)
	s.unmadeHooks(p, began, err)
	return err
}

// fits refuses a plan that was made from another configuration.
func (s *session) fits(p *plan.Plan) error {
	if p.Cluster == s.cfg.Cluster.Name && p.ConfigSHA256 == s.cfg.SHA256 {
		return nil
	}
	code, _ := diag.Lookup(diag.ConfigurationDiffer)
	detail := fmt.Sprintf("The plan was made with another configuration (%.12s…, now %.12s…).", p.ConfigSHA256, s.cfg.SHA256)
	if p.Cluster != s.cfg.Cluster.Name {
		detail = fmt.Sprintf("The plan is for the cluster %q, but this configuration is for %q.", p.Cluster, s.cfg.Cluster.Name)
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.ConfigurationDiffer, Summary: code.Title,
		Detail: detail + " Nothing was changed.", Remedy: code.Remedy}
}

// applyNow finishes what was cut, plans, asks and runs.
func (a *app) applyNow(cmd *cobra.Command, f applyFlags) error {
	if f.json && !f.auto {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-json needs -auto-approve or a plan file",
			Detail: "apply would have to ask a question in the middle of the JSON lines.", Remedy: "add -auto-approve, or use a plan file: requeen plan -out FILE, then requeen apply FILE"}
	}
	s, err := a.open(&f.configFlags)
	if err != nil {
		return err
	}
	defer s.close()
	s.noLock = !f.lock
	if err := f.wish.fits(s.cfg); err != nil {
		return err
	}
	t := a.turn(&f.configFlags).of(s)
	for {
		if err := t.wait(cmd.Context(), func() error { return s.resume(cmd.Context(), f) }); err != nil {
			return err
		}
		if s.restored { // what is asked for is done, and would be done once more
			f.restore, f.onto, f.only = "", "", nil
		}
		f.made = s.finished
		if err := s.planAndRun(cmd.Context(), f, t); !t.outdated(err) {
			return err
		}
	}
}

// planAndRun makes a plan once no other run is at work, shows it, asks and runs it.
func (s *session) planAndRun(ctx context.Context, f applyFlags, t *turn) error {
	p, err := s.toRun(ctx, f.wish, f.json)
	for err == nil && atWork(p) != "" {
		again, stopped := t.again(ctx, atWork(p))
		if stopped != nil {
			return stopped
		}
		if !again {
			break
		}
		p, err = s.toRun(ctx, f.wish, f.json)
	}
	if err != nil {
		return err
	}
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	if err := s.printPlan(p, digest, f.json); err != nil {
		return err
	}
	if len(p.Steps) == 0 {
		s.unmadeHooks(p, s.app.now(), nil)
		return planStatus(p, false)
	}
	typed, err := s.ask(f, p)
	if err != nil {
		return err
	}
	return t.wait(ctx, func() error { return s.applied(ctx, f, p, digest, raw, typed) })
}

// ask lets a person agree: with yes, or, where something is destructive, by
// typing the cluster's name.
func (s *session) ask(f applyFlags, p *plan.Plan) (typed bool, err error) {
	need := apply.NeedsApproval(p)
	if f.auto || f.digest != "" {
		return false, nil
	}
	if why := f.cannotAsk(s.app.in); why != "" {
		return false, diag.Diagnostic{Severity: diag.Error, Summary: "requeen can't ask for your approval here",
			Detail: why + " Nothing was changed.",
			Remedy: "add -auto-approve, or use a reviewed plan file: requeen plan -out FILE, then requeen apply FILE"}
	}
	want := "yes"
	if len(need) > 0 && len(f.approve) == 0 {
		want = p.Cluster
		fmt.Fprintf(s.app.out, "\nThis plan destroys something (%s). To run it, type the cluster's name: ", strings.Join(need, ", "))
	} else {
		fmt.Fprint(s.app.out, "\nRun these steps? Type \"yes\" to run them: ")
	}
	line, _ := bufio.NewReader(s.app.in).ReadString('\n')
	if strings.TrimSpace(line) != want {
		fmt.Fprintln(s.app.out, "Nothing was changed.")
		return false, exitStatus(diag.ExitError)
	}
	return want != "yes", nil
}

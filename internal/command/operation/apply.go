package operation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

// ApplyOptions are the options of Apply and ApplyFile.
type ApplyOptions struct {
	Request
	Digest  string   // approves all steps of the plan that has it, and no other plan
	Approve []string // the codes of the destructive steps that are approved
	// Reviewed is set if the reviewer has seen an earlier plan than the file. Only the backups that it lists are deleted.
	Reviewed *review.Effects
	// unattended leaves a cut run as it is that waits for an approval.
	unattended bool
	// atWork: somebody is at work on the run, which says so when this one wants it.
	atWork bool
}

// ApplyFile runs the steps of a plan file, if its approval still covers their effects.
func (s *Session) ApplyFile(ctx context.Context, opts ApplyOptions, file string) (err error) {
	defer func() { err = s.endApply(ctx, opts, err) }()
	defer s.SendMessages()
	s.promised().approve(opts.Approve)
	if opts.Create {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-create can't be used with a plan file",
			Detail: "A plan that was made with -create creates the swarm without the flag.", Remedy: "remove -create"}
	}
	if opts.IsSet() || s.AutoApprove {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-backup, -restore, -target and -auto-approve can't be used with a plan file",
			Detail: "apply runs a plan file exactly as it was reviewed, without asking.", Remedy: "remove those flags, or the file"}
	}
	p, digest, err := ReadPlan(file)
	if err != nil {
		return err
	}
	raw, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := s.Open(); err != nil {
		return err
	}
	if err := s.fits(p); err != nil {
		return err
	}
	s.Arguments = nil // -as-of can't be added to a plan file
	if s.AsOf != "" && s.AsOf != p.AsOf {
		return asOfError("The plan was not made with this -as-of", "leave the flag out, since a plan file has its own. Or plan again with it")
	}
	if p.Move != nil && p.Move.Stage != "" {
		return diag.Diagnostic{Severity: diag.Error, Summary: "This plan is a part of a move, and does not run by itself", Remedy: "requeen apply -cut-over"}
	}
	if err := apply.Check(p, digest, apply.Approval{Digest: opts.Digest, Codes: opts.Approve}); err != nil {
		return err
	}
	s.savedDigest, s.promised().reviewed = digest, opts.Reviewed
	isApplied, err := s.admitSaved(ctx, p, digest)
	if err != nil {
		s.extensions().Listener.AfterPlan(p, s.Now(), err)
		return err
	}
	if isApplied {
		s.applying, p.GivenUp = p, nil // its approval gives up nothing that has happened since
		sink, now := s.Sink(p), s.Now().UTC()
		sink.Event(apply.Event{Type: apply.RunStarted, At: now, Digest: digest, Text: p.Summary})
		sink.Event(apply.Event{Type: apply.RunDone, At: now, Digest: digest, Text: "the plan was already applied, so there was nothing to do"})
		return nil
	}
	if len(p.Steps) == 0 {
		s.applyNothing(p, digest)
		s.takeWithoutSteps(ctx, p)
		return nil
	}
	runs, err := s.InterruptedRuns()
	if err != nil {
		return err
	}
	err = s.InTurn(ctx, func() error { return s.applied(ctx, opts, p, digest, raw, false) })
	run := lists.Find(runs, func(run InterruptedRun) bool { return run.Digest == digest })
	if refusal, isStale := errors.AsType[*apply.StaleError](err); isStale && run.Plan != nil {
		return s.replaceSaved(ctx, opts, run, refusal)
	}
	return err
}

// JudgeFile runs none of the steps of a plan file, and judges the applications as the end of its apply would.
func (s *Session) JudgeFile(ctx context.Context, file string) error {
	p, _, err := ReadPlan(file)
	if err != nil {
		return err
	}
	if err := s.Open(); err != nil {
		return err
	}
	s.applying, p.Steps = p, nil
	return s.conclude(ctx, ApplyOptions{}, nil)
}

// takeWithoutSteps applies a plan that has nothing to run.
func (s *Session) takeWithoutSteps(ctx context.Context, p *plan.Plan) {
	if s.applying = p; len(p.OpenGoals()) == 0 {
		s.recordProtection(ctx, p)
		s.endWithoutSteps(ctx, p)
	}
}

// applied runs a plan, and tells the hooks also of what it does not reach.
func (s *Session) applied(ctx context.Context, opts ApplyOptions, p *plan.Plan, digest string, raw []byte, typed bool) (err error) {
	s.applying = p
	defer func() {
		if err == nil && !slices.ContainsFunc(p.OpenGoals(), func(u plan.Unmet) bool { return u.Fails }) {
			s.recordProtection(ctx, p)
		}
	}()
	if p.Move.IsCutOver() {
		if err := s.requireUsableRecord(ctx); err != nil {
			return err
		}
		return s.extensions().Moves.RunCutOver(ctx, opts, p, digest, typed)
	}
	if err := s.protectLivingMembers(ctx, opts, p, digest, typed); err != nil {
		return err
	}
	if err := s.backUpBeforeRollback(ctx, opts, p, digest, typed); err != nil {
		return err
	}
	began := s.Now()
	err = s.runPlan(ctx, opts, p, digest, raw, typed)
	s.extensions().Listener.AfterPlan(p, began, err)
	if p.Move != nil && (err == nil || len(s.made) > 0 && !IsInterruption(err)) { // a source that is lacking keeps no other from being copied
		err = errors.Join(err, s.extensions().Moves.CopyAhead(ctx, p))
	}
	return err
}

// fits refuses a plan that was made from another configuration.
func (s *Session) fits(p *plan.Plan) error {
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

// Apply finishes what was cut, plans, asks and runs.
func (s *Session) Apply(ctx context.Context, opts ApplyOptions) (err error) {
	defer func() { err = s.endApply(ctx, opts, err) }()
	defer s.SendMessages()
	s.promised().approve(opts.Approve)
	if opts.Backup {
		s.ExpectBackup()
	}
	if s.JSON && !s.AutoApprove {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-json needs -auto-approve or a plan file",
			Detail: "apply would have to ask a question in the middle of the JSON lines.", Remedy: "add -auto-approve, or use a plan file: requeen plan -out FILE, then requeen apply FILE"}
	}
	if err := s.Open(); err != nil {
		return err
	}
	if err := opts.fits(s.cfg); err != nil {
		return err
	}
	t := s.turn()
	for {
		if err := t.wait(ctx, func() error { return s.resume(ctx, opts) }); err != nil {
			return err
		}
		if s.restored { // what is asked for is done, and would be done once more
			opts.Restore, opts.Onto, opts.Only, opts.Files = "", "", nil, nil
		}
		if err := s.repeatClosedRequest(ctx, opts, t); err != nil {
			return err
		}
		opts.made = s.finished
		if err := s.planAndRun(ctx, opts, t); !t.outdated(err) {
			return err
		}
	}
}

// planAndRun makes a plan once no other run is at work, shows it, asks and runs it.
func (s *Session) planAndRun(ctx context.Context, opts ApplyOptions, t *turn) error {
	p, err := s.PlanToRun(ctx, opts.Request, s.JSON)
	for err == nil && atWork(p) != "" {
		again, stopped := t.again(ctx, atWork(p))
		if stopped != nil {
			return stopped
		}
		if !again {
			break
		}
		p, err = s.PlanToRun(ctx, opts.Request, s.JSON)
	}
	if err != nil {
		return err
	}
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	if err := s.PrintPlan(p, digest); err != nil {
		return err
	}
	if len(p.Steps) == 0 {
		s.extensions().Listener.AfterPlan(p, s.Now(), nil)
		s.takeWithoutSteps(ctx, p)
		return nil
	}
	s.showAccepted(opts)
	typed := s.takeApproval(&opts, p)
	if !typed {
		if typed, err = s.ask(opts, p); err != nil {
			return err
		}
	}
	return t.wait(ctx, func() error { return s.applied(ctx, opts, p, digest, raw, typed) })
}

// applyNothing shows a plan file without steps, and names what it does not reach, also to the hooks.
func (s *Session) applyNothing(p *plan.Plan, digest string) {
	defer s.extensions().Listener.AfterPlan(p, s.Now(), nil)
	if !s.JSON {
		s.Screen(s.Out).Nothing(p)
		return
	}
	sink, now := s.Sink(p), s.Now().UTC()
	sink.Event(apply.Event{Type: apply.RunStarted, At: now, Digest: digest, Text: p.Summary})
	for _, u := range p.Unmet {
		sink.Event(apply.Event{Type: apply.Note, At: now, Node: u.Node, Text: "not reached by this plan: " + u.Code + " " + u.Goal + ". " + u.Reason, Remedy: u.Remedy})
	}
	end := apply.Event{Type: apply.RunDone, At: now, Digest: digest, Text: "the plan has no steps, so there was nothing to do"}
	if len(p.Unmet) > 0 {
		end.Type, end.Text, end.Error, end.Remedy = apply.RunFailed, "", "something is due, but the plan has no step for it", "Fix that, then run requeen plan again."
	}
	sink.Event(end)
}

// Prune plans which backups no keep rule covers, asks and deletes them.
func (s *Session) Prune(ctx context.Context, dryRun bool) error {
	opts := ApplyOptions{Request: Request{prune: true}}
	if s.JSON && !s.AutoApprove && !dryRun {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-json needs -dry-run or -auto-approve",
			Detail: "prune would have to ask a question in the middle of the JSON lines.", Remedy: "add one of them"}
	}
	if err := s.Open(); err != nil {
		return err
	}
	if err := s.warnUnfinished(); err != nil {
		return err
	}
	p, err := s.PlanToRun(ctx, opts.Request, s.JSON)
	if err != nil {
		return err
	}
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	if len(s.Inputs) == 0 { // else it would judge by other values
		s.Reasons = view.Typed(s.Chdir, "backup prune -dry-run -json")
	}
	if err := s.PrintPlan(p, digest); err != nil {
		return err
	}
	hasRules := slices.ContainsFunc(s.cfg.Backups, func(b schema.Backup) bool { return b.Keep != nil })
	if hasRules && len(p.Steps) == 0 && !s.JSON {
		s.Noticef("Whatever keep says, a backup stays for an hour after a newer one was made: a saved plan may restore it.")
	}
	if dryRun || len(p.Steps) == 0 {
		return planStatus(p, false)
	}
	typed, err := s.ask(opts, p)
	if err != nil {
		return err
	}
	return s.InTurn(ctx, func() error { return s.runPlan(ctx, opts, p, digest, raw, typed) })
}

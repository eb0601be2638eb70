package operation

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

func asOfError(summary, remedy string) error {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.PastUnreadable, Summary: summary, Detail: "Nothing was done.", Remedy: remedy}
}

// splitAsOf divides [NAME=]TIME or [NAME=]PATH. The prefix includes its "=".
func splitAsOf(value string) (prefix, past string) {
	if name, rest, found := strings.Cut(value, "="); found && schema.IsName(name) {
		return name + "=", rest
	}
	return "", value
}

// pastOf returns repository.Options.AsOf for a value of -as-of.
func pastOf(r schema.Repository, value string) string {
	prefix, past := splitAsOf(value)
	scheme, _, _ := strings.Cut(strings.ToLower(r.URL), ":")
	fits := scheme == "s3"
	if path.IsAbs(past) {
		fits = scheme == "file" || scheme == "sftp"
	}
	if isMeant := prefix == "" || prefix == r.Name+"="; value == "" || fits && isMeant {
		return past
	}
	return repository.LeftOut
}

// ResolveAsOf checks the option AsOf, makes its time absolute, and applies it to repositories.
func (s *Session) ResolveAsOf(repositories []schema.Repository) error {
	if s.AsOf == "" {
		return nil
	}
	prefix, past := splitAsOf(s.AsOf)
	switch at, isTime := state.TimeNamed(past, s.Now().Local()); {
	case isTime && at.After(s.Now()):
		return asOfError("-as-of is in the future: "+words.LocalTime(at), "name an earlier time. A day without a time of day stands for its end")
	case isTime:
		past = at.UTC().Format(time.RFC3339)
	case !path.IsAbs(past):
		return asOfError(fmt.Sprintf("-as-of %q is neither a time nor an absolute path", past), `write yesterday, 12h, 3d, 2026-03-10, "2026-03-10 14:00", or a snapshot's path`)
	}
	s.AsOf = prefix + past
	var read []string
	leftOut := ""
	for i, r := range repositories {
		if repositories[i].AsOf = pastOf(r, s.AsOf); repositories[i].AsOf == past {
			read = append(read, r.Name)
		} else {
			leftOut += " Repository " + r.Name + " is left out."
		}
	}
	switch name := strings.TrimSuffix(prefix, "="); {
	case name != "" && !slices.ContainsFunc(repositories, func(r schema.Repository) bool { return r.Name == name }):
		return asOfError(fmt.Sprintf("-as-of names the unknown repository %q", name),
			words.DidYouMean(name, lists.Map(repositories, func(r schema.Repository) string { return r.Name }), "use the name of a repository block, or leave out "+prefix))
	case len(read) == 0:
		return asOfError("No repository can be read as of "+s.AsOf, "give a time for an s3:// repository, or a snapshot's path for a file:// or sftp:// one. For other storages, bring the old versions back with the provider's tools")
	case len(read) > 1 && path.IsAbs(past):
		return asOfError("The snapshot may belong to "+strings.Join(read, " or "), "name its repository: -as-of "+words.Argument(read[0]+"="+past))
	}
	s.Noticef("Reading the backups as of %s.%s Other commands that read them need%s too.\n", past, leftOut, AsOfFlag(s.AsOf))
	return nil
}

// AsOfFlag returns the flag for a suggested command, with a space before it, or "".
func AsOfFlag(value string) string {
	if value == "" {
		return ""
	}
	return " -as-of=" + words.Argument(value)
}

// readAsOf turns the session to a resolved value of -as-of, or to the present for "". back turns it back.
func (s *Session) readAsOf(value string) (back func()) {
	before := s.AsOf
	if value != before {
		s.AsOf, s.openings, s.world, s.inventoried, s.Arguments = value, nil, nil, nil, nil
		for i, r := range s.cfg.Repositories {
			s.cfg.Repositories[i].AsOf = pastOf(r, value)
		}
	}
	return func() { s.readAsOf(before) }
}

// readFor is readAsOf for the steps of a plan. A restore that began without -as-of may be continued with it.
func (s *Session) readFor(p *plan.Plan) (back func()) {
	if p.AsOf == "" && len(restoredBy(p)) > 0 && !slices.ContainsFunc(p.Steps, plan.Step.Writes) {
		return s.readAsOf(s.AsOf)
	}
	return s.readAsOf(p.AsOf)
}

// restoresNothing reports whether a plan for a running swarm needs no backup.
func (s *Session) restoresNothing(w Request, p *plan.Plan) bool {
	isIdle := p.Recovery == nil && len(restoredBy(p)) == 0 && (len(p.Unmet) == 0 || s.hasContinued)
	return isIdle && w.Restore == "" && s.seen.Swarm != nil
}

// leavePast turns to the present once the steps of a plan have run. New backups build on nothing that is there before it
// was read back, and after a recovery not at all. If that can't be arranged, it warns, and returns the error for the first backups.
func (s *Session) leavePast(ctx context.Context, p *plan.Plan, isBack bool) error {
	if s.AsOf == "" {
		return nil
	}
	if s.readAsOf(""); p.Recovery == nil {
		_, _ = s.Observe(ctx) // showUndo and recordReverted need the present backups
	}
	if !isBack || s.NoLock || s.drilled != nil {
		return nil
	}
	mark := (*repository.Repository).Suspect
	if isRecovery := p.Recovery.MakesCluster() || len(p.FirstBackups) > 0; isRecovery {
		mark = (*repository.Repository).Distrust
	}
	return s.markRepositories(ctx, mark)
}

// adviseNewSecrets ends a recovery with -as-of.
func (s *Session) adviseNewSecrets(p *plan.Plan) {
	if p.Recovery.MakesCluster() && s.drilled == nil {
		s.Sayf("\nThe old passwords and keys are back too. After a break-in, replace them: requeen explain break-in\n")
	}
}

// markRepositories calls mark for each repository, and warns of a failure.
func (s *Session) markRepositories(ctx context.Context, mark func(*repository.Repository, context.Context) error) error {
	open, err := s.OpenRepositories(ctx, "", "")
	for _, repo := range open.Repositories {
		err = errors.Join(err, mark(repo, ctx), repo.Close())
	}
	if err == nil {
		return nil
	}
	const risk = "New backups may build on files that an intruder has changed"
	s.Warn(risk, err)
	return diag.Diagnostic{Severity: diag.Error, Summary: risk, Detail: "The recovery is complete, but a repository's old data could not be marked.",
		Remedy: "check the new backup: requeen backup verify -read-all latest"}
}

// SuggestAsOf warns of a repository that has lost backups, with the command that reads them. at may be "".
func (s *Session) SuggestAsOf(name, at string) {
	if at != "" {
		s.asOfCommand = "requeen " + strings.Join(lists.Map(s.Arguments, words.Argument), " ") + AsOfFlag(at)
		s.Screen(s.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Code: diag.OldVersions, Summary: "Repository " + name + " has lost backups, but its bucket has their old versions",
			Detail: "The last backup before the loss was stored at " + at + ". After a break-in, see: requeen explain break-in", Remedy: "to read the bucket as it was then:\n  " + s.asOfCommand}})
	}
}

// SuggestAsOfOnce looks for lost backups in the declared repositories, if the command takes -as-of.
func (s *Session) SuggestAsOfOnce(ctx context.Context) {
	if len(s.Arguments) == 0 || s.isSide {
		return
	}
	open, _ := s.OpenRepositories(ctx, s.Repository, "") // the command reports that failure
	for name, repo := range open.Repositories {
		s.SuggestAsOf(name, repo.TimeBeforeLoss(ctx))
		_ = repo.Close()
	}
	s.Arguments = nil
}

// AsOfCommand returns the command that SuggestAsOf has printed, or "".
func (s *Session) AsOfCommand() string { return s.asOfCommand }

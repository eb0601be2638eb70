package operation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// checkExclusions refuses an -exclude that matches nothing, before an interrupted run restores what was meant by it.
func (s *Session) checkExclusions(ctx context.Context, w Request) error {
	if len(w.Exclude) == 0 {
		return nil
	}
	p, err := s.PlanToRun(ctx, w, true)
	if err != nil {
		return err
	}
	if u := lists.Find(p.Unmet, func(u plan.Unmet) bool { return u.Code == diag.NameUnmatched }); u.Code != "" {
		return diag.Diagnostic{Severity: diag.Error, Code: u.Code, Summary: "The interrupted run does not continue", Detail: u.Reason, Remedy: u.Remedy}
	}
	return nil
}

// CheckApprovals refuses a value of -approve that is no code, or whose source is in no backup.
func (s *Session) CheckApprovals(ctx context.Context, approvals []string) error {
	for _, approval := range approvals {
		code, source, hasSource := strings.Cut(approval, ":")
		_, isCode := diag.Lookup(code)
		switch {
		case approval == "", code == "step" && hasSource, isCode && !hasSource:
		case code == diag.ServicesDown:
			if err := s.checkForgiven(ctx, source); err != nil {
				return err
			}
		case code == diag.DataLeftBehind:
			if err := s.checkHasHome(ctx, source); err != nil {
				return err
			}
		case code != diag.DataShrunk:
			return diag.Diagnostic{Severity: diag.Error, Code: diag.NameUnmatched, Summary: fmt.Sprintf("There is no code %q", approval),
				Detail: "Nothing was changed.", Remedy: "copy the codes for -approve from the plan: requeen plan"}
		default:
			if err := s.checkAccepted(ctx, source); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkForgiven refuses the ID of a service or container that the swarm neither has nor is owed. It refuses none while
// the swarm does not answer.
func (s *Session) checkForgiven(ctx context.Context, id string) error {
	if err := s.Open(); err != nil {
		return err
	}
	st, err := s.Observe(ctx)
	if err != nil || st.Swarm == nil {
		return err
	}
	ids := lists.Map(cmp.Or(st.Swarm.Owed, &state.Owed{}).Debts, state.Debt.ID)
	if slices.Contains(ids, id) || st.Swarm.Application(strings.TrimPrefix(id, "service.")) != nil && strings.HasPrefix(id, "service.") {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NameUnmatched, Summary: fmt.Sprintf("requeen owes nothing to %q", id),
		Detail: "-approve names it. Nothing was changed.", Remedy: words.DidYouMean(id, ids, "copy the command from the problem: requeen status")}
}

// checkAccepted refuses a source that no backup lists. It refuses none while a repository can't be read.
func (s *Session) checkAccepted(ctx context.Context, source string) error {
	if err := s.Open(); err != nil {
		return err
	}
	var ids []string
	for _, r := range s.cfg.Repositories {
		held, isListed := s.sourcesIn(ctx, r)
		if !isListed || slices.ContainsFunc(held, func(id string) bool { return state.NamedBy([]string{source}, id) }) {
			return nil
		}
		ids = append(ids, held...)
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NameUnmatched, Summary: fmt.Sprintf("No backup holds %q", source),
		Detail: "-approve names it. Nothing was changed.", Remedy: words.DidYouMean(source, lists.Set(ids), "copy the command from the alarm: requeen status")}
}

// sourcesIn returns the IDs of the sources in a repository's backups.
func (s *Session) sourcesIn(ctx context.Context, r schema.Repository) (ids []string, isListed bool) {
	options := s.RepositoryOptions(s.cfg, r, s.journal)
	options.NoNewBackups = true
	repo, err := repository.Open(ctx, options)
	if err != nil {
		return nil, false
	}
	defer func() { _ = repo.Close() }()
	backups, err := repo.List(ctx)
	for _, b := range backups {
		ids = append(ids, lists.Map(b.Data, state.BackupData.ID)...)
	}
	return ids, err == nil
}

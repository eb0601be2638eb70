package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// protectLivingMembers refuses a plan whose old member would erase the living ones, and else backs those up, once.
func (s *Session) protectLivingMembers(ctx context.Context, opts ApplyOptions, p *plan.Plan, digest string, typed bool) error {
	stores := lists.Filter(p.Stores, func(r document.StoreReturn) bool { return len(r.Living) > 0 })
	if len(stores) == 0 {
		return nil
	}
	if err := apply.Check(p, digest, apply.Approval{Digest: opts.Digest, Codes: opts.Approve, Typed: typed}); err != nil {
		return err
	}
	defer s.readAsOf("")()
	for _, r := range stores {
		if err := s.refuseOldPrimary(ctx, r); err != nil && !slices.Contains(opts.Approve, diag.ReplicaErased) {
			return err
		}
	}
	runs, err := s.InterruptedRuns()
	if hasBegun := slices.ContainsFunc(runs, func(c InterruptedRun) bool { return c.Digest == digest }); err != nil || hasBegun {
		return err
	}
	for _, alike := range words.Alike(lists.Filter(stores, func(r document.StoreReturn) bool { return r.BackupBlock != "" }), func(r document.StoreReturn) string { return r.BackupBlock }) {
		if err := s.backUpLivingMembers(ctx, alike); err != nil {
			return err
		}
	}
	return s.MayBegin()
}

// refuseOldPrimary returns an error unless each living member of a store is known to keep its data beside an older primary:
// it is a primary itself, or follows a living one.
func (s *Session) refuseOldPrimary(ctx context.Context, r document.StoreReturn) error {
	if !database.FollowsAnyPrimary(r.Kind) {
		return nil
	}
	standings, errs := parallel.Try(r.Living, parallel.All, func(m document.StoreMember) (database.Standing, error) {
		return s.runWorld().Restores.AskMember(ctx, m.Node, m.Member)
	})
	back := words.List(document.MemberServices(r.Returning))
	for i, m := range r.Living {
		isItsPrimary := func(o database.Standing) bool {
			return o.Role == database.Primary && o.Group == standings[i].Group && o.Shard == standings[i].Shard
		}
		cause := fmt.Sprintf("%s is a replica in %s. It would follow the old data of %s, and drop all newer keys.", m.Member.Service, r.Store, back)
		switch {
		case errs[i] != nil:
			cause = fmt.Sprintf("It is not known whether %s would follow %s, and drop all newer keys: %s.", m.Member.Service, back, words.Clause(diag.Hide(errs[i].Error())))
		case standings[i].Role != database.Secondary || slices.ContainsFunc(standings, isItsPrimary):
			continue
		}
		promote := fmt.Sprintf("make %s the master and %s its replica in the stack's file, deploy that", m.Member.Service, back)
		if standings[i].Shard != "" {
			promote = "promote " + m.Member.Service + " with CLUSTER FAILOVER"
		}
		return diag.Diagnostic{Severity: diag.Error, Code: diag.ReplicaErased, Summary: "An old master could erase the keys of its living replica", Detail: cause + " Nothing was changed.",
			Remedy: fmt.Sprintf("To keep the keys, %s, and apply again. To go on at the risk of losing them, add: -approve=%s",
				promote, diag.ReplicaErased)}
	}
	return nil
}

// backUpLivingMembers makes and pins a backup of the living members of some stores, which one block takes.
func (s *Session) backUpLivingMembers(ctx context.Context, stores []document.StoreReturn) error {
	var living []document.StoreMember
	for _, r := range stores {
		living = append(living, r.Living...)
	}
	block, who := stores[0].BackupBlock, words.Some(document.MemberServices(living))
	only := lists.Set(lists.Map(living, func(m document.StoreMember) string { return "application." + m.Application }))
	if slices.Contains(only, "application.") || s.cfg.Backup(block).Applications == nil {
		only = nil
	}
	backup, err := s.PlanToRun(ctx, Request{first: true, Quick: only, Backup: true, Targets: []string{plan.TargetBackup + block}}, true)
	if err != nil {
		return err
	}
	s.Sayf("\nFirst a backup of %s, with the newest data.\n", who)
	made, err := s.runUndoBackup(ctx, backup, block)
	switch {
	case errors.Is(err, apply.ErrInterrupted) || errors.Is(err, context.Canceled) || made == nil && IsWait(err):
		return err
	case made == nil:
		return livingUnsaved(err)
	}
	for _, m := range living {
		if m.CopyIn(made) == nil {
			return livingUnsaved(fmt.Errorf("backup %s lacks %s", made.ID, m.Source))
		}
	}
	now := s.Now().UTC().Truncate(time.Second)
	made.Pinned = &state.Pin{At: now, Until: now.Add(undoKept), Reason: "has " + who + " before an old member returned"}
	if err := s.pinWherever(ctx, made); err != nil {
		return livingUnsaved(err)
	}
	s.Sayf("\nBackup %s is kept for %s.\n", made.ID, words.Span(undoKept))
	return nil
}

func livingUnsaved(cause error) error {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.OldMemberReturns, Summary: "The backup of the living members failed",
		Detail: words.Sentence(words.Capital(strings.TrimSpace(Describe(cause)))) + " Nothing was restored.", Remedy: "Fix that, and run the command again"}
}

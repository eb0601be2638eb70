package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// comparesParts opens the backup out of which a plan is to bring single objects back, compares it with
// the living swarm, and tells whether st has changed by that.
func (s *session) comparesParts(ctx context.Context, p *plan.Plan, st *state.State, w wish, quiet bool) bool {
	if p.Opens == nil || s.pool == nil || ctx.Err() != nil {
		return false
	}
	at := backupAt{p.Opens.Repository, p.Opens.ID}
	parts := state.Parts{Repository: at.repository, Backup: at.id}
	b, cfg := backupIn(st, at), s.cfg.Repository(at.repository)
	if b == nil || cfg == nil || !s.atHand(*cfg, b) {
		parts.Problem = &state.Problem{Text: "this machine has no key (identity) for its repository, or not the unlock key of that time", Remedy: "Set identity in the repository block, and cluster.unlock_key if the swarm was auto-locked."}
		st.Parts = append(st.Parts, parts)
		return true
	}
	if !quiet {
		fmt.Fprintf(s.app.err, "Decrypting backup %s from repository %s …\n", at.id, at.repository)
	}
	if s.world == nil {
		s.world = effects.New(s.effects())
	}
	var err error
	parts.Held, parts.Live, err = s.world.Compared(ctx, at.repository, at.id, p.SwarmID, func(held, live []state.Spec) map[string]string {
		return plan.SecretsToCompare(w.only, w.exclude, &state.Parts{Held: held, Live: live})
	})
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		var damaged *effects.DamagedError
		parts.Damaged = errors.As(err, &damaged)
		parts.Problem = &state.Problem{Text: err.Error()}
		var told diag.Diagnostic
		if errors.As(err, &told) {
			parts.Problem = &state.Problem{Text: words.Clause(told.Summary) + ". " + told.Detail, Remedy: told.Remedy}
		}
	}
	st.Parts = append(st.Parts, parts)
	return true
}

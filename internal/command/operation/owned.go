package operation

import (
	"context"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/plan"
)

// findsOwnedPaths answers a plan's queries for the applications' paths in shared directories, and reports whether st
// has changed by that.
func (s *Session) findsOwnedPaths(ctx context.Context, p *plan.Plan, st *state.State) bool {
	if len(p.OwnedQueries) == 0 || s.pool == nil {
		return false
	}
	if s.world == nil {
		s.world = effects.New(s.Effects())
	}
	for _, q := range p.OwnedQueries {
		paths, err := s.world.Contents.OwnedPaths(ctx, q, st.Host(q.Node).Storage)
		answer := state.OwnedAnswer{OwnedQuery: q, Paths: paths}
		if err != nil {
			answer.Problem = &state.Problem{Text: Describe(err)}
		}
		st.Owned = append(st.Owned, answer)
	}
	return true
}

func Describe(err error) string {
	d := terminal.Explain(err)[0]
	return words.Clause(strings.TrimSpace(words.Sentence(d.Summary) + " " + d.Detail))
}

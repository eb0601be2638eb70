package operation

import (
	"context"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Extensions are the parts of plan and apply that lie in the packages above this one.
type Extensions struct {
	Moves     Moves
	Schedules Schedules
	Listener  Listener
}

// Moves is implemented by package move.
type Moves interface {
	PlanCutOver(ctx context.Context, quiet bool) (*plan.Plan, error)
	RunCutOver(ctx context.Context, opts ApplyOptions, p *plan.Plan, digest string, typed bool) error
	CopyAhead(ctx context.Context, p *plan.Plan) error
	AbandonMove(ctx context.Context, isForced bool) (isMove bool, err error)
	SettleStage(ctx context.Context, run InterruptedRun) (isSettled bool, err error)
}

// Schedules is implemented by package schedule.
type Schedules interface {
	Content(backup string) (reach.Schedule, error)
	Inspect(ctx context.Context, st *state.State)
}

// Listener is implemented by package notify.
type Listener interface {
	ConfigWarnings(cfg *schema.Config) diag.Diagnostics
	AfterRun(p *plan.Plan, result apply.Result, began time.Time, err error)
	AfterPlan(p *plan.Plan, began time.Time, err error)
	Flush()
}

func (s *Session) extensions() Extensions {
	s.extendOnce.Do(func() { s.extended = s.Extend(s) })
	return s.extended
}

// SendMessages sends the messages and heartbeats for the runs so far.
func (s *Session) SendMessages() { s.extensions().Listener.Flush() }

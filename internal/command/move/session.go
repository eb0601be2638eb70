// Package move takes applications from an old side to a new one. The two sides never run together, and whoever
// continues or gives up an interrupted cut-over ends with one of them running.
//
//  1. Each apply copies the newest backup ahead to the new nodes (ahead.go).
//  2. cutover.go is the order of a cut-over and of its return. It knows the sides only as an interface.
//  3. forward.go catches up, stops the old side, makes the last backup, restores it and starts the new side.
//     aside.go then renames the old copies that the plan names.
//  4. back.go returns after a failure, or for abandon. end.go makes the first backup, and says what is left to do.
//
// Each part is an ordinary plan (stage.go, plan/internal/shape/move_stages.go).
package move

import (
	"context"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// session is the part of an operation.Session that this package uses.
type session interface {
	AddTasks(hazards ...plan.Hazard)
	CloseRun(ctx context.Context, opts operation.ApplyOptions, c operation.InterruptedRun) error
	Config() *schema.Config
	Decide(ctx context.Context, w operation.Request, quiet bool) (*plan.Plan, error)
	Declared() *schema.Config
	Differences(ctx context.Context, list []document.Comparison) []plan.Hazard
	Effects() reach.Options
	FirstBackups(ctx context.Context, opts operation.ApplyOptions, recovery *plan.Plan) error
	FollowMove(ctx context.Context, st *state.State) bool
	GiveUpOrClose(ctx context.Context, opts operation.ApplyOptions, c operation.InterruptedRun) error
	InterruptedRuns() ([]operation.InterruptedRun, error)
	Interrupts(p *plan.Plan) (<-chan struct{}, func())
	LaterSchedules(ctx context.Context, recovery *plan.Plan, due []plan.LaterSchedule, earlier error) error
	MayBegin() error
	Observe(ctx context.Context) (*state.State, error)
	ObserveArriving(ctx context.Context) *state.State
	ObserveWith(ctx context.Context, o observe.Options) (*state.State, error)
	Outcome() operation.Outcome
	PlanToRun(ctx context.Context, w operation.Request, quiet bool) (*plan.Plan, error)
	PutSchedules(ctx context.Context, due []plan.LaterSchedule) (missing []string, err error)
	RecordHomes(ctx context.Context) (*cluster.Cluster, error)
	ResumeUnattended(ctx context.Context) error
	RunStage(ctx context.Context, run operation.InterruptedRun, interrupt <-chan struct{}, stop func(context.Context) error) (result apply.Result, err error)
	Seen() *state.State
	SendMessages()
	Side(cfg *schema.Config) *operation.Session
	Sink(p *plan.Plan) apply.Sink
}

// Mover works on a move through one view of the configuration.
type Mover struct {
	*operation.Options
	session
}

// New returns the Mover of a session.
func New(s *operation.Session) *Mover { return &Mover{Options: &s.Options, session: s} }

func (s *Mover) side(cfg *schema.Config) *Mover { return New(s.Side(cfg)) }

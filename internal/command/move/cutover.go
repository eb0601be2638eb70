package move

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/state"
)

// Sides acts on the old and the new side. Every method may be called again after an interruption.
type Sides interface {
	// Record stores the record, or removes it for nil.
	Record(ctx context.Context, m *state.Move) error
	// CatchUp copies ahead and checks the new side, while the old one runs. It returns what is to move.
	CatchUp(ctx context.Context) (*state.Move, error)
	// StopOld stops the old side so that it stays stopped, and returns the ID of a backup with all its writes.
	StopOld(ctx context.Context, m *state.Move) (backup string, err error)
	// Restore gives the new side those data, and starts nothing.
	Restore(ctx context.Context, m *state.Move) error
	// StartNew returns once all runs on the new side. It replaces no data that the new side may have written to.
	StartNew(ctx context.Context, m *state.Move) error
	// RetireOld sets the old copies aside, and takes the schedule from the old side and its nodes out of a swarm that stays.
	RetireOld(ctx context.Context, m *state.Move) error
	// StopNew stops the new side so that it stays stopped.
	StopNew(ctx context.Context, m *state.Move) error
	// StartOld starts the old side as it was.
	StartOld(ctx context.Context, m *state.Move) error
}

// Error is a cut-over that has failed after its first effect.
type Error struct {
	Cause error
	// IsBack reports that the old side runs again. Return is why it does not, where that was tried.
	IsBack bool
	Return error
}

func (e *Error) Error() string { return errors.Join(e.Cause, e.Return).Error() }

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Cause }

// CutOver makes a cut-over, or continues the open one. If its own fails, it returns to the old side. One that it
// continues stays as it is then: the new side may have taken writes for hours.
func CutOver(ctx context.Context, s Sides, open *state.Move) (*state.Move, error) {
	if open != nil && (open.Phase == state.MoveStopping || open.Phase == state.MoveReturning) {
		// The last backup has to see the applications run.
		if err := GoBack(ctx, s, open); err != nil {
			return open, &Error{Cause: err}
		}
		open = nil
	}
	if open != nil {
		if err := advance(ctx, s, open); err != nil {
			return open, &Error{Cause: err}
		}
		return open, nil
	}
	m, err := s.CatchUp(ctx)
	if err != nil {
		return nil, err
	}
	if err = enter(ctx, s, m, state.MoveStopping); err == nil {
		err = advance(ctx, s, m)
	}
	switch {
	case err == nil:
		return m, nil
	case m.IsDecided() || ctx.Err() != nil:
		return m, &Error{Cause: err}
	}
	failure := GoBack(ctx, s, m)
	return m, &Error{Cause: err, IsBack: failure == nil, Return: failure}
}

func advance(ctx context.Context, s Sides, m *state.Move) (err error) {
	for err == nil && m.Phase != state.MoveDone {
		var next state.MovePhase
		switch m.Phase {
		case state.MoveStopping:
			next = state.MoveRestoring
			m.Backup, err = s.StopOld(ctx, m)
		case state.MoveRestoring:
			next, err = state.MoveStarting, s.Restore(ctx, m)
		case state.MoveStarting:
			next, err = state.MoveRetiring, s.StartNew(ctx, m)
		case state.MoveRetiring:
			next, err = state.MoveDone, s.RetireOld(ctx, m)
		default:
			return errors.New("the cut-over is in a phase that this version of requeen does not know: " + string(m.Phase))
		}
		if err == nil {
			err = enter(ctx, s, m, next)
		}
	}
	return err
}

// enter changes m before the record: a write that fails may have been stored all the same.
func enter(ctx context.Context, s Sides, m *state.Move, phase state.MovePhase) error {
	m.Phase, m.HasStarted = phase, m.HasStarted || phase == state.MoveStarting
	return s.Record(ctx, m)
}

// GoBack gives a cut-over up. The old side starts only once the new one is known to be stopped.
func GoBack(ctx context.Context, s Sides, m *state.Move) error {
	err := enter(ctx, s, m, state.MoveReturning)
	if err == nil && m.HasStarted {
		if err = s.StopNew(ctx, m); err == nil {
			m.HasStarted = false
			err = s.Record(ctx, m)
		}
	}
	if err == nil {
		err = s.StartOld(ctx, m)
	}
	if err == nil {
		err = s.Record(ctx, nil)
	}
	return err
}

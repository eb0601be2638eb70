package move

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/state"
)

// CutOverSteps are the actions on the old and the new nodes that make up a cut-over and its return. Every method must
// be safe to call again after an interruption.
type CutOverSteps interface {
	// Record stores the move's record in the swarm, or removes the record if m is nil.
	Record(ctx context.Context, m *state.Move) error
	// CatchUp copies the latest data to the new nodes and checks them, while the applications still run on the old
	// nodes. It returns a description of what will move.
	CatchUp(ctx context.Context) (*state.Move, error)
	// StopOld stops the applications on the old nodes so that they stay stopped. It returns the ID of a backup that
	// contains all their writes.
	StopOld(ctx context.Context, m *state.Move) (backup string, err error)
	// Restore restores that backup on the new nodes, and starts nothing.
	Restore(ctx context.Context, m *state.Move) error
	// StartNew returns once all applications run on the new nodes. It never replaces data that they may have written.
	StartNew(ctx context.Context, m *state.Move) error
	// RetireOld sets the old copies of the data aside, and removes the schedules from the old nodes. In a move within a
	// swarm, it also removes the replaced nodes from the swarm.
	RetireOld(ctx context.Context, m *state.Move) error
	// StopNew stops the applications on the new nodes so that they stay stopped.
	StopNew(ctx context.Context, m *state.Move) error
	// StartOld starts the applications on the old nodes as they were before the cut-over.
	StartOld(ctx context.Context, m *state.Move) error
}

// CutOverError is the error of a cut-over that failed after it had changed something.
type CutOverError struct {
	Cause error
	// HasReturnedToOldNodes reports that the applications run on the old nodes again.
	HasReturnedToOldNodes bool
	// ReturnToOldNodesErr is the error of a failed attempt to return to the old nodes.
	ReturnToOldNodesErr error
}

func (e *CutOverError) Error() string { return errors.Join(e.Cause, e.ReturnToOldNodesErr).Error() }

// Unwrap returns the cause.
func (e *CutOverError) Unwrap() error { return e.Cause }

// CutOver runs a new cut-over, or continues open if that is not nil. If a new cut-over fails, it returns to the old
// nodes. If a continued cut-over fails, it stays as it is, because the new nodes may have accepted writes for hours.
func CutOver(ctx context.Context, s CutOverSteps, open *state.Move) (*state.Move, error) {
	if open != nil && (open.Phase == state.MoveStopping || open.Phase == state.MoveReturning) {
		// Start again from the old nodes, because the last backup must see the applications running.
		if err := ReturnToOldNodes(ctx, s, open); err != nil {
			return open, &CutOverError{Cause: err}
		}
		open = nil
	}
	if open != nil {
		if err := runRemainingPhases(ctx, s, open); err != nil {
			return open, &CutOverError{Cause: err}
		}
		return open, nil
	}
	m, err := s.CatchUp(ctx)
	if err != nil {
		return nil, err
	}
	if err = enterPhase(ctx, s, m, state.MoveStopping); err == nil {
		err = runRemainingPhases(ctx, s, m)
	}
	switch {
	case err == nil:
		return m, nil
	case m.IsDecided() || ctx.Err() != nil:
		return m, &CutOverError{Cause: err}
	}
	failure := ReturnToOldNodes(ctx, s, m)
	return m, &CutOverError{Cause: err, HasReturnedToOldNodes: failure == nil, ReturnToOldNodesErr: failure}
}

// runRemainingPhases runs a cut-over from its current phase to the end, and records each new phase.
func runRemainingPhases(ctx context.Context, s CutOverSteps, m *state.Move) (err error) {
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
			err = enterPhase(ctx, s, m, next)
		}
	}
	return err
}

// enterPhase sets and records the phase of a move. It updates m even if recording fails, because the failed write may
// have been stored anyway.
func enterPhase(ctx context.Context, s CutOverSteps, m *state.Move, phase state.MovePhase) error {
	m.Phase = phase
	m.HasStarted = m.HasStarted || phase == state.MoveStarting
	return s.Record(ctx, m)
}

// ReturnToOldNodes abandons a cut-over. It starts the applications on the old nodes only once they are known to be
// stopped on the new nodes.
func ReturnToOldNodes(ctx context.Context, s CutOverSteps, m *state.Move) error {
	err := enterPhase(ctx, s, m, state.MoveReturning)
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

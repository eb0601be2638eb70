package placement

import "github.com/requeen/requeen/internal/state"

func init() {
	state.UnmetConstraintsFunc, state.ConstraintsAfterMoveFunc = UserConstraintsIfUnsatisfiable, ConstraintsAfterMove
}

package placement

import "github.com/requeen/requeen/internal/state"

func init() { state.PlacementUnmet, state.PlacementAfterMove = Unmet, AfterMove }

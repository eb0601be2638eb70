//go:build hostprogram

package placement

import "github.com/requeen/requeen/internal/state"

// requeen-host shares packages with code that places tasks, but places none. Merely importing swarmkit would make it
// half as large again, because swarmkit registers all its message types.
const withoutSwarmkit = "requeen-host can't evaluate placement rules"

type swarmkitConstraint struct{}

func parseWithSwarmkit(string) Constraint              { panic(withoutSwarmkit) }
func (Constraint) matches(*state.SwarmNode) bool       { panic(withoutSwarmkit) }
func (Plugin) isMissingOn(*state.NodeDescription) bool { panic(withoutSwarmkit) }

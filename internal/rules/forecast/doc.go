// Package forecast predicts on which nodes each service and container runs after a swarm is changed, and whether it
// still has its data there.
//
// A World starts from an observation (NewObservedWorld), or from the services that a recovery brings back
// (NewRecoveredWorld). SimulateSteps simulates the steps of a plan in it, and SimulateDockerRestart simulates the restart of
// an engine. Swarm's scheduler may choose any node that fits a task, so the simulation tracks all such nodes. If one of
// them lacks the task's data, the forecast is that the service may start without its data.
//
// The package does no I/O and makes no decisions. The planner uses its results to refuse changes, and to tie services,
// which means to add a placement constraint that keeps a service on the node with its data.
package forecast

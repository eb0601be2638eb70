package state

import "time"

// Starts describes the recent starts of one replica of a service, or of a container outside the swarm.
// All durations are measured by the clock of the engine that reported them.
type Starts struct {
	// Attempt identifies the current start. It is empty if the program has failed and nothing will start it again.
	Attempt string
	// IsRunning reports that the current attempt runs, and Uptime for how long it has.
	IsRunning bool
	Uptime    time.Duration
	// Failures are the lifetimes of the attempts that failed in a row before the current one, the newest first.
	// Swarm remembers only a few.
	Failures []time.Duration
	// HasFailedBefore reports a failure whose lifetime is unknown, as for a container that Docker has restarted.
	HasFailedBefore bool
}

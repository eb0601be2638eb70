package state

import "time"

// StartHistory describes the recent start attempts of one replica of a service, or of a standalone container, so that a crash
// loop can be detected. All durations are measured by the clock of the Docker daemon that reported them.
type StartHistory struct {
	// CurrentAttemptID identifies the current start attempt. It is empty if the program has failed and will not be restarted.
	CurrentAttemptID string
	// IsRunning reports that the current attempt is running.
	IsRunning bool
	// Uptime is how long the current attempt has been running.
	Uptime time.Duration
	// FailedAttemptLifetimes are the lifetimes of the consecutive failed attempts before the current one, newest first. Swarm
	// remembers only a few.
	FailedAttemptLifetimes []time.Duration
	// HasFailureOfUnknownLifetime reports an earlier failure whose lifetime is unknown, as for a container that Docker has
	// restarted.
	HasFailureOfUnknownLifetime bool
}

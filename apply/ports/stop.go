package ports

import "context"

// Stopper is a Data that stops applications without losing a write that they have acknowledged.
type Stopper interface {
	// Stop halts the clients, waits for their end, has the servers save that keep their data in memory, and halts
	// the databases. The databases' tasks may still be ending when it returns.
	Stop(ctx context.Context, s Stop) error
}

// Workloads are services, and containers outside the swarm.
type Workloads struct {
	Services   []string
	Containers map[string][]string // their names, by node
}

// Stop is a request to a Stopper. Its functions are called in the caller's goroutine.
type Stop struct {
	Workloads
	Nodes []string // on which the workloads may run
	// Halt scales some of the services to 0, and stops some of the containers. The last call has all workloads.
	Halt func(context.Context, Workloads) error
	// Unsaved is called for each service or container that may lose writes; name is "" where a whole node could not
	// be checked. If Unsaved returns an error, the stop ends with it, and the servers that still run accept writes again.
	Unsaved func(name string, cause error) error
}

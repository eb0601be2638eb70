package state

import (
	"slices"

	"github.com/requeen/requeen/internal/base/egress"
)

// Seal is the packet filter that keeps the containers on a copy's host from opening connections.
type Seal struct {
	IsInstalled bool `json:"is_installed,omitempty"` // whether the host has the files of a filter
	// Allowed are the sorted destinations that the installed filter lets through.
	Allowed []string `json:"allowed,omitempty"`
	// IsIntact reports that the kernel has the installed rules, and that Docker's unit loads them at each start.
	IsIntact bool `json:"is_intact,omitempty"`
	// Test is set if a container has tried to connect to a listener.
	Test *SealTest `json:"test,omitempty"`
}

// SealTest is the result of trying a host's seal.
type SealTest struct {
	HasConnected bool `json:"has_connected,omitempty"` // whether the container has reached the listener
	// Bypasses are the running workloads that the seal can't hold.
	Bypasses []Bypass `json:"bypasses,omitempty"`
	// Failure is why the result is unknown, or "".
	Failure string `json:"failure,omitempty"`
}

// Bypass is a service or a container that can open connections in spite of a seal.
type Bypass struct {
	ID string `json:"id"` // such as service.traefik or container.portainer
	// Means is a phrase on what it has, such as "Docker's socket".
	Means string `json:"means"`
}

// Enforces reports whether a host's seal is known to allow exactly some destinations. s may be nil.
func (s *Seal) Enforces(allowed []string) bool {
	if slices.Contains(allowed, egress.Everything) {
		return s != nil && !s.IsInstalled
	}
	return s != nil && s.IsInstalled && s.IsIntact && slices.Equal(s.Allowed, allowed)
}

// CopiedWorkloads is what the definitions in a backup mean for a copy.
type CopiedWorkloads struct {
	Bypasses  []Bypass
	Variables []ReplacedVariable
}

// ReplacedVariable is an environment variable that a copy sets in a service.
type ReplacedVariable struct {
	Service, Name string
	// KeptBy has the IDs of the services and containers that keep its former value in any variable.
	KeptBy []string
}

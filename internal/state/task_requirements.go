package state

import "maps"

// These constants are the plugin kinds that Swarm's scheduler checks when it places a task.
const (
	VolumePlugin  = "Volume"
	NetworkPlugin = "Network"
	LogPlugin     = "Log"
)

// NodeDescription holds the properties of a Docker daemon that Swarm's scheduler uses to place tasks.
type NodeDescription struct {
	OS           string            `json:"os"`                      // the operating system, such as linux
	Architecture string            `json:"architecture"`            // in Docker's spelling, such as x86_64
	Resources    Resources         `json:"resources"`               // the node's total, including what is reserved
	EngineLabels map[string]string `json:"engine_labels,omitempty"` // the labels in the node's daemon.json
	// Plugins maps each plugin kind (Volume, Network and Log) to the sorted names of the node's drivers. It is only
	// known for a node that has joined the swarm.
	Plugins map[string][]string `json:"plugins,omitempty"`
}

// Resources are amounts of CPU, memory and generic resources that a node has or a task reserves.
type Resources struct {
	NanoCPUs    int64            `json:"nano_cpus,omitempty"`    // CPU capacity, in billionths of a CPU
	MemoryBytes int64            `json:"memory_bytes,omitempty"` // main memory, in bytes
	Generic     map[string]int64 `json:"generic,omitempty"`      // the count of each generic resource, such as GPUs
}

// IsZero reports whether r has no CPU, memory or generic resources.
func (r Resources) IsZero() bool { return r.NanoCPUs == 0 && r.MemoryBytes == 0 && len(r.Generic) == 0 }

// Plus returns r + times*o. A negative value of times subtracts. Neither r nor o is modified.
func (r Resources) Plus(o Resources, times int64) Resources {
	sum := Resources{r.NanoCPUs + times*o.NanoCPUs, r.MemoryBytes + times*o.MemoryBytes, r.Generic}
	if len(o.Generic) > 0 {
		sum.Generic = map[string]int64{}
		maps.Copy(sum.Generic, r.Generic)
	}
	for kind, count := range o.Generic {
		sum.Generic[kind] += times * count
	}
	return sum
}

// Demands are what a task requires of its node, apart from placement constraints and free ports.
type Demands struct {
	Reserved Resources `json:"reserved,omitzero"` // the resources that each task reserves
	// Platforms are the platforms that the task's image supports, such as linux/amd64. The list is absent if any
	// platform will do.
	Platforms []string `json:"platforms,omitempty"`
	// Plugins maps each plugin kind to the names of the drivers that the task needs. Drivers that every Docker daemon
	// has are omitted.
	Plugins map[string][]string `json:"plugins,omitempty"`
	// HasClusterVolumes reports that the task mounts CSI volumes, which may be available on only some nodes.
	HasClusterVolumes bool `json:"has_cluster_volumes,omitempty"`
}

// RestartLimit describes the parts of a restart policy that can keep Swarm from replacing a task when it ends.
type RestartLimit struct {
	// Condition is the restart condition: none or on-failure. It is absent for the default condition, any.
	Condition string `json:"condition,omitempty"`
	// MaxAttempts is the maximum number of times that Swarm restarts the replica, or 0 for no limit.
	MaxAttempts int `json:"max_attempts,omitempty"`
	// Attempts is an upper bound on the number of restarts that already count towards MaxAttempts.
	Attempts int `json:"attempts,omitempty"`
	// MayBeFewer reports that the real number of attempts may be lower, because an update of the service may have reset
	// the count. Swarm does not expose its count.
	MayBeFewer bool `json:"may_be_fewer,omitempty"`
	// HasWindow reports that the restart policy has a time window after which attempts no longer count. The window is
	// measured back from the task's last status report.
	HasWindow bool `json:"has_window,omitempty"`
}

// IsReached reports whether the restart policy may keep Swarm from replacing the task, for example when its node is
// drained: the condition is none, or all attempts may be used up.
func (l RestartLimit) IsReached() bool {
	return l.Condition == "none" || l.MaxAttempts > 0 && l.Attempts >= l.MaxAttempts
}

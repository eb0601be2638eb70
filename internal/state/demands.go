package state

import "maps"

// The kinds of plugins that the swarm's scheduler asks for.
const (
	VolumePlugin  = "Volume"
	NetworkPlugin = "Network"
	LogPlugin     = "Log"
)

// NodeDescription has the facts of an engine by which the swarm places tasks.
type NodeDescription struct {
	OS           string            `json:"os"`                      // such as linux
	Architecture string            `json:"architecture"`            // as the engine names it, such as x86_64
	Resources    Resources         `json:"resources"`               // all that it has, reserved or not
	EngineLabels map[string]string `json:"engine_labels,omitempty"` // from its daemon.json
	// Plugins are the sorted names of its drivers, by their kinds: Volume, Network and Log. They are known only of a
	// node that is in the swarm.
	Plugins map[string][]string `json:"plugins,omitempty"`
}

// Resources are processors, memory and generic resources, which a node has or a task reserves.
type Resources struct {
	NanoCPUs    int64            `json:"nano_cpus,omitempty"`    // billionths of a processor
	MemoryBytes int64            `json:"memory_bytes,omitempty"` // of main memory
	Generic     map[string]int64 `json:"generic,omitempty"`      // how many of each kind, such as GPUs
}

// IsZero reports whether there are no resources.
func (r Resources) IsZero() bool { return r.NanoCPUs == 0 && r.MemoryBytes == 0 && len(r.Generic) == 0 }

// Plus returns the resources with a multiple of others added.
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

// Demands are what a task needs of its node, beside its constraints and ports.
type Demands struct {
	Reserved  Resources `json:"reserved,omitzero"`   // by each task
	Platforms []string  `json:"platforms,omitempty"` // of its image, such as linux/amd64; absent for any
	// Plugins are the names of its drivers, by their kinds. Those that every engine has are left out.
	Plugins map[string][]string `json:"plugins,omitempty"`
	// HasClusterVolumes reports that it mounts volumes of CSI plugins, which reach only some nodes.
	HasClusterVolumes bool `json:"has_cluster_volumes,omitempty"`
}

// RestartLimit says when the swarm makes no next task in place of one.
type RestartLimit struct {
	// Condition is none or on-failure. It is absent for any.
	Condition string `json:"condition,omitempty"`
	// MaxAttempts is how often the swarm restarts the replica, 0 for any number.
	MaxAttempts int `json:"max_attempts,omitempty"`
	// Attempts is how many of those count against the task, at most.
	Attempts int `json:"attempts,omitempty"`
	// MayBeFewer reports that an update of the service may have reset the count. The swarm does not show that.
	MayBeFewer bool `json:"may_be_fewer,omitempty"`
	// HasWindow reports that attempts expire. They are counted back from a task's last report.
	HasWindow bool `json:"has_window,omitempty"`
}

// IsReached reports whether the swarm may make no next task if it takes the task from its node.
func (l RestartLimit) IsReached() bool {
	return l.Condition == "none" || l.MaxAttempts > 0 && l.Attempts >= l.MaxAttempts
}

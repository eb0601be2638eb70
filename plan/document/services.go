package document

import "github.com/requeen/requeen/internal/state"

// ServiceForecast says whether a service will be able to run after a restore.
type ServiceForecast struct {
	Name string `json:"name"` // of the service
	// Ran reports that it had a running task before. The run waits for it then.
	Ran bool `json:"ran"`
	// Finished reports that its tasks had completed. It gets 0 replicas, and does not run again.
	Finished bool `json:"finished,omitempty"`
	// Image is where its image comes from: ImageFromBackup, ImageOnNodes or ImageFromRegistry.
	Image string `json:"image"`
	// Data are the volumes and directories that are restored for it.
	Data []string `json:"data,omitempty"`
	// Nodes are the declared ones that it can start on.
	Nodes []string `json:"nodes,omitempty"`
	// Problems are why it won't run as it did, as clauses; none where it will.
	Problems []string `json:"problems,omitempty"`
}

// The places that the image of a service comes from.
const (
	ImageFromBackup   = "backup"
	ImageOnNodes      = "nodes"
	ImageFromRegistry = "registry"
)

// Adaptation is what an adapt step changes in services, so that they can run on new hosts.
type Adaptation struct {
	// Successors take the place of lost nodes in the placement constraints of all services.
	Successors []Successor `json:"successors,omitempty"`
	// Images are the references that no engine resolves after a load. Services get a local tag in their place.
	Images []string `json:"images,omitempty"`
	// Volumes are the anonymous volumes in whose place services get the named ones that hold their data.
	Volumes []state.ServiceVolume `json:"volumes,omitempty"`
	// Dropped are the placement constraints that no node fulfils.
	Dropped []DroppedConstraints `json:"dropped,omitempty"`
	// Stopped are the services that lose their tasks for good, because a rollback's backup does not have them.
	Stopped []string `json:"stopped,omitempty"`
	// Connections are the services and containers that return to networks. A step that has any changes nothing else.
	Connections []Connection `json:"connections,omitempty"`
}

// DroppedConstraints are the placement constraints that a service loses.
type DroppedConstraints struct {
	Service     string   `json:"service"`     // its name
	Constraints []string `json:"constraints"` // as its spec has them
}

// Successor is a declared node that takes the place of a lost one.
type Successor struct {
	Node           string `json:"node"`                      // its name in the configuration
	FormerID       string `json:"former_id"`                 // the lost node's ID in the swarm
	FormerHostname string `json:"former_hostname,omitempty"` // absent where constraints on it stay
}

// ServiceWait is what an await-services step waits for.
type ServiceWait struct {
	// Services are the names of those that ran before. All stands for every service that is to have a task,
	// where the plan could not know them.
	Services []string `json:"services,omitempty"`
	All      bool     `json:"all,omitempty"` // see Services
	// SlowToRestart are the services with a long restart delay of which a recovery ends a running task. A task that
	// waits out the delay afterwards does not count as running.
	SlowToRestart []string `json:"slow_to_restart,omitempty"`
	// Containers are those outside the swarm that ran before.
	Containers []ContainerAt `json:"containers,omitempty"`
	// Volumes are those that tasks worked with, with the nodes that have them now.
	Volumes []VolumeAt `json:"volumes,omitempty"`
	// Lacks say in sentences which data are not restored. The run ends as a failure for them.
	Lacks []string `json:"lacks,omitempty"`
	// Faults are the same as Lacks, with their kinds and sources. Plans of earlier releases have none.
	Faults []state.Fault `json:"faults,omitempty"`
}

// VolumeAt is a volume of one node.
type VolumeAt struct {
	Volume string `json:"volume"` // its name for the engine
	Node   string `json:"node"`   // the node's name in the configuration
}

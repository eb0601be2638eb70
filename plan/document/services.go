package document

import "github.com/requeen/requeen/internal/state"

// ServiceForecast describes whether a service will be able to run after a recovery.
type ServiceForecast struct {
	Name string `json:"name"` // Name is the name of the service.
	// Ran reports that the service had a running task before. The run waits for such a service.
	Ran bool `json:"ran"`
	// Finished reports that the service's tasks had completed. The service gets 0 replicas, and does not run again.
	Finished bool `json:"finished,omitempty"`
	// Image is where the service's image comes from: ImageFromBackup, ImageOnNodes or ImageFromRegistry.
	Image string `json:"image"`
	// Data lists the volumes and directories that are restored for the service.
	Data []string `json:"data,omitempty"`
	// Nodes are the declared nodes on which the service can start.
	Nodes []string `json:"nodes,omitempty"`
	// Problems are the reasons why the service may not run as before, each as a clause. It is absent if there are none.
	Problems []string `json:"problems,omitempty"`
}

// These are the values of ServiceForecast.Image, which name where a service's image comes from.
const (
	ImageFromBackup   = "backup"
	ImageOnNodes      = "nodes"
	ImageFromRegistry = "registry"
)

// Adaptation is what an adapt step changes in services, so that they can run on new hosts.
type Adaptation struct {
	// Successors are the nodes that replace lost nodes in the placement constraints of all services.
	Successors []Successor `json:"successors,omitempty"`
	// Images are the references with a digest, which Docker can't resolve after the image is loaded from a backup.
	// Services get a local tag instead.
	Images []string `json:"images,omitempty"`
	// Volumes are the anonymous volumes that are replaced with the named volumes which hold their restored data.
	Volumes []state.ServiceVolume `json:"volumes,omitempty"`
	// Dropped are the placement constraints that are removed because no node satisfies them.
	Dropped []DroppedConstraints `json:"dropped,omitempty"`
	// Stopped are the services that a rollback stops permanently, because its backup does not contain them.
	Stopped []string `json:"stopped,omitempty"`
	// Connections are the services and containers that are reconnected to networks. A step that has any changes nothing
	// else.
	Connections []Connection `json:"connections,omitempty"`
}

// DroppedConstraints lists the placement constraints that a restore removes from one service.
type DroppedConstraints struct {
	Service     string   `json:"service"`     // Service is the name of the service.
	Constraints []string `json:"constraints"` // Constraints are the removed constraints, as the service's spec spells them.
}

// Successor is a declared node that takes the place of a lost one.
type Successor struct {
	Node     string `json:"node"`      // Node is the name of the replacement node in the configuration.
	FormerID string `json:"former_id"` // FormerID is the lost node's ID in the swarm.
	// FormerHostname is the lost node's hostname. It is absent if constraints on that hostname stay unchanged.
	FormerHostname string `json:"former_hostname,omitempty"`
}

// ServiceWait is what an await-services step waits for.
type ServiceWait struct {
	// Services are the names of the services to wait for, which ran before.
	Services []string `json:"services,omitempty"`
	// All is set if the plan could not know the services. The step then waits for every service that should have a
	// task.
	All bool `json:"all,omitempty"`
	// SlowToRestart lists the services with a long restart delay whose running task a recovery ends. A new task that is
	// still waiting out the delay does not count as running.
	SlowToRestart []string `json:"slow_to_restart,omitempty"`
	// Containers are the standalone containers to wait for, which ran before.
	Containers []ContainerAt `json:"containers,omitempty"`
	// Volumes are the volumes that the services' tasks must use, each with the node that has the data now.
	Volumes []VolumeAt `json:"volumes,omitempty"`
	// Lacks describes in sentences the data that is not restored. The run fails if there is any.
	Lacks []string `json:"lacks,omitempty"`
	// Faults has the same entries as Lacks, with their kinds and sources. It is absent in plans from earlier releases.
	Faults []state.Fault `json:"faults,omitempty"`
}

// VolumeAt identifies a volume on a specific node.
type VolumeAt struct {
	Volume string `json:"volume"` // Volume is the volume's name in Docker.
	Node   string `json:"node"`   // Node is the node's name in the configuration.
}

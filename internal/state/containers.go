package state

import (
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// ContainerPart is the kind by which flags and patterns name a container outside the swarm: container.traefik.
const ContainerPart = "container"

// OriginLabel is on a container that a restore has made. It has the ID of the container that was backed up, then
// @ and the engine's time in seconds: tools that replace a container copy its labels.
const OriginLabel = "io.requeen.origin"

// ContainersObject is the encrypted archive whose one entry, ContainersFile, has the definitions of a backup's containers.
const (
	ContainersObject = "containers.tar"
	ContainersFile   = "containers.json"
)

// BackupContainer is what a manifest says of a container outside the swarm. Its definition is in ContainersObject.
type BackupContainer struct {
	Name    string `json:"name"`              // for the engine
	Node    string `json:"node"`              // the node's name in the configuration
	NodeID  string `json:"node_id,omitempty"` // that the node had in the swarm
	Machine string `json:"machine,omitempty"` // marks the node's host
	// Origin is the same for a container and for those that restores make of it.
	Origin      string      `json:"origin"`
	Application string      `json:"application"`          // its Compose project, or its name
	Image       string      `json:"image"`                // the reference, or the ID where the tag has moved on
	Mounts      []DataMount `json:"mounts,omitempty"`     // volumes and paths of the host
	Running     bool        `json:"running,omitempty"`    // a restore starts it
	Unhealthy   bool        `json:"unhealthy,omitempty"`  // its health check did not pass
	Restarting  bool        `json:"restarting,omitempty"` // it ended again and again
	Guest       bool        `json:"guest,omitempty"`      // it runs in the network of another container
	Ports       []string    `json:"ports,omitempty"`      // that it published, as 80/tcp or 127.0.0.1:80/tcp
	// Missing reports that the backup lacks its definition.
	Missing bool `json:"missing,omitempty"`
	// Earlier is the ID of the earlier backup from which a restore takes it. No file has it.
	Earlier string `json:"-"`
}

// ID returns the name by which flags call the container: container.traefik@m1. They may leave the node out.
func (c BackupContainer) ID() string { return ContainerID(c.Name, c.Node) }

// ContainerID returns the ID of a node's container.
func ContainerID(name, node string) string { return ContainerPart + "." + name + "@" + node }

// SplitContainerID returns the name and the node in the ID of a container.
func SplitContainerID(id string) (name, node string) {
	name, node, _ = strings.Cut(strings.TrimPrefix(id, ContainerPart+"."), "@")
	return name, node
}

// Container returns a backup's container of that ID, or nil.
func (b *Backup) Container(id string) *BackupContainer {
	return lists.Pointer(b.Containers, func(c *BackupContainer) bool { return c.ID() == id })
}

// Container returns the engine's container of that name, or nil. s may be nil.
func (s *Storage) Container(name string) *LocalContainer {
	if s == nil {
		return nil
	}
	return lists.Pointer(s.Containers, func(c *LocalContainer) bool { return c.Name == name })
}

// IsStandalone reports whether the container is outside the swarm, and meant to stay.
func (c *LocalContainer) IsStandalone() bool { return c.Service == "" && !c.Temporary }

// ContainerState is how a container outside the swarm stands. The zero value is that of one that is not there.
type ContainerState struct {
	Started   string // names its current run; "" where it does not run
	Unhealthy bool   // its health check has not passed yet, or fails
	Completed bool   // it has ended well, and is not meant to start again
	Restarts  bool   // it has ended, and the engine starts it again
	Cycles    bool   // its last run has ended with status 0, and its restart policy starts the next
	IsUnknown bool   // it can't be judged yet, or its engine did not answer
	Problem   string // why it does not run, as a clause
}

// A container has these endings to its name until a restore has completed it, and once a restore has set it aside.
const (
	UnfinishedEnding = "-requeen-new"
	AsideInfix       = "-before-"
)

var restoresName = regexp.MustCompile(UnfinishedEnding + `$|` + AsideInfix + `\d{8}T\d{6}Z-[0-9a-f]{6}$`)

// IsLeftByRestore reports whether a container's name is that of an unfinished one, or of one that is set aside.
func IsLeftByRestore(name string) bool { return restoresName.MatchString(name) }

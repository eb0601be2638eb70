package state

import (
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// ContainerIDPrefix is the prefix by which flags and patterns refer to a standalone container, as in container.traefik.
const ContainerIDPrefix = "container"

// ContainerOriginLabel is the label of a container that a restore has created. Its value is the ID of the container that was
// backed up, an @, and the engine's time in seconds. The time is needed because tools that replace a container copy its
// labels.
const ContainerOriginLabel = "io.requeen.origin"

const (
	// ContainerDefinitionsArchiveName is the name of the encrypted archive that holds the definitions of a backup's containers.
	ContainerDefinitionsArchiveName = "containers.tar"
	// ContainerDefinitionsFileName is the name of the only file in ContainerDefinitionsArchiveName.
	ContainerDefinitionsFileName = "containers.json"
)

// BackupContainer is a manifest's entry for a standalone container, that is, one outside the swarm. The container's
// full definition is in the backup's encrypted archive containers.tar.
type BackupContainer struct {
	Name    string `json:"name"`              // the container's name in Docker
	Node    string `json:"node"`              // the node's name in the configuration
	NodeID  string `json:"node_id,omitempty"` // the node's ID in the swarm at the time of the backup
	Machine string `json:"machine,omitempty"` // a digest of the host's machine ID
	// Origin identifies the container across restores: a container and its restored copies have the same value.
	Origin      string `json:"origin"`
	Application string `json:"application"` // the container's Compose project, or else its own name
	// Image is the container's image reference, or the image's ID if the tag now points to another image.
	Image  string      `json:"image"`
	Mounts []DataMount `json:"mounts,omitempty"` // the container's volumes and bind mounts
	// Running reports that the container was running or restarting, so a restore starts it.
	Running    bool `json:"running,omitempty"`
	Unhealthy  bool `json:"unhealthy,omitempty"`  // whether the container's health check was not passing
	Restarting bool `json:"restarting,omitempty"` // whether the container was in a restart loop
	// Guest reports that the container shares the network namespace of another container.
	Guest bool     `json:"guest,omitempty"`
	Ports []string `json:"ports,omitempty"` // the published ports, as 80/tcp or 127.0.0.1:80/tcp
	// Missing reports that the backup lacks the container's definition.
	Missing bool `json:"missing,omitempty"`
	// Earlier is set during a restore that takes the container from an earlier backup, and is that backup's ID. It is
	// never serialized.
	Earlier string `json:"-"`
}

// ID returns the ID by which flags refer to the container, such as container.traefik@m1. Flags may omit the node.
func (c BackupContainer) ID() string { return ContainerID(c.Name, c.Node) }

// ContainerID returns the ID of a standalone container on a node, in the form container.NAME@NODE.
func ContainerID(name, node string) string { return ContainerIDPrefix + "." + name + "@" + node }

// SplitContainerID returns the container name and the node name from an ID of the form container.NAME@NODE.
func SplitContainerID(id string) (name, node string) {
	name, node, _ = strings.Cut(strings.TrimPrefix(id, ContainerIDPrefix+"."), "@")
	return name, node
}

// Container returns the backup's entry for the container with an ID of the form container.NAME@NODE, or nil.
func (b *Backup) Container(id string) *BackupContainer {
	return lists.FindPointer(b.Containers, func(c *BackupContainer) bool { return c.ID() == id })
}

// Container returns the host's container with the given name, or nil if there is none. s may be nil.
func (s *Storage) Container(name string) *LocalContainer {
	if s == nil {
		return nil
	}
	return lists.FindPointer(s.Containers, func(c *LocalContainer) bool { return c.Name == name })
}

// IsStandalone reports whether the container belongs to no Swarm service, and is not temporary.
func (c *LocalContainer) IsStandalone() bool { return c.Service == "" && !c.Temporary }

// ContainerState is the run state of a standalone container. The zero value describes a container that does not exist.
type ContainerState struct {
	Started   string // identifies the container's current run, such as by its start time; "" if not running
	Unhealthy bool   // the container's health check has not passed yet, or fails
	Completed bool   // the container has exited with status 0, and is not meant to start again
	Restarts  bool   // the container has exited, and Docker is about to restart it
	Cycles    bool   // the container's last run exited with status 0, and its restart policy starts the next
	IsUnknown bool   // the container has only just started, or its Docker daemon did not answer
	Problem   string // a clause for the message in case the container does not count as running
}

const (
	// UnfinishedContainerNameSuffix is the suffix of a container's name while a restore is still creating the container.
	UnfinishedContainerNameSuffix = "-requeen-new"
	// ReplacedContainerNameInfix separates a container's name from the ID of the restore that has renamed it to keep
	// the old container.
	ReplacedContainerNameInfix = "-before-"
)

// restoreSuffixPattern matches the suffixes that a restore adds to the name of an unfinished or replaced container.
var restoreSuffixPattern = regexp.MustCompile(UnfinishedContainerNameSuffix +
	`$|` + ReplacedContainerNameInfix + `\d{8}T\d{6}Z-[0-9a-f]{6}$`)

// IsRestoreLeftoverName reports whether a container's name shows that a restore has not finished creating the container, or
// has replaced it and kept it under a new name.
func IsRestoreLeftoverName(name string) bool { return restoreSuffixPattern.MatchString(name) }

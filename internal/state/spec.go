package state

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// KindClusterVolume is the kind of a volume that the swarm keeps as an object, of a CSI plugin. It is
// compared, and never made again.
const KindClusterVolume = "cluster-volume"

// Spec is what a swarm holds of one service, secret, config, network or node as somebody
// asked for it. No secret's or config's data is in it, and nothing of what may hold a
// password is in clear.
type Spec struct {
	Kind   string // service, secret, config, network, node or KindClusterVolume
	ID     string
	Name   string
	Fields map[string]SpecField // by their path, such as "image"

	// Needs are the objects that a service refers to, such as "secret.db_password", sorted.
	Needs []string
	// Dangling are the secrets and configs among Needs that the service refers to by the ID of a deleted one.
	// Swarm's rollback of an update leaves such references, and no new task starts with them.
	Dangling []string
	// Drivers are those that the object needs, and those that a node's engine has, such as
	// "volume rexray".
	Drivers []string
	// Ports are those that a service publishes on every node, such as "8080/tcp".
	Ports []string
	// ChosenPorts are those on every node that the swarm has chosen for a service.
	ChosenPorts []string
	// HostPorts are those that a service publishes only on the nodes of its tasks.
	HostPorts []string
	// Constraints are a service's on its nodes, such as "node.labels.zone==a".
	Constraints []string
	// Subnets are those of a network.
	Subnets []string
	// Networks are those that a node has for itself alone; nil where its engine was not asked.
	Networks []string
	// Volumes are those that a service mounts by their names. Shared are the ones that lie on no node's own disk, such as on an NFS server.
	Volumes, Shared []string
	// ClusterVolumes are the sources of a service's mounts of the type cluster: a name, or "group:" and a group.
	ClusterVolumes []string
	// Binds are the paths of the host that a service mounts.
	Binds []DataMount
	// Tasks are those of a service of a backup that were to run.
	Tasks []PlannedTask
	// Finished is Application.Finished of a service of a backup.
	Finished bool
	// Reverted is Application.Reverted of a service of a backup.
	Reverted bool
	// Login tells that a backup has the registry login with which a service's image is pulled. No engine tells it.
	Login bool
	// Lost names what a service of a backup has and the living swarm can't hold, such as "swap limit".
	Lost []string
	// Version is that of a service of a living swarm.
	Version uint64
}

// ImageRepository is the name of an image without its tag and digest.
func ImageRepository(image string) string {
	name, _, _ := strings.Cut(image, "@")
	if tag := strings.LastIndexByte(name, ':'); tag > strings.LastIndexByte(name, '/') {
		name = name[:tag]
	}
	return name
}

// SpecField is a value, or where that is not to be shown its digest.
type SpecField struct {
	Value  string // "" where it is hidden
	SHA256 string // hex, of what is hidden; to compare by, and never to be shown of a secret
}

// Part names an object as -only does: secret.db_password.
func (s Spec) Part() string { return s.Kind + "." + s.Name }

// DanglingSince returns the dangling references that the service did not have in a backup.
func (s Spec) DanglingSince(held Spec) []string {
	return slices.DeleteFunc(slices.Clone(s.Dangling), func(part string) bool { return slices.Contains(held.Dangling, part) })
}

// Digest is the same for the same fields, in hex.
func (s Spec) Digest() string {
	sum := sha256.New()
	for _, path := range slices.Sorted(maps.Keys(s.Fields)) {
		fmt.Fprintf(sum, "%q %q %q\n", path, s.Fields[path].Value, s.Fields[path].SHA256)
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// AnySpec stands in place of a digest where an update replaces whatever spec a service has.
const AnySpec = "any"

// StackLabel is the label that docker stack deploy gives to everything of a stack.
const StackLabel = "com.docker.stack.namespace"

// Stack is the name of the stack that the object belongs to, "" for none.
func (s Spec) Stack() string { return s.Fields["labels."+StackLabel].Value }

package state

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// Access describes the SSH keys and authorized_keys entries that requeen has installed on a host, so that scheduled
// runs can log in to other nodes. Only schedules with the attribute authorize use them.
type Access struct {
	User   string        `json:"user,omitempty"`   // the user as whom requeen logged in to observe the host
	Port   int           `json:"port,omitempty"`   // the sshd port that accepted the observation's login
	Grants []Grant       `json:"grants,omitempty"` // the schedules of any cluster that may log in to this host
	Keys   []ScheduleKey `json:"keys,omitempty"`   // the SSH keys of the schedules on this host, of any cluster
}

// Grant is a line that requeen has added to a user's authorized_keys, so that a schedule can log in.
type Grant struct {
	Cluster string `json:"cluster"`        // the label of the schedule's cluster block
	Backup  string `json:"backup"`         // the label of the schedule's backup block
	User    string `json:"user"`           // the user to whose authorized_keys the line was added
	Line    string `json:"line,omitempty"` // the line's current text; empty if the line was deleted
}

// ScheduleKey is a schedule's SSH key, with the nodes that scheduled runs can log in to with this key.
type ScheduleKey struct {
	Cluster string `json:"cluster"` // the label of the schedule's cluster block
	Backup  string `json:"backup"`  // the label of the schedule's backup block
	// Public is the public key, preceded by its type. It is empty if one of the key's files is missing.
	Public string  `json:"public,omitempty"`
	Routes []Route `json:"routes,omitempty"` // one route for each node on which a login has succeeded
}

// Route holds the SSH connection settings with which a schedule's runs reach a node.
type Route struct {
	Node    string `json:"node"`    // the node's name in the configuration
	Address string `json:"address"` // the node's address in the configuration
	User    string `json:"user"`    // the user as whom scheduled runs log in
	Port    int    `json:"port"`    // the port of the node's sshd
	// HostKeys are the sorted fingerprints (SHA256:…) of the host keys that scheduled runs accept.
	HostKeys []string `json:"host_keys,omitempty"`
}

// Grant returns the authorized_keys entry for the schedule of a cluster's backup block, or nil if the host has none.
func (a *Access) Grant(cluster, backup string) *Grant {
	return lists.FindPointer(a.Grants, func(g *Grant) bool { return g.Cluster == cluster && g.Backup == backup })
}

// Key returns the SSH key of the schedule of a cluster's backup block, or nil if the host has none.
func (a *Access) Key(cluster, backup string) *ScheduleKey {
	return lists.FindPointer(a.Keys, func(k *ScheduleKey) bool { return k.Cluster == cluster && k.Backup == backup })
}

// Route returns the SSH settings for reaching a node, or nil if there are none. k may be nil.
func (k *ScheduleKey) Route(node string) *Route {
	if k == nil {
		return nil
	}
	return lists.FindPointer(k.Routes, func(r *Route) bool { return r.Node == node })
}

// AuthorizedKeysLine returns the authorized_keys line that accepts a schedule's public key from one address. The line
// allows port forwarding, because scheduled runs forward the Docker socket.
func AuthorizedKeysLine(cluster, backup, from, public string) string {
	return fmt.Sprintf("from=%q,restrict,port-forwarding %s requeen-schedule-%s:%s", from, public, cluster, backup)
}

const sftpRoutePrefix = "sftp:"

// SFTPRouteName returns the name under which a schedule stores its route to an SFTP server. The name can't collide with
// a node's name.
func SFTPRouteName(server string) string { return sftpRoutePrefix + server }

// SFTPServer returns the server as a repository's URL names it, and false if the route leads to a node.
func (r Route) SFTPServer() (string, bool) { return strings.CutPrefix(r.Node, sftpRoutePrefix) }

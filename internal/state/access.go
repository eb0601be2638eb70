package state

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/lists"
)

// Access is what a host has for the ssh logins of schedules with authorize.
type Access struct {
	User   string        `json:"user,omitempty"`   // as whom the observation logged in
	Port   int           `json:"port,omitempty"`   // of the sshd that took this login
	Grants []Grant       `json:"grants,omitempty"` // the schedules that may log in here, of any cluster
	Keys   []ScheduleKey `json:"keys,omitempty"`   // of the schedules on this host, of any cluster
}

// Grant is a line that requeen has added to a user's authorized_keys.
type Grant struct {
	Cluster string `json:"cluster"`        // the cluster block's label
	Backup  string `json:"backup"`         // the backup block's label
	User    string `json:"user"`           // whose file it was added to
	Line    string `json:"line,omitempty"` // as it is now; empty if it was deleted
}

// ScheduleKey is a schedule's ssh key, with the nodes that its runs reach by it.
type ScheduleKey struct {
	Cluster string  `json:"cluster"`          // the cluster block's label
	Backup  string  `json:"backup"`           // the backup block's label
	Public  string  `json:"public,omitempty"` // type and key; empty if one of its files is missing
	Routes  []Route `json:"routes,omitempty"` // one for each node on which a login has worked
}

// Route is how the runs of a schedule reach a node.
type Route struct {
	Node     string   `json:"node"`                // its name in the configuration
	Address  string   `json:"address"`             // its declared address
	User     string   `json:"user"`                // as whom the runs log in
	Port     int      `json:"port"`                // of its sshd
	HostKeys []string `json:"host_keys,omitempty"` // SHA256:… of the keys that the runs accept, sorted
}

// Grant returns the grant of a schedule, or nil.
func (a *Access) Grant(cluster, backup string) *Grant {
	return lists.Pointer(a.Grants, func(g *Grant) bool { return g.Cluster == cluster && g.Backup == backup })
}

// Key returns the key of a schedule, or nil.
func (a *Access) Key(cluster, backup string) *ScheduleKey {
	return lists.Pointer(a.Keys, func(k *ScheduleKey) bool { return k.Cluster == cluster && k.Backup == backup })
}

// Route returns the route to a node, or nil. The key may be nil.
func (k *ScheduleKey) Route(node string) *Route {
	if k == nil {
		return nil
	}
	return lists.Pointer(k.Routes, func(r *Route) bool { return r.Node == node })
}

// AuthorizedLine is the line of authorized_keys that accepts a schedule's key from one address.
// Runs forward the engine's socket, which needs port-forwarding.
func AuthorizedLine(cluster, backup, from, public string) string {
	return fmt.Sprintf("from=%q,restrict,port-forwarding %s requeen-schedule-%s:%s", from, public, cluster, backup)
}

package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// NeedsScheduleKey reports whether a node has to accept the SSH key of a backup block's schedule. b may be nil.
func NeedsScheduleKey(b *schema.Backup, n schema.Node) bool {
	if b == nil || b.Schedule == nil || !b.Schedule.Authorize {
		return false
	}
	if n.Name == b.Schedule.On || n.Connection.None {
		return false
	}
	// A dump has no fixed node: it is made wherever its service runs.
	mayBeThere := func(d schema.Data) bool { return d.Node == n.Name || d.Node == "" }
	return n.Role == schema.RoleManager || b.Applications != nil || slices.ContainsFunc(b.Data, mayBeThere)
}

// ScheduleLoginProblem returns why the scheduled runs on the host on can't log in to node, or "" if they can. Both
// hosts must have been observed.
func ScheduleLoginProblem(cluster, backup string, on, node *state.Host) string {
	key, grant := on.Access.Key(cluster, backup), node.Access.Grant(cluster, backup)
	route := key.Route(node.Name)
	switch {
	case grant == nil:
		return "the schedule's key is not in authorized_keys yet"
	case grant.Line == "":
		return "the key was deleted from authorized_keys"
	case key == nil || grant.Line != state.AuthorizedKeysLine(cluster, backup, on.Address, key.Public):
		return "the entry in authorized_keys has a different key or address"
	case route == nil || route.User != grant.User:
		return "no login with the key has worked yet"
	case route.Address != node.Address:
		return "the node has a new address"
	case !slices.Equal(route.HostKeys, node.HostKeys):
		return "the node has new host keys"
	}
	return ""
}

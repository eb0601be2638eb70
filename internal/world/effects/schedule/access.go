package schedule

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

func accessOf(a ports.AccessAt, machineID string) host.AccessOf {
	return host.AccessOf{Cluster: a.Cluster, Backup: a.Backup, MachineID: machineID, Token: a.Token}
}

// Authorize makes the key of a schedule, and lets it log in to a node. The route comes last:
// the next plan repeats a step that has left none.
func (room *Room) Authorize(ctx context.Context, a ports.AccessAt) error {
	on, err := room.Reach.Host(a.On)
	if err != nil {
		return err
	}
	public, err := on.MakeKey(ctx, accessOf(a, a.OnMachineID))
	if err != nil || a.Node == a.On {
		return err
	}
	node, err := room.Reach.Host(a.Node)
	if err != nil {
		return err
	}
	hostKeys, err := node.Grant(ctx, accessOf(a, a.MachineID), a.User, a.From, public)
	if err != nil {
		return err
	}
	return on.PutRoute(ctx, accessOf(a, a.OnMachineID), state.Route{Node: a.Node, Address: a.Address, User: a.User, Port: a.Port}, hostKeys)
}

// Revoke takes the login on a node from a schedule, or the key from its host.
func (room *Room) Revoke(ctx context.Context, a ports.AccessAt) error {
	node, err := room.Reach.Host(a.Node)
	if err != nil {
		return err
	}
	if a.Node == a.On {
		return node.RemoveKey(ctx, accessOf(a, a.MachineID))
	}
	if err := node.Revoke(ctx, accessOf(a, a.MachineID)); err != nil || a.On == "" {
		return err
	}
	return room.Reach.OnHost(a.On, func(on *host.Host) error { return on.RemoveRoute(ctx, accessOf(a, a.OnMachineID), a.Node) })
}

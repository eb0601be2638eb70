package restore

import (
	"context"
	"errors"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// RefillStandby implements ports.StandbyKeeper.
func (room *Room) RefillStandby(ctx context.Context, d ports.DataRestore, name string) error {
	source := state.BackupData{Kind: d.Kind, Name: d.Name, Node: d.Node, Volume: d.Volume, Path: d.Path}
	return room.Reach.Sources.RefillStandby(ctx, ports.DataRequest{Source: source, Host: d.Host}, name)
}

// CheckStandby implements ports.StandbyKeeper.
func (room *Room) CheckStandby(ctx context.Context, node, name string) error {
	standing, err := room.AskMember(ctx, node, state.Membership{Kind: state.PostgreSQL, Service: name})
	if standing.Fault != "" {
		return errors.New(standing.Fault)
	}
	return err
}

// AskMember implements ports.MemberAsker.
func (room *Room) AskMember(ctx context.Context, node string, m state.Membership) (database.Standing, error) {
	return room.Reach.Sources.AskMember(ctx, node, m)
}

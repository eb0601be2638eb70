package effects

import (
	"context"
	"errors"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

var _ ports.StandbyKeeper = (*World)(nil)

// RefillStandby implements ports.StandbyKeeper.
func (w *World) RefillStandby(ctx context.Context, d ports.DataRestore, name string) error {
	source := state.BackupData{Kind: d.Kind, Name: d.Name, Node: d.Node, Volume: d.Volume, Path: d.Path}
	return w.sources.RefillStandby(ctx, ports.DataRequest{Source: source, Host: d.Host}, name)
}

// CheckStandby implements ports.StandbyKeeper.
func (w *World) CheckStandby(ctx context.Context, node, name string) error {
	standing, err := w.AskMember(ctx, node, state.Membership{Kind: state.PostgreSQL, Service: name})
	if standing.Fault != "" {
		return errors.New(standing.Fault)
	}
	return err
}

var _ ports.MemberAsker = (*World)(nil)

// AskMember implements ports.MemberAsker.
func (w *World) AskMember(ctx context.Context, node string, m state.Membership) (database.Standing, error) {
	return w.sources.AskMember(ctx, node, m)
}

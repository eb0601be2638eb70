package wal

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
)

// CheckSettings is for a run that fails because it has no repository. If the server must not keep a replication slot, it
// drops the slot and returns the refusal. It returns nil for a server that can't be asked, since the run fails anyway.
func (e *Effects) CheckSettings(ctx context.Context, source ports.WALSource) error {
	found, err := e.findServer(ctx, source)
	if err != nil {
		return nil
	}
	s := Server{Name: source.Database, Node: found.node, Client: e.client(ctx, found)}
	status, err := s.Client.Status()
	if err != nil {
		return nil
	}
	return s.refuseIfUnfit(status)
}

// refuseIfUnfit returns an error if the server's WAL can't be stored. It then drops the slot, because no run would
// advance it, and the server may have lost its limit.
func (s Server) refuseIfUnfit(status database.WALStatus) error {
	cause, remedy := status.Obstacle()
	if cause == "" {
		return nil
	}
	detail := words.Capital(words.Sentence(cause))
	if status.HasSlot {
		if err := s.Client.DropSlot(); err != nil {
			detail += " Its slot could not be dropped: " + words.Sentence(err.Error())
		} else {
			detail += " requeen has dropped its slot."
		}
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.WALRefused, Node: s.Node,
		Summary: "The WAL of " + s.Name + " can't be stored", Detail: detail, Remedy: remedy}
}

// wasSlotDropped reports whether a server has lost its replication slot since the last run, while it kept running.
func (places placeList) wasSlotDropped(status database.WALStatus) bool {
	server := &state.WALServer{Mark: status.Mark(), Timeline: status.Timeline, StartedAt: time.Unix(status.StartedAt, 0)}
	return !status.HasSlot && slices.ContainsFunc(places.usable(), func(p *place) bool {
		return len(p.streams) > 0 && walchain.HasRunSinceStored(server, &p.streams[len(p.streams)-1].WALStream)
	})
}

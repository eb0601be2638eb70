package recovery

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// everSeen adds to what a restore was planned with the members and the term that the log
// on its target tells now: managers may have joined since the newest backup, and one that
// is away must not be taken for a member when it returns (safety rule 1). This only adds
// caution, so that a log which can't be read holds no restore up.
func (room *Room) everSeen(ctx context.Context, private *privatedir.Directory, op ports.Operation) ports.Operation {
	if d := op.Host.SwarmDir; !d.HasRaft || d.ClusterID != op.SwarmID || private.EnsureRoom(2*d.Bytes) != nil {
		return op
	}
	var log state.RaftReport
	err := room.Reach.OnHost(op.Node, func(h *host.Host) error {
		stream, err := h.OpenLive(ctx, reach.Surgery(op).SwarmDir)
		if err != nil {
			return err
		}
		dir := filepath.Join(private.Dir(), "target")
		_, err = archive.ExtractTar(stream, dir)
		if err = errors.Join(err, stream.Close()); err != nil {
			return err
		}
		var key []byte
		if nodeKey, err := keyring.NodeKeyOn(ctx, h, op); err == nil {
			key, _ = room.Keys.KeyThatOpens(nodeKey, op)
		}
		log, err = raftdir.Survey(ctx, filepath.Join(dir, "swarm"), raftdir.SurveyOptions{UnlockKey: key})
		return err
	})
	if err != nil {
		return op
	}
	return withSeen(op, log)
}

func withSeen(op ports.Operation, log state.RaftReport) ports.Operation {
	op.TermAbove = max(op.TermAbove, log.Term, log.VotedTerm)
	op.RaftIDs = slices.Concat(op.RaftIDs, log.EverSeen)
	return op
}

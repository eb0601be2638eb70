package keyring

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// KeyBeforeStop looks whether a key is at hand that opens the host's node key, and asks
// the managers of a swarm that is to be replaced once more where none is: its unlock key
// may have been rotated since the run began, and nobody tells it once they are stopped.
func (ring *Ring) KeyBeforeStop(ctx context.Context, h *host.Host, op ports.Operation) error {
	if !op.Host.SwarmDir.Locked {
		return nil
	}
	nodeKey, err := NodeKeyOn(ctx, h, op)
	if err != nil || len(nodeKey) == 0 {
		return err
	}
	if op.ReplacesLocked {
		_, err = ring.KeyFromManagers(ctx, nodeKey, op)
	} else {
		_, err = ring.KeyThatOpens(nodeKey, op)
	}
	return err
}

// KeyFromManagers is keyThatOpens in a swarm that answers: where no known key fits, its managers are asked.
func (ring *Ring) KeyFromManagers(ctx context.Context, nodeKey []byte, op ports.Operation) ([]byte, error) {
	key, unknown := ring.KeyThatOpens(nodeKey, op)
	if unknown == nil {
		return key, nil
	}
	keys, asked := ring.KeyCandidates(ctx, op.Node, op.SwarmID)
	if len(keys) == 0 && asked != nil {
		return nil, NoUnlockKey(op.Node, asked)
	}
	ring.mu.Lock()
	ring.replaced.Set(op.SwarmID, append(keys, ring.replaced.Get(op.SwarmID)...))
	ring.mu.Unlock()
	return ring.KeyThatOpens(nodeKey, op)
}

// RememberReplaced asks the managers of a swarm that a restore replaces for its unlock key.
func (ring *Ring) RememberReplaced(ctx context.Context, op ports.Operation) error {
	keys, asked := ring.KeyCandidates(ctx, op.Node, op.SwarmID)
	if len(keys) == 0 {
		return NoUnlockKey(op.Node, asked)
	}
	ring.replaced.Set(op.SwarmID, keys)
	return nil
}

// NodeKeyOn is the node key as it lies on the host's disk, empty where there is none.
func NodeKeyOn(ctx context.Context, h *host.Host, op ports.Operation) ([]byte, error) {
	text, err := h.Output(ctx, ssh.Command{Script: `cat "$1" 2>/dev/null || true`, Args: []string{reach.Surgery(op).SwarmDir + "/certificates/swarm-node.key"}, Root: true})
	return []byte(text), err
}

// KeyThatOpens gives the configured unlock key, that of the swarm which a restore
// replaces, or the one that lay beside the backup, where it opens the node key, nil where that is not sealed.
func (ring *Ring) KeyThatOpens(nodeKey []byte, op ports.Operation) ([]byte, error) {
	if !raftdir.KeySealed(nodeKey) {
		return nil, nil
	}
	var keys [][]byte
	if key, ok := ring.Reach.ConfiguredKey(); ok {
		keys = append(keys, []byte(key))
	}
	keys = append(keys, ring.replaced.Get(op.SwarmID)...)
	if key := ring.Escrowed(op.Backup); len(key) > 0 {
		keys = append(keys, key)
	}
	for _, key := range keys {
		if raftdir.KeyOpens(nodeKey, key) == nil {
			return key, nil
		}
	}
	if len(keys) == 0 {
		return nil, NoUnlockKey(op.Node, nil)
	}
	return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NoUnlockKey, Node: op.Node, Summary: "The unlock key does not open " + op.Node,
		Detail: "This manager's key is sealed with another unlock key than those at hand.",
		Remedy: "Set cluster.unlock_key to the key that was valid when this manager ran last, then run requeen apply again: it goes on from here."}
}

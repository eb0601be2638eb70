package effects

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// keyBeforeStop looks whether a key is at hand that opens the host's node key, and asks
// the managers of a swarm that is to be replaced once more where none is: its unlock key
// may have been rotated since the run began, and nobody tells it once they are stopped.
func (w *World) keyBeforeStop(ctx context.Context, h *host.Host, op ports.Operation) error {
	if !op.Host.SwarmDir.Locked {
		return nil
	}
	nodeKey, err := nodeKeyOn(ctx, h, op)
	if err != nil || len(nodeKey) == 0 {
		return err
	}
	if op.ReplacesLocked {
		_, err = w.keyFromManagers(ctx, nodeKey, op)
	} else {
		_, err = w.keyThatOpens(nodeKey, op)
	}
	return err
}

// keyFromManagers is keyThatOpens in a swarm that answers: where no known key fits, its managers are asked.
func (w *World) keyFromManagers(ctx context.Context, nodeKey []byte, op ports.Operation) ([]byte, error) {
	key, unknown := w.keyThatOpens(nodeKey, op)
	if unknown == nil {
		return key, nil
	}
	keys, asked := w.keyCandidates(ctx, op.Node, op.SwarmID)
	if len(keys) == 0 && asked != nil {
		return nil, noUnlockKey(op.Node, asked)
	}
	w.mu.Lock()
	w.replaced[op.SwarmID] = append(keys, w.replaced[op.SwarmID]...)
	w.mu.Unlock()
	return w.keyThatOpens(nodeKey, op)
}

// nodeKeyOn is the node key as it lies on the host's disk, empty where there is none.
func nodeKeyOn(ctx context.Context, h *host.Host, op ports.Operation) ([]byte, error) {
	text, err := h.Output(ctx, ssh.Command{Script: `cat "$1" 2>/dev/null || true`, Args: []string{surgery(op).SwarmDir + "/certificates/swarm-node.key"}, Root: true})
	return []byte(text), err
}

// keyThatOpens gives the configured unlock key, that of the swarm which a restore
// replaces, or the one that lay beside the backup, where it opens the node key, nil where that is not sealed.
func (w *World) keyThatOpens(nodeKey []byte, op ports.Operation) ([]byte, error) {
	if !raftdir.KeySealed(nodeKey) {
		return nil, nil
	}
	var keys [][]byte
	if key, ok := w.o.ConfiguredKey(); ok {
		keys = append(keys, []byte(key))
	}
	w.mu.Lock()
	keys = append(keys, w.replaced[op.SwarmID]...)
	w.mu.Unlock()
	if key := w.escrowed(op.Backup); len(key) > 0 {
		keys = append(keys, key)
	}
	for _, key := range keys {
		if raftdir.KeyOpens(nodeKey, key) == nil {
			return key, nil
		}
	}
	if len(keys) == 0 {
		return nil, noUnlockKey(op.Node, nil)
	}
	return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NoUnlockKey, Node: op.Node, Summary: "The unlock key does not open " + op.Node,
		Detail: "This manager's key is sealed with another unlock key than those at hand.",
		Remedy: "Set cluster.unlock_key to the key that was valid when this manager ran last, then run requeen apply again: it goes on from here."}
}

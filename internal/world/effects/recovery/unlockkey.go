package recovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// RotateUnlockKey makes the swarm's unlock key anew. What was remembered of the old
// one is forgotten: the backup that follows must be given the new one.
func (room *Effects) RotateUnlockKey(ctx context.Context, op ports.Operation) error {
	err := room.Reach.ChangeOnSource(ctx, op, func(ctx context.Context, c *engine.Client) error { return c.RotateUnlockKeyOnce(ctx, op.ID) })
	room.Keys.ForgetKeys()
	if errors.Is(err, engine.ErrNotAutolocked) {
		return diag.Diagnostic{Severity: diag.Error, Node: op.Source, Summary: "The swarm is not auto-locked",
			Detail: "It was auto-locked before, but now has no unlock key to rotate.",
			Remedy: "On a manager: docker swarm update --autolock=true, and keep the key that it prints. Then run requeen apply again."}
	}
	return err
}

// DeliverUnlockKey brings the key that a live manager tells to its place, and notes
// in the swarm that it is there. What somebody else's command or the file system says
// of it never holds the key.
func (room *Effects) DeliverUnlockKey(ctx context.Context, op ports.Operation) (string, error) {
	key, err := room.LiveKey(ctx, op.Source)
	if err != nil {
		return "", err
	}
	seen := "The new unlock key was passed to the command in recovery.unlock_key_to"
	if op.KeyTo.Command != "" {
		err = room.pipeKey(ctx, op, key)
	} else {
		seen = "The new unlock key is in " + op.KeyTo.File + fmt.Sprintf(", "+
			"encrypted to the recipients of repository %q", op.KeyTo.Repository)
		err = room.fileKey(op, key)
	}
	if err != nil {
		return "", err
	}
	return seen, room.Reach.ChangeOnSource(ctx, op, func(ctx context.Context, c *engine.Client) error {
		return c.UpdateSwarm(ctx, state.SwarmChange{}, map[string]string{state.UnlockKeyLabel: op.ID + state.KeyDelivered})
	})
}

// fileKey writes the key's file, encrypted.
func (room *Effects) fileKey(op ports.Operation, key []byte) error {
	sealed, err := room.Keys.SealKey(op.KeyTo.Repository, key)
	if err == nil && sealed == nil {
		err = fmt.Errorf("repository %q has no recipients, and the key is never written unencrypted", op.KeyTo.Repository)
	}
	if err != nil {
		return err
	}
	if err := keepEarlier(op.KeyTo.File, op.ID); err != nil {
		return err
	}
	return writeWhole(op.KeyTo.File, sealed)
}

// LiveKey asks a manager for the unlock key.
func (room *Effects) LiveKey(ctx context.Context, manager string) (key []byte, err error) {
	key, err = reach.QueryEngine(ctx, room.Reach, manager, reach.EngineCallTimeout, (*engine.Client).UnlockKey)
	if err == nil && len(key) == 0 {
		err = fmt.Errorf("%s: the swarm returned no unlock key", manager)
	}
	return key, err
}

// ReadyForKey tries whether a key could be delivered, before anything is changed:
// once it is made anew it is too late to find that out.
func (room *Effects) ReadyForKey(to ports.KeyTo) error {
	if to.File == "" {
		return nil
	}
	if _, err := room.Keys.SealKey(to.Repository, []byte("a trial")); err != nil {
		return err
	}
	trial := beside(to.File)
	_ = os.Remove(trial)
	file, err := os.OpenFile(trial, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		err = errors.Join(file.Close(), os.Remove(trial))
	}
	if err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "The new unlock key could not be written",
			Detail: fmt.Sprintf("recovery.unlock_key_to names %s, but no file can be written in its directory: %v.",
				to.File, err),
			Remedy: "Create the directory and make it writable for the user who runs requeen, or choose another file."}
	}
	return nil
}

// beside is the name under which a file is written until it is whole.
func beside(file string) string {
	return filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+".requeen")
}

// keepEarlier keeps what a key's file held before a recovery: it may be the only
// copy of the key that opens the backups of before.
func keepEarlier(file, recovery string) error {
	held, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	earlier := file + ".before-" + recovery
	if _, there := os.Lstat(earlier); err != nil || there == nil {
		return err
	}
	return writeWhole(earlier, held)
}

// writeWhole writes a file of mode 0600 that is there whole, on the disk, or not at
// all.
func writeWhole(path string, data []byte) error {
	fresh := beside(path)
	_ = os.Remove(fresh)
	file, err := os.OpenFile(fresh, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	if err = errors.Join(err, atomicfile.SetMode(file, 0o600), file.Sync(), file.Close()); err == nil {
		err = os.Rename(fresh, path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(fresh))
	}
	return atomicfile.SyncDir(filepath.Dir(path), (*os.File).Sync)
}

// pipeKey gives the key, a line, to the command.
func (room *Effects) pipeKey(ctx context.Context, op ports.Operation, key []byte) error {
	said, err := room.shell(ctx, op, op.KeyTo.Command, append(bytes.Clone(key), '\n'), nil)
	if err != nil {
		return fmt.Errorf("the command in recovery.unlock_key_to %w%s", err, ended(withoutKey(said, key)))
	}
	return nil
}

// withoutKey takes the key, and its secret part alone, out of what a command wrote.
func withoutKey(said, key []byte) []byte {
	said = bytes.ReplaceAll(said, key, []byte("(unlock key)"))
	if secret, prefixed := bytes.CutPrefix(key, []byte("SWMKEY-1-")); prefixed && len(secret) > 0 {
		said = bytes.ReplaceAll(said, secret, []byte("(unlock key)"))
	}
	return said
}

// Resealed reads the node keys of the managers whose engine is an active manager.
func (room *Effects) Resealed(ctx context.Context, ops []ports.Operation) (all bool, seen string, err error) {
	if len(ops) == 0 {
		return false, "", errors.New("no host can be checked")
	}
	key, err := room.LiveKey(ctx, ops[0].Source)
	if err != nil {
		return false, "", err
	}
	unsealed, sealed, err := room.CountSealed(ctx, lists.Filter(ops, func(op ports.Operation) bool { return room.Reach.Nodes[op.Node].Manager }), key)
	switch {
	case err != nil:
		return false, "", err
	case unsealed != "":
		return false, unsealed + "'s node key is still encrypted with the old key", nil
	}
	return true, ops[0].Routine.Mark(fmt.Sprintf("node keys encrypted with the new key: %d", sealed)), nil
}

// CountSealed counts the active managers whose node key is sealed with an unlock key, up to the first whose key is not.
func (room *Effects) CountSealed(ctx context.Context, ops []ports.Operation, key []byte) (unsealed string, sealed int, _ error) {
	for _, op := range ops {
		var nodeKey []byte
		err := room.Reach.OnHost(op.Node, func(h host.Machine) (err error) {
			nodeKey, err = keyring.NodeKeyOn(ctx, h, op)
			return err
		})
		if err != nil {
			return "", 0, err
		}
		info, asked := reach.QueryEngine(ctx, room.Reach, op.Node, reach.EngineCallTimeout, (*engine.Client).Info)
		if manages := asked == nil && info.Active() && info.ControlAvailable; !manages { // nobody stops an engine that does not run
			continue
		}
		if !raftdir.KeySealed(nodeKey) || raftdir.KeyOpens(nodeKey, key) != nil {
			return op.Node, sealed, nil
		}
		sealed++
	}
	return "", sealed, nil
}

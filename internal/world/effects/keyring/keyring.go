// Package keyring finds the unlock key of an auto-locked swarm, and holds it in memory.
package keyring

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/raftdir"
)

// Ring has the unlock keys that a run has learnt.
type Ring struct {
	Reach *reach.Reach

	keys parallel.SyncMap[string, []byte] // by the swarm's ID
	// replaced are the keys, by the swarm's ID, that were valid before a restore. The managers' disks are sealed with them.
	replaced parallel.SyncMap[string, [][]byte]
	mu       sync.Mutex // for an addition to replaced
	// besides are the keys that lay beside the restored backups, by the backup's ID.
	besides parallel.SyncMap[string, []byte]
}

// SealKey encrypts the unlock key of the stop to the repository's recipients
// (safety rule 11); a repository in clear has none, and then nothing is kept.
func (ring *Ring) SealKey(repo string, key []byte) ([]byte, error) {
	recipients := ring.Reach.Repositories[repo].Recipients
	if len(recipients) == 0 {
		return nil, nil
	}
	return encryption.EncryptSmall(recipients, key)
}

// UnlockKey gives the unlock key that opens a manager's node key as it lies on its disk
// now, with that file's digest: remembered, else from a live manager, else from the
// configuration. It is asked for anew before every stop: data may have been read for
// hours since the last time, and a key that was rotated meanwhile would leave the manager
// locked.
func (ring *Ring) UnlockKey(ctx context.Context, run ports.Run) (key []byte, nodeKeySHA256 string, err error) {
	h, err := ring.Reach.Host(run.Node)
	if err != nil {
		return nil, "", err
	}
	nodeKey, err := h.NodeKey(ctx, run.Host.SwarmDir.Path, false)
	if err != nil {
		return nil, "", err
	}
	key, err = ring.keyThatUnlocks(ctx, run, []byte(nodeKey))
	sum := sha256.Sum256([]byte(nodeKey))
	return key, hex.EncodeToString(sum[:]), err
}

// keyThatUnlocks gives the first key that opens the node key, and remembers it.
func (ring *Ring) keyThatUnlocks(ctx context.Context, run ports.Run, nodeKey []byte) ([]byte, error) {
	if key := ring.keys.Get(run.SwarmID); len(key) > 0 && raftdir.KeyOpens(nodeKey, key) == nil {
		return key, nil
	}
	keys, asked := ring.KeyCandidates(ctx, run.Node, run.SwarmID)
	if len(keys) == 0 {
		return nil, NoUnlockKey(run.Node, asked)
	}
	for _, key := range keys {
		if raftdir.KeyOpens(nodeKey, key) == nil {
			ring.keys.Set(run.SwarmID, key)
			return key, nil
		}
	}
	code, _ := diag.Lookup(diag.NoUnlockKey)
	return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NoUnlockKey, Node: run.Node,
		Summary: "The unlock key does not open " + run.Node,
		Detail: "This manager's node key is encrypted with another unlock key, " +
			"so the manager would stay locked after a restart. Nothing was stopped.",
		Remedy: "If the key was rotated just now, wait a minute and run requeen apply again. " + code.Remedy}
}

// LaterKeys are the keys that may open what a run stopped or copied, the
// likeliest first: the key may have been rotated since. The last is the one of
// the time of the stop, which the host keeps encrypted, where an identity of the
// repository is at hand.
func (ring *Ring) LaterKeys(ctx context.Context, run ports.Run) ([][]byte, error) {
	keys, asked := ring.KeyCandidates(ctx, run.Node, run.SwarmID)
	if key := ring.keys.Get(run.SwarmID); len(key) > 0 {
		keys = append([][]byte{key}, keys...)
	}
	identity := ring.Reach.Repositories[run.Repository].IdentityFile
	if identity == "" || run.ID == "" {
		return keys, asked
	}
	h, err := ring.Reach.Host(run.Node)
	if err != nil {
		return keys, errors.Join(asked, err)
	}
	sealed, err := h.SealedKey(ctx, run.ID)
	if err != nil || len(sealed) == 0 {
		return keys, errors.Join(asked, err)
	}
	key, err := encryption.DecryptSmall(identity, sealed)
	if err != nil {
		return keys, errors.Join(asked, err)
	}
	return append(keys, key), asked
}

// KeyCandidates are the keys that may fit, the likeliest first, and what the
// managers said where none of them gave that of the swarm.
func (ring *Ring) KeyCandidates(ctx context.Context, node, swarmID string) ([][]byte, error) {
	keys, refusals := keysOf(ring.Reach.Managers(node), swarmID, func(name string) (swarm string, key []byte, err error) {
		return reach.QueryEngineWithSwarmID(ctx, ring.Reach, name, reach.EngineCallTimeout, (*engine.Client).UnlockKey)
	})
	if key, ok := ring.Reach.ConfiguredUnlockKey(); ok {
		keys = append(keys, []byte(key))
	}
	return keys, errors.Join(refusals...)
}

// keysOf asks one manager after the other until one has told the key of the swarm that is meant, which comes
// first. Another swarm's, as of a manager on which somebody typed docker swarm init, may fit only where a
// restore replaces that swarm.
func keysOf(names []string, meant string, ask func(name string) (swarm string, key []byte, err error)) (keys [][]byte, refusals []error) {
	for _, name := range names {
		swarm, key, err := ask(name)
		switch {
		case err != nil:
			refusals = append(refusals, err)
		case len(key) == 0:
		case meant == "" || swarm == meant:
			return append([][]byte{key}, keys...), nil
		default:
			keys = append(keys, key)
		}
	}
	return keys, refusals
}

// keyOfBackup refuses a configured unlock key that is not the backup's, before
// anything is fetched.
func (ring *Ring) keyOfBackup(b state.Backup) error {
	if !b.Autolocked {
		return nil
	}
	key, _ := ring.Reach.ConfiguredUnlockKey()
	if KeyOfItsTime(b, []byte(key)) == nil {
		return nil
	}
	d := otherKey(b, []byte(key))
	d.Code = diag.NoUnlockKey
	return d
}

// wrongKeyError is the diagnostic for a key that is not the backup's.
type wrongKeyError struct{ diag.Diagnostic }

// Unwrap gives the diagnostic and its class.
func (e wrongKeyError) Unwrap() []error { return []error{e.Diagnostic, raftdir.ErrWrongUnlockKey} }

// KeyOfItsTime tells whether the unlock key is the one of the backup's time.
func KeyOfItsTime(b state.Backup, unlockKey []byte) error {
	if !b.Autolocked || raftdir.Fingerprint(unlockKey) == b.KeySHA256 {
		return nil
	}
	return wrongKeyError{otherKey(b, unlockKey)}
}

// otherKey says that a key is not the one that a backup is sealed with.
func otherKey(b state.Backup, key []byte) diag.Diagnostic {
	have := "the configured key has fingerprint " + raftdir.Fingerprint(key)
	if len(key) == 0 {
		have = "no key is configured"
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "cluster.unlock_key is not this backup's unlock key",
		Detail: fmt.Sprintf("The backup needs the key with fingerprint %s, valid when it was taken; %s.", b.KeySHA256, have),
		Remedy: "set cluster.unlock_key to the key that was valid when the backup was taken"}
}

func NoUnlockKey(node string, asked error) error {
	code, _ := diag.Lookup(diag.NoUnlockKey)
	detail := "The swarm is auto-locked. Without the unlock key, a stopped manager stays locked and a copy of its " +
		"state can't be decrypted. No running manager returned the key"
	if asked != nil {
		detail += fmt.Sprintf(" (%v)", asked)
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.NoUnlockKey, Summary: code.Title, Detail: detail + ".", Remedy: code.Remedy, Node: node}
}

// ForgetKeys forgets the unlock keys that were remembered.
func (ring *Ring) ForgetKeys() { ring.keys.Clear() }

// ForgetKey forgets the unlock key of one swarm.
func (ring *Ring) ForgetKey(swarmID string) { ring.keys.LoadAndDelete(swarmID) }

// KeyBeforeStop looks whether a key is at hand that opens the host's node key, and asks
// the managers of a swarm that is to be replaced once more where none is: its unlock key
// may have been rotated since the run began, and nobody tells it once they are stopped.
func (ring *Ring) KeyBeforeStop(ctx context.Context, h host.Machine, op ports.Operation) error {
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

// KeyFromManagers is KeyThatOpens in a swarm that answers: where no known key fits, its managers are asked.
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
	ring.mu.Lock()
	defer ring.mu.Unlock()
	ring.replaced.Set(op.SwarmID, keys)
	return nil
}

// NodeKeyOn is the node key as it lies on the host's disk, empty where there is none.
func NodeKeyOn(ctx context.Context, h host.Machine, op ports.Operation) ([]byte, error) {
	text, err := h.NodeKey(ctx, reach.Surgery(op).SwarmDir, true)
	return []byte(text), err
}

// KeyThatOpens gives the configured unlock key, that of the swarm which a restore
// replaces, or the one that lay beside the backup, where it opens the node key, nil where that is not sealed.
func (ring *Ring) KeyThatOpens(nodeKey []byte, op ports.Operation) ([]byte, error) {
	if !raftdir.KeySealed(nodeKey) {
		return nil, nil
	}
	var keys [][]byte
	if key, ok := ring.Reach.ConfiguredUnlockKey(); ok {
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
		Detail: "None of the available unlock keys decrypts this manager's node key.",
		Remedy: "Set cluster.unlock_key to the key that was valid when this manager last ran, " +
			"then run requeen apply again: it continues from here."}
}

// escrowName is the key's file in its archive.
const escrowName = "unlock-key/unlock-key"

func StoreKey(ctx context.Context, writer *repository.Writer, manifest *state.Backup, key []byte) error {
	return reach.PutFilesAsArchive(ctx, writer, manifest, state.EscrowObject, archive.File{Name: escrowName, Data: append(bytes.TrimSpace(key), '\n'), Mode: 0o600})
}

// KeyOf gives the unlock key of the backup's time: the configured one where it is
// that, else the one that lies beside the backup. Where neither is, it gives what is
// configured, of which keyOfItsTime says what is wrong.
func KeyOf(ctx context.Context, repo *repository.Repository, b state.Backup, configured []byte) ([]byte, error) {
	if !b.Autolocked || !b.KeyEscrowed() || KeyOfItsTime(b, configured) == nil {
		return configured, nil
	}
	key, err := escrowedKey(ctx, repo, b)
	if err != nil {
		return nil, fmt.Errorf("the unlock key stored with backup %s: %w", b.ID, err)
	}
	return key, nil
}

func escrowedKey(ctx context.Context, repo *repository.Repository, b state.Backup) (_ []byte, err error) {
	stream, err := repo.OpenObject(ctx, b.ID, state.EscrowObject)
	if err != nil {
		return nil, err
	}
	files, err := archive.ReadTar(stream)
	if err = errors.Join(err, stream.Close()); err != nil {
		return nil, err
	}
	for _, f := range files {
		if key := bytes.TrimSpace(f.Data); f.Name == escrowName && raftdir.Fingerprint(key) == b.KeySHA256 {
			return key, nil
		}
	}
	return nil, errors.New("it does not match the manifest")
}

// Escrowed is the key that lay beside the backup which a recovery restores.
func (ring *Ring) Escrowed(backup string) []byte { return ring.besides.Get(backup) }

// RememberKey gives the unlock key of a backup that is restored, and keeps one that
// lay beside it for the steps to come, in memory only.
func (ring *Ring) RememberKey(ctx context.Context, repo *repository.Repository, b state.Backup) error {
	configured, _ := ring.Reach.ConfiguredUnlockKey()
	key, err := KeyOf(ctx, repo, b, []byte(configured))
	if err != nil || string(key) == configured {
		return errors.Join(err, ring.keyOfBackup(b))
	}
	ring.besides.Set(b.ID, key)
	return nil
}

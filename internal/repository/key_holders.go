package repository

import (
	"cmp"
	"context"
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// keyHoldersDir has one note for each machine that has decrypted a backup. A note's name holds all of its data, so
// listing the backups also reads the notes. Retention leaves them.
const keyHoldersDir = "opened/"

// nodeHolderPrefix precedes the machine in the name of a node's note.
const nodeHolderPrefix = "node-"

// NoteKeyHolder records that this machine has decrypted a backup.
func (r *Repository) NoteKeyHolder(ctx context.Context, b state.Backup) error {
	if err := r.opts.writeRefusal(); err != nil {
		return err
	}
	machine := markOfThisMachine()
	if slices.ContainsFunc(b.Nodes, func(n state.BackupNode) bool { return n.Setup.Machine == machine }) {
		machine = nodeHolderPrefix + machine
	}
	key := r.clusterKeyPrefix() + keyHoldersDir + state.RecipientsMark(b.Recipients) + "." + machine
	err := store.WriteAll(ctx, r.store, key, []byte("opened\n"))
	if err == nil || errors.Is(err, store.ErrChangeDeclined) { // The note exists, on a storage that only adds.
		return nil
	}
	return repoerr.Failed(r.url, "it can't be recorded that this machine has the identity", "",
		"check write access to the repository, then verify the backup again", err)
}

func markOfThisMachine() string {
	if runtime.GOOS != "linux" { // It can't be a node.
		return state.MachineMark(runtime.GOOS)
	}
	id, _ := os.ReadFile("/etc/machine-id") // Without the file, the machine is unidentified.
	return cmp.Or(state.MachineMark(strings.TrimSpace(string(id))), state.UnidentifiedMachine)
}

// parseKeyHolders returns the notes in a listing of the cluster's objects.
func (r *Repository) parseKeyHolders(objects []store.Object) (list []state.KeyHolder) {
	prefix := r.clusterKeyPrefix() + keyHoldersDir
	for _, o := range objects {
		name, isNote := strings.CutPrefix(o.Key, prefix)
		if !isNote {
			continue
		}
		if parts := strings.Split(name, "."); len(parts) == 2 { // A temporary file has more.
			machine, wasNode := strings.CutPrefix(parts[1], nodeHolderPrefix)
			list = append(list, state.KeyHolder{Recipients: parts[0], Machine: machine, WasNode: wasNode})
		}
	}
	return list
}

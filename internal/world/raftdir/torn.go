package raftdir

import (
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/moby/swarmkit/v2/manager/encryption"
	"github.com/moby/swarmkit/v2/manager/state/raft/storage"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

// survivor is the log of a manager that may have been killed, read as an engine
// reads it when it starts again: a torn end is forgotten, a broken snapshot
// passed by. It is sealed until unseal was called.
type survivor struct {
	history
	torn bool // something after the last whole record was forgotten
}

// readSurvivor reads raft/ without a key, a lock or a write. What an engine
// would not start on is still an error, and the survivor is then filled as far
// as the reading got, nil where it did not get to the log.
func readSurvivor(ctx context.Context, dir string) (*survivor, error) {
	if err := checkRaftDirsExistAndUnused(dir); err != nil {
		return nil, err
	}
	h := &survivor{}
	var err error
	if h.snapshot, err = newestReadable(dir); err != nil {
		return nil, err
	}
	torn, err := findTear(ctx, dir, h.snapshotIndex())
	if err != nil {
		return nil, err
	}
	h.torn = torn != nil
	if err := readEntries(dir, &h.history); err != nil {
		return nil, err
	}
	if err := checkBounds(&h.history); err != nil || torn == nil {
		return h, err
	}
	return h, checkTear(torn, &h.history)
}

// unseal decrypts what was read.
func (h *survivor) unseal(ctx context.Context, d encryption.Decrypter) error {
	if h.snapshot != nil {
		data, err := encryption.Decrypt(h.snapshot.Data, d)
		if err != nil {
			return &Error{Kind: ErrLogKey, File: fileSnap,
				What: "the newest snapshot can't be decrypted with the log key in " + fileNodeKey, Why: whyNodeKey}
		}
		h.snapshot.Data = data
	}
	return decryptEntries(ctx, &h.history, d)
}

// findTear tells where the log's last file ends in something that was not
// wholly written, nil where it does not. An engine repairs the last file only, so that a tear in
// another is damage.
func findTear(ctx context.Context, dir string, snapshot uint64) (torn *tear, err error) {
	log, err := openWALFromSnapshot(dir, snapshot)
	if err != nil {
		return nil, err
	}
	defer log.close()
	last := log.last()
	err = guarded(undecodableRecordError, func() error {
		end, err := decodeToEnd(ctx, log.decoder())
		cut := errors.Is(err, io.ErrUnexpectedEOF) && last.hasReadStarted
		if err == nil {
			err = checkTail(last.file, last.relativePath, end)
			cut = errors.Is(err, ErrLogDamaged)
		}
		if cut {
			torn = &tear{name: last.relativePath, path: last.file.Name(), at: end}
			return nil
		}
		return err
	})
	return torn, err
}

// newestReadable gives the newest snapshot that is whole, still encrypted, nil
// where there is none: that is the one an engine starts from. Whether the log
// reaches back to it is for readEntries to tell.
func newestReadable(dir string) (*raftpb.Snapshot, error) {
	snapDir := filepath.Join(dir, filepath.FromSlash(fileSnap))
	names, err := storage.ListSnapshots(snapDir)
	if err != nil {
		return nil, fileError(fileSnap, whySnapshot, err)
	}
	for _, name := range names {
		var s *raftpb.Snapshot
		failure := Error{Kind: ErrSnapshotDamaged, File: fileSnap + "/" + name, What: "it can't be decoded", Why: whySnapshot}
		err := guarded(failure, func() (err error) {
			s, err = snap.Read(zap.NewNop(), filepath.Join(snapDir, name))
			return err
		})
		if err == nil {
			return s, nil
		}
	}
	return nil, nil
}

package raftdir

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/requeen/requeen/internal/state"
)

// readUpToDamage reads the part of a damaged log that stands before the damage, without a
// key, a lock or a write. No engine starts on such a log. What follows the damage is never
// read: an entry changes what those before it have made. why is what was found to be wrong.
func readUpToDamage(ctx context.Context, dir string, why error) (*survivor, *state.LogDamage, error) {
	snapshot, err := newestReadable(dir)
	if err != nil {
		return nil, nil, err
	}
	h := &survivor{history: history{snapshot: snapshot}}
	log, err := openWALFromSnapshot(dir, h.snapshotIndex())
	if err != nil {
		return nil, nil, err
	}
	defer log.close()
	failure := Error{Kind: ErrLogDamaged, File: fileWAL, What: "nothing before the damage can be read", Why: whyLog}
	damage := &state.LogDamage{Problem: why.Error()}
	err = guarded(failure, func() error {
		at, err := sound(ctx, log, &h.history)
		if err != nil {
			return err
		}
		_, last := h.last()
		if h.metadata == nil || last == 0 {
			return &failure
		}
		damage.Committed = max(h.state.Commit, committedBehind(log, at))
		if damage.Committed <= last {
			damage.Committed = 0
		}
		h.state.Commit = max(min(h.state.Commit, last), h.snapshotIndex())
		if h.snapshot != nil {
			h.state.Term = max(h.state.Term, h.snapshot.Metadata.Term)
		}
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	return h, damage, nil
}

// place is a place in a log of several files.
type place struct {
	file   int
	offset int64
}

// sound reads records from a log's beginning for as long as each follows from the one
// before it, and tells where that ends. Entries that the snapshot holds are left out.
func sound(ctx context.Context, log walFiles, h *history) (place, error) {
	at := place{}
	decoder := log.decoder()
	for rec, n := (&walpb.Record{}), 0; ; n++ {
		if n%1000 == 0 && ctx.Err() != nil {
			return at, ctx.Err()
		}
		if decoder.Decode(rec) != nil || !h.follows(rec, decoder) {
			return at, nil
		}
		for at.file+1 < len(log) && log[at.file+1].hasReadStarted {
			at.file++
		}
		at.offset = decoder.LastOffset()
	}
}

// follows takes a record into the history, as etcd does when it reads a log, and tells
// whether it fits behind what was read.
func (h *history) follows(rec *walpb.Record, decoder wal.Decoder) bool {
	switch rec.Type {
	case wal.CrcType:
		return continuesChecksumChain(decoder, rec)
	case wal.MetadataType:
		if h.metadata != nil && !bytes.Equal(h.metadata, rec.Data) {
			return false
		}
		h.metadata = rec.Data
	case wal.StateType:
		var s raftpb.HardState
		if s.Unmarshal(rec.Data) != nil {
			return false
		}
		h.state = s
	case wal.EntryType:
		var e raftpb.Entry
		if e.Unmarshal(rec.Data) != nil {
			return false
		}
		return h.append(e)
	}
	return true
}

// append puts an entry into its place; one of a later term replaces what was there.
func (h *history) append(e raftpb.Entry) bool {
	start := h.snapshotIndex()
	if e.Index <= start {
		return true
	}
	at := e.Index - start - 1
	if at > uint64(len(h.entries)) {
		return false
	}
	h.entries = append(h.entries[:at], e)
	return true
}

// committedBehind gives the highest commit index that whole records behind a damage tell,
// 0 where they tell none.
func committedBehind(log walFiles, at place) uint64 {
	highest := uint64(0)
	for i := at.file; i < len(log); i++ {
		from := int64(0)
		if i == at.file {
			from = at.offset
		}
		content, err := io.ReadAll(io.NewSectionReader(log[i].file, from, math.MaxInt64-from))
		if err == nil {
			highest = max(highest, commitAfter(content, 0))
		}
	}
	return highest
}

// damagedLog tells whether an error is of a log that may be read up to its damage. Where the damage
// looks like the log's end to etcd, the record of the snapshot behind it is what it misses.
func damagedLog(err error) bool {
	return errors.Is(err, ErrLogDamaged) || errors.Is(err, ErrCommit) || errors.Is(err, wal.ErrSnapshotNotFound)
}

package raftdir

import (
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"

	"go.etcd.io/etcd/pkg/v3/crc"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
)

// SettleLive makes of dir, a private copy of a running manager's swarm directory, one like that of a
// stopped manager, and reports whether it changed anything.
//
// What the engine was writing at the log's end goes. A write that is copied in its middle leaves any
// number of its bytes, and zeros for the rest: all behind the last whole record of the last file is cut
// off. Whether that was damage instead, Options.MinIndex tells: what the swarm had acknowledged before
// the copy began is missing then.
//
// And the log says that all of it is committed: an engine writes that later than the entries, and one
// that is forced forgets what is not marked so.
func SettleLive(ctx context.Context, dir string) (changed bool, err error) {
	snapshot, err := newestReadable(dir)
	if err != nil {
		return false, err
	}
	log, err := openWALFromSnapshot(dir, (&history{snapshot: snapshot}).snapshotIndex())
	if err != nil {
		return false, err
	}
	defer log.close()
	last, end := log.last(), readToEnd(ctx, log.decoder())
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	if end.broken && !last.hasReadStarted {
		return false, &Error{Kind: ErrLogDamaged, File: fileWAL, What: "a file before the last one can't be read to its end", Why: whyLog}
	}
	torn := end.broken || checkTail(last.file, last.relativePath, end.at) != nil
	if !torn && end.index <= end.state.Commit {
		return false, nil
	}
	var record []byte
	if end.index > end.state.Commit {
		end.state.Commit = end.index
		if record, err = stateRecord(end.state, end.sum); err != nil {
			return false, err
		}
	}
	return true, writeEnd(last.file.Name(), end.at, record)
}

// logEnd is where the last whole record of a log ends, and what was read up to there.
type logEnd struct {
	at     int64 // in the file that was read last
	broken bool  // something that is no record follows
	sum    uint32
	state  raftpb.HardState
	index  uint64 // of the last entry
}

func readToEnd(ctx context.Context, decoder wal.Decoder) (end logEnd) {
	rec := &walpb.Record{}
	err := guarded(undecodableRecordError, func() error {
		for n := 0; ; n++ {
			if n%1000 == 0 && ctx.Err() != nil {
				return ctx.Err()
			}
			if err := decoder.Decode(rec); err != nil {
				return err
			}
			switch rec.Type {
			case wal.CrcType:
				if !continuesChecksumChain(decoder, rec) {
					return ErrLogDamaged
				}
			case wal.StateType:
				end.state = raftpb.HardState{}
				if err := end.state.Unmarshal(rec.Data); err != nil {
					return err
				}
			case wal.EntryType:
				var e raftpb.Entry
				if err := e.Unmarshal(rec.Data); err != nil {
					return err
				}
				end.index = e.Index
			}
			end.at, end.sum = decoder.LastOffset(), decoder.LastCRC()
		}
	})
	end.broken = !errors.Is(err, io.EOF)
	return end
}

// stateRecord is a record of the log as etcd frames it, behind one with the checksum sum.
func stateRecord(s raftpb.HardState, sum uint32) ([]byte, error) {
	data, err := s.Marshal()
	if err != nil {
		return nil, err
	}
	running := crc.New(sum, crc32.MakeTable(crc32.Castagnoli))
	_, _ = running.Write(data)
	rec := walpb.Record{Type: wal.StateType, Crc: running.Sum32(), Data: data}
	if data, err = rec.Marshal(); err != nil {
		return nil, err
	}
	length, padding := uint64(len(data)), (8-len(data)%8)%8
	if padding != 0 {
		length |= uint64(0x80|padding) << 56
	}
	return append(binary.LittleEndian.AppendUint64(nil, length), append(data, make([]byte, padding)...)...), nil
}

// writeEnd has a file end at an offset, with a record behind it.
func writeEnd(name string, at int64, record []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(record, at)
	return errors.Join(err, f.Truncate(at+int64(len(record))), f.Close())
}

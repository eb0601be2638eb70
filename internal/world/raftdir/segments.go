package raftdir

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/moby/swarmkit/v2/manager/state/raft/storage"
	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"

	"github.com/requeen/requeen/internal/base/lists"
)

const whyLogDirs = "the engine starts as an empty swarm without it"

var undecodable = Error{Kind: ErrLogDamaged, File: fileWAL, What: "a record can't be decoded", Why: whyLog}

// checkLogDirs proves that the log's directories are there and that no engine uses them.
func checkLogDirs(dir string) error {
	for _, sub := range []string{fileRaft, fileWAL, fileSnap} {
		if err := needDir(dir, sub, whyLogDirs); err != nil {
			return err
		}
	}
	return checkNotInUse(dir)
}

// segment is an open file of the log.
type segment struct {
	fileutil.FileReader
	file    *os.File
	name    string // as in errors
	reached bool   // the decoder has come to it
}

func (s *segment) Read(p []byte) (int, error) {
	s.reached = true
	return s.FileReader.Read(p)
}

// segments are the files of a log in order, at least one.
type segments []*segment

func (log segments) last() *segment { return log[len(log)-1] }

func (log segments) decoder() wal.Decoder {
	return wal.NewDecoder(lists.Map(log, func(s *segment) fileutil.FileReader { return s })...)
}

func (log segments) close() {
	for _, s := range log {
		s.file.Close()
	}
}

// openSegmentsFrom opens the log from the file in which a snapshot's index lies. Those before it
// are left of older snapshots, and no engine reads them.
func openSegmentsFrom(dir string, snapshot uint64) (segments, error) {
	return openSegments(dir, func(name string) bool {
		var sequence, first uint64
		n, _ := fmt.Sscanf(name, "%016x-%016x.wal", &sequence, &first)
		return n == 2 && first <= snapshot
	})
}

// openSegments opens the log's files. It skips the first for as long as the next one can start the log.
func openSegments(dir string, canStart func(name string) bool) (log segments, err error) {
	walDir := filepath.Join(dir, filepath.FromSlash(fileWAL))
	names, err := storage.ListWALs(walDir)
	if err != nil {
		return nil, fileError(fileWAL, whyLog, err)
	}
	if len(names) == 0 {
		return nil, &Error{Kind: ErrMissing, File: fileWAL, What: "no log file is in it", Why: whyLogDirs}
	}
	for len(names) > 1 && canStart(names[1]) {
		names = names[1:]
	}
	for _, name := range names {
		f, err := os.Open(filepath.Join(walDir, name))
		if err != nil {
			log.close()
			return nil, fileError(fileWAL+"/"+name, whyLog, err)
		}
		log = append(log, &segment{FileReader: fileutil.NewFileReader(f), file: f, name: fileWAL + "/" + name})
	}
	return log, nil
}

// continues reports whether the record that begins a segment has the checksum of all before it.
// If so, the decoder goes on from there.
func continues(decoder wal.Decoder, rec *walpb.Record) bool {
	if sum := decoder.LastCRC(); sum != 0 && rec.Validate(sum) != nil {
		return false
	}
	decoder.UpdateCRC(rec.Crc)
	return true
}

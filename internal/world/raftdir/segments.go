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

// missingRaftDirConsequenceText explains, in an error, the consequence of a missing raft directory.
const missingRaftDirConsequenceText = "the engine starts as an empty swarm without it"

var undecodableRecordError = Error{Kind: ErrLogDamaged, File: fileWAL, What: "a record can't be decoded", Why: whyLog}

// checkRaftDirsExistAndUnused returns an error if the raft, WAL or snapshot directory is missing from the swarm
// directory dir, or if an engine is using them.
func checkRaftDirsExistAndUnused(dir string) error {
	for _, sub := range []string{fileRaft, fileWAL, fileSnap} {
		if err := needDir(dir, sub, missingRaftDirConsequenceText); err != nil {
			return err
		}
	}
	return checkNotInUse(dir)
}

// walFile is one open file of the write-ahead log.
type walFile struct {
	fileutil.FileReader
	file *os.File
	// relativePath is the file's path relative to the swarm directory, as errors show it.
	relativePath string
	// hasReadStarted reports whether the decoder has started to read the file.
	hasReadStarted bool
}

func (s *walFile) Read(p []byte) (int, error) {
	s.hasReadStarted = true
	return s.FileReader.Read(p)
}

// walFiles holds the open files of a write-ahead log, in order. It has at least one element.
type walFiles []*walFile

func (log walFiles) last() *walFile { return log[len(log)-1] }

func (log walFiles) decoder() wal.Decoder {
	return wal.NewDecoder(lists.Map(log, func(s *walFile) fileutil.FileReader { return s })...)
}

func (log walFiles) close() {
	for _, s := range log {
		s.file.Close()
	}
}

// openWALFromSnapshot opens the files of the write-ahead log, starting with the one that contains the raft index
// snapshot. Earlier files are left over from older snapshots, and no engine reads them.
func openWALFromSnapshot(dir string, snapshot uint64) (walFiles, error) {
	return openWALFiles(dir, func(name string) bool {
		var sequence, first uint64
		n, _ := fmt.Sscanf(name, "%016x-%016x.wal", &sequence, &first)
		return n == 2 && first <= snapshot
	})
}

// openWALFiles opens the files of the write-ahead log in the swarm directory dir. It skips each leading file as long as
// canStart accepts the name of the next file.
func openWALFiles(dir string, canStart func(name string) bool) (log walFiles, err error) {
	walDir := filepath.Join(dir, filepath.FromSlash(fileWAL))
	names, err := storage.ListWALs(walDir)
	if err != nil {
		return nil, fileError(fileWAL, whyLog, err)
	}
	if len(names) == 0 {
		return nil, &Error{Kind: ErrMissing, File: fileWAL, What: "it contains no log file", Why: missingRaftDirConsequenceText}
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
		log = append(log, &walFile{FileReader: fileutil.NewFileReader(f), file: f, relativePath: fileWAL + "/" + name})
	}
	return log, nil
}

// continuesChecksumChain reports whether rec, the checksum record at the start of a WAL file, matches the checksum of
// all earlier records. If so, it sets the decoder's running checksum to the record's.
func continuesChecksumChain(decoder wal.Decoder, rec *walpb.Record) bool {
	if sum := decoder.LastCRC(); sum != 0 && rec.Validate(sum) != nil {
		return false
	}
	decoder.UpdateCRC(rec.Crc)
	return true
}

package restic

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"

	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/repository/store"
)

const (
	sampledPacks    = 32                  // of so many packs one is read back in spite of its checksum
	smallestChecked = 64 << 10            // a run with only smaller packs needs no probe
	largestChecked  = 2 * packSize        // bounds a pack in memory; restic ends one with the blob that fills packSize
	checksumProbe   = ".requeen-checksum" // the file that is sent with a wrong checksum
)

// putPack is put of a pack whose size may be known. Where the storage rejects a wrong checksum, that replaces the read-back.
func (s *server) putPack(ctx context.Context, id string, body io.Reader, size int64) (int64, error) {
	checker, isChecker := store.As[store.Checker](s.Store)
	if fits := size >= smallestChecked && size <= largestChecked; !fits || !isChecker || !checker.ChecksUploads(ctx, s.Prefix+checksumProbe) {
		return s.put(ctx, dataDir, id, body)
	}
	if size >= packSize {
		defer process.LimitGarbage()()
	}
	content, release, err := s.receive(ctx, body, size)
	if err != nil {
		return 0, err
	}
	defer release()
	sum := sha256.Sum256(content)
	if hex.EncodeToString(sum[:]) != id || store.PutChecked(ctx, s.Store, s.key(dataDir, id), content, sum) != nil {
		return s.put(ctx, dataDir, id, bytes.NewReader(content)) // refuses a wrong name, and waits for a storage that is away
	}
	if s.packs.Add(1)%sampledPacks == 0 {
		return size, s.compare(ctx, dataDir, id)
	}
	return size, nil
}

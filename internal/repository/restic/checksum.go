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
	// sampledPacks is the sampling interval: one in this many packs is read back, although the storage has verified its
	// checksum.
	sampledPacks = 32
	// smallestChecked is the size of the smallest pack that is sent with a checksum. A run that has only smaller packs
	// does not need to test whether the storage verifies checksums.
	smallestChecked = 64 << 10
	// largestChecked is the size of the largest pack that is sent with a checksum, which requires holding it in memory.
	// restic's packs exceed packSize by at most one blob.
	largestChecked = 2 * packSize
	// checksumProbe is the name of the file that is sent with a wrong checksum, to test whether the storage rejects it.
	checksumProbe = ".requeen-checksum"
)

// putPack stores a pack and returns its size. size is negative if it is unknown. If the storage verifies checksums,
// only a sample of the packs is read back; otherwise every pack is.
func (s *server) putPack(ctx context.Context, id string, body io.Reader, size int64) (int64, error) {
	checker, isChecker := store.As[store.Checker](s.Store)
	isSuitableSize := size >= smallestChecked && size <= largestChecked
	if !isSuitableSize || !isChecker || !checker.ChecksUploads(ctx, s.Prefix+checksumProbe) {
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
		// The ordinary upload rejects content that does not match its ID, and waits for an unreachable storage.
		return s.put(ctx, dataDir, id, bytes.NewReader(content))
	}
	if s.packs.Add(1)%sampledPacks == 0 {
		return size, s.compare(ctx, dataDir, id)
	}
	return size, nil
}

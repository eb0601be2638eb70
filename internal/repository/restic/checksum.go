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
	// packsPerReadBackSample is the sampling interval: one in this many packs is read back, although the storage has
	// verified its checksum.
	packsPerReadBackSample = 32
	// minChecksummedPackBytes is the size of the smallest pack that is sent with a checksum. A run that has only
	// smaller packs does not need to test whether the storage verifies checksums.
	minChecksummedPackBytes = 64 << 10
	// maxChecksummedPackBytes is the size of the largest pack that is sent with a checksum, which requires holding it
	// in memory. restic's packs exceed targetPackSize by at most one blob.
	maxChecksummedPackBytes = 2 * targetPackSize
	// minServerHashedPackBytes is the size of the smallest pack whose SHA-256 a server is asked to compute. Reading a
	// smaller pack back costs less than asking.
	minServerHashedPackBytes = 1 << 20
	// checksumProbeName is the name of the file that is sent with a wrong checksum, to test whether the storage rejects
	// it.
	checksumProbeName = ".requeen-checksum"
)

// putPack stores a pack and returns its size. size is negative if it is unknown. If the storage verifies or computes
// checksums, only a sample of the packs is read back; otherwise every pack is.
func (s *server) putPack(ctx context.Context, id string, body io.Reader, size int64) (int64, error) {
	checker, isChecker := store.As[store.ChecksumVerifier](s.Store)
	isSuitableSize := size >= minChecksummedPackBytes && size <= maxChecksummedPackBytes
	if !isSuitableSize || !isChecker || !checker.VerifiesChecksums(ctx, s.Prefix+checksumProbeName) {
		return s.streamPack(ctx, id, body)
	}
	if size >= targetPackSize {
		defer process.LowerGCPercent()()
	}
	content, release, err := s.receivePack(ctx, body, size)
	if err != nil {
		return 0, err
	}
	defer release()
	sum := sha256.Sum256(content)
	if hex.EncodeToString(sum[:]) != id || store.PutWithChecksum(ctx, s.Store, s.fileKey(dataDir, id), content, sum) != nil {
		// The ordinary upload rejects content that does not match its ID, and waits for an unreachable storage.
		return s.writeAndVerifyFile(ctx, dataDir, id, bytes.NewReader(content))
	}
	if s.countAndSamplePack() {
		return size, s.verifyFileDigest(ctx, dataDir, id)
	}
	return size, nil
}

// streamPack stores a pack while it arrives, and returns its size. It reads the pack back unless the storage's server
// confirms its SHA-256.
func (s *server) streamPack(ctx context.Context, id string, body io.Reader) (int64, error) {
	size, readBack, err := s.writeFile(ctx, dataDir, id, body)
	if err != nil {
		return 0, err
	}
	hasher, isHasher := store.As[store.ServerHasher](s.Store)
	isConfirmed := isHasher && size >= minServerHashedPackBytes && hasher.ConfirmsSHA256(ctx, s.fileKey(dataDir, id), id)
	if !isConfirmed || s.countAndSamplePack() {
		return size, readBack()
	}
	return size, nil
}

// countAndSamplePack counts a pack that the storage has verified, and reports whether to read it back all the same.
func (s *server) countAndSamplePack() bool {
	return s.checksummedPackCount.Add(1)%packsPerReadBackSample == 0
}

package restic

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"golang.org/x/crypto/poly1305" //nolint:staticcheck // restic's format uses it

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/store"
)

// restic has no command that inserts a file into a snapshot. This file therefore reads and writes a repository's
// directory listings ("trees") directly, as restic's design document describes them. Only restic writes file contents,
// and restic checks every snapshot that this package creates.

// masterKey is the key that encrypts and authenticates all files of a restic repository except its key files.
type masterKey struct {
	MAC struct {
		K []byte `json:"k"`
		R []byte `json:"r"`
	} `json:"mac"`
	Encrypt []byte `json:"encrypt"`
}

// applyKeyStream encrypts or decrypts in with AES-CTR. It also returns the one-time Poly1305 key for the nonce.
func (k masterKey) applyKeyStream(nonce, in []byte) (out []byte, once [32]byte) {
	forData, _ := aes.NewCipher(k.Encrypt) // the sizes were checked
	forTag, _ := aes.NewCipher(k.MAC.K)
	out = make([]byte, len(in))
	cipher.NewCTR(forData, nonce).XORKeyStream(out, in)
	copy(once[:16], k.MAC.R)
	forTag.Encrypt(once[16:], nonce)
	return out, once
}

// encrypt encrypts plain, and returns the nonce, the ciphertext and the authentication tag as one slice.
func (k masterKey) encrypt(plain []byte) []byte {
	nonce := randomBytes(aes.BlockSize)
	sealed, once := k.applyKeyStream(nonce, plain)
	var tag [poly1305.TagSize]byte
	poly1305.Sum(&tag, sealed, &once)
	return slices.Concat(nonce, sealed, tag[:])
}

var errDecryptionFailed = fmt.Errorf("%w: a file can't be decrypted", ErrDamaged)

// decrypt authenticates and decrypts a file or a blob. It returns an ErrDamaged if the tag does not match.
func (k masterKey) decrypt(sealed []byte) ([]byte, error) {
	end := len(sealed) - poly1305.TagSize
	if end < aes.BlockSize {
		return nil, errDecryptionFailed
	}
	plain, once := k.applyKeyStream(sealed[:aes.BlockSize], sealed[aes.BlockSize:end])
	if !poly1305.Verify((*[poly1305.TagSize]byte)(sealed[end:]), sealed[aes.BlockSize:end], &once) {
		return nil, errDecryptionFailed
	}
	return plain, nil
}

// indexFile is the content of a restic index file, which records the pack and offset of each blob.
type indexFile struct {
	Packs []indexPack `json:"packs"`
}

type indexPack struct {
	ID    string      `json:"id"`
	Blobs []indexBlob `json:"blobs"`
}

type indexBlob struct {
	ID           string `json:"id"`
	Type         string `json:"type"`
	Offset       int64  `json:"offset"`
	Length       int64  `json:"length"`
	Uncompressed int64  `json:"uncompressed_length,omitempty"`
}

const (
	// treeBlobType is the type that an index gives to blobs that hold a directory listing.
	treeBlobType = "tree"
	// compressedTreeBlobType is the type byte of a compressed tree blob in a pack's header.
	compressedTreeBlobType = 3
	// compressedFileFirstByte is the first plaintext byte of a compressed index or snapshot file.
	compressedFileFirstByte = 2
	// targetPackSize is the size in bytes at which a pack is considered full and is stored.
	targetPackSize = 16 << 20
	// maxInMemoryFileBytes is the size in bytes of the largest repository file that is read into memory.
	maxInMemoryFileBytes = 1 << 30
)

// treeStore reads the directory listings (trees) of a restic repository, and adds new ones, without running restic.
type treeStore struct {
	Repository
	masterKey         masterKey
	treeLocationsByID map[string]blobLocation // keyed by tree ID

	packCache      map[string][]byte // recently read packs by ID; related trees are usually in the same pack
	packCacheBytes int               // the total size of the cached packs

	pendingPack, pendingHeader []byte // the data and the header of the pack that is being filled
	pendingBlobs               []indexBlob
	pendingIndex               indexFile
	server                     *server // stores the new files; nil if trees are only read
}

// blobLocation is the location of a blob: the ID of its pack, and its index entry within that pack.
type blobLocation struct {
	packID string
	indexBlob
}

// readVerifiedFile returns a repository file, or an ErrDamaged if its SHA-256 differs from its name.
func (r Repository) readVerifiedFile(ctx context.Context, dir, id string) ([]byte, error) {
	if content := r.Uploads.content(dir, id); content != nil {
		return content, nil
	}
	content, err := store.ReadAll(ctx, r.Store, r.fileKey(dir, id), maxInMemoryFileBytes)
	if err == nil && contentID(content) != id {
		err = fmt.Errorf("%w: %s/%s does not match its checksum", ErrDamaged, dir, id)
	}
	return content, err
}

// loadMasterKey loads the master key from the first key file that the password opens.
func (t *treeStore) loadMasterKey(ctx context.Context) error {
	keys, err := t.listResticFiles(ctx, keysDir)
	for _, key := range keys {
		var file, plain []byte
		if file, err = t.readVerifiedFile(ctx, keysDir, key.Name); err == nil {
			_, plain, err = decryptKeyFile(file, t.Password)
		}
		hasSizes := func() bool {
			return len(t.masterKey.Encrypt) == 32 && len(t.masterKey.MAC.K) == 16 && len(t.masterKey.MAC.R) == 16
		}
		if err == nil && json.Unmarshal(plain, &t.masterKey) == nil && hasSizes() {
			return nil
		}
	}
	return errors.Join(errors.New("no key of the restic repository can be decrypted"), err)
}

// readEncryptedJSON reads an index or snapshot file, and returns its decrypted JSON.
func (t *treeStore) readEncryptedJSON(ctx context.Context, dir, id string) (text []byte, err error) {
	if text, err = t.readVerifiedFile(ctx, dir, id); err != nil {
		return nil, err
	}
	return t.masterKey.decryptJSON(text)
}

// decryptJSON decrypts an index or snapshot file, and decompresses it if necessary.
func (k masterKey) decryptJSON(sealed []byte) ([]byte, error) {
	text, err := k.decrypt(sealed)
	if err == nil && bytes.HasPrefix(text, []byte{compressedFileFirstByte}) {
		return archive.DecompressAll(text[1:])
	}
	return text, err
}

// loadTreeLocations reads all index files, and records the location of every tree.
func (t *treeStore) loadTreeLocations(ctx context.Context) error {
	t.treeLocationsByID = map[string]blobLocation{}
	return t.forEachIndexedBlob(ctx, func(at blobLocation) {
		if at.Type == treeBlobType {
			t.treeLocationsByID[at.ID] = at
		}
	})
}

// forEachIndexedBlob reads all index files, and calls visit for every blob. The calls are never concurrent.
func (t *treeStore) forEachIndexedBlob(ctx context.Context, visit func(blobLocation)) error {
	files, err := t.listResticFiles(ctx, indexDir)
	var mu sync.Mutex
	for some := range slices.Chunk(files, concurrentReadsOf(files)) {
		var reading sync.WaitGroup
		for _, f := range some {
			reading.Go(func() {
				text, failed := t.readVerifiedFile(ctx, indexDir, f.Name)
				mu.Lock()
				defer mu.Unlock()
				if failed == nil { // decrypt under the lock, because the JSON is several times larger than the file
					text, failed = t.masterKey.decryptJSON(text)
				}
				if failed == nil {
					failed = visitBlobsInIndexJSON(text, visit)
				}
				err = errors.Join(err, failed)
			})
		}
		reading.Wait()
		if err != nil {
			break
		}
	}
	return err
}

// visitBlobsInIndexJSON calls visit for each blob in the JSON of an index file. It decodes one blob at a time, because
// an index may list hundreds of thousands. It relies on restic writing a pack's ID before the pack's blobs.
func visitBlobsInIndexJSON(text []byte, visit func(blobLocation)) error {
	if !json.Valid(text) {
		return errors.New("an index is not valid JSON")
	}
	for in, pack := json.NewDecoder(bytes.NewReader(text)), ""; ; {
		token, err := in.Token()
		switch token {
		case "id":
			err = in.Decode(&pack)
		case "blobs":
			for token, err = in.Token(); err == nil && token != nil && in.More(); {
				at := blobLocation{packID: pack}
				if err = in.Decode(&at.indexBlob); err == nil {
					visit(at)
				}
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// readTree returns the JSON of a stored tree. It returns an ErrDamaged if no index lists the tree.
func (t *treeStore) readTree(ctx context.Context, id string) (text []byte, err error) {
	at, isKnown := t.treeLocationsByID[id]
	if !isKnown || !IsID(at.packID) {
		return nil, fmt.Errorf("%w: no index has the tree %.8s", ErrDamaged, id)
	}
	pack, isCached := t.packCache[at.packID]
	if !isCached {
		if pack, err = t.readVerifiedFile(ctx, dataDir, at.packID); err != nil {
			return nil, err
		}
		t.packCacheBytes += len(pack)
		if t.packCache == nil || t.packCacheBytes > 3*targetPackSize {
			t.packCache = map[string][]byte{}
			t.packCacheBytes = len(pack)
		}
		t.packCache[at.packID] = pack
	}
	if text, err = io.ReadAll(io.NewSectionReader(bytes.NewReader(pack), at.Offset, at.Length)); err != nil {
		return nil, err
	}
	return t.masterKey.decryptBlob(at.indexBlob, text)
}

// decryptBlob decrypts and decompresses a blob. It returns an ErrDamaged if the result's SHA-256 differs from the
// blob's ID.
func (k masterKey) decryptBlob(b indexBlob, sealed []byte) ([]byte, error) {
	plain, err := k.decrypt(sealed)
	if err == nil && b.Uncompressed > 0 {
		plain, err = archive.DecompressInto(make([]byte, 0, min(b.Uncompressed, targetPackSize)), plain)
		if err != nil {
			err = fmt.Errorf("%w: the %s blob %.8s can't be decompressed: %w", ErrDamaged, b.Type, b.ID, err)
		}
	}
	if err == nil && contentID(plain) != b.ID {
		err = fmt.Errorf("%w: the %s blob %.8s does not match its checksum", ErrDamaged, b.Type, b.ID)
	}
	return plain, err
}

// contentID returns the ID that restic gives to content: its SHA-256 in hexadecimal.
func contentID(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// addTree adds the JSON of a tree to the pack that is being filled, unless the repository already has that tree. It
// returns the tree's ID.
func (t *treeStore) addTree(ctx context.Context, text []byte) (string, error) {
	sum := sha256.Sum256(text)
	id := hex.EncodeToString(sum[:])
	if _, isKnown := t.treeLocationsByID[id]; isKnown {
		return id, nil
	}
	sealed := t.masterKey.encrypt(archive.CompressAll(text))
	t.treeLocationsByID[id] = blobLocation{}
	t.pendingBlobs = append(t.pendingBlobs,
		indexBlob{id, treeBlobType, int64(len(t.pendingPack)), int64(len(sealed)), int64(len(text))})
	t.pendingPack = append(t.pendingPack, sealed...)
	t.pendingHeader = binary.LittleEndian.AppendUint32(append(t.pendingHeader, compressedTreeBlobType), uint32(len(sealed)))
	t.pendingHeader = append(binary.LittleEndian.AppendUint32(t.pendingHeader, uint32(len(text))), sum[:]...)
	if len(t.pendingPack) < targetPackSize {
		return id, nil
	}
	return id, t.writePendingPack(ctx)
}

// writePendingPack stores the pack that is being filled, if it has any blobs, and adds it to the new index.
func (t *treeStore) writePendingPack(ctx context.Context) error {
	if len(t.pendingBlobs) == 0 {
		return nil
	}
	header := t.masterKey.encrypt(t.pendingHeader)
	pack := binary.LittleEndian.AppendUint32(append(t.pendingPack, header...), uint32(len(header)))
	id := contentID(pack)
	t.pendingIndex.Packs = append(t.pendingIndex.Packs, indexPack{id, t.pendingBlobs})
	t.pendingPack, t.pendingHeader, t.pendingBlobs = nil, nil, nil
	return t.server.addFile(ctx, dataDir, id, bytes.NewReader(pack), int64(len(pack)))
}

// writeEncryptedJSON compresses and encrypts the JSON of an index or snapshot, and stores it in dir.
func (t *treeStore) writeEncryptedJSON(ctx context.Context, dir string, text []byte) error {
	file := t.masterKey.encrypt(append([]byte{compressedFileFirstByte}, archive.CompressAll(text)...))
	return t.server.addFile(ctx, dir, contentID(file), bytes.NewReader(file), int64(len(file)))
}

// flushPackAndIndex stores the last pack of added trees, and then an index file that lists all new packs.
func (t *treeStore) flushPackAndIndex(ctx context.Context) error {
	if err := t.writePendingPack(ctx); err != nil || len(t.pendingIndex.Packs) == 0 {
		return err
	}
	text, _ := json.Marshal(t.pendingIndex) // strings and numbers always encode
	return t.writeEncryptedJSON(ctx, indexDir, text)
}

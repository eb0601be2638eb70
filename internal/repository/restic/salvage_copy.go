package restic

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"syscall"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// isSingleFileDamage reports whether err means that a single file is corrupt, missing or unreadable. Any other error may be
// temporary, and must not be reported as data loss.
func isSingleFileDamage(err error) bool {
	kinds := []error{ErrDamaged, fs.ErrNotExist, syscall.EIO, repoerr.ErrTooLong}
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// repositoryCopy is one copy of a restic repository, with an index that is rebuilt in memory from its readable index
// files and pack headers.
type repositoryCopy struct {
	treeStore
	keyAndIndexFiles     []fileEntry               // the key and index files that existed when the index was rebuilt
	readableIndexIDs     []string                  // the IDs of the readable index files
	unindexedPackHeaders map[string][]byte         // the decrypted headers of the packs that no readable index lists
	packSizes            map[string]int64          // keyed by pack ID; nil until the index is rebuilt
	allTreeLocations     map[string][]blobLocation // every location of each tree, since a blob may be stored more than once
	indexDamage          error                     // the error of a damaged index file, or nil
}

// isIndexCurrent reports whether the rebuilt index is still valid, and returns the current list of key and index files.
// A backup, a prune or an unmounted network share invalidates the index.
func (c *repositoryCopy) isIndexCurrent(ctx context.Context) (bool, []fileEntry, error) {
	keys, err := c.listResticFiles(ctx, keysDir)
	if err != nil {
		return false, nil, err
	}
	indexes, err := c.listResticFiles(ctx, indexDir)
	listing := slices.Concat(keys, indexes)
	return c.packSizes != nil && slices.Equal(listing, c.keyAndIndexFiles), listing, err
}

// rebuildIndex builds the in-memory index from the readable index files, and from the headers of the packs that they
// don't list. It does nothing if the index is still valid.
func (c *repositoryCopy) rebuildIndex(ctx context.Context, key masterKey, reads func(int64)) error {
	isValid, listing, err := c.isIndexCurrent(ctx)
	if err != nil || isValid {
		return err
	}
	*c = repositoryCopy{
		treeStore: treeStore{Repository: c.Repository, masterKey: key}, keyAndIndexFiles: listing,
		unindexedPackHeaders: map[string][]byte{}, allTreeLocations: map[string][]blobLocation{},
	}
	isIndexed := map[string]bool{}
	note := func(at blobLocation) {
		isIndexed[at.packID] = true
		if at.Type == treeBlobType {
			c.allTreeLocations[at.ID] = append(c.allTreeLocations[at.ID], at)
		}
	}
	indexes, err := c.listResticFiles(ctx, indexDir)
	if err != nil {
		return err
	}
	for _, f := range indexes {
		switch err := c.visitBlobsInIndexFile(ctx, f.Name, note); {
		case err == nil:
			c.readableIndexIDs = append(c.readableIndexIDs, f.Name)
		case isSingleFileDamage(err):
			c.indexDamage = err
		default:
			return err
		}
	}
	packs, err := c.listResticFiles(ctx, dataDir)
	if err != nil {
		return err
	}
	sizes := map[string]int64{}
	for _, pack := range packs {
		sizes[pack.Name] = pack.Size
		if isIndexed[pack.Name] {
			continue
		}
		header, err := c.readPackHeader(ctx, pack)
		if err != nil && !isSingleFileDamage(err) {
			return err
		}
		c.unindexedPackHeaders[pack.Name] = header
		visitBlobsInPackHeader(pack.Name, header, note)
		reads(int64(len(header)))
	}
	c.packSizes = sizes
	return nil
}

func (c *repositoryCopy) visitBlobsInIndexFile(ctx context.Context, id string, visit func(blobLocation)) error {
	text, err := c.readEncryptedJSON(ctx, indexDir, id)
	if err != nil {
		return err
	}
	return visitBlobsInIndexJSON(text, visit)
}

// readPackHeader returns a pack's decrypted header, which lists its blobs. The header is at the end of the pack,
// followed by its length in four bytes.
func (c *repositoryCopy) readPackHeader(ctx context.Context, pack fileEntry) ([]byte, error) {
	end, err := c.readPackRange(ctx, pack, pack.Size-4, 4)
	if err != nil {
		return nil, err
	}
	length := int64(binary.LittleEndian.Uint32(end))
	sealed, err := c.readPackRange(ctx, pack, pack.Size-4-length, length)
	if err != nil {
		return nil, err
	}
	return c.masterKey.decrypt(sealed)
}

// visitBlobsInPackHeader calls visit for each blob in a decrypted pack header. Each entry consists of a type, a length,
// the uncompressed length if the blob is compressed, and an ID.
func visitBlobsInPackHeader(pack string, header []byte, visit func(blobLocation)) {
	const treeBit, compressedBit, idSize, plainEntry = 1, 2, 32, 37
	for offset := int64(0); len(header) >= plainEntry; {
		b := indexBlob{Type: "data", Offset: offset, Length: int64(binary.LittleEndian.Uint32(header[1:]))}
		size := plainEntry
		if header[0]&treeBit != 0 {
			b.Type = treeBlobType
		}
		if header[0]&compressedBit != 0 {
			b.Uncompressed = int64(binary.LittleEndian.Uint32(header[5:]))
			size = min(size+4, len(header))
		}
		b.ID = hex.EncodeToString(header[size-idSize : size])
		visit(blobLocation{pack, b})
		header = header[size:]
		offset += b.Length
	}
}

// readPackRange returns a byte range of a pack. It returns an ErrDamaged if the range is not within the pack.
func (c *repositoryCopy) readPackRange(ctx context.Context, pack fileEntry, offset, length int64) ([]byte, error) {
	if offset < 0 || length <= 0 || offset+length > pack.Size {
		return nil, fmt.Errorf("%w: the pack %s is missing or too short", ErrDamaged, pack.Name)
	}
	in, _, err := c.Store.OpenRange(ctx, c.fileKey(dataDir, pack.Name), offset, length)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	content := make([]byte, length)
	_, err = io.ReadFull(in, content)
	return content, cmp.Or(err, ctx.Err())
}

// readBlobRange returns the encrypted bytes from the start of the blob first to the end of the blob last, which must be
// in the same pack.
func (c *repositoryCopy) readBlobRange(ctx context.Context, first, last blobLocation) ([]byte, error) {
	pack := fileEntry{Name: first.packID, Size: c.packSizes[first.packID]}
	return c.readPackRange(ctx, pack, first.Offset, last.Offset+last.Length-first.Offset)
}

// visitAllBlobs calls visit for every blob in the rebuilt index.
func (c *repositoryCopy) visitAllBlobs(ctx context.Context, visit func(blobLocation)) error {
	for _, id := range c.readableIndexIDs {
		if err := c.visitBlobsInIndexFile(ctx, id, visit); err != nil {
			return err
		}
	}
	for pack, header := range c.unindexedPackHeaders {
		visitBlobsInPackHeader(pack, header, visit)
	}
	return nil
}

// locateDataBlobsByPack returns the locations of the wanted data blobs, grouped by pack ID and sorted by offset.
func (c *repositoryCopy) locateDataBlobsByPack(ctx context.Context, wanted map[string]bool) (map[string][]blobLocation, error) {
	byPack := map[string][]blobLocation{}
	note := func(at blobLocation) {
		if at.Type != treeBlobType && wanted[at.ID] {
			byPack[at.packID] = append(byPack[at.packID], at)
		}
	}
	if err := c.visitAllBlobs(ctx, note); err != nil {
		return nil, err
	}
	for _, list := range byPack {
		slices.SortFunc(list, func(a, b blobLocation) int { return cmp.Compare(a.Offset, b.Offset) })
	}
	return byPack, nil
}

// maxBitRepairFileBytes is the size of the largest file in which a flipped bit is searched for by trying every bit. Key
// and snapshot files are far smaller.
const maxBitRepairFileBytes = 4 << 10

// readFileRepairingBitFlip returns a key or snapshot file, and repairs a single flipped bit in it, because all data
// depends on these files. The repair is possible because a file's name is its digest. For a corrupt file, repaired or
// not, it returns both the content and an ErrDamaged.
func (r Repository) readFileRepairingBitFlip(ctx context.Context, dir, id string) ([]byte, error) {
	content, err := store.ReadAll(ctx, r.Store, r.fileKey(dir, id), maxInMemoryFileBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s/%s is missing", ErrDamaged, dir, id)
	}
	if err != nil || contentID(content) == id {
		return content, err
	}
	for bit := 0; len(content) <= maxBitRepairFileBytes && bit < 8*len(content); bit++ {
		content[bit/8] ^= 1 << (bit % 8)
		if contentID(content) == id {
			return content, fmt.Errorf("%w: %s/%s has a flipped bit", ErrDamaged, dir, id)
		}
		content[bit/8] ^= 1 << (bit % 8)
	}
	return content, fmt.Errorf("%w: %s/%s does not match its checksum", ErrDamaged, dir, id)
}

// packAliasStore is a store that maps the pack names of a salvaged repository to the real packs in other stores.
type packAliasStore struct {
	store.Store
	originsByKey map[string]packOrigin // keyed by the pack's key in the salvaged repository
}

// packOrigin is the store and the key under which a pack is really stored.
type packOrigin struct {
	store store.Store
	key   string
}

func (packAliasStore) List(context.Context, string) ([]store.Object, error) { return nil, nil }

func (b packAliasStore) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	origin, exists := b.originsByKey[key]
	if !exists {
		return nil, 0, fs.ErrNotExist
	}
	return origin.store.OpenRange(ctx, origin.key, offset, length)
}

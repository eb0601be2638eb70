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

// isDamage reports whether err means that a single file is corrupt, missing or unreadable. Any other error may be
// temporary, and must not be reported as data loss.
func isDamage(err error) bool {
	kinds := []error{ErrDamaged, fs.ErrNotExist, syscall.EIO, repoerr.ErrTooLong}
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// salvagedCopy is one copy of a restic repository, with an index that is rebuilt in memory from its readable index
// files and pack headers.
type salvagedCopy struct {
	trees
	listing    []entry            // the key and index files that existed when the index was rebuilt
	indexes    []string           // the IDs of the readable index files
	headers    map[string][]byte  // the decrypted headers of the packs that no readable index lists
	packSizes  map[string]int64   // keyed by pack ID; nil until the index is rebuilt
	treePlaces map[string][]place // every location of each tree, since a blob may be stored more than once
	damage     error              // the error of a damaged index file, or nil
}

// isUnchanged reports whether the rebuilt index is still valid, and returns the current list of key and index files. A
// backup, a prune or an unmounted network share invalidates the index.
func (c *salvagedCopy) isUnchanged(ctx context.Context) (bool, []entry, error) {
	keys, err := c.files(ctx, keysDir)
	if err != nil {
		return false, nil, err
	}
	indexes, err := c.files(ctx, indexDir)
	listing := slices.Concat(keys, indexes)
	return c.packSizes != nil && slices.Equal(listing, c.listing), listing, err
}

// rebuildIndex builds the in-memory index from the readable index files, and from the headers of the packs that they
// don't list. It does nothing if the index is still valid.
func (c *salvagedCopy) rebuildIndex(ctx context.Context, key masterKey, reads func(int64)) error {
	isValid, listing, err := c.isUnchanged(ctx)
	if err != nil || isValid {
		return err
	}
	*c = salvagedCopy{
		trees: trees{Repository: c.Repository, key: key}, listing: listing,
		headers: map[string][]byte{}, treePlaces: map[string][]place{},
	}
	isIndexed := map[string]bool{}
	note := func(at place) {
		isIndexed[at.pack] = true
		if at.Type == treeBlob {
			c.treePlaces[at.ID] = append(c.treePlaces[at.ID], at)
		}
	}
	indexes, err := c.files(ctx, indexDir)
	if err != nil {
		return err
	}
	for _, f := range indexes {
		switch err := c.visitIndex(ctx, f.Name, note); {
		case err == nil:
			c.indexes = append(c.indexes, f.Name)
		case isDamage(err):
			c.damage = err
		default:
			return err
		}
	}
	packs, err := c.files(ctx, dataDir)
	if err != nil {
		return err
	}
	sizes := map[string]int64{}
	for _, pack := range packs {
		sizes[pack.Name] = pack.Size
		if isIndexed[pack.Name] {
			continue
		}
		header, err := c.readHeader(ctx, pack)
		if err != nil && !isDamage(err) {
			return err
		}
		c.headers[pack.Name] = header
		visitHeader(pack.Name, header, note)
		reads(int64(len(header)))
	}
	c.packSizes = sizes
	return nil
}

func (c *salvagedCopy) visitIndex(ctx context.Context, id string, visit func(place)) error {
	text, err := c.readJSON(ctx, indexDir, id)
	if err != nil {
		return err
	}
	return visitPlaces(text, visit)
}

// readHeader returns a pack's decrypted header, which lists its blobs. The header is at the end of the pack, followed
// by its length in four bytes.
func (c *salvagedCopy) readHeader(ctx context.Context, pack entry) ([]byte, error) {
	end, err := c.readRange(ctx, pack, pack.Size-4, 4)
	if err != nil {
		return nil, err
	}
	length := int64(binary.LittleEndian.Uint32(end))
	sealed, err := c.readRange(ctx, pack, pack.Size-4-length, length)
	if err != nil {
		return nil, err
	}
	return c.key.open(sealed)
}

// visitHeader calls visit for each blob in a decrypted pack header. Each entry consists of a type, a length, the
// uncompressed length if the blob is compressed, and an ID.
func visitHeader(pack string, header []byte, visit func(place)) {
	const treeBit, compressedBit, idSize, plainEntry = 1, 2, 32, 37
	for offset := int64(0); len(header) >= plainEntry; {
		b := indexBlob{Type: "data", Offset: offset, Length: int64(binary.LittleEndian.Uint32(header[1:]))}
		size := plainEntry
		if header[0]&treeBit != 0 {
			b.Type = treeBlob
		}
		if header[0]&compressedBit != 0 {
			b.Uncompressed = int64(binary.LittleEndian.Uint32(header[5:]))
			size = min(size+4, len(header))
		}
		b.ID = hex.EncodeToString(header[size-idSize : size])
		visit(place{pack, b})
		header = header[size:]
		offset += b.Length
	}
}

// readRange returns a byte range of a pack. It returns an ErrDamaged if the range is not within the pack.
func (c *salvagedCopy) readRange(ctx context.Context, pack entry, offset, length int64) ([]byte, error) {
	if offset < 0 || length <= 0 || offset+length > pack.Size {
		return nil, fmt.Errorf("%w: the pack %s is missing or too short", ErrDamaged, pack.Name)
	}
	in, _, err := c.Store.OpenRange(ctx, c.Repository.key(dataDir, pack.Name), offset, length)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	content := make([]byte, length)
	_, err = io.ReadFull(in, content)
	return content, cmp.Or(err, ctx.Err())
}

// readSpan returns the encrypted bytes from the start of the blob first to the end of the blob last, which must be in
// the same pack.
func (c *salvagedCopy) readSpan(ctx context.Context, first, last place) ([]byte, error) {
	return c.readRange(ctx, entry{first.pack, c.packSizes[first.pack]}, first.Offset, last.Offset+last.Length-first.Offset)
}

// visitAll calls visit for every blob in the rebuilt index.
func (c *salvagedCopy) visitAll(ctx context.Context, visit func(place)) error {
	for _, id := range c.indexes {
		if err := c.visitIndex(ctx, id, visit); err != nil {
			return err
		}
	}
	for pack, header := range c.headers {
		visitHeader(pack, header, visit)
	}
	return nil
}

// findData returns the locations of the wanted data blobs, grouped by pack ID and sorted by offset.
func (c *salvagedCopy) findData(ctx context.Context, wanted map[string]bool) (map[string][]place, error) {
	byPack := map[string][]place{}
	note := func(at place) {
		if at.Type != treeBlob && wanted[at.ID] {
			byPack[at.pack] = append(byPack[at.pack], at)
		}
	}
	if err := c.visitAll(ctx, note); err != nil {
		return nil, err
	}
	for _, list := range byPack {
		slices.SortFunc(list, func(a, b place) int { return cmp.Compare(a.Offset, b.Offset) })
	}
	return byPack, nil
}

// largestCorrected is the size of the largest file in which a flipped bit is searched for by trying every bit. Key and
// snapshot files are far smaller.
const largestCorrected = 4 << 10

// readSmall returns a key or snapshot file, and repairs a single flipped bit in it, because all data depends on these
// files. The repair is possible because a file's name is its digest. For a corrupt file, repaired or not, it returns
// both the content and an ErrDamaged.
func (r Repository) readSmall(ctx context.Context, dir, id string) ([]byte, error) {
	content, err := store.ReadAll(ctx, r.Store, r.key(dir, id), mostFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %s/%s is missing", ErrDamaged, dir, id)
	}
	if err != nil || idOf(content) == id {
		return content, err
	}
	for bit := 0; len(content) <= largestCorrected && bit < 8*len(content); bit++ {
		content[bit/8] ^= 1 << (bit % 8)
		if idOf(content) == id {
			return content, fmt.Errorf("%w: %s/%s has a flipped bit", ErrDamaged, dir, id)
		}
		content[bit/8] ^= 1 << (bit % 8)
	}
	return content, fmt.Errorf("%w: %s/%s has other bytes than were stored", ErrDamaged, dir, id)
}

// borrowedPacks is a store that maps the pack names of a salvaged repository to the real packs in other stores.
type borrowedPacks struct {
	store.Store
	origins map[string]packOrigin // keyed by the pack's key in the salvaged repository
}

// packOrigin is the store and the key under which a pack is really stored.
type packOrigin struct {
	store store.Store
	key   string
}

func (borrowedPacks) List(context.Context, string) ([]store.Object, error) { return nil, nil }

func (b borrowedPacks) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	origin, exists := b.origins[key]
	if !exists {
		return nil, 0, fs.ErrNotExist
	}
	return origin.store.OpenRange(ctx, origin.key, offset, length)
}

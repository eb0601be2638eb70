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

// apply encrypts or decrypts in with AES-CTR. It also returns the one-time Poly1305 key for the nonce.
func (k masterKey) apply(nonce, in []byte) (out []byte, once [32]byte) {
	forData, _ := aes.NewCipher(k.Encrypt) // the sizes were checked
	forTag, _ := aes.NewCipher(k.MAC.K)
	out = make([]byte, len(in))
	cipher.NewCTR(forData, nonce).XORKeyStream(out, in)
	copy(once[:16], k.MAC.R)
	forTag.Encrypt(once[16:], nonce)
	return out, once
}

// seal encrypts plain, and returns the nonce, the ciphertext and the authentication tag as one slice.
func (k masterKey) seal(plain []byte) []byte {
	nonce := random(aes.BlockSize)
	sealed, once := k.apply(nonce, plain)
	var tag [poly1305.TagSize]byte
	poly1305.Sum(&tag, sealed, &once)
	return slices.Concat(nonce, sealed, tag[:])
}

var errSeal = fmt.Errorf("%w: a file does not decrypt", ErrDamaged)

// open authenticates and decrypts a file or a blob. It returns an ErrDamaged if the tag does not match.
func (k masterKey) open(sealed []byte) ([]byte, error) {
	end := len(sealed) - poly1305.TagSize
	if end < aes.BlockSize {
		return nil, errSeal
	}
	plain, once := k.apply(sealed[:aes.BlockSize], sealed[aes.BlockSize:end])
	if !poly1305.Verify((*[poly1305.TagSize]byte)(sealed[end:]), sealed[aes.BlockSize:end], &once) {
		return nil, errSeal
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
	// treeBlob is the type that an index gives to blobs that hold a directory listing.
	treeBlob = "tree"
	// compressedTree is the type byte of a compressed tree blob in a pack's header.
	compressedTree = 3
	// compressedFile is the first plaintext byte of a compressed index or snapshot file.
	compressedFile = 2
	// packSize is the size in bytes at which a pack is considered full and is stored.
	packSize = 16 << 20
	// mostFile is the size in bytes of the largest repository file that is read into memory.
	mostFile = 1 << 30
)

// trees reads the directory listings (trees) of a restic repository, and adds new ones, without running restic.
type trees struct {
	Repository
	key    masterKey
	places map[string]place // keyed by tree ID

	packs  map[string][]byte // recently read packs by ID; related trees are usually in the same pack
	cached int               // the total size of the cached packs

	pack, header []byte // the data and the header of the pack that is being filled
	blobs        []indexBlob
	index        indexFile
	server       *server // stores the new files; nil if trees are only read
}

// place is the location of a blob: the ID of its pack, and its index entry within that pack.
type place struct {
	pack string
	indexBlob
}

// readFile returns a repository file, and adds it to the cache r.Recent. It returns an ErrDamaged if the file's SHA-256
// differs from its name.
func (r Repository) readFile(ctx context.Context, dir, id string) ([]byte, error) {
	content, err := store.ReadAll(ctx, r.Store, r.key(dir, id), mostFile)
	if err == nil && idOf(content) != id {
		err = fmt.Errorf("%w: %s/%s has other bytes than were stored", ErrDamaged, dir, id)
	}
	if err == nil {
		r.Recent.add(r.key(dir, id), content)
	}
	return content, err
}

// readKey loads the master key from the first key file that the password opens.
func (t *trees) readKey(ctx context.Context) error {
	keys, err := t.files(ctx, keysDir)
	for _, key := range keys {
		var file, plain []byte
		if file, err = t.readFile(ctx, keysDir, key.Name); err == nil {
			_, plain, err = openKey(file, t.Password)
		}
		hasSizes := func() bool { return len(t.key.Encrypt) == 32 && len(t.key.MAC.K) == 16 && len(t.key.MAC.R) == 16 }
		if err == nil && json.Unmarshal(plain, &t.key) == nil && hasSizes() {
			return nil
		}
	}
	return errors.Join(errors.New("no key of the restic repository opens"), err)
}

// readJSON reads an index or snapshot file, and returns its decrypted JSON.
func (t *trees) readJSON(ctx context.Context, dir, id string) (text []byte, err error) {
	if text, err = t.readFile(ctx, dir, id); err != nil {
		return nil, err
	}
	return t.key.openJSON(text)
}

// openJSON decrypts an index or snapshot file, and decompresses it if necessary.
func (k masterKey) openJSON(sealed []byte) ([]byte, error) {
	text, err := k.open(sealed)
	if err == nil && bytes.HasPrefix(text, []byte{compressedFile}) {
		return archive.DecompressAll(text[1:])
	}
	return text, err
}

// readIndex reads all index files, and records the location of every tree.
func (t *trees) readIndex(ctx context.Context) error {
	t.places = map[string]place{}
	return t.eachBlob(ctx, func(at place) {
		if at.Type == treeBlob {
			t.places[at.ID] = at
		}
	})
}

// eachBlob reads all index files, and calls visit for every blob. The calls are never concurrent.
func (t *trees) eachBlob(ctx context.Context, visit func(place)) error {
	files, err := t.files(ctx, indexDir)
	var mu sync.Mutex
	for some := range slices.Chunk(files, 4) {
		var reading sync.WaitGroup
		for _, f := range some {
			reading.Go(func() {
				text, failed := t.readFile(ctx, indexDir, f.Name)
				mu.Lock()
				defer mu.Unlock()
				if failed == nil { // decrypt under the lock, because the JSON is several times larger than the file
					text, failed = t.key.openJSON(text)
				}
				if failed == nil {
					failed = visitPlaces(text, visit)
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

// visitPlaces calls visit for each blob in the JSON of an index file. It decodes one blob at a time, because an index
// may list hundreds of thousands. It relies on restic writing a pack's ID before the pack's blobs.
func visitPlaces(text []byte, visit func(place)) error {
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
				at := place{pack: pack}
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
func (t *trees) readTree(ctx context.Context, id string) (text []byte, err error) {
	at, isKnown := t.places[id]
	if !isKnown || !IsID(at.pack) {
		return nil, fmt.Errorf("%w: no index has the tree %.8s", ErrDamaged, id)
	}
	pack, isCached := t.packs[at.pack]
	if !isCached {
		if pack, err = t.readFile(ctx, dataDir, at.pack); err != nil {
			return nil, err
		}
		t.cached += len(pack)
		if t.packs == nil || t.cached > 3*packSize {
			t.packs = map[string][]byte{}
			t.cached = len(pack)
		}
		t.packs[at.pack] = pack
	}
	if text, err = io.ReadAll(io.NewSectionReader(bytes.NewReader(pack), at.Offset, at.Length)); err != nil {
		return nil, err
	}
	return t.key.openBlob(at.indexBlob, text)
}

// openBlob decrypts and decompresses a blob. It returns an ErrDamaged if the result's SHA-256 differs from the blob's
// ID.
func (k masterKey) openBlob(b indexBlob, sealed []byte) ([]byte, error) {
	plain, err := k.open(sealed)
	if err == nil && b.Uncompressed > 0 {
		plain, err = archive.DecompressInto(make([]byte, 0, min(b.Uncompressed, packSize)), plain)
	}
	if err == nil && idOf(plain) != b.ID {
		err = fmt.Errorf("%w: the %s blob %.8s has other bytes than its name says", ErrDamaged, b.Type, b.ID)
	}
	return plain, err
}

// idOf returns the ID that restic gives to content: its SHA-256 in hexadecimal.
func idOf(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// addTree adds the JSON of a tree to the pack that is being filled, unless the repository already has that tree. It
// returns the tree's ID.
func (t *trees) addTree(ctx context.Context, text []byte) (string, error) {
	sum := sha256.Sum256(text)
	id := hex.EncodeToString(sum[:])
	if _, isKnown := t.places[id]; isKnown {
		return id, nil
	}
	sealed := t.key.seal(archive.CompressAll(text))
	t.places[id] = place{}
	t.blobs = append(t.blobs, indexBlob{id, treeBlob, int64(len(t.pack)), int64(len(sealed)), int64(len(text))})
	t.pack = append(t.pack, sealed...)
	t.header = binary.LittleEndian.AppendUint32(append(t.header, compressedTree), uint32(len(sealed)))
	t.header = append(binary.LittleEndian.AppendUint32(t.header, uint32(len(text))), sum[:]...)
	if len(t.pack) < packSize {
		return id, nil
	}
	return id, t.writePack(ctx)
}

// writePack stores the pack that is being filled, if it has any blobs, and adds it to the new index.
func (t *trees) writePack(ctx context.Context) error {
	if len(t.blobs) == 0 {
		return nil
	}
	header := t.key.seal(t.header)
	pack := binary.LittleEndian.AppendUint32(append(t.pack, header...), uint32(len(header)))
	id := idOf(pack)
	t.index.Packs = append(t.index.Packs, indexPack{id, t.blobs})
	t.pack, t.header, t.blobs = nil, nil, nil
	return t.server.add(ctx, dataDir, id, bytes.NewReader(pack), int64(len(pack)))
}

// writeJSON compresses and encrypts the JSON of an index or snapshot, and stores it in dir.
func (t *trees) writeJSON(ctx context.Context, dir string, text []byte) error {
	file := t.key.seal(append([]byte{compressedFile}, archive.CompressAll(text)...))
	return t.server.add(ctx, dir, idOf(file), bytes.NewReader(file), int64(len(file)))
}

// finish stores the last pack of added trees, and then an index file that lists all new packs.
func (t *trees) finish(ctx context.Context) error {
	if err := t.writePack(ctx); err != nil || len(t.index.Packs) == 0 {
		return err
	}
	text, _ := json.Marshal(t.index) // strings and numbers always encode
	return t.writeJSON(ctx, indexDir, text)
}

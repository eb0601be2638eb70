package simrestic

import (
	"encoding/binary"
	"encoding/hex"
	"net/http"

	"github.com/requeen/requeen/internal/repository/archive"
)

const (
	dataBlob = "data"
	treeBlob = "tree"
)

// headerTypes are the types of compressed blobs in a pack's header.
var headerTypes = map[string]byte{dataBlob: 2, treeBlob: 3}

func (r *Repository) readBlob(id string) ([]byte, error) {
	b, isIndexed := r.blobs[id]
	if !isIndexed {
		return nil, errNoBlob
	}
	if r.lastPackID != b.pack {
		content, err := r.request(http.MethodGet, "data/"+b.pack, nil)
		if err != nil {
			return nil, err
		}
		r.lastPackID, r.lastPack = b.pack, content
	}
	compressed, err := r.key.open(r.lastPack[min(b.Offset, len(r.lastPack)):min(b.Offset+b.Length, len(r.lastPack))])
	if err != nil {
		return nil, err
	}
	return archive.DecompressAll(compressed)
}

// addBlob adds a blob to the next pack, unless the repository has it.
func (r *Repository) addBlob(kind string, content []byte) (id string) {
	id = idOf(content)
	if _, isKnown := r.blobs[id]; !isKnown {
		sealed := r.key.seal(archive.CompressAll(content))
		r.blobs[id] = blob{ID: id, Type: kind, Offset: len(r.unsavedContent), Length: len(sealed), Uncompressed: len(content)}
		r.unsaved, r.unsavedContent = append(r.unsaved, r.blobs[id]), append(r.unsavedContent, sealed...)
	}
	return id
}

// savePack stores the blobs that were added since the last pack. It returns "" if there are none.
func (r *Repository) savePack() (id string, err error) {
	if len(r.unsaved) == 0 {
		return "", nil
	}
	var header []byte
	for _, b := range r.unsaved {
		header = binary.LittleEndian.AppendUint32(append(header, headerTypes[b.Type]), uint32(b.Length))
		header, _ = hex.AppendDecode(binary.LittleEndian.AppendUint32(header, uint32(b.Uncompressed)), []byte(b.ID)) // of idOf
	}
	header = r.key.seal(header)
	id, err = r.add("data", binary.LittleEndian.AppendUint32(append(r.unsavedContent, header...), uint32(len(header))))
	r.unindexed, r.unsaved, r.unsavedContent = append(r.unindexed, pack{id, r.unsaved}), nil, nil
	return id, err
}

// saveSnapshot stores the last pack, the index and then the snapshot.
func (r *Repository) saveSnapshot(s snapshot) error {
	_, err := r.savePack()
	if err == nil && len(r.unindexed) > 0 {
		err = addJSON(r, "index", index{r.unindexed})
	}
	if err != nil {
		return err
	}
	return addJSON(r, "snapshots", s)
}

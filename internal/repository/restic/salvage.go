package restic

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/internal/repository/store"
)

// Salvager makes undamaged snapshots out of a damaged repository and its copies. It writes to none of them.
type Salvager struct {
	mu     sync.Mutex
	copies []*salvagedCopy // the first is the repository itself
}

// NewSalvager returns the salvager of a repository. Its copies have the same key, and packs of their own.
func NewSalvager(r Repository, copies ...Repository) *Salvager {
	s := new(Salvager)
	for _, c := range append([]Repository{r}, copies...) {
		s.copies = append(s.copies, &salvagedCopy{trees: trees{Repository: c}})
	}
	return s
}

// Scope is the part of a snapshot to salvage.
type Scope struct {
	Folder    string   // "" for a snapshot of one source
	IsStream  bool     // the folder's stream is wanted, and no files beside it
	Paths     []string // relative to the source; none means all
	NamesOnly bool     // no file's content is checked, or can be read afterwards
	// Unreadable are blobs that an earlier salvage has lost. Files that need one are not read.
	Unreadable map[string]bool
}

func (s Scope) includes(name string) bool {
	isRelated := func(p string) bool {
		return p == "." || strings.HasPrefix(name+"/", p+"/") || strings.HasPrefix(p, name+"/")
	}
	return len(s.Paths) == 0 || name == "." || slices.ContainsFunc(s.Paths, isRelated)
}

// Loss is a file or a directory that no copy has whole.
type Loss struct {
	Path        string // relative to the source; "." is all of it
	IsDirectory bool
	Head        []byte // the file's first bytes, if they are readable
	siblings    directory
}

// HasSibling reports whether the backup has an entry whose path is that of the loss with a suffix.
func (l Loss) HasSibling(suffix string) bool { return l.siblings[path.Base(l.Path)+suffix] != nil }

// Salvaged is a repository in memory with one snapshot. All its blobs were read, and compared with their IDs.
type Salvaged struct {
	Repository
	ID         string
	Lost       []Loss          // the snapshot has none of these
	Found      []string        // those of the scope's paths that it has
	Unreadable map[string]bool // the data blobs that no copy has
	Damage     error           // the first that was met in the repository itself, or nil
	CopyErrors []error         // of the copies that could not be asked
}

// salvage is one call of Salvage.
type salvage struct {
	Salvaged
	scope   Scope
	copies  []*salvagedCopy
	isReady map[*salvagedCopy]bool // false for a copy that has failed
	reads   func(int64)
	out     trees
	packs   borrowedPacks
	heads   map[string][]byte // by the ID of a file's first blob
}

const (
	headSize = 16
	// readerConfig is all that restic needs to read a repository. The polynomial only has to be irreducible.
	readerConfig = `{"version":2,"id":%q,"chunker_polynomial":"3da3358b4dc173"}`
)

// Salvage reads a part of a snapshot, each blob from the first copy that has it. reads may be nil.
func (s *Salvager) Salvage(ctx context.Context, snapshot string, scope Scope, reads func(int64)) (Salvaged, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own, total := s.copies[0], int64(0)
	v := &salvage{scope: scope, copies: s.copies, isReady: map[*salvagedCopy]bool{}, heads: map[string][]byte{},
		packs: borrowedPacks{own.Store, map[string]packOrigin{}}}
	v.reads = func(n int64) {
		if total += n; reads != nil {
			reads(total)
		}
	}
	v.Repository = Repository{Store: overlay{Store: v.packs, added: map[string][]byte{}}, Prefix: own.Prefix, Password: own.Password}
	v.Unreadable = map[string]bool{}
	added, err := v.serve(ctx, Access{}, func(ctx context.Context, to *server) error {
		v.out = trees{Repository: v.Repository, server: to, places: map[string]place{}}
		return v.write(ctx, snapshot)
	})
	if err == nil && v.isReady[own] && v.Damage != nil {
		if isUnchanged, _, failure := own.isUnchanged(ctx); failure != nil || !isUnchanged {
			err = cmp.Or(failure, errors.New("its restic repository was changed while it was read"))
		}
	}
	if len(added.Snapshots) > 0 {
		v.ID = added.Snapshots[0]
	}
	return v.Salvaged, err
}

func (v *salvage) write(ctx context.Context, snapshot string) error {
	root, err := v.findRoot(ctx, snapshot)
	if err != nil {
		return err
	}
	var top directory
	if root != "" {
		top, err = v.findTree(ctx, root)
	}
	if err == nil && top != nil && v.scope.Folder != "" {
		top, err = v.findTree(ctx, top[v.scope.Folder].fields().Subtree)
	}
	if err != nil || top == nil {
		v.Lost = []Loss{{Path: "."}}
		return err
	}
	maps.DeleteFunc(top, func(name string, _ node) bool { return v.scope.IsStream && name != StreamName && name != DumpName })
	source := &salvagedTree{content: top}
	if err := v.collect(ctx, source); err != nil {
		return err
	}
	if err := v.findContent(ctx); err != nil {
		return err
	}
	id, err := v.addReadable(ctx, source)
	if folder := v.scope.Folder; err == nil && folder != "" {
		id, err = v.out.addTree(ctx, directory{folder: folderNode(folder).with("subtree", quoted(id))}.text())
	}
	if err = cmp.Or(err, v.out.finish(ctx)); err != nil {
		return err
	}
	text, _ := json.Marshal(snapshotFile{Time: madeUpTime, Tree: id, Paths: []string{"/"}}) // of texts and a time
	return v.out.writeJSON(ctx, snapshotsDir, text)
}

// search calls try with one copy after the other until it is done. Only a failure of the first copy's storage is an error.
func (v *salvage) search(ctx context.Context, try func(*salvagedCopy) (isDone bool, _ error)) error {
	for i, c := range v.copies {
		if isReady, wasTried := v.isReady[c]; wasTried && !isReady {
			continue
		}
		isDone, err := try(c)
		if err = v.noteDamage(c, err); err != nil && i > 0 && ctx.Err() == nil {
			v.isReady[c], v.CopyErrors = false, append(v.CopyErrors, err)
		} else if isDone || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// noteDamage returns an error unless it is damage.
func (v *salvage) noteDamage(c *salvagedCopy, err error) error {
	if !isDamage(err) {
		return err
	}
	if !errors.Is(err, ErrDamaged) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if c == v.copies[0] && v.Damage == nil {
		v.Damage = err
	}
	return nil
}

// searchIndexed is search for blobs. A copy's index is read only once a blob is needed from it.
func (v *salvage) searchIndexed(ctx context.Context, try func(*salvagedCopy) (isDone bool, _ error)) error {
	return v.search(ctx, func(c *salvagedCopy) (bool, error) {
		if !v.isReady[c] {
			if err := c.rebuildIndex(ctx, v.out.key, v.reads); err != nil {
				return false, err
			}
			v.isReady[c], _ = true, v.noteDamage(c, c.damage)
		}
		isDone, err := try(c)
		if !isDone && err == nil {
			err = fmt.Errorf("%w: a pack is missing", ErrDamaged)
		}
		return isDone, err
	})
}

// findRoot stores a key and a configuration, and returns the snapshot's tree, or "" if the key or the snapshot is lost.
func (v *salvage) findRoot(ctx context.Context, snapshot string) (string, error) {
	hasKey := false
	err := v.search(ctx, func(c *salvagedCopy) (bool, error) {
		keys, err := c.files(ctx, keysDir)
		for i := 0; err == nil && !hasKey && i < len(keys); i++ {
			content, failure := c.readSmall(ctx, keysDir, keys[i].Name)
			if err = v.noteDamage(c, failure); err == nil && idOf(content) == keys[i].Name {
				err = store.WriteAll(ctx, v.Store, v.key(keysDir, keys[i].Name), content)
				hasKey = v.out.readKey(ctx) == nil
			}
		}
		return hasKey, cmp.Or(err, c.checkKey(ctx))
	})
	if err != nil || !hasKey {
		return "", err
	}
	var file snapshotFile
	err = v.search(ctx, func(c *salvagedCopy) (bool, error) {
		content, err := c.readSmall(ctx, snapshotsDir, snapshot)
		if idOf(content) != snapshot {
			return false, err
		}
		text, failure := v.out.key.openJSON(content)
		return true, cmp.Or(failure, json.Unmarshal(text, &file), err)
	})
	return file.Tree, cmp.Or(err, store.WriteAll(ctx, v.Store, v.Prefix+configFile, v.out.key.seal(fmt.Appendf(nil, readerConfig, NewPassword()))))
}

// readBlobs calls found for each readable one of some blobs in a pack. span is the offset of the range that was read for it.
func (v *salvage) readBlobs(ctx context.Context, c *salvagedCopy, blobs []place, found func(at place, span int64, plain []byte)) error {
	first := blobs[0]
	if c.headers[first.pack] != nil {
		_ = v.noteDamage(c, fmt.Errorf("%w: an index file is missing", ErrDamaged))
	}
	content, err := c.readSpan(ctx, first, blobs[len(blobs)-1])
	if half := len(blobs) / 2; isDamage(err) && half > 0 { // the pack is too short, or has a bad sector
		_ = v.noteDamage(c, err)
		if err := v.readBlobs(ctx, c, blobs[:half], found); err != nil {
			return err
		}
		return v.readBlobs(ctx, c, blobs[half:], found)
	}
	if err != nil {
		return v.noteDamage(c, err)
	}
	v.reads(int64(len(content)))
	for _, at := range blobs {
		start := at.Offset - first.Offset
		if plain, err := c.key.openBlob(at.indexBlob, content[start:min(start+at.Length, int64(len(content)))]); err == nil {
			found(at, first.Offset, plain)
		} else {
			_ = v.noteDamage(c, fmt.Errorf("%w: the pack %s has other bytes than were stored", ErrDamaged, at.pack))
		}
	}
	return nil
}

// findTree returns a directory, or nil if it is lost.
func (v *salvage) findTree(ctx context.Context, id string) (directory, error) {
	var text []byte
	err := v.searchIndexed(ctx, func(c *salvagedCopy) (bool, error) {
		for _, at := range c.treePlaces[id] {
			if err := v.readBlobs(ctx, c, []place{at}, func(_ place, _ int64, plain []byte) { text = plain }); err != nil || text != nil {
				return text != nil, err
			}
		}
		return false, nil
	})
	if err != nil || text == nil {
		return nil, err
	}
	return parseDirectory(text)
}

// salvagedTree is a readable directory.
type salvagedTree struct {
	path    string // "" for the folder, whose entry is the source
	content directory
	below   map[string]*salvagedTree
}

func (t *salvagedTree) pathOf(name string) string {
	if t.path == "" {
		return "."
	}
	return path.Join(t.path, name)
}

// collect reads the directories of the scope. The blobs of their files count as unreadable until they are found.
func (v *salvage) collect(ctx context.Context, t *salvagedTree) error {
	t.below = map[string]*salvagedTree{}
	maps.DeleteFunc(t.content, func(name string, _ node) bool { return !v.scope.includes(t.pathOf(name)) })
	for name, n := range t.content {
		f := n.fields()
		if blobs := f.blobs(); !v.scope.NamesOnly && !containsAny(v.scope.Unreadable, blobs) {
			for _, id := range blobs {
				v.Unreadable[id], v.heads[blobs[0]] = true, nil
			}
		}
		if f.Subtree == "" {
			continue
		}
		content, err := v.findTree(ctx, f.Subtree)
		if content != nil {
			t.below[name] = &salvagedTree{path: t.pathOf(name), content: content}
			err = v.collect(ctx, t.below[name])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func containsAny(set map[string]bool, ids []string) bool {
	return slices.ContainsFunc(ids, func(id string) bool { return set[id] })
}

// findContent reads the collected blobs, and adds the readable ones to the new index.
func (v *salvage) findContent(ctx context.Context) error {
	if len(v.Unreadable) == 0 {
		return nil
	}
	return v.searchIndexed(ctx, func(c *salvagedCopy) (bool, error) {
		byPack, err := c.findData(ctx, v.Unreadable)
		for _, blobs := range byPack {
			if err == nil {
				err = v.readBlobs(ctx, c, blobs, func(at place, span int64, plain []byte) { v.borrow(c, at, span, plain) })
			}
		}
		return len(v.Unreadable) == 0, err
	})
}

// borrow adds a blob to the new index. Each span counts as a pack of its own, so restic reads no other bytes.
func (v *salvage) borrow(c *salvagedCopy, at place, span int64, plain []byte) {
	if !v.Unreadable[at.ID] {
		return
	}
	delete(v.Unreadable, at.ID)
	if _, isFirst := v.heads[at.ID]; isFirst {
		v.heads[at.ID] = slices.Clone(plain[:min(headSize, len(plain))])
	}
	id, index := idOf(fmt.Appendln(nil, slices.Index(v.copies, c), at.pack, span)), &v.out.index
	if len(index.Packs) == 0 || index.Packs[len(index.Packs)-1].ID != id {
		index.Packs = append(index.Packs, indexPack{ID: id})
		v.packs.origins[v.key(dataDir, id)] = packOrigin{c.Store, c.Repository.key(dataDir, at.pack)}
	}
	pack := &index.Packs[len(index.Packs)-1]
	pack.Blobs = append(pack.Blobs, at.indexBlob)
}

// addReadable stores a directory without its lost entries, and returns its ID.
func (v *salvage) addReadable(ctx context.Context, t *salvagedTree) (string, error) {
	readable := directory{}
	for _, name := range slices.Sorted(maps.Keys(t.content)) {
		n, f := t.content[name], t.content[name].fields()
		switch blobs := f.blobs(); {
		case t.below[name] != nil:
			id, err := v.addReadable(ctx, t.below[name])
			if err != nil {
				return "", err
			}
			readable[name] = n.with("subtree", quoted(id))
		case f.Subtree != "":
			v.Lost = append(v.Lost, Loss{Path: t.pathOf(name), IsDirectory: true})
		case containsAny(v.Unreadable, blobs) || containsAny(v.scope.Unreadable, blobs):
			v.Lost = append(v.Lost, Loss{Path: t.pathOf(name), Head: v.heads[blobs[0]], siblings: t.content})
		default:
			readable[name] = n
		}
		if readable[name] != nil && slices.Contains(v.scope.Paths, t.pathOf(name)) {
			v.Found = append(v.Found, t.pathOf(name))
		}
	}
	return v.out.addTree(ctx, readable.text())
}

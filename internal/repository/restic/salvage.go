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

// Salvager recovers the readable part of a snapshot from a damaged restic repository and its copies in other storages.
// It writes to none of them.
type Salvager struct {
	mu     sync.Mutex
	copies []*salvagedCopy // the first element is the damaged repository itself
}

// NewSalvager returns a Salvager for the damaged repository r. The copies must have the same key as r, but their packs
// may differ.
func NewSalvager(r Repository, copies ...Repository) *Salvager {
	s := new(Salvager)
	for _, c := range append([]Repository{r}, copies...) {
		s.copies = append(s.copies, &salvagedCopy{trees: trees{Repository: c}})
	}
	return s
}

// Scope selects the part of a snapshot that Salvage recovers.
type Scope struct {
	Folder    string   // the source's top-level folder; "" if the snapshot holds only one source
	IsStream  bool     // recover only the folder's tar stream or dump, and no other files
	Paths     []string // the paths to recover, relative to the source; empty means all
	NamesOnly bool     // recover only directory listings; file contents are neither checked nor readable
	// Unreadable is the set of blob IDs that an earlier salvage could not recover. Files that need one of these blobs
	// count as lost without being read.
	Unreadable map[string]bool
}

// includes reports whether the path name is within one of the scope's paths, or is a parent directory of one.
func (s Scope) includes(name string) bool {
	isRelated := func(p string) bool {
		return p == "." || strings.HasPrefix(name+"/", p+"/") || strings.HasPrefix(p, name+"/")
	}
	return len(s.Paths) == 0 || name == "." || slices.ContainsFunc(s.Paths, isRelated)
}

// Loss is a backed-up file or directory that can't be read completely from any copy of the repository.
type Loss struct {
	Path        string // relative to the source; "." means that the whole source is lost
	IsDirectory bool
	Head        []byte // the file's first bytes, if they are readable
	siblings    directory
}

// HasSibling reports whether the backup contains an entry whose path is the lost path followed by suffix.
func (l Loss) HasSibling(suffix string) bool { return l.siblings[path.Base(l.Path)+suffix] != nil }

// Salvaged is the result of a salvage: a virtual restic repository with one snapshot, which holds the readable files.
// All of its blobs were read and verified.
type Salvaged struct {
	Repository
	ID         string          // the ID of that snapshot; "" if none could be built
	Lost       []Loss          // the files and directories that the snapshot omits because they are unreadable
	Found      []string        // the entries of Scope.Paths that the snapshot contains
	Unreadable map[string]bool // the IDs of the data blobs that are readable in no copy
	Damage     error           // the first damage found in the original repository, or nil
	CopyErrors []error         // the errors of the copies that could not be accessed
}

// salvage holds the working state of one call of Salvager.Salvage.
type salvage struct {
	Salvaged
	scope   Scope
	copies  []*salvagedCopy
	isReady map[*salvagedCopy]bool // true once a copy's index is rebuilt, false if the copy has failed
	reads   func(int64)
	out     trees
	packs   borrowedPacks
	heads   map[string][]byte // the first bytes of each file, keyed by the ID of its first blob
}

const (
	// headSize is the number of bytes that Loss.Head keeps of the start of a file.
	headSize = 16
	// readerConfig is the format string of a minimal config file, with which restic can read a repository. The
	// polynomial only has to be irreducible.
	readerConfig = `{"version":2,"id":%q,"chunker_polynomial":"3da3358b4dc173"}`
)

// Salvage builds a snapshot of the readable files within scope, and takes each blob from the first copy in which it is
// intact. reads is called with the bytes read so far, and may be nil.
func (s *Salvager) Salvage(ctx context.Context, snapshot string, scope Scope, reads func(int64)) (Salvaged, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.copies[0]
	var total int64
	v := &salvage{scope: scope, copies: s.copies, isReady: map[*salvagedCopy]bool{}, heads: map[string][]byte{},
		packs: borrowedPacks{own.Store, map[string]packOrigin{}}}
	v.reads = func(n int64) {
		total += n
		if reads != nil {
			reads(total)
		}
	}
	v.Repository = Repository{
		Store: overlay{Store: v.packs, added: map[string][]byte{}}, Prefix: own.Prefix, Password: own.Password,
	}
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

// write stores a new snapshot with the readable files in the virtual repository, and records what is lost.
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
	maps.DeleteFunc(top, func(name string, _ node) bool {
		return v.scope.IsStream && name != StreamName && name != DumpName
	})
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
	// strings and a time always encode
	text, _ := json.Marshal(snapshotFile{Time: madeUpTime, Tree: id, Paths: []string{"/"}})
	return v.out.writeJSON(ctx, snapshotsDir, text)
}

// search calls try for each copy of the repository until try reports that it is done. Damage is recorded and is not
// returned. Any other failure is returned for the original repository, but merely disables a further copy.
func (v *salvage) search(ctx context.Context, try func(*salvagedCopy) (isDone bool, _ error)) error {
	for i, c := range v.copies {
		if isReady, wasTried := v.isReady[c]; wasTried && !isReady {
			continue
		}
		isDone, err := try(c)
		err = v.noteDamage(c, err)
		isOriginal := i == 0
		if err != nil && !isOriginal && ctx.Err() == nil {
			v.isReady[c] = false
			v.CopyErrors = append(v.CopyErrors, err)
		} else if isDone || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// noteDamage returns nil if err reports damage, and err otherwise. It records the first damage of the original
// repository in v.Damage.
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

// searchIndexed calls try for each copy of the repository until try has found its blobs. It rebuilds a copy's index
// first, so the index of a copy that is never needed is not read.
func (v *salvage) searchIndexed(ctx context.Context, try func(*salvagedCopy) (isDone bool, _ error)) error {
	return v.search(ctx, func(c *salvagedCopy) (bool, error) {
		if !v.isReady[c] {
			if err := c.rebuildIndex(ctx, v.out.key, v.reads); err != nil {
				return false, err
			}
			v.isReady[c] = true
			_ = v.noteDamage(c, c.damage)
		}
		isDone, err := try(c)
		if !isDone && err == nil {
			err = fmt.Errorf("%w: a pack is missing", ErrDamaged)
		}
		return isDone, err
	})
}

// findRoot stores a key and a config file in the virtual repository, and returns the ID of the snapshot's root tree. It
// returns "" if no copy has a readable key or snapshot file.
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
	config := v.out.key.seal(fmt.Appendf(nil, readerConfig, NewPassword()))
	return file.Tree, cmp.Or(err, store.WriteAll(ctx, v.Store, v.Prefix+configFile, config))
}

// readBlobs reads blobs, which must be in one pack and sorted by offset, and calls found for each intact one. span is
// the offset of the byte range in which that blob was read.
func (v *salvage) readBlobs(
	ctx context.Context, c *salvagedCopy, blobs []place, found func(at place, span int64, plain []byte),
) error {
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

// findTree returns the entries of a tree from the first copy in which it is intact, or nil if it is intact in none.
func (v *salvage) findTree(ctx context.Context, id string) (directory, error) {
	var text []byte
	err := v.searchIndexed(ctx, func(c *salvagedCopy) (bool, error) {
		for _, at := range c.treePlaces[id] {
			err := v.readBlobs(ctx, c, []place{at}, func(_ place, _ int64, plain []byte) { text = plain })
			if err != nil || text != nil {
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

// salvagedTree is a directory whose listing could be read, with its readable subdirectories.
type salvagedTree struct {
	path    string // relative to the source; "" for the snapshot folder that contains the source
	content directory
	below   map[string]*salvagedTree
}

// pathOf returns the path of an entry of the directory, relative to the source.
func (t *salvagedTree) pathOf(name string) string {
	if t.path == "" {
		return "."
	}
	return path.Join(t.path, name)
}

// collect recursively reads the directories below t that are within the scope. It adds the blobs of their files to
// v.Unreadable, from which findContent later removes those that it can read.
func (v *salvage) collect(ctx context.Context, t *salvagedTree) error {
	t.below = map[string]*salvagedTree{}
	maps.DeleteFunc(t.content, func(name string, _ node) bool { return !v.scope.includes(t.pathOf(name)) })
	for name, n := range t.content {
		f := n.fields()
		if blobs := f.blobs(); !v.scope.NamesOnly && !containsAny(v.scope.Unreadable, blobs) {
			for _, id := range blobs {
				v.Unreadable[id] = true
				v.heads[blobs[0]] = nil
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

// findContent searches all copies for the data blobs in v.Unreadable, and moves the intact ones to the new index.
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

// borrow records that a blob is intact in the copy c, and adds it to the new index. Each byte range that was read
// successfully is listed as a separate pack, so that restic reads no bytes outside such a range.
func (v *salvage) borrow(c *salvagedCopy, at place, span int64, plain []byte) {
	if !v.Unreadable[at.ID] {
		return
	}
	delete(v.Unreadable, at.ID)
	if _, isFirst := v.heads[at.ID]; isFirst {
		v.heads[at.ID] = slices.Clone(plain[:min(headSize, len(plain))])
	}
	id := idOf(fmt.Appendln(nil, slices.Index(v.copies, c), at.pack, span))
	index := &v.out.index
	if len(index.Packs) == 0 || index.Packs[len(index.Packs)-1].ID != id {
		index.Packs = append(index.Packs, indexPack{ID: id})
		v.packs.origins[v.key(dataDir, id)] = packOrigin{c.Store, c.Repository.key(dataDir, at.pack)}
	}
	pack := &index.Packs[len(index.Packs)-1]
	pack.Blobs = append(pack.Blobs, at.indexBlob)
}

// addReadable recursively stores the directory t without its unreadable entries, and returns the new tree's ID. It adds
// the omitted entries to v.Lost.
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

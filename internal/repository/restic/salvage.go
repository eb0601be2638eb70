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
	copies []*repositoryCopy // the first element is the damaged repository itself
}

// NewSalvager returns a Salvager for the damaged repository r. The copies must have the same key as r, but their packs
// may differ.
func NewSalvager(r Repository, copies ...Repository) *Salvager {
	s := new(Salvager)
	for _, c := range append([]Repository{r}, copies...) {
		s.copies = append(s.copies, &repositoryCopy{treeStore: treeStore{Repository: c}})
	}
	return s
}

// SalvageScope selects the part of a snapshot that Salvage recovers.
type SalvageScope struct {
	Folder           string   // the source's top-level folder; "" if the snapshot holds only one source
	OnlyStreamOrDump bool     // recover only the folder's tar stream or dump, and no other files
	Paths            []string // the paths to recover, relative to the source; empty means all
	NamesOnly        bool     // recover only directory listings; file contents are neither checked nor readable
	// KnownLostBlobIDs is the set of blob IDs that an earlier salvage could not recover. Files that need one of these
	// blobs count as lost without being read.
	KnownLostBlobIDs map[string]bool
}

// includes reports whether the path name is within one of the scope's paths, or is a parent directory of one.
func (s SalvageScope) includes(name string) bool {
	isRelated := func(p string) bool {
		return p == "." || strings.HasPrefix(name+"/", p+"/") || strings.HasPrefix(p, name+"/")
	}
	return len(s.Paths) == 0 || name == "." || slices.ContainsFunc(s.Paths, isRelated)
}

// LostEntry is a backed-up file or directory that can't be read completely from any copy of the repository.
type LostEntry struct {
	Path          string // relative to the source; "." means that the whole source is lost
	IsDirectory   bool
	FirstBytes    []byte // the file's first bytes, if they are readable
	parentEntries directory
}

// HasSiblingWithSuffix reports whether the backup contains an entry whose path is the lost path followed by suffix.
func (l LostEntry) HasSiblingWithSuffix(suffix string) bool {
	return l.parentEntries[path.Base(l.Path)+suffix] != nil
}

// SalvagedSnapshot is the result of a salvage: a virtual restic repository with one snapshot, which holds the readable files.
// All of its blobs were read and verified.
type SalvagedSnapshot struct {
	Repository
	SnapshotID       string          // the ID of that snapshot; "" if none could be built
	Lost             []LostEntry     // the files and directories that the snapshot omits because they are unreadable
	RecoveredPaths   []string        // the entries of SalvageScope.Paths that the snapshot contains
	LostBlobIDs      map[string]bool // the IDs of the data blobs that are readable in no copy
	FirstDamageErr   error           // the first damage found in the original repository, or nil
	CopyAccessErrors []error         // the errors of the copies that could not be accessed
}

// salvageRun holds the working state of one call of Salvager.Salvage.
type salvageRun struct {
	SalvagedSnapshot
	scope                  SalvageScope
	copies                 []*repositoryCopy
	isCopyIndexed          map[*repositoryCopy]bool // true once a copy's index is rebuilt, false if the copy has failed
	reportBytesRead        func(int64)
	output                 treeStore
	packs                  packAliasStore
	fileHeadsByFirstBlobID map[string][]byte // the first bytes of each file, keyed by the ID of its first blob
}

const (
	// fileHeadBytes is the number of bytes that a Loss keeps of the start of its file.
	fileHeadBytes = 16
	// minimalConfigFormat is the format string of a minimal config file, with which restic can read a repository. The
	// polynomial only has to be irreducible.
	minimalConfigFormat = `{"version":2,"id":%q,"chunker_polynomial":"3da3358b4dc173"}`
)

// Salvage builds a snapshot of the readable files within scope, and takes each blob from the first copy in which it is
// intact. reads is called with the bytes read so far, and may be nil.
func (s *Salvager) Salvage(
	ctx context.Context, snapshot string, scope SalvageScope, reads func(int64),
) (SalvagedSnapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.copies[0]
	var total int64
	v := &salvageRun{scope: scope, copies: s.copies, isCopyIndexed: map[*repositoryCopy]bool{},
		fileHeadsByFirstBlobID: map[string][]byte{},
		packs:                  packAliasStore{own.Store, map[string]packOrigin{}}}
	v.reportBytesRead = func(n int64) {
		total += n
		if reads != nil {
			reads(total)
		}
	}
	v.Repository = Repository{
		Store: memoryOverlayStore{Store: v.packs, addedObjects: map[string][]byte{}}, Prefix: own.Prefix, Password: own.Password,
	}
	v.LostBlobIDs = map[string]bool{}
	added, err := v.withServer(ctx, Access{}, func(ctx context.Context, to *server) error {
		v.output = treeStore{Repository: v.Repository, server: to, treeLocationsByID: map[string]blobLocation{}}
		return v.writeSalvagedSnapshot(ctx, snapshot)
	})
	if err == nil && v.isCopyIndexed[own] && v.FirstDamageErr != nil {
		if isUnchanged, _, failure := own.isIndexCurrent(ctx); failure != nil || !isUnchanged {
			err = cmp.Or(failure, errors.New("its restic repository was changed while it was read"))
		}
	}
	if len(added.SnapshotIDs) > 0 {
		v.SnapshotID = added.SnapshotIDs[0]
	}
	return v.SalvagedSnapshot, err
}

// writeSalvagedSnapshot stores a new snapshot with the readable files in the virtual repository, and records what is
// lost.
func (v *salvageRun) writeSalvagedSnapshot(ctx context.Context, snapshot string) error {
	root, err := v.recoverKeyAndRootTreeID(ctx, snapshot)
	if err != nil {
		return err
	}
	var top directory
	if root != "" {
		top, err = v.readTreeFromAnyCopy(ctx, root)
	}
	if err == nil && top != nil && v.scope.Folder != "" {
		top, err = v.readTreeFromAnyCopy(ctx, top[v.scope.Folder].fields().Subtree)
	}
	if err != nil || top == nil {
		v.Lost = []LostEntry{{Path: "."}}
		return err
	}
	maps.DeleteFunc(top, func(name string, _ rawNode) bool {
		return v.scope.OnlyStreamOrDump && name != StreamFileName && name != DumpFileName
	})
	source := &salvagedTree{entries: top}
	if err := v.collectTreesAndBlobIDs(ctx, source); err != nil {
		return err
	}
	if err := v.recoverDataBlobs(ctx); err != nil {
		return err
	}
	id, err := v.storeReadableEntries(ctx, source)
	if folder := v.scope.Folder; err == nil && folder != "" {
		id, err = v.output.addTree(ctx, directory{folder: folderNode(folder).withField("subtree", jsonString(id))}.treeJSON())
	}
	if err = cmp.Or(err, v.output.flushPackAndIndex(ctx)); err != nil {
		return err
	}
	// Strings and a time always encode.
	text, _ := json.Marshal(snapshotFile{Time: placeholderTime, Tree: id, Paths: []string{"/"}})
	return v.output.writeEncryptedJSON(ctx, snapshotsDir, text)
}

// tryEachCopy calls try for each copy of the repository until try reports that it is done. Damage is recorded and is
// not returned. Any other failure is returned for the original repository, but merely disables a further copy.
func (v *salvageRun) tryEachCopy(ctx context.Context, try func(*repositoryCopy) (isDone bool, _ error)) error {
	for i, c := range v.copies {
		if isReady, wasTried := v.isCopyIndexed[c]; wasTried && !isReady {
			continue
		}
		isDone, err := try(c)
		err = v.recordAndDropDamageError(c, err)
		isOriginal := i == 0
		if err != nil && !isOriginal && ctx.Err() == nil {
			v.isCopyIndexed[c] = false
			v.CopyAccessErrors = append(v.CopyAccessErrors, err)
		} else if isDone || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// recordAndDropDamageError returns nil if err reports damage, and err otherwise. It records the first damage of the
// original repository in v.Damage.
func (v *salvageRun) recordAndDropDamageError(c *repositoryCopy, err error) error {
	if !isSingleFileDamage(err) {
		return err
	}
	if !errors.Is(err, ErrDamaged) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if c == v.copies[0] && v.FirstDamageErr == nil {
		v.FirstDamageErr = err
	}
	return nil
}

// tryEachIndexedCopy calls try for each copy of the repository until try has found its blobs. It rebuilds a copy's
// index first, so the index of a copy that is never needed is not read.
func (v *salvageRun) tryEachIndexedCopy(ctx context.Context, try func(*repositoryCopy) (isDone bool, _ error)) error {
	return v.tryEachCopy(ctx, func(c *repositoryCopy) (bool, error) {
		if !v.isCopyIndexed[c] {
			if err := c.rebuildIndex(ctx, v.output.masterKey, v.reportBytesRead); err != nil {
				return false, err
			}
			v.isCopyIndexed[c] = true
			_ = v.recordAndDropDamageError(c, c.indexDamage)
		}
		isDone, err := try(c)
		if !isDone && err == nil {
			err = fmt.Errorf("%w: a pack is missing", ErrDamaged)
		}
		return isDone, err
	})
}

// recoverKeyAndRootTreeID stores a key and a config file in the virtual repository, and returns the ID of the
// snapshot's root tree. It returns "" if no copy has a readable key or snapshot file.
func (v *salvageRun) recoverKeyAndRootTreeID(ctx context.Context, snapshot string) (string, error) {
	hasKey := false
	err := v.tryEachCopy(ctx, func(c *repositoryCopy) (bool, error) {
		keys, err := c.listResticFiles(ctx, keysDir)
		for i := 0; err == nil && !hasKey && i < len(keys); i++ {
			content, failure := c.readFileRepairingBitFlip(ctx, keysDir, keys[i].Name)
			if err = v.recordAndDropDamageError(c, failure); err == nil && contentID(content) == keys[i].Name {
				err = store.WriteAll(ctx, v.Store, v.fileKey(keysDir, keys[i].Name), content)
				hasKey = v.output.loadMasterKey(ctx) == nil
			}
		}
		return hasKey, cmp.Or(err, c.verifyKeyAndConfig(ctx))
	})
	if err != nil || !hasKey {
		return "", err
	}
	var file snapshotFile
	err = v.tryEachCopy(ctx, func(c *repositoryCopy) (bool, error) {
		content, err := c.readFileRepairingBitFlip(ctx, snapshotsDir, snapshot)
		if contentID(content) != snapshot {
			return false, err
		}
		text, failure := v.output.masterKey.decryptJSON(content)
		return true, cmp.Or(failure, json.Unmarshal(text, &file), err)
	})
	config := v.output.masterKey.encrypt(fmt.Appendf(nil, minimalConfigFormat, NewPassword()))
	return file.Tree, cmp.Or(err, store.WriteAll(ctx, v.Store, v.Prefix+configFile, config))
}

// readIntactBlobs reads blobs, which must be in one pack and sorted by offset, and calls found for each intact one.
// rangeOffset is the start of the byte range in which that blob was read.
func (v *salvageRun) readIntactBlobs(
	ctx context.Context, c *repositoryCopy, blobs []blobLocation, found func(at blobLocation, rangeOffset int64, plain []byte),
) error {
	first := blobs[0]
	if c.unindexedPackHeaders[first.packID] != nil {
		_ = v.recordAndDropDamageError(c, fmt.Errorf("%w: an index file is missing", ErrDamaged))
	}
	content, err := c.readBlobRange(ctx, first, blobs[len(blobs)-1])
	if half := len(blobs) / 2; isSingleFileDamage(err) && half > 0 { // the pack is too short, or has a bad sector
		_ = v.recordAndDropDamageError(c, err)
		if err := v.readIntactBlobs(ctx, c, blobs[:half], found); err != nil {
			return err
		}
		return v.readIntactBlobs(ctx, c, blobs[half:], found)
	}
	if err != nil {
		return v.recordAndDropDamageError(c, err)
	}
	v.reportBytesRead(int64(len(content)))
	for _, at := range blobs {
		start := at.Offset - first.Offset
		sealed := content[start:min(start+at.Length, int64(len(content)))]
		if plain, err := c.masterKey.decryptBlob(at.indexBlob, sealed); err == nil {
			found(at, first.Offset, plain)
		} else {
			_ = v.recordAndDropDamageError(c,
				fmt.Errorf("%w: the pack %s does not match its checksum", ErrDamaged, at.packID))
		}
	}
	return nil
}

// readTreeFromAnyCopy returns the entries of a tree from the first copy in which it is intact, or nil if it is intact
// in none.
func (v *salvageRun) readTreeFromAnyCopy(ctx context.Context, id string) (directory, error) {
	var text []byte
	err := v.tryEachIndexedCopy(ctx, func(c *repositoryCopy) (bool, error) {
		for _, at := range c.allTreeLocations[id] {
			err := v.readIntactBlobs(ctx, c, []blobLocation{at}, func(_ blobLocation, _ int64, plain []byte) { text = plain })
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
	path           string // relative to the source; "" for the snapshot folder that contains the source
	entries        directory
	subdirectories map[string]*salvagedTree
}

// entryPath returns the path of an entry of the directory, relative to the source.
func (t *salvagedTree) entryPath(name string) string {
	if t.path == "" {
		return "."
	}
	return path.Join(t.path, name)
}

// collectTreesAndBlobIDs recursively reads the directories below t that are within the scope. It adds the blobs of
// their files to v.LostBlobIDs, from which recoverDataBlobs later removes those that it can read.
func (v *salvageRun) collectTreesAndBlobIDs(ctx context.Context, t *salvagedTree) error {
	t.subdirectories = map[string]*salvagedTree{}
	maps.DeleteFunc(t.entries, func(name string, _ rawNode) bool { return !v.scope.includes(t.entryPath(name)) })
	for name, n := range t.entries {
		f := n.fields()
		if blobs := f.blobIDs(); !v.scope.NamesOnly && !containsAny(v.scope.KnownLostBlobIDs, blobs) {
			for _, id := range blobs {
				v.LostBlobIDs[id] = true
				v.fileHeadsByFirstBlobID[blobs[0]] = nil
			}
		}
		if f.Subtree == "" {
			continue
		}
		content, err := v.readTreeFromAnyCopy(ctx, f.Subtree)
		if content != nil {
			t.subdirectories[name] = &salvagedTree{path: t.entryPath(name), entries: content}
			err = v.collectTreesAndBlobIDs(ctx, t.subdirectories[name])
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

// recoverDataBlobs searches all copies for the data blobs in v.LostBlobIDs, and moves the intact ones to the new index.
func (v *salvageRun) recoverDataBlobs(ctx context.Context) error {
	if len(v.LostBlobIDs) == 0 {
		return nil
	}
	return v.tryEachIndexedCopy(ctx, func(c *repositoryCopy) (bool, error) {
		byPack, err := c.locateDataBlobsByPack(ctx, v.LostBlobIDs)
		for _, blobs := range byPack {
			if err == nil {
				err = v.readIntactBlobs(ctx, c, blobs, func(at blobLocation, rangeOffset int64, plain []byte) {
					v.indexRecoveredBlob(c, at, rangeOffset, plain)
				})
			}
		}
		return len(v.LostBlobIDs) == 0, err
	})
}

// indexRecoveredBlob records that a blob is intact in the copy c, and adds it to the new index. Each byte range that
// was read successfully is listed as a separate pack, so that restic reads no bytes outside such a range.
func (v *salvageRun) indexRecoveredBlob(c *repositoryCopy, at blobLocation, rangeOffset int64, plain []byte) {
	if !v.LostBlobIDs[at.ID] {
		return
	}
	delete(v.LostBlobIDs, at.ID)
	if _, isFirst := v.fileHeadsByFirstBlobID[at.ID]; isFirst {
		v.fileHeadsByFirstBlobID[at.ID] = slices.Clone(plain[:min(fileHeadBytes, len(plain))])
	}
	id := contentID(fmt.Appendln(nil, slices.Index(v.copies, c), at.packID, rangeOffset))
	index := &v.output.pendingIndex
	if len(index.Packs) == 0 || index.Packs[len(index.Packs)-1].ID != id {
		index.Packs = append(index.Packs, indexPack{ID: id})
		v.packs.originsByKey[v.fileKey(dataDir, id)] = packOrigin{c.Store, c.fileKey(dataDir, at.packID)}
	}
	pack := &index.Packs[len(index.Packs)-1]
	pack.Blobs = append(pack.Blobs, at.indexBlob)
}

// storeReadableEntries recursively stores the directory t without its unreadable entries, and returns the new tree's
// ID. It adds the omitted entries to v.Lost.
func (v *salvageRun) storeReadableEntries(ctx context.Context, t *salvagedTree) (string, error) {
	readable := directory{}
	for _, name := range slices.Sorted(maps.Keys(t.entries)) {
		n, f := t.entries[name], t.entries[name].fields()
		switch blobs := f.blobIDs(); {
		case t.subdirectories[name] != nil:
			id, err := v.storeReadableEntries(ctx, t.subdirectories[name])
			if err != nil {
				return "", err
			}
			readable[name] = n.withField("subtree", jsonString(id))
		case f.Subtree != "":
			v.Lost = append(v.Lost, LostEntry{Path: t.entryPath(name), IsDirectory: true})
		case containsAny(v.LostBlobIDs, blobs) || containsAny(v.scope.KnownLostBlobIDs, blobs):
			v.Lost = append(v.Lost, LostEntry{
				Path: t.entryPath(name), FirstBytes: v.fileHeadsByFirstBlobID[blobs[0]], parentEntries: t.entries,
			})
		default:
			readable[name] = n
		}
		if readable[name] != nil && slices.Contains(v.scope.Paths, t.entryPath(name)) {
			v.RecoveredPaths = append(v.RecoveredPaths, t.entryPath(name))
		}
	}
	return v.output.addTree(ctx, readable.treeJSON())
}

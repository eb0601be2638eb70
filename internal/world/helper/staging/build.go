package staging

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/world/helper/changes"
)

// TreeName is the name of the restored tree inside the staging directory.
const TreeName = "data"

// build updates the tree in a staging directory until it matches the listing of a backup.
type build struct {
	Request
	peer                 *peer
	stagePath, placePath string

	stage, tree *os.Root
	place       *os.Root // place is the live directory, or nil if there is none.
	isLocal     bool     // isLocal reports that the file system is local, so timestamps reflect each write immediately.
	listing     []Directory

	progress atomic.Int64

	mu         sync.Mutex
	reportedAt time.Time
	claimed    map[uint64]bool // claimed holds the hard-linked inodes that already serve as a file of the tree.
	lacks      map[ChunkID][]gap
	transfer   Transfer
}

// batch is a group of files from one directory, which one worker processes.
type batch struct {
	path  string
	files []*File
}

const batchSize = 256

func (b *build) run() (err error) {
	if b.stage, err = openPrivate(b.stagePath); err != nil {
		return err
	}
	defer func() { _ = b.stage.Close() }()
	if b.place, _ = openDirectly(b.placePath); b.place != nil { // Without a live directory, all data are fetched.
		defer func() { _ = b.place.Close() }()
	}
	b.isLocal = changes.IsLocal(b.stagePath)
	b.claimed = map[uint64]bool{}
	b.lacks = map[ChunkID][]gap{}
	if b.listing, err = b.loadListing(); err != nil {
		return err
	}
	if err := b.openTree(); err != nil {
		return err
	}
	defer func() { _ = b.tree.Close() }()
	steps := []func() error{b.makeDirectories, b.makeFiles, b.linkFurtherNames, b.finishDirectories}
	if b.IsFile {
		steps = []func() error{b.makeFiles}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	if b.IsLast {
		return nil
	}
	// The files must reach the disk before their fingerprints do, in case the power fails.
	if err := changes.FlushDirectory(b.stage); err != nil {
		return err
	}
	return saveListing(b.stage, b.Version, b.listing)
}

// openTree opens the restored tree in the staging directory. restic unpacks a tree two levels deeper, so openTree first
// moves up whatever an interrupted restic has left.
func (b *build) openTree() (err error) {
	if b.IsFile {
		b.tree, err = b.stage.OpenRoot(".")
		return err
	}
	folder := path.Join(TreeName, b.Folder)
	if left, _ := fs.ReadDir(b.stage.FS(), folder); len(left) == 1 && left[0].IsDir() && b.isResticFolder() {
		const top = "top"
		err = errors.Join(
			b.stage.RemoveAll(top),
			b.stage.Rename(path.Join(folder, left[0].Name()), top),
			b.stage.RemoveAll(TreeName),
			b.stage.Rename(top, TreeName),
		)
	}
	if err == nil {
		b.tree, err = b.stage.OpenRoot(TreeName)
	}
	return err
}

// isResticFolder reports whether a directory named b.Folder in the staged tree can only be restic's leftover, because
// the backup has no top-level directory of that name.
func (b *build) isResticFolder() bool {
	return b.Folder != "" && !slices.Contains(b.listing[0].Below, b.Folder)
}

// makeDirectories creates the missing directories in the staged tree, and removes the entries that are not in the
// listing.
func (b *build) makeDirectories() error {
	for i := range b.listing {
		d := &b.listing[i]
		if err := inDirectory(b.tree, d.Path, func(dir directory) error { return b.tidy(dir, d) }); err != nil {
			return err
		}
	}
	return nil
}

// tidy removes the entries of one staged directory that the listing lacks or gives another type, and creates the
// missing subdirectories.
func (b *build) tidy(dir directory, d *Directory) error {
	if st, err := dir.stat("."); err != nil || b.markOf(&st) == d.Self.Verified {
		return err
	}
	wanted := map[string]fs.FileMode{}
	for _, name := range d.Below {
		wanted[name] = fs.ModeDir
	}
	for i := range d.Files {
		wanted[d.Files[i].Name] = d.Files[i].Mode.Type()
	}
	entries, err := dir.file.ReadDir(-1)
	for _, e := range entries {
		if kind, isWanted := wanted[e.Name()]; !isWanted || kind != e.Type() {
			err = errors.Join(err, dir.RemoveAll(e.Name()))
		}
	}
	for _, name := range d.Below {
		if failure := dir.Mkdir(name, 0o700); !errors.Is(failure, fs.ErrExist) {
			err = errors.Join(err, failure)
		}
	}
	return err
}

// makeFiles brings all files of the staged tree up to date. It runs a series of steps, each of which passes on only the
// files that are not yet correct.
func (b *build) makeFiles() error {
	var all []batch
	for _, d := range b.listing {
		for some := range slices.Chunk(d.Files, batchSize) {
			next := batch{path: d.Path}
			for i := range some {
				if some[i].FirstName == nil {
					next.files = append(next.files, &some[i])
				}
			}
			all = append(all, next)
		}
	}
	left, err := b.each(all, b.link)
	if err != nil || len(left) == 0 {
		return err
	}
	// After the flush, every write changes a file's timestamps, even a write through mmap.
	if err := changes.FlushDirectory(b.stage); err != nil {
		return err
	}
	if left, err = b.each(left, b.verify); err != nil {
		return err
	}
	if err := b.checkRoom(left); err != nil {
		return err
	}
	if left, err = b.each(left, b.copyChunks); err != nil {
		return err
	}
	if err := b.fetchChunks(); err != nil {
		return err
	}
	_, err = b.each(left, b.finishFile)
	return err
}

// site holds the same directory, opened in both the staged tree and the live tree.
type site struct {
	path   string
	staged directory
	live   directory // live has a nil Root if the live tree lacks the directory.
}

// each runs a step on all files of the batches concurrently, and returns the files for which the step returned false.
func (b *build) each(batches []batch, step func(site, *File) (isDone bool, _ error)) ([]batch, error) {
	left := make([]batch, len(batches))
	var workers errgroup.Group
	var hasFailed atomic.Bool
	workers.SetLimit(min(4, runtime.NumCPU()))
	for i, some := range batches {
		if hasFailed.Load() {
			break
		}
		workers.Go(func() (err error) {
			if left[i], err = b.runBatch(some, step); err != nil {
				hasFailed.Store(true)
			}
			return err
		})
	}
	err := workers.Wait()
	return slices.DeleteFunc(left, func(some batch) bool { return len(some.files) == 0 }), err
}

func (b *build) runBatch(some batch, step func(site, *File) (bool, error)) (batch, error) {
	left := batch{path: some.path}
	live, _ := openDirectory(b.place, some.path) // Without a live directory, the files are fetched.
	defer live.close()
	err := inDirectory(b.tree, some.path, func(staged directory) error {
		for _, f := range some.files {
			isDone, err := step(site{some.path, staged, live}, f)
			if err != nil {
				return fmt.Errorf("%s: %w", path.Join(some.path, f.Name), err)
			}
			if !isDone {
				left.files = append(left.files, f)
			}
		}
		return b.advance(0)
	})
	return left, err
}

// advance adds to the number of processed bytes, and reports the sum to requeen a few times per second. It returns an
// error once a later attempt has taken over the staging directory.
func (b *build) advance(bytes int64) error {
	sum := b.progress.Add(bytes)
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.reportedAt) < 200*time.Millisecond {
		return nil
	}
	b.reportedAt = time.Now()
	if _, err := os.Lstat(b.stagePath); err != nil {
		return err
	}
	return b.peer.send(message{Progress: max(sum, 1)})
}

// linkFurtherNames recreates the backup's hard links in the staged tree.
func (b *build) linkFurtherNames() error {
	for _, d := range b.listing {
		for _, f := range d.Files {
			if f.FirstName == nil {
				continue
			}
			in := b.listing[f.FirstName.Directory]
			err := inDirectory(b.tree, in.Path, func(dir directory) error {
				first := &in.Files[f.FirstName.File]
				return b.linkName(site{path: in.Path, staged: dir}, first, path.Join(d.Path, f.Name))
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// linkName makes name a hard link to the staged file first, unless it already is one.
func (b *build) linkName(at site, first *File, name string) error {
	wanted, err := at.staged.Lstat(first.Name)
	if present, _ := b.tree.Lstat(name); err != nil || os.SameFile(wanted, present) {
		return err
	}
	before, _ := at.staged.stat(first.Name)
	if err := errors.Join(b.tree.RemoveAll(name), b.tree.Link(path.Join(at.path, first.Name), name)); err != nil {
		return err
	}
	after, err := at.staged.stat(first.Name)
	if b.markOf(&before) == first.Verified { // Adding a link changes only the ctime.
		first.Verified.Changed = after.Ctim.Nano()
	}
	return err
}

// finishDirectories sets the owner, mode, attributes and time of the staged directories, innermost first.
func (b *build) finishDirectories() error {
	for i := range slices.Backward(b.listing) {
		self := &b.listing[i].Self
		err := inDirectory(b.tree, b.listing[i].Path, func(dir directory) error {
			if st, err := dir.stat("."); err != nil || b.markOf(&st) == self.Verified {
				return err
			}
			return b.setMetadata(dir, ".", self)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", b.listing[i].Path, err)
		}
	}
	return nil
}

// claim reserves an inode for one file of the staged tree. It returns false if another file of the tree already uses
// that inode.
func (b *build) claim(st *unix.Stat_t) bool {
	if st.Nlink == 1 {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	isFirst := !b.claimed[st.Ino]
	b.claimed[st.Ino] = true
	return isFirst
}

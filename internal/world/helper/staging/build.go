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

// StagedTreeDirName is the name of the restored tree inside the staging directory.
const StagedTreeDirName = "data"

// stagedTreeBuild updates the tree in a staging directory until it matches the listing of a backup.
type stagedTreeBuild struct {
	Request
	requeen     *requeenConnection
	decompress  Decompressor
	stagingPath string
	livePath    string

	stagingRoot *os.Root
	stagedTree  *os.Root
	liveTree    *os.Root // liveTree is the live directory, or nil if there is none.
	// isLocalFileSystem reports that the file system is local, so timestamps reflect each write immediately.
	isLocalFileSystem bool
	listing           []Directory

	processedBytes atomic.Int64

	mu             sync.Mutex
	lastReportTime time.Time
	// claimedInodes holds the hard-linked inodes that already serve as a file of the tree.
	claimedInodes map[uint64]bool
	missingChunks map[ChunkID][]missingChunkLocation
	transfer      TransferStats
}

// fileBatch is a group of files from one directory, which one worker processes.
type fileBatch struct {
	path  string
	files []*File
}

const batchSize = 256

func (b *stagedTreeBuild) run() (err error) {
	if b.stagingRoot, err = openStagingDir(b.stagingPath); err != nil {
		return err
	}
	defer func() { _ = b.stagingRoot.Close() }()
	// Without a live directory, all data are fetched.
	if b.liveTree, _ = openWithoutSymlinks(b.livePath); b.liveTree != nil {
		defer func() { _ = b.liveTree.Close() }()
	}
	b.isLocalFileSystem = changes.IsOnLocalFileSystem(b.stagingPath)
	b.claimedInodes = map[uint64]bool{}
	b.missingChunks = map[ChunkID][]missingChunkLocation{}
	if b.listing, err = b.loadListing(); err != nil {
		return err
	}
	if err := b.openStagedTree(); err != nil {
		return err
	}
	defer func() { _ = b.stagedTree.Close() }()
	steps := []func() error{b.reconcileDirectories, b.reconcileFiles, b.restoreHardLinks, b.setDirectoryMetadata}
	if b.IsFile {
		steps = []func() error{b.reconcileFiles}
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
	if err := changes.FlushDirAndAwaitNewTimestamp(b.stagingRoot); err != nil {
		return err
	}
	return saveListing(b.stagingRoot, b.Version, b.listing)
}

// openStagedTree opens the restored tree in the staging directory. restic unpacks a tree two levels deeper, so
// openStagedTree first moves up whatever an interrupted restic has left.
func (b *stagedTreeBuild) openStagedTree() (err error) {
	if b.IsFile {
		b.stagedTree, err = b.stagingRoot.OpenRoot(".")
		return err
	}
	folder := path.Join(StagedTreeDirName, b.Folder)
	if left, _ := fs.ReadDir(b.stagingRoot.FS(), folder); len(left) == 1 && left[0].IsDir() && b.mayHaveResticLeftover() {
		const top = "top"
		err = errors.Join(
			b.stagingRoot.RemoveAll(top),
			b.stagingRoot.Rename(path.Join(folder, left[0].Name()), top),
			b.stagingRoot.RemoveAll(StagedTreeDirName),
			b.stagingRoot.Rename(top, StagedTreeDirName),
		)
	}
	if err == nil {
		b.stagedTree, err = b.stagingRoot.OpenRoot(StagedTreeDirName)
	}
	return err
}

// mayHaveResticLeftover reports whether a directory named b.Folder in the staged tree can only be restic's leftover,
// because the backup has no top-level directory of that name.
func (b *stagedTreeBuild) mayHaveResticLeftover() bool {
	return b.Folder != "" && !slices.Contains(b.listing[0].Below, b.Folder)
}

// reconcileDirectories creates the missing directories in the staged tree, and removes the entries that are not in the
// listing.
func (b *stagedTreeBuild) reconcileDirectories() error {
	for i := range b.listing {
		d := &b.listing[i]
		err := withDirectory(b.stagedTree, d.Path, func(dir directory) error { return b.reconcileDirectory(dir, d) })
		if err != nil {
			return err
		}
	}
	return nil
}

// reconcileDirectory removes the entries of one staged directory that the listing lacks or gives another type, and
// creates the missing subdirectories.
func (b *stagedTreeBuild) reconcileDirectory(dir directory, d *Directory) error {
	if st, err := dir.stat("."); err != nil || b.fingerprintOf(&st) == d.Self.Verified {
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

// reconcileFiles brings all files of the staged tree up to date. It runs a series of steps, each of which passes on
// only the files that are not yet correct.
func (b *stagedTreeBuild) reconcileFiles() error {
	var all []fileBatch
	for _, d := range b.listing {
		for some := range slices.Chunk(d.Files, batchSize) {
			next := fileBatch{path: d.Path}
			for i := range some {
				if some[i].FirstName == nil {
					next.files = append(next.files, &some[i])
				}
			}
			all = append(all, next)
		}
	}
	left, err := b.runStepOnFiles(all, b.reuseExistingFile)
	if err != nil || len(left) == 0 {
		return err
	}
	// After the flush, every write changes a file's timestamps, even a write through mmap.
	if err := changes.FlushDirAndAwaitNewTimestamp(b.stagingRoot); err != nil {
		return err
	}
	if left, err = b.runStepOnFiles(left, b.verifyStagedFile); err != nil {
		return err
	}
	if err := b.checkFreeSpace(left); err != nil {
		return err
	}
	if left, err = b.runStepOnFiles(left, b.copyLocalChunks); err != nil {
		return err
	}
	if err := b.fetchMissingChunks(); err != nil {
		return err
	}
	_, err = b.runStepOnFiles(left, b.setFileMetadata)
	return err
}

// directoryPair holds the same directory, opened in both the staged tree and the live tree.
type directoryPair struct {
	path   string
	staged directory
	live   directory // live has a nil Root if the live tree lacks the directory.
}

// runStepOnFiles runs a step on all files of the batches concurrently, and returns the files for which the step
// returned false.
func (b *stagedTreeBuild) runStepOnFiles(
	batches []fileBatch, step func(directoryPair, *File) (isDone bool, _ error),
) ([]fileBatch, error) {
	left := make([]fileBatch, len(batches))
	var workers errgroup.Group
	var hasFailed atomic.Bool
	workers.SetLimit(min(4, runtime.NumCPU()))
	for i, some := range batches {
		if hasFailed.Load() {
			break
		}
		workers.Go(func() (err error) {
			if left[i], err = b.runStepOnBatch(some, step); err != nil {
				hasFailed.Store(true)
			}
			return err
		})
	}
	err := workers.Wait()
	return slices.DeleteFunc(left, func(some fileBatch) bool { return len(some.files) == 0 }), err
}

func (b *stagedTreeBuild) runStepOnBatch(some fileBatch, step func(directoryPair, *File) (bool, error)) (fileBatch, error) {
	left := fileBatch{path: some.path}
	live, _ := openDirectory(b.liveTree, some.path) // Without a live directory, the files are fetched.
	defer live.close()
	err := withDirectory(b.stagedTree, some.path, func(staged directory) error {
		for _, f := range some.files {
			isDone, err := step(directoryPair{some.path, staged, live}, f)
			if err != nil {
				return fmt.Errorf("%s: %w", path.Join(some.path, f.Name), err)
			}
			if !isDone {
				left.files = append(left.files, f)
			}
		}
		return b.addAndReportProgress(0)
	})
	return left, err
}

// addAndReportProgress adds to the number of processed bytes, and reports the sum to requeen a few times per second. It
// returns an error once a later attempt has taken over the staging directory.
func (b *stagedTreeBuild) addAndReportProgress(bytes int64) error {
	sum := b.processedBytes.Add(bytes)
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.lastReportTime) < 200*time.Millisecond {
		return nil
	}
	b.lastReportTime = time.Now()
	if _, err := os.Lstat(b.stagingPath); err != nil {
		return err
	}
	return b.requeen.send(helperMessage{Progress: max(sum, 1)})
}

// restoreHardLinks recreates the backup's hard links in the staged tree.
func (b *stagedTreeBuild) restoreHardLinks() error {
	for _, d := range b.listing {
		for _, f := range d.Files {
			if f.FirstName == nil {
				continue
			}
			in := b.listing[f.FirstName.Directory]
			err := withDirectory(b.stagedTree, in.Path, func(dir directory) error {
				first := &in.Files[f.FirstName.File]
				return b.restoreHardLink(directoryPair{path: in.Path, staged: dir}, first, path.Join(d.Path, f.Name))
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// restoreHardLink makes name a hard link to the staged file first, unless it already is one.
func (b *stagedTreeBuild) restoreHardLink(at directoryPair, first *File, name string) error {
	wanted, err := at.staged.Lstat(first.Name)
	if present, _ := b.stagedTree.Lstat(name); err != nil || os.SameFile(wanted, present) {
		return err
	}
	before, _ := at.staged.stat(first.Name)
	firstPath := path.Join(at.path, first.Name)
	if err := errors.Join(b.stagedTree.RemoveAll(name), b.stagedTree.Link(firstPath, name)); err != nil {
		return err
	}
	after, err := at.staged.stat(first.Name)
	if b.fingerprintOf(&before) == first.Verified { // Adding a link changes only the ctime.
		first.Verified.Changed = after.Ctim.Nano()
	}
	return err
}

// setDirectoryMetadata sets the owner, mode, attributes and time of the staged directories, innermost first.
func (b *stagedTreeBuild) setDirectoryMetadata() error {
	for i := range slices.Backward(b.listing) {
		self := &b.listing[i].Self
		err := withDirectory(b.stagedTree, b.listing[i].Path, func(dir directory) error {
			if st, err := dir.stat("."); err != nil || b.fingerprintOf(&st) == self.Verified {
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

// tryClaimInode reserves an inode for one file of the staged tree. It returns false if another file of the tree already
// uses that inode.
func (b *stagedTreeBuild) tryClaimInode(st *unix.Stat_t) bool {
	if st.Nlink == 1 {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	isFirst := !b.claimedInodes[st.Ino]
	b.claimedInodes[st.Ino] = true
	return isFirst
}

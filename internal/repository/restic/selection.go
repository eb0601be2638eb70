package restic

import (
	"archive/tar"
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/repository/archive"
)

// restic's dump command takes only one path, and omits both the parent directories and the owner of a single file. This
// file therefore reads selected files directly, blob by blob.

// FileSelection is a selection of files from one backed-up volume or directory in a snapshot, with their parent
// directories.
type FileSelection struct {
	snapshotComposer
	choice *archive.Selection
	files  []selectedFile // each directory precedes its entries
}

type selectedFile struct {
	path    string
	node    nodeFields
	blobIDs []string
	// hardLinkTarget is the path of the earlier file of which this one is a hard link, or "" if there is none.
	hardLinkTarget string
}

// SelectFiles finds the files that choice selects in a top-level folder of a snapshot. It reads no file contents.
func (r Repository) SelectFiles(ctx context.Context, snapshot, folder string, choice *archive.Selection) (*FileSelection, error) {
	c := &FileSelection{
		snapshotComposer: snapshotComposer{treeStore: treeStore{Repository: r}, rootsBySnapshotID: map[string]directory{}},
		choice:           choice,
	}
	if err := c.loadMasterKey(ctx); err != nil {
		return nil, err
	}
	if err := c.loadTreeLocations(ctx); err != nil {
		return nil, err
	}
	dir, err := c.readTopLevelDirectory(ctx, snapshot, folder)
	for _, source := range dir { // the folder has a single entry, the source's directory
		err = cmp.Or(err, c.addSelectedEntries(ctx, ".", source.fields().Subtree))
	}
	c.convertDuplicatesToHardLinks()
	return c, err
}

// addSelectedEntries appends the selected entries of a tree to c.files, recursively. parentPath is the tree's path.
func (c *FileSelection) addSelectedEntries(ctx context.Context, parentPath, tree string) error {
	dir, err := c.readDirectory(ctx, tree)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(dir)) {
		f := selectedFile{path: path.Join(parentPath, name), node: dir[name].fields()}
		entry := archive.Entry{Name: f.path, Kind: archive.EntryFile, Size: int64(f.node.Size)}
		if f.node.Type == "dir" {
			entry.Kind = archive.EntryDirectory
		} else if f.node.Type != "file" {
			entry.Kind = archive.EntryOther
		}
		if _, isStorable := tarTypeByNodeType[f.node.Type]; !isStorable || !c.choice.AcceptAndCount(entry) {
			continue
		}
		if !c.choice.CountOnly {
			f.blobIDs = dir[name].blobIDs()
			c.files = append(c.files, f)
		}
		if err := c.addSelectedEntries(ctx, f.path, f.node.Subtree); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// convertDuplicatesToHardLinks turns each file that has the inode and content of an earlier one into a hard link to that file.
func (c *FileSelection) convertDuplicatesToHardLinks() {
	first := map[[2]uint64]selectedFile{}
	for i, f := range c.files {
		if f.node.Type != "file" || f.node.Links < 2 {
			continue
		}
		inode := [2]uint64{f.node.DeviceID, f.node.Inode}
		if earlier, isKnown := first[inode]; isKnown && slices.Equal(earlier.blobIDs, f.blobIDs) {
			c.files[i].hardLinkTarget = earlier.path
			c.files[i].blobIDs = nil
		} else {
			first[inode] = f
		}
	}
}

// tarTypeByNodeType maps restic's node types to tar's type flags. Other types, such as sockets, are not restored.
var tarTypeByNodeType = map[string]byte{
	"file": tar.TypeReg, "dir": tar.TypeDir, "symlink": tar.TypeSymlink,
	"fifo": tar.TypeFifo, "dev": tar.TypeBlock, "chardev": tar.TypeChar,
}

// WriteArchive writes the selected files as a tar archive, and fetches only their blobs. withProgress wraps the reader
// of the file contents, so that the caller can report progress.
func (c *FileSelection) WriteArchive(ctx context.Context, to io.Writer, withProgress func(io.Reader) io.Reader) error {
	var ids []string
	for _, f := range c.files {
		ids = append(ids, f.blobIDs...)
	}
	places, err := c.locateDataBlobs(ctx, ids)
	if err != nil {
		return err
	}
	var blobs []blobLocation
	for _, id := range ids {
		blobs = append(blobs, places[id])
		if !IsID(places[id].packID) {
			return fmt.Errorf("%w: no index has the blob %.8s", ErrDamaged, id)
		}
	}
	content := c.openBlobStream(ctx, c.masterKey, blobs, func([]byte) {})
	defer func() { _ = content.Close() }()
	in, out := withProgress(content), tar.NewWriter(to)
	for _, f := range c.files {
		header := f.tarHeader()
		for _, id := range f.blobIDs {
			header.Size += places[id].plaintextSize()
		}
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		if _, err := io.CopyN(out, in, header.Size); err != nil {
			return err
		}
	}
	return out.Close()
}

// tarHeader returns the file's tar header. The caller sets the size.
func (f selectedFile) tarHeader() *tar.Header {
	n := f.node
	h := &tar.Header{
		Format: tar.FormatPAX, Typeflag: tarTypeByNodeType[n.Type],
		Name: "./" + f.path, Linkname: cmp.Or(string(n.RawTarget), n.Target),
		Mode: int64(n.Mode.Perm()), Uid: int(n.UID), Gid: int(n.GID), ModTime: n.Modified, PAXRecords: map[string]string{},
		// This is how Linux encodes the major and minor numbers of a device.
		Devmajor: int64(n.Device >> 8 & 0xfff), Devminor: int64(n.Device&0xff | n.Device>>12&0xfff00),
	}
	for flag, bit := range map[fs.FileMode]int64{fs.ModeSetuid: 0o4000, fs.ModeSetgid: 0o2000, fs.ModeSticky: 0o1000} {
		if n.Mode&flag != 0 {
			h.Mode |= bit
		}
	}
	for _, a := range n.Attributes {
		h.PAXRecords["SCHILY.xattr."+a.Name] = string(a.Value)
	}
	if f.hardLinkTarget != "" {
		h.Typeflag, h.Linkname = tar.TypeLink, "./"+f.hardLinkTarget
	}
	return h
}

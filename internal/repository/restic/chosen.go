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

// restic's dump takes one path, and writes neither the directories above it nor the owner of a single file. So
// single files are read here, blob by blob.

// Chosen are some files of a source in a snapshot, with the directories above them.
type Chosen struct {
	composer
	choice *archive.Choice
	files  []chosenFile // each after its directory
}

type chosenFile struct {
	path  string
	node  nodeFields
	blobs []string
	// linkedTo is the earlier file with the same inode, or "".
	linkedTo string
}

// Choose finds the files of a choice in a folder of a snapshot. It reads no file's content.
func (r Repository) Choose(ctx context.Context, snapshot, folder string, choice *archive.Choice) (*Chosen, error) {
	c := &Chosen{composer: composer{trees: trees{Repository: r}, tops: map[string]directory{}}, choice: choice}
	if err := c.readKey(ctx); err != nil {
		return nil, err
	}
	if err := c.readIndex(ctx); err != nil {
		return nil, err
	}
	dir, err := c.directoryOf(ctx, snapshot, folder)
	for _, source := range dir { // it has one directory
		err = cmp.Or(err, c.add(ctx, ".", source.fields().Subtree))
	}
	c.findHardLinks()
	return c, err
}

func (c *Chosen) add(ctx context.Context, above, tree string) error {
	dir, err := c.directory(ctx, tree)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(dir)) {
		f := chosenFile{path: path.Join(above, name), node: dir[name].fields()}
		entry := archive.Entry{Name: f.path, Kind: archive.EntryFile, Size: int64(f.node.Size)}
		if f.node.Type == "dir" {
			entry.Kind = archive.EntryDirectory
		} else if f.node.Type != "file" {
			entry.Kind = archive.EntryOther
		}
		if _, isStorable := tarTypes[f.node.Type]; !isStorable || !c.choice.Takes(entry) {
			continue
		}
		if !c.choice.OnlyCounts {
			f.blobs = dir[name].blobs()
			c.files = append(c.files, f)
		}
		if err := c.add(ctx, f.path, f.node.Subtree); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (c *Chosen) findHardLinks() {
	first := map[[2]uint64]chosenFile{}
	for i, f := range c.files {
		if f.node.Type != "file" || f.node.Links < 2 {
			continue
		}
		inode := [2]uint64{f.node.DeviceID, f.node.Inode}
		if earlier, isKnown := first[inode]; isKnown && slices.Equal(earlier.blobs, f.blobs) {
			c.files[i].linkedTo, c.files[i].blobs = earlier.path, nil
		} else {
			first[inode] = f
		}
	}
}

var tarTypes = map[string]byte{"file": tar.TypeReg, "dir": tar.TypeDir, "symlink": tar.TypeSymlink, "fifo": tar.TypeFifo, "dev": tar.TypeBlock, "chardev": tar.TypeChar}

// WriteArchive writes the files as a tar archive. It fetches only their own blobs, and reads them through counted.
func (c *Chosen) WriteArchive(ctx context.Context, to io.Writer, counted func(io.Reader) io.Reader) error {
	var ids []string
	for _, f := range c.files {
		ids = append(ids, f.blobs...)
	}
	places, err := c.dataPlaces(ctx, ids)
	if err != nil {
		return err
	}
	var blobs []place
	for _, id := range ids {
		if blobs = append(blobs, places[id]); !IsID(places[id].pack) {
			return fmt.Errorf("%w: no index has the blob %.8s", ErrDamaged, id)
		}
	}
	content := c.stream(ctx, c.key, blobs, func([]byte) {})
	defer func() { _ = content.Close() }()
	in, out := counted(content), tar.NewWriter(to)
	for _, f := range c.files {
		header := f.header()
		for _, id := range f.blobs {
			header.Size += places[id].size()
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

// header returns the file's header, without its size.
func (f chosenFile) header() *tar.Header {
	n := f.node
	h := &tar.Header{Format: tar.FormatPAX, Typeflag: tarTypes[n.Type], Name: "./" + f.path, Linkname: cmp.Or(string(n.RawTarget), n.Target),
		Mode: int64(n.Mode.Perm()), Uid: int(n.UID), Gid: int(n.GID), ModTime: n.Modified, PAXRecords: map[string]string{},
		Devmajor: int64(n.Device >> 8 & 0xfff), Devminor: int64(n.Device&0xff | n.Device>>12&0xfff00)} // as Linux packs them
	for flag, bit := range map[fs.FileMode]int64{fs.ModeSetuid: 0o4000, fs.ModeSetgid: 0o2000, fs.ModeSticky: 0o1000} {
		if n.Mode&flag != 0 {
			h.Mode |= bit
		}
	}
	for _, a := range n.Attributes {
		h.PAXRecords["SCHILY.xattr."+a.Name] = string(a.Value)
	}
	if f.linkedTo != "" {
		h.Typeflag, h.Linkname = tar.TypeLink, "./"+f.linkedTo
	}
	return h
}

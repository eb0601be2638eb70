package changes

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"
	"syscall"
	"time"
)

// Action is what an Edit does to an entry of a copy.
type Action int

// The actions. All but Remove have a restored entry, from which they take owner, mode, attributes and time.
const (
	Replace Action = iota // the restored entry takes its place
	Remove
	Merge // a directory stays, and its entries are edited
	Patch // a file stays, and the restored one has the bytes of its Ranges in a row
)

// Edit turns an entry of a restored copy into that of a later backup.
type Edit struct {
	Name   []byte // it need not be UTF-8
	Action Action
	Below  []Edit  `json:",omitempty"` // for Merge
	Ranges []Range `json:",omitempty"` // for Patch
	Size   int64   `json:",omitempty"` // for Patch
}

// Range is a part of a file.
type Range struct{ Offset, Length int64 }

// Apply edits the entry at a path. The directory restored has the entry of the edit's name, which is used up.
// Nobody else may write below root. No link is followed.
func (e Edit) Apply(root *os.Root, at, restored string) error {
	name := string(e.Name)
	if name == "" || name == "." || name == ".." || strings.Contains(name, "/") {
		return fmt.Errorf("%q is no name of a file", name)
	}
	from := path.Join(restored, name)
	switch e.Action {
	case Remove:
		return root.RemoveAll(at)
	case Replace:
		if err := root.RemoveAll(at); err != nil {
			return err
		}
		return root.Rename(from, at)
	case Merge:
		return editInPlace(root, at, from, fs.ModeDir, func(_, _ *os.File) error {
			for _, below := range e.Below {
				if err := below.Apply(root, path.Join(at, string(below.Name)), from); err != nil {
					return err
				}
			}
			return nil
		})
	case Patch:
		return editInPlace(root, at, from, 0, e.patch)
	}
	return fmt.Errorf("%d is no action on %s", e.Action, at)
}

// editInPlace calls edit with an entry and the restored one, and then gives the first the metadata of the second.
func editInPlace(root *os.Root, at, from string, kind fs.FileMode, edit func(to, from *os.File) error) error {
	restored, wanted, err := openOfKind(root, from, kind, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer func() { _ = restored.Close() }()
	flag := os.O_RDWR
	if kind.IsDir() {
		flag = os.O_RDONLY
	}
	kept, _, err := openOfKind(root, at, kind, flag)
	if err != nil {
		return err
	}
	defer func() { _ = kept.Close() }()
	if err := edit(kept, restored); err != nil {
		return err
	}
	owner := wanted.Sys().(*syscall.Stat_t)
	// In this order: a new owner takes away the setuid bit and the capabilities.
	return errors.Join(kept.Chown(int(owner.Uid), int(owner.Gid)), copyAttributes(kept, restored), kept.Chmod(wanted.Mode()),
		root.Chtimes(at, time.Time{}, wanted.ModTime()))
}

func openOfKind(root *os.Root, name string, kind fs.FileMode, flag int) (*os.File, fs.FileInfo, error) {
	info, err := root.Lstat(name)
	if err != nil {
		return nil, nil, err
	}
	if info.Mode().Type() != kind {
		return nil, nil, fmt.Errorf("%s is of another type than its backup says", name)
	}
	f, err := root.OpenFile(name, flag, 0)
	return f, info, err
}

func copyAttributes(to, from *os.File) error {
	wanted, err := attributes(from.Name())
	if err != nil {
		return err
	}
	return SetAttributes(to, wanted)
}

// patch writes only the blocks that differ, so holes stay holes.
func (e Edit) patch(to, from *os.File) error {
	const block = 64 << 10
	if err := to.Truncate(e.Size); err != nil {
		return err
	}
	wanted, present := make([]byte, block), make([]byte, block)
	for _, r := range e.Ranges {
		for at, end := r.Offset, r.Offset+r.Length; at < end; at += block {
			n := min(block, end-at)
			_, err := io.ReadFull(from, wanted[:n])
			if err == nil {
				_, err = to.ReadAt(present[:n], at)
			}
			if err == nil && !bytes.Equal(wanted[:n], present[:n]) {
				_, err = to.WriteAt(wanted[:n], at)
			}
			if err != nil {
				return fmt.Errorf("%s can't be patched: %w", to.Name(), err)
			}
		}
	}
	return nil
}

package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// mountOwnDisk mounts the sparse file $1.disk on $1. The loop device is always a new one: other labs' namespaces may still
// hold the old one, which is shut down. The journal is rarely committed unasked, so that a missing sync shows.
const mountOwnDisk = `set -e
mkdir -p "$1"
if ! [ -e "$1.disk" ]; then
	truncate -s 16G "$1.new"
	mkfs.ext4 -q -F "$1.new"
	mv "$1.new" "$1.disk"
fi
device=$(losetup --find --show "$1.disk")
trap 'losetup --detach "$device"' EXIT # takes effect with the unmount
mount -t ext4 -o commit=600,noinit_itable "$device" "$1"`

func (s *state) isDiskMounted(node string) bool {
	dir := s.nodeDir(node)
	return exists(dir+".disk") && exists(dir) && !sameDevice(dir, filepath.Dir(dir))
}

// mountDisk puts a node's directory on a file system of its own, in a lab with OwnDisks.
func (s *state) mountDisk(ctx context.Context, node string) error {
	if !s.OwnDisks || s.isDiskMounted(node) {
		return nil
	}
	_, err := run(ctx, "sh", "-c", mountOwnDisk, "sh", s.nodeDir(node))
	return err
}

func (s *state) unmountDisk(ctx context.Context, node string) error {
	if !s.isDiskMounted(node) {
		return nil
	}
	_, err := run(ctx, "umount", "--lazy", s.nodeDir(node))
	return err
}

// removeDisk removes the own disk of a node that does not run, if it has one.
func (s *state) removeDisk(ctx context.Context, node string) error {
	if err := s.unmountDisk(ctx, node); err != nil {
		return err
	}
	return os.RemoveAll(s.nodeDir(node) + ".disk")
}

// cutPower ends a node, whose disk loses all that was not synced.
func (s *state) cutPower(ctx context.Context, node string) error {
	if err := s.shutDiskDown(node); err != nil {
		return err
	}
	if err := errors.Join(s.kill(ctx, node), s.unmountDisk(ctx, node)); err != nil {
		return err
	}
	// Other labs' namespaces may hold the old loop device, whose buffers would be written over the new file system.
	if _, err := run(ctx, "sh", "-c", `cp --sparse=always "$1.disk" "$1.new" && mv "$1.new" "$1.disk"`, "sh", s.nodeDir(node)); err != nil {
		return err
	}
	return s.mountDisk(ctx, node)
}

// shutDiskDown lets no further write reach a node's disk. It must never meet a file system of the machine.
func (s *state) shutDiskDown(node string) error {
	const (
		shutdown   = 0x8004587d // EXT4_IOC_SHUTDOWN
		noLogFlush = 2          // EXT4_GOING_FLAGS_NOLOGFLUSH
	)
	dir, err := os.Open(s.nodeDir(node))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	var own, around unix.Stat_t
	if err := errors.Join(unix.Fstat(int(dir.Fd()), &own), unix.Stat(dir.Name()+".disk", &around)); err != nil {
		return err
	}
	if own.Dev == around.Dev {
		return fmt.Errorf("the node's disk is not mounted on %s", dir.Name())
	}
	return unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, noLogFlush)
}

package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// snapshots measures the pause on file systems that have reflinks.
func (b *bench) snapshots(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionSnapshots) {
		return nil
	}
	size := b.sizeOr(archiveSize)
	s, err := b.upForRestic(ctx, size, map[string]string{"mkfs.btrfs": "btrfs-progs", "mkfs.xfs": "xfsprogs"})
	if s != nil {
		defer s.down()
	}
	if err != nil {
		return err
	}
	var rows []Row
	for _, kind := range []string{"btrfs", "XFS"} {
		down, err := s.pausesOn(ctx, strings.ToLower(kind), size)
		if err != nil {
			return fmt.Errorf("snapshots, %s: %w", kind, err)
		}
		rows = append(rows, Row{What: fmt.Sprintf("%s on %s: the application is unavailable", gigabytes(size), kind), Ours: Series{"requeen", "s", down},
			Other: Series{"what it may take for any size", "s", slices.Repeat([]float64{1}, len(down))}, Aim: &Bound{Max: 1, Below: true}})
	}
	return keep(s.section(sectionSnapshots, s.engine, nil, rows))
}

// mountScript makes a file system in a file, and mounts it on this machine and on m1, which has no loop devices.
const mountScript = `kind=%s
truncate -s %d $kind.image
mkfs.$kind -q $kind.image
mkdir $kind
mount -o loop $kind.image $kind
mkdir $kind/data
device=$(stat -c '0x%%t 0x%%T' "$(findmnt -no SOURCE $kind)")
on m1 "mkdir -p /srv/$kind && mknod /dev/$kind-disk b $device && mount /dev/$kind-disk /srv/$kind" </dev/null`

// pausesOn returns how long an application on a new file system is unavailable in each night after the first.
func (s *swarm) pausesOn(ctx context.Context, kind string, size int64) (down []float64, err error) {
	defer func() { _ = exec.Command("umount", filepath.Join(s.dir, kind)).Run() }() // on m1 it goes with the lab
	if err := s.script(ctx, s.dir, fmt.Sprintf(mountScript, kind, 2*size+1<<30)); err != nil {
		return nil, err
	}
	a := &application{swarm: s, name: kind, data: filepath.Join(s.dir, kind, "data"), size: size, kinds: mixed}
	if err := a.start(ctx, "type=bind,src=/srv/"+kind+"/data"); err != nil {
		return nil, err
	}
	if err := a.fill(); err != nil {
		return nil, err
	}
	dir, err := s.configure("on-"+kind, withIncremental)
	if err != nil {
		return nil, err
	}
	backUp := func() error {
		_, err := s.requeen(ctx, dir, nil, "apply", "-auto-approve", "-backup")
		return err
	}
	if err := backUp(); err != nil {
		return nil, err
	}
	for range s.rounds(3) {
		if err := a.change(); err != nil {
			return nil, err
		}
		syscall.Sync()
		gap, err := a.unavailable(ctx, backUp)
		if err == nil {
			err = checkOneMoment(filepath.Join(dir, "repository"))
		}
		if err != nil {
			return nil, err
		}
		s.say("on %s the application was unavailable for %.2f s", kind, gap)
		down = append(down, gap)
	}
	return down, a.stop(ctx)
}

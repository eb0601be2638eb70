package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// BoxImage has a shell and busybox.
const BoxImage = "localhost/box:1"

// DeployBox removes the services that Up made, and gives every node BoxImage.
func (l *Lab) DeployBox(ctx context.Context, progress Progress) error {
	st, err := loadState(l.dir)
	if err != nil {
		return err
	}
	if err := st.clearForSample(ctx); err != nil {
		return err
	}
	images, err := sampleImages(ctx, serial(progress))
	for _, n := range st.Nodes {
		if err == nil {
			err = st.engine(n.Name).importAs(ctx, filepath.Join(images, "box.tar"), BoxImage)
		}
	}
	return err
}

// shareScript mounts a directory in a node, and serves it with sshfs on this machine: nodes have no /dev/fuse.
// Arguments: the node's first process, the directory, the mount point, the node's layer, and a file for a script.
const shareScript = `exec 3<>/dev/fuse
server=/usr/lib/openssh/sftp-server
[ -x "$server" ] || server=$4$server
printf '#!/bin/sh\nexec %s\n' "$server" >"$5" && chmod +x "$5"
nsenter -t "$1" -m -p mkdir -p "$3"
nsenter -t "$1" -m -p mount -i -t fuse.sshfs -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other "nas:$2" "$3"
exec sshfs -f -o "ssh_command=$5,dir_cache=no,attr_timeout=0,entry_timeout=0" "nas:$2" /dev/fd/3`

// MountShare mounts a directory of this machine at a path of a node, as a network file system. It lasts until stop
// is called, which has to happen before the node is destroyed.
func (l *Lab) MountShare(ctx context.Context, node, dir, point string, progress Progress) (stop func(), err error) {
	if err := Install(ctx, map[string]string{"sshfs": "sshfs"}, progress); err != nil {
		return nil, err
	}
	st, n, err := l.node(node)
	if err != nil {
		return nil, err
	}
	leader, err := st.leader(node)
	if err != nil {
		return nil, err
	}
	server, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(server, "sh", "-euc", shareScript, "sh", strconv.Itoa(leader), dir, point,
		filepath.Join(st.layer(n), "root"), st.nodeDir(node, "sftp.sh"))
	cmd.Stderr = os.Stderr
	stop = func() {
		cancel()
		_ = cmd.Wait() // it was killed
	}
	if err = cmd.Start(); err == nil {
		var last error
		err = WaitFor(ctx, 20*time.Second, "the share on "+node, func() (bool, error) {
			_, last = l.Run(ctx, node, fmt.Sprintf("mountpoint -q %[1]q && ls %[1]q", point))
			return last == nil, nil
		})
		err = errors.Join(err, last)
	}
	if err != nil {
		stop()
	}
	return stop, err
}

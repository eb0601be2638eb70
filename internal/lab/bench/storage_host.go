package main

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/lab/objectstore"
)

// storageKind is how a repository on the storage host is reached.
type storageKind string

const (
	bySFTP   storageKind = "sftp"
	inBucket storageKind = "bucket"

	storageDir  = "/var/lib/docker/storage" // on the host's disk
	storagePort = "9000"
)

var storageKinds = []storageKind{bySFTP, inBucket}

func (k storageKind) words() string {
	if k == bySFTP {
		return "by SFTP"
	}
	return "in a bucket"
}

// storageHost is a host outside the swarm, with sshd and an S3 server.
type storageHost struct {
	swarm *swarm
	node  lab.Node
}

func (s *swarm) startStorageHost(ctx context.Context) (*storageHost, error) {
	program, err := s.tool(ctx, objectstore.Gateway)
	if err != nil {
		return nil, err
	}
	h := &storageHost{swarm: s}
	if h.node, err = s.lab.AddNode(ctx, "worker"); err != nil {
		return nil, err
	}
	err = s.script(ctx, s.dir, fmt.Sprintf(`ssh-keygen -q -t ed25519 -N '' -f storage-key
on %[1]s 'cat >>~/.ssh/authorized_keys' <storage-key.pub
on %[1]s 'echo %[2]s $(cat /etc/ssh/ssh_host_ed25519_key.pub)' >storage-host
on %[1]s 'install -D /dev/stdin %[3]s/gateway' <'%[4]s'
on %[1]s 'mkdir -p %[3]s/objects/%[5]s %[3]s/metadata
systemd-run -q %[3]s/gateway --access %[6]s --secret %[7]s --port :%[8]s --keep-alive --quiet posix --sidecar %[3]s/metadata %[3]s/objects' </dev/null`,
		h.node.Name, h.node.Address, storageDir, program, bucketName, accessKey, secretKey, storagePort))
	if err != nil {
		return nil, err
	}
	return h, s.eventually(ctx, time.Minute, "the S3 server to listen", func() bool {
		connection, err := (&net.Dialer{}).DialContext(ctx, "tcp", h.endpoint())
		return err == nil && connection.Close() == nil
	})
}

func (h *storageHost) endpoint() string { return net.JoinHostPort(h.node.Address, storagePort) }

// admit lets root on the server log in, for restic by hand.
func (h *storageHost) admit(ctx context.Context) error {
	return h.swarm.script(ctx, h.swarm.dir, `on m1 'umask 077; mkdir -p ~/.ssh; cat >~/.ssh/id_ed25519' <storage-key; on m1 'cat >~/.ssh/known_hosts' <storage-host`)
}

// empty deletes all repositories.
func (h *storageHost) empty(ctx context.Context) error {
	_, err := h.swarm.lab.Run(ctx, h.node.Name, fmt.Sprintf("cd %s && rm -rf requeen script objects/%s/* metadata/%[2]s/requeen metadata/%[2]s/script && mkdir requeen", storageDir, bucketName))
	return err
}

// url returns that of requeen's repository.
func (h *storageHost) url(kind storageKind) string {
	if kind == bySFTP {
		return "sftp://root@" + h.node.Address + storageDir + "/requeen"
	}
	return "s3://" + bucketName + "/requeen?endpoint=http://" + h.endpoint()
}

// resticRepository returns the repository of restic by hand.
func (h *storageHost) resticRepository(kind storageKind) string {
	if kind == bySFTP {
		return "sftp:root@" + h.node.Address + ":" + storageDir + "/script"
	}
	return "s3:http://" + h.endpoint() + "/" + bucketName + "/script"
}

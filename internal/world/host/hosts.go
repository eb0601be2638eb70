package host

import (
	"cmp"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Options are what all hosts of a Pool share.
type Options struct {
	SSHConfig string // ssh -F; empty: ssh's own
	Helper    string // requeen binaries for the hosts, or their directories, listed as in PATH; see Helpers
	Restic    string // the restic of this machine; empty: the one in PATH
	// Zstd reads what a host has packed by zstd, in half of the time of gzip; nil: none does.
	Zstd func(io.Reader) (io.ReadCloser, error)
	// PackZstd compresses programs for hosts that have zstd; nil: gzip does.
	PackZstd func(io.Writer, io.Reader) error

	isOwn bool // of a helper

	// These take the places of the ssh client, of /var/lib/requeen and of /run/requeen.
	testOnlySSH, testOnlyDir, testOnlyRun string
}

// Pool holds one Host for each target, connected at its first use.
type Pool struct {
	*ssh.Pool
	o       Options
	hosts   map[string]*Host
	helpers *Helpers
	restic  func() localRestic
}

// Host is one machine. Its methods may be called at once from many goroutines.
type Host struct {
	*ssh.Host
	pool *Pool

	relayed atomic.Bool // its sshd forwards no socket, so that the helper relays them
	took    atomic.Pointer[time.Time]
	socket  atomic.Pointer[engineSocket] // as the last Probe found it
	putting chan struct{}                // held while helper or restic is read, or its program is put there
	helper  string                       // where EnsureHelper has put it
	restic  string                       // where Restic has found or put it

	lastProbe atomic.Pointer[probeOutput]
}

// NewPool checks the targets. It contacts nobody.
func NewPool(targets []ssh.Target, o Options) (*Pool, error) {
	connections, err := ssh.NewPool(targets, ssh.Options{SSHConfig: o.SSHConfig, Program: o.testOnlySSH, Describe: scripts.Describe, IsLocalOnly: o.isOwn})
	if err != nil {
		return nil, err
	}
	p := &Pool{Pool: connections, o: o, hosts: map[string]*Host{}, helpers: NewHelpers(o.Helper)}
	p.restic = sync.OnceValue(func() localRestic { return findRestic(o.Restic) })
	for _, t := range targets {
		connection, _ := connections.Host(t.Name)
		p.hosts[t.Name] = &Host{Host: connection, pool: p, putting: make(chan struct{}, 1)}
	}
	return p, nil
}

// Host finds a host by its node's name.
func (p *Pool) Host(name string) (*Host, bool) {
	h, ok := p.hosts[name]
	return h, ok
}

// stateDir is where requeen keeps what it has on a host.
func (p *Pool) stateDir() string { return cmp.Or(p.o.testOnlyDir, "/var/lib/requeen") }

// runDir is where FIFOs are: a tmpfs, gone after a reboot.
func (p *Pool) runDir() string { return cmp.Or(p.o.testOnlyRun, "/run/requeen") }

package host

import (
	"cmp"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// Options holds the settings that all hosts of a Pool share.
type Options struct {
	// SSHConfigPath is the file for ssh's option -F. If it is empty, ssh reads its default files.
	SSHConfigPath string
	// HelperPathList lists requeen binaries for the hosts, or directories that contain them, in the format of PATH.
	HelperPathList string
	// LocalResticPath is the path of restic on this machine. If it is empty, restic is looked up in PATH.
	LocalResticPath string
	// DecompressZstd decompresses output that a host has compressed with zstd, which takes half the time of gzip. If it is nil,
	// hosts do not use zstd for their output.
	DecompressZstd func(io.Reader) (io.ReadCloser, error)
	// CompressZstd compresses the binaries that are uploaded to hosts that have zstd. If it is nil, gzip is used.
	CompressZstd func(io.Writer, io.Reader) error

	// isLocalOnly is set for the pool of a helper process, which contains only the host that the helper runs on.
	isLocalOnly bool

	// testOnlySSHProgram, testOnlyStateDir and testOnlyRunDir replace the ssh client, /var/lib/requeen and /run/requeen in tests.
	testOnlySSHProgram, testOnlyStateDir, testOnlyRunDir string
}

// Pool holds one Host for each target. Each Host connects when it is first used.
type Pool struct {
	*ssh.Pool
	options     Options
	hosts       map[string]*Host
	helpers     *HelperBinaryFinder
	localRestic func() localRestic
}

// Host runs requeen's operations on one machine. It is safe for concurrent use.
type Host struct {
	*ssh.Host
	pool *Pool

	// needsSocketRelay is set once the host's sshd has refused to forward a socket, so that the helper binary has to
	// relay sockets.
	needsSocketRelay atomic.Bool
	// lastUploadProgressAt is the time at which the host last accepted data during the upload of a binary.
	lastUploadProgressAt atomic.Pointer[time.Time]
	// cachedEngineSocket is the engine's API socket as the last Probe found it.
	cachedEngineSocket atomic.Pointer[engineSocket]
	engineConnections  keepalive.Pool
	// uploadLock is a lock. It is held while the path of the helper or of restic is read, and while their binaries are
	// uploaded.
	uploadLock chan struct{}
	// helperPath is the path of the helper binary on the host. It is "" until EnsureHelper has succeeded.
	helperPath string
	// wholeProgram is the binary for a schedule. It is zero until ensureWholeProgram has succeeded.
	wholeProgram installedProgram
	// resticPath is the path of a usable restic on the host. It is "" until one has been found or uploaded.
	resticPath string

	// programsByName holds the answers of ProgramWithLibraries.
	programsByName parallel.SyncMap[string, state.Program]

	lastProbe atomic.Pointer[hostProbeOutput]
	// recordChanges counts the commands that may have changed what scripts.ProbeRecords prints.
	recordChanges atomic.Int64
}

// NewPool validates the targets, and returns a pool with a Host for each. It opens no connection.
func NewPool(targets []ssh.Target, o Options) (*Pool, error) {
	connections, err := ssh.NewPool(targets, ssh.Options{
		SSHConfig: o.SSHConfigPath, Program: o.testOnlySSHProgram, Describe: scripts.NameForRunLog, IsLocalOnly: o.isLocalOnly,
	})
	if err != nil {
		return nil, err
	}
	p := &Pool{Pool: connections, options: o, hosts: map[string]*Host{}, helpers: NewHelperBinaryFinder(o.HelperPathList)}
	p.localRestic = sync.OnceValue(func() localRestic { return findLocalRestic(o.LocalResticPath) })
	for _, t := range targets {
		connection, _ := connections.Host(t.Name)
		h := &Host{Host: connection, pool: p, uploadLock: make(chan struct{}, 1)}
		connection.OnSessionRefused, p.hosts[t.Name] = h.stopKeepingRelays, h
	}
	return p, nil
}

// Host returns the host of the node with the given name, and whether the pool has it.
func (p *Pool) Host(name string) (*Host, bool) {
	h, ok := p.hosts[name]
	return h, ok
}

// Close ends all connections.
func (p *Pool) Close() error {
	for _, h := range p.hosts {
		h.engineConnections.Close()
	}
	return p.Pool.Close()
}

// stateDir returns the directory in which requeen stores its files on a host.
func (p *Pool) stateDir() string { return cmp.Or(p.options.testOnlyStateDir, "/var/lib/requeen") }

// runDir returns the directory for requeen's FIFOs on a host. It is on a tmpfs, so a reboot clears it.
func (p *Pool) runDir() string { return cmp.Or(p.options.testOnlyRunDir, "/run/requeen") }

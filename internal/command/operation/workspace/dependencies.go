package workspace

import (
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Dependencies connect a command to hosts, storage, the clock and the environment, so that tests can replace them.
// Docker is reached through its host. The working directory, local files and signals are always those of the process.
type Dependencies struct {
	Now     func() time.Time
	Environ func() []string
	// PrepareConnections prepares the connections to some hosts. It contacts none of them.
	PrepareConnections func([]ssh.Target) (host.MachineProvider, error)
	// OpenRepositoryStorage opens the storage of a repository. If it is nil, the repository's URL decides.
	OpenRepositoryStorage store.Opener
	// IdentityFileOverride, if set, replaces the identity of every encrypted repository.
	IdentityFileOverride string
	// Recording, if set, replaces the hosts and the repositories.
	Recording *Recording
	// Cancelled is closed after an interrupt that the caller has caught. No step starts afterwards.
	Cancelled <-chan struct{}

	prepareHelper func() // may be nil
}

// SystemDependencies returns the real clock and environment, ssh, and the storage that repository URLs name.
func SystemDependencies() Dependencies {
	return Dependencies{
		Now: time.Now, Environ: os.Environ, PrepareConnections: connectBySSH, prepareHelper: host.PrecomputeHelperDigest,
	}
}

func connectBySSH(targets []ssh.Target) (host.MachineProvider, error) {
	pool, err := host.NewPool(targets, host.Options{
		SSHConfigPath:   os.Getenv("RQ_SSH_CONFIG"),
		HelperPathList:  os.Getenv("RQ_HELPER"),
		LocalResticPath: os.Getenv("RQ_RESTIC"),
		DecompressZstd:  archive.Unzstd,
		CompressZstd:    func(to io.Writer, from io.Reader) error { return archive.Compress(to, from, 1) },
	})
	if err != nil {
		return nil, err
	}
	return pool, nil
}

// StartPreparingBackupHelper starts preparing the helper program that a backup sends to the hosts, while the command connects and
// plans.
func (d Dependencies) StartPreparingBackupHelper() {
	if d.prepareHelper != nil {
		d.prepareHelper()
	}
}

// LookupEnv is os.LookupEnv for the command's environment.
func (d Dependencies) LookupEnv(name string) (value string, isSet bool) {
	for _, entry := range slices.Backward(d.Environ()) {
		if value, isSet := strings.CutPrefix(entry, name+"="); isSet {
			return value, true
		}
	}
	return "", false
}

// Getenv is os.Getenv for the command's environment.
func (d Dependencies) Getenv(name string) string {
	value, _ := d.LookupEnv(name)
	return value
}

// SystemClock is the real clock, by which runs and waits measure time.
type SystemClock struct{}

// programStart holds a reading of both the wall clock and the monotonic clock.
var programStart = time.Now()

// Slept returns how long this machine has been suspended since the program started. The monotonic clock stands still
// during that time, and the wall clock does not.
func (SystemClock) Slept() time.Duration {
	now := time.Now()
	return now.Round(0).Sub(programStart.Round(0)) - now.Sub(programStart)
}

// Now calls time.Now.
func (SystemClock) Now() time.Time { return time.Now() }

// After calls time.After.
func (SystemClock) After(d time.Duration) <-chan time.Time { return time.After(d) }

package host

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// SandboxOptions configures a sandbox. The sandbox's resource limits are derived from the host's free memory and disk
// space.
type SandboxOptions struct {
	// EngineUnit is the systemd unit of the host's engine. Empty means docker.service.
	EngineUnit string
	// Hostname is the hostname inside the sandbox. Empty means the real host's.
	Hostname string
	// ExpectedBytes is the expected size of the data and images that will be restored into the sandbox.
	ExpectedBytes int64
	// NeedsRestic makes restic available inside the sandbox.
	NeedsRestic bool
}

// Sandbox is a disposable host inside a real one, with its own engine and a single-node swarm. It sees only the real
// host's programs, and has no route to any network. It ends when Close is called or the SSH connection is lost.
type Sandbox struct {
	innerHost *Host
	// keepAlivePipe is the standard input of the sandbox's systemd unit. The unit runs until it is closed.
	keepAlivePipe io.Closer
	cancel        context.CancelFunc
	// resourceShortageLines receives the unit's status lines about memory and disk shortages. Lines are dropped while nobody
	// receives.
	resourceShortageLines chan string
	ended                 chan struct{}
	// endErr is the reason why the sandbox ended. It may be read only after the channel ended is closed.
	endErr error
}

// sandboxDaemonJSONFormat is the format string of the sandbox engine's daemon.json. It keeps the engine's own networks
// out of the subnets that restored networks usually have.
const sandboxDaemonJSONFormat = `{"features": {"containerd-snapshotter": %t}, ` +
	`"exec-opts": ["native.cgroupdriver=cgroupfs"], "log-level": "warn", "group": "root", ` +
	`"bip": "172.17.0.1/16", "default-address-pools": [{"base": "10.213.0.0/16", "size": 24}]}`

// sandboxWaitTimeout limits each wait for a sandbox: for its start, for a status line, and for its end.
const sandboxWaitTimeout = 2 * time.Minute

// BeginSandbox starts a sandbox on the host. ctx limits only the start, not the sandbox's lifetime. An error does not
// mean that any backup is faulty.
func (h *Host) BeginSandbox(ctx context.Context, o SandboxOptions) (*Sandbox, error) {
	helper, err := h.EnsureHelper(ctx)
	restic := ""
	if err == nil && o.NeedsRestic {
		restic, err = h.EnsureRestic(ctx)
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, sandboxWaitTimeout,
		errors.New("the engine of the drill did not start in time"))
	defer cancel()
	var info struct {
		DockerRootDir string
		DriverStatus  [][2]string
	}
	// A stopped engine on the host must not prevent a drill, so errors are ignored.
	if answer, err := h.engineAPIRequest(ctx, o.EngineUnit, http.MethodGet, "/info", ""); err == nil {
		_ = json.Unmarshal(answer, &info)
	}
	usesContainerdStore := slices.Contains(info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"})
	settings := fmt.Sprintf(sandboxDaemonJSONFormat, usesContainerdStore)
	var id [16]byte
	_, _ = rand.Read(id[:])
	target := h.Target()
	target.Sandbox = &ssh.Sandbox{ID: hex.EncodeToString(id[:])}
	pool, err := NewPool([]ssh.Target{target}, h.pool.options)
	if err != nil {
		return nil, err
	}
	s := &Sandbox{innerHost: pool.hosts[target.Name], resourceShortageLines: make(chan string), ended: make(chan struct{})}
	pool.localRestic = h.pool.localRestic
	s.innerHost.helperPath, s.innerHost.resticPath = helper, restic
	s.innerHost.cachedEngineSocket.Store(&engineSocket{path: target.Sandbox.EngineSocketPath()})
	pid := s.startSystemdUnit(h,
		cmp.Or(o.EngineUnit, "docker.service"), cmp.Or(info.DockerRootDir, h.pool.stateDir()),
		strconv.FormatInt(o.ExpectedBytes, 10),
		systemd.CommandWord(scripts.SandboxUnitScript), systemd.CommandWord(scripts.SandboxInitScript),
		target.Sandbox.ID, o.Hostname, settings, helper, restic)
	_ = s.innerHost.Connect(ctx) // Connect while the engine starts. The first request reports a failure.
	select {
	case target.Sandbox.PID = <-pid:
		_, err = s.innerHost.engineAPIRequest(ctx, "", http.MethodPost, "/swarm/init",
			`{"ListenAddr": "127.0.0.1:2377", "AdvertiseAddr": "127.0.0.1:2377"}`)
	case <-s.ended:
		err = ErrDrillEnded
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	if err != nil {
		return nil, cmp.Or(s.Close(), err)
	}
	return s, nil
}

// startSystemdUnit runs the sandbox's systemd unit on h in the background. The returned channel receives the PID of the
// sandbox's first process.
func (s *Sandbox) startSystemdUnit(h *Host, args ...string) <-chan int {
	life, stop := context.WithCancel(context.Background())
	held, hold := io.Pipe()
	output, stdout := io.Pipe()
	s.keepAlivePipe, s.cancel = hold, stop
	go func() { _ = attend(life, hold) }()
	go func() {
		command := ssh.Command{Script: scripts.StartSandbox, Args: args, Stdin: held, Stdout: stdout, Root: true}
		s.endErr = h.drillRefused(h.Run(life, command))
		if errors.Is(s.endErr, ssh.ErrUnreachable) {
			s.endErr = fmt.Errorf("the connection to %s was lost", h.Target().Name)
		} else if refusal := new(ssh.Error); errors.As(s.endErr, &refusal) {
			// Only the detail is kept, because the title of the diagnostic's code rarely fits a sandbox.
			s.endErr = errors.New(refusal.Diagnostic.Detail)
		}
		_ = stdout.Close()
		close(s.ended)
	}()
	pid := make(chan int, 1)
	go func() {
		lines := bufio.NewScanner(output)
		if lines.Scan() {
			number, _ := strconv.Atoi(lines.Text()) // A malformed line yields 0, which is no process's PID.
			pid <- number
		}
		for lines.Scan() {
			select {
			case s.resourceShortageLines <- lines.Text():
			default:
			}
		}
	}()
	return pid
}

// Host returns a Host whose commands and socket connections go to the sandbox, and never to the real host.
func (s *Sandbox) Host() *Host { return s.innerHost }

// Pool returns a pool that contains only the sandbox, under the real host's node name.
func (s *Sandbox) Pool() *Pool { return s.innerHost.pool }

// Ended returns a channel that is closed when the sandbox has ended.
func (s *Sandbox) Ended() <-chan struct{} { return s.ended }

// DescribeResourceShortage returns a phrase that describes the problem if the sandbox has run out of memory or disk space, or has
// ended. Otherwise it returns "". After such a problem, a failure inside the sandbox does not mean that the backup is
// faulty.
func (s *Sandbox) DescribeResourceShortage() (report string) {
	for range 2 { // The first status line may be older than this call.
		select {
		case report = <-s.resourceShortageLines:
		case <-time.After(sandboxWaitTimeout):
			return "the sandbox does not answer"
		case <-s.ended:
			if s.endErr != nil && !errors.As(s.endErr, new(*ssh.ExitError)) {
				return s.endErr.Error()
			}
			return "the sandbox was stopped"
		}
	}
	return report
}

// Close ends the sandbox, and waits until it is completely removed. If the sandbox had already ended by itself, the
// error gives the reason.
func (s *Sandbox) Close() error {
	defer s.cancel()
	defer time.AfterFunc(sandboxWaitTimeout, s.cancel).Stop()
	_ = s.keepAlivePipe.Close()
	err := s.innerHost.pool.Close()
	<-s.ended
	return cmp.Or(s.endErr, err)
}

// engineAPIRequest sends one HTTP request to the API of the host's engine, and returns the response's body. service is
// the engine's systemd unit, or "" to detect it.
func (h *Host) engineAPIRequest(ctx context.Context, service, method, path, body string) ([]byte, error) {
	socket, err := h.EngineSocket(ctx, service)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://docker"+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	dial := func(context.Context, string, string) (net.Conn, error) {
		return h.DialSocket(ssh.Lasting(ctx), socket)
	}
	transport := http.Transport{DisableKeepAlives: true, DialContext: dial}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the engine answered %s to %s: %s",
			response.Status, path, strings.TrimSpace(string(answer)))
	}
	return answer, err
}

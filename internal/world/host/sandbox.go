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

// SandboxOptions describe a sandbox. Its limits follow from the host's free memory and room.
type SandboxOptions struct {
	Service  string // the unit of the host's engine; empty: docker.service
	Hostname string // empty: the host's
	Bytes    int64  // the expected size of data and images
	Restic   bool   // restic will run inside
}

// Sandbox is a throw-away host inside a real one, with its own engine and a swarm of one node. It sees only the
// host's programs, and has no route out. It ends with Close, and with the connection.
type Sandbox struct {
	inside  *Host
	hold    io.Closer // the unit runs while this is open
	stop    context.CancelFunc
	reports chan string // the unit's lines about shortages, dropped while nobody asks
	ended   chan struct{}
	err     error // once it has ended
}

// sandboxSettings is the engine's daemon.json. Its own networks avoid the subnets that restored ones usually have.
const sandboxSettings = `{"features": {"containerd-snapshotter": %t}, "exec-opts": ["native.cgroupdriver=cgroupfs"], "log-level": "warn", "group": "root", ` +
	`"bip": "172.17.0.1/16", "default-address-pools": [{"base": "10.213.0.0/16", "size": 24}]}`

// sandboxPatience bounds each wait for a sandbox: its start, a report, and its end.
const sandboxPatience = 2 * time.Minute

// BeginSandbox starts a sandbox; ctx limits only the start. An error says nothing about any backup.
func (h *Host) BeginSandbox(ctx context.Context, o SandboxOptions) (*Sandbox, error) {
	helper, err := h.EnsureHelper(ctx)
	restic := ""
	if err == nil && o.Restic {
		restic, err = h.Restic(ctx)
	}
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, sandboxPatience, errors.New("the engine of the drill did not start in time"))
	defer cancel()
	var info struct {
		DockerRootDir string
		DriverStatus  [][2]string
	}
	if answer, err := h.askEngine(ctx, o.Service, http.MethodGet, "/info", ""); err == nil { // a stopped engine prevents no drill
		_ = json.Unmarshal(answer, &info)
	}
	settings := fmt.Sprintf(sandboxSettings, slices.Contains(info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"}))
	var id [16]byte
	_, _ = rand.Read(id[:])
	target := h.Target()
	target.Sandbox = &ssh.Sandbox{ID: hex.EncodeToString(id[:])}
	pool, err := NewPool([]ssh.Target{target}, h.pool.o)
	if err != nil {
		return nil, err
	}
	s := &Sandbox{inside: pool.hosts[target.Name], reports: make(chan string), ended: make(chan struct{})}
	pool.restic, s.inside.helper, s.inside.restic = h.pool.restic, helper, restic
	s.inside.socket.Store(&engineSocket{path: target.Sandbox.Socket()})
	pid := s.start(h, cmp.Or(o.Service, "docker.service"), cmp.Or(info.DockerRootDir, h.pool.stateDir()), strconv.FormatInt(o.Bytes, 10),
		systemd.CommandWord(scripts.SandboxUnit), systemd.CommandWord(scripts.SandboxInit), target.Sandbox.ID, o.Hostname, settings, helper, restic)
	_ = s.inside.Connect(ctx) // while the engine starts; the first request reports a failure
	select {
	case target.Sandbox.PID = <-pid:
		_, err = s.inside.askEngine(ctx, "", http.MethodPost, "/swarm/init", `{"ListenAddr": "127.0.0.1:2377", "AdvertiseAddr": "127.0.0.1:2377"}`)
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

// start runs the unit on h. The channel gets the PID of the sandbox's first process.
func (s *Sandbox) start(h *Host, args ...string) <-chan int {
	life, stop := context.WithCancel(context.Background())
	held, hold := io.Pipe()
	output, stdout := io.Pipe()
	s.hold, s.stop = hold, stop
	go func() { _ = attend(life, hold) }()
	go func() {
		s.err = h.drillRefused(h.Run(life, ssh.Command{Script: scripts.Sandbox, Args: args, Stdin: held, Stdout: stdout, Root: true}))
		if errors.Is(s.err, ssh.ErrUnreachable) {
			s.err = fmt.Errorf("the connection to %s was lost", h.Target().Name)
		} else if refusal := new(ssh.Error); errors.As(s.err, &refusal) { // the title of its code rarely fits
			s.err = errors.New(refusal.Diagnostic.Detail)
		}
		_ = stdout.Close()
		close(s.ended)
	}()
	pid := make(chan int, 1)
	go func() {
		lines := bufio.NewScanner(output)
		if lines.Scan() {
			number, _ := strconv.Atoi(lines.Text()) // no process has the number 0
			pid <- number
		}
		for lines.Scan() {
			select {
			case s.reports <- lines.Text():
			default:
			}
		}
	}()
	return pid
}

// Host returns the sandbox as a host. Its commands and sockets never reach the real host.
func (s *Sandbox) Host() *Host { return s.inside }

// Pool returns a pool that has only the sandbox, under the real host's name.
func (s *Sandbox) Pool() *Pool { return s.inside.pool }

// Ended returns a channel that is closed when the sandbox has ended.
func (s *Sandbox) Ended() <-chan struct{} { return s.ended }

// Shortage returns a clause if the sandbox has run out of memory or room, or has ended. A failure inside it
// then says nothing about the backup.
func (s *Sandbox) Shortage() (report string) {
	for range 2 { // the first report may be older than the question
		select {
		case report = <-s.reports:
		case <-time.After(sandboxPatience):
			return "the sandbox does not answer"
		case <-s.ended:
			if s.err != nil && !errors.As(s.err, new(*ssh.ExitError)) {
				return s.err.Error()
			}
			return "the sandbox was stopped"
		}
	}
	return report
}

// Close ends the sandbox, and waits until nothing of it is left. Its error reports why the sandbox ended by itself.
func (s *Sandbox) Close() error {
	defer s.stop()
	defer time.AfterFunc(sandboxPatience, s.stop).Stop()
	_ = s.hold.Close()
	err := s.inside.pool.Close()
	<-s.ended
	return cmp.Or(s.err, err)
}

// askEngine sends one request to the host's engine, and returns the answer's body.
func (h *Host) askEngine(ctx context.Context, service, method, path, body string) ([]byte, error) {
	socket, err := h.EngineSocket(ctx, service)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://docker"+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	transport := http.Transport{DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) {
		return h.DialSocket(ssh.Lasting(ctx), socket)
	}}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the engine answered %s to %s: %s", response.Status, path, strings.TrimSpace(string(answer)))
	}
	return answer, err
}

package simcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/volume"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster/internal/simrestic"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/keepalive"
)

const (
	dataRoot     = "/var/lib/docker"
	swarmPath    = dataRoot + "/swarm"
	engineSocket = "/var/run/docker.sock"
	// stagingPath holds the data of restores that replay WAL, until these take their places.
	stagingPath = "/staging"
)

// machine is a host with its engine.
type machine struct {
	cluster                 *Cluster
	name, hostname, address string
	machineID, bootID       string
	isUp, isEngineUp        bool
	root                    *inode
	hasShare                bool
	isListening             bool // on the managers' port, for a test of the firewall

	node       nodeState
	containers []*container
	volumes    map[string]volume.Volume
	images     map[string]string // IDs, by tag, by digest and by themselves
	execs      map[string]execResult

	// records has the fields that requeen's scripts keep in /var/lib/requeen.
	records state.Host
	// staged has copies of swarm directories and unpacked data, by the ID of their backup, recovery or restore.
	staged map[string]*inode
	// staging is the file system at stagingPath.
	staging *inode
	// undos has what the helper keeps for undos, by the ID of their backup.
	undos map[string]*undoOnHost
	// resticPasswords are keyed by the names of their files.
	resticPasswords map[string]string

	restarts restarts
	filter   packetFilter
}

func (c *Cluster) newMachine(name, address string) *machine {
	return &machine{cluster: c, name: name, hostname: name, address: address, machineID: c.newID()[:32], bootID: c.newID()[:32],
		isUp: true, isEngineUp: true, root: newDirectory(), staging: newDirectory(), images: map[string]string{},
		restarts: restarts{engineVersion: engineVersion}, resticPasswords: map[string]string{}, undos: map[string]*undoOnHost{},
		volumes: map[string]volume.Volume{}, execs: map[string]execResult{}, staged: map[string]*inode{}}
}

func (m *machine) isOnShare(name string) bool {
	return m.hasShare && state.IsPathWithin(name, simulator.SharePath)
}

func (m *machine) fileSystem(name string) (root *inode, relative string) {
	if m.isOnShare(name) {
		return m.cluster.share, strings.TrimPrefix(name, simulator.SharePath)
	}
	if state.IsPathWithin(name, stagingPath) {
		return m.staging, strings.TrimPrefix(name, stagingPath)
	}
	return m.root, name
}

func (m *machine) find(name string) *inode {
	root, relative := m.fileSystem(name)
	return root.find(relative)
}

func (m *machine) makeDirectory(name string) *inode {
	root, relative := m.fileSystem(name)
	return root.makeAll(relative)
}

func (m *machine) remove(name string) {
	if parent := m.find(path.Dir(name)); parent != nil {
		delete(parent.entries, path.Base(name))
	}
}

func (m *machine) stopEngine() {
	m.node.log, m.isEngineUp = m.currentLog(), false
	for _, o := range m.containers {
		if o.isRunning && !o.restartsWithEngine {
			o.exit(255)
		}
	}
}

var errEngineDown = errors.New("dial unix " + engineSocket + ": connection refused")

// login is one command's connection to a host. The embedded interface is nil, so a method that is not simulated
// panics, and the stack trace names it.
type login struct {
	host.Machine
	process           *Process
	target            ssh.Target
	engineConnections keepalive.Pool
	// stagedData has the directory that each restore has staged, by its ID.
	stagedData sync.Map
	// laidOut is what the helper has prepared for restic. The cluster's lock guards it.
	laidOut map[string]simrestic.File
}

func (l *login) refusal(kind error, code, detail string) error {
	row, _ := diag.Lookup(code)
	return &ssh.Error{Kind: kind, Diagnostic: diag.Diagnostic{Severity: diag.Error, Code: code, Node: l.target.Name,
		Summary: row.Title, Detail: detail, Remedy: row.Remedy}}
}

// do is one outside call. It runs f with the cluster's lock. A call takes no time: the fake clock stands still while
// any goroutine waits for a mutex, and requeen holds some during its calls.
func (l *login) do(ctx context.Context, call string, f func(*machine) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	err := l.process.call(l.target.Name+" "+call, func() error {
		m := l.process.cluster.host(l.target.Host)
		if m == nil || !m.isUp {
			return l.refusal(ssh.ErrUnreachable, diag.HostUnreachable, "no route to host")
		}
		return f(m)
	})
	if errors.Is(err, errInjected) {
		return l.refusal(ssh.ErrUnreachable, diag.HostUnreachable, err.Error())
	}
	return err
}

// ask is do for a call with a result.
func ask[T any](ctx context.Context, l *login, call string, f func(*machine) T) (result T, err error) {
	err = l.do(ctx, call, func(m *machine) error {
		result = f(m)
		return nil
	})
	return result, err
}

// change is do for a call that first checks the machine ID and the run token.
func (l *login) change(ctx context.Context, call, machineID string, token uint64, f func(*machine)) error {
	return l.do(ctx, call, func(m *machine) error {
		switch {
		case machineID != m.machineID:
			return fmt.Errorf("%s is another machine than planned: %w", l.target.Name, host.ErrGuard)
		case token < m.records.RunToken:
			return fmt.Errorf("a later run has changed %s: %w", l.target.Name, host.ErrToken)
		}
		m.records.RunToken = token
		f(m)
		m.cluster.wakeAgents()
		return nil
	})
}

// ping is a call that only needs the host to answer.
func (l *login) ping(ctx context.Context, call string) error {
	return l.do(ctx, call, func(*machine) error { return nil })
}

func (l *login) Target() ssh.Target                                 { return l.target }
func (l *login) Connect(ctx context.Context) error                  { return l.ping(ctx, "Connect") }
func (l *login) HostKey() string                                    { return "SHA256:" + l.target.Host }
func (*login) Answers() bool                                        { return false }
func (*login) IsBehindJump(context.Context) bool                    { return false }
func (*login) Patience() time.Duration                              { return 2 * time.Minute }
func (*login) PrepareSocketRelay(context.Context) error             { return nil }
func (*login) Took() time.Time                                      { return time.Time{} }
func (*login) UseSeparateBulkConnections()                          {}
func (*login) EngineSocket(context.Context, string) (string, error) { return engineSocket, nil }

func (l *login) EngineConnections() *keepalive.Pool { return &l.engineConnections }

func (l *login) DialSocket(ctx context.Context, _ string) (net.Conn, error) {
	isUp, err := ask(ctx, l, "DialSocket", func(m *machine) bool { return m.isEngineUp })
	if err != nil {
		return nil, err
	}
	if !isUp {
		return nil, errEngineDown
	}
	client, server := newSocketPair()
	go l.serve(server)
	return client, nil
}

func (l *login) DialTCP(ctx context.Context, address string) (ssh.TCPAnswer, error) {
	return ask(ctx, l, "DialTCP", func(from *machine) ssh.TCPAnswer {
		listens := func(m *machine) bool {
			return m.managerAddress() == address && (m.isEngineUp && m.node.swarm != nil || m.isListening)
		}
		if slices.ContainsFunc(from.cluster.hosts, listens) {
			return ssh.TCPOpen
		}
		return ssh.TCPRefused
	})
}

func (l *login) DialTCPAll(ctx context.Context, addresses []string) (_ map[string]ssh.TCPAnswer, err error) {
	answers := map[string]ssh.TCPAnswer{}
	for _, address := range addresses {
		if answers[address], err = l.DialTCP(ctx, address); err != nil {
			return nil, err
		}
	}
	return answers, nil
}

func (l *login) WhileListening(ctx context.Context, _ string, f func()) error {
	listen := func(isListening bool) error {
		return l.do(ctx, "WhileListening", func(m *machine) error {
			m.isListening = isListening
			return nil
		})
	}
	if err := listen(true); err != nil {
		return err
	}
	f()
	return listen(false)
}

func (l *login) Guarded(ctx context.Context, g host.Guard, f func(context.Context) error) error {
	if err := l.change(ctx, "Guarded", g.MachineID, g.Token, func(*machine) {}); err != nil {
		return err
	}
	return f(ctx)
}

// Output fails, since the hosts have no shell.
func (*login) Output(context.Context, ssh.Command) (string, error) { return "", errors.ErrUnsupported }

package simcluster

import (
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Process is one command's access to the cluster.
type Process struct {
	cluster *Cluster
	fault   simulator.Fault
	onKill  func()

	mu      sync.Mutex
	matches int
	hit     string
}

// NewProcess returns the dependencies of one command. If the fault kills the command, onKill is called, and all
// further calls fail.
func (c *Cluster) NewProcess(fault simulator.Fault, onKill func()) *Process {
	return &Process{cluster: c, fault: fault, onKill: onKill}
}

// Hit returns the name of the call that the fault has hit, or "".
func (p *Process) Hit() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hit
}

var errInjected = errors.New("connection reset by peer")

// call makes an outside call by running f with the cluster's lock. It returns errInjected if the fault hits the call.
func (p *Process) call(name string, f func() error) error {
	isHit := p.countCall(name)
	if isHit && p.fault.StopsDockerOn != "" {
		p.cluster.StopDocker(p.fault.StopsDockerOn)
		isHit = false
	}
	if isHit && p.fault.IsDenied {
		return fs.ErrPermission
	}
	if isHit && !p.fault.LosesReply {
		return errInjected
	}
	p.cluster.mu.Lock()
	defer p.cluster.mu.Unlock()
	if err := f(); !isHit {
		return err
	}
	return errInjected
}

// countCall reports whether the fault hits a call.
func (p *Process) countCall(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hit != "" && p.fault.Kills {
		return true
	}
	if !p.fault.Matches(name) {
		return false
	}
	if p.matches++; p.matches < p.fault.Nth || p.matches > p.fault.Nth && !p.fault.Lasts {
		return false
	}
	if p.hit = name; p.fault.Kills {
		p.onKill()
	}
	return true
}

// Connect implements workspace.Dependencies.Connect.
func (p *Process) Connect(targets []ssh.Target) (host.MachineProvider, error) {
	all := logins{}
	for _, target := range targets {
		if target.Local {
			return nil, fmt.Errorf("%s: local connections are not simulated", target.Name)
		}
		all[target.Name] = &login{process: p, target: target}
	}
	return all, nil
}

type logins map[string]host.Machine

func (l logins) Machine(node string) (host.Machine, bool) {
	m, ok := l[node]
	return m, ok
}

var resticVersion = state.Restic{Version: "0.18.0", System: "linux/amd64"}

func (logins) LocalRestic() state.Restic { return resticVersion }

func (l logins) Close() error {
	for _, m := range l {
		m.EngineConnections().Close()
	}
	return nil
}

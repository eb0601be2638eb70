//go:build slow

package ssh

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/requeen/requeen/internal/testing/sshdtest"
)

// server is a real sshd on loopback.
type server struct {
	dir         string
	listener    *net.TCPListener
	connections *atomic.Int64
}

func (s server) port() int { return s.listener.Addr().(*net.TCPAddr).Port }

func shell(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

const newHostKey = "rm -f host host.pub; ssh-keygen -q -t ed25519 -N '' -f host"

func startServer(t *testing.T, config string) server {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	s := server{t.TempDir(), listener, new(atomic.Int64)}
	shell(t, s.dir, newHostKey+"; ssh-keygen -q -t ed25519 -N '' -f user")
	command, env := sshdtest.Command(t, s.dir, s.dir, config)
	go func() {
		for conn, err := listener.AcceptTCP(); err == nil; conn, err = listener.AcceptTCP() {
			s.connections.Add(1)
			file, _ := conn.File()
			cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
			cmd.Env, cmd.Stdin, cmd.Stdout = env, file, file
			if cmd.Start() == nil {
				go func() { _ = cmd.Wait() }()
			}
			_, _ = file.Close(), conn.Close()
		}
	}()
	return s
}

// site is the alias prod-m1 behind the alias gate.
type site struct {
	dir         string // its name has a space
	gate, inner server
}

func newSite(t *testing.T, gateConfig, clientConfig string) site {
	t.Helper()
	s := site{filepath.Join(t.TempDir(), "my ssh"), startServer(t, gateConfig), startServer(t, "")}
	config, known := "", ""
	for alias, at := range map[string]server{"gate": s.gate, "prod-m1": s.inner} {
		config += fmt.Sprintf("Host %s\nHostName 127.0.0.1\nPort %d\nIdentityFile %s/user\n", alias, at.port(), at.dir)
		known += fmt.Sprintf("[127.0.0.1]:%d %s", at.port(), read(t, at.dir+"/host.pub"))
	}
	config += "Host 127.0.0.1\nIdentityFile " + s.gate.dir + "/user\n"
	clientConfig = strings.ReplaceAll(clientConfig, "GATE_PORT", strconv.Itoa(s.gate.port()))
	if err := os.Mkdir(s.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, s.dir+"/known_hosts", known, 0o600)
	link := filepath.Join(filepath.Dir(s.dir), "config") // ProxyJump passes -F on without quotes
	write(t, link, config+"Host prod-m1\n"+clientConfig+"\nHost *\nIdentityAgent none\nKexAlgorithms curve25519-sha256\nGlobalKnownHostsFile /dev/null\n"+
		"UserKnownHostsFile \""+s.dir+"/known_hosts\"\n", 0o600)
	return s
}

func (s site) connect(t *testing.T) error {
	t.Helper()
	p, err := NewPool([]Target{{Name: "m1", Host: "prod-m1"}}, Options{SSHConfig: filepath.Join(filepath.Dir(s.dir), "config")})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	return p.hosts["m1"].Connect(t.Context())
}

func TestAJumpHostsTroubleIsNotTheHosts(t *testing.T) {
	const jump = "ProxyJump gate"
	stopGate := func(_ *testing.T, s site) { _ = s.gate.listener.Close() }
	stopHost := func(_ *testing.T, s site) { _ = s.inner.listener.Close() }
	for name, c := range map[string]struct {
		gate, client string
		change       func(*testing.T, site)
		kind         error
		says         string
	}{
		"all is well":            {"", jump, func(*testing.T, site) {}, nil, ""},
		"the host is off":        {"", jump, stopHost, ErrUnreachable, "gate is working, but can't connect to this host: Connection refused"},
		"it is off, two hops":    {"", "ProxyJump gate,gate", stopHost, ErrUnreachable, "gate is working"},
		"a gate by its address":  {"", "ProxyJump 127.0.0.1:GATE_PORT", stopHost, ErrUnreachable, "the jump host 127.0.0.1:"},
		"the gate is off":        {"", jump, stopGate, ErrJump, "jump host gate: gate: ssh: connect to host"},
		"it is off, of two hops": {"", "ProxyJump gate,gate", stopGate, ErrJump, "Connection refused"},
		"it does not forward":    {"AllowTcpForwarding no\n", jump, stopHost, ErrJump, "administratively prohibited"},
		"it refuses the login":   {"PubkeyAuthentication no\nPasswordAuthentication no\n", jump, stopHost, ErrJump, "gate answered and refused"},
		"a ProxyCommand fails":   {"", "ProxyCommand sh -c 'echo token expired >&2'", stopHost, ErrJump, "token expired"},
		"the host refuses": {"", jump, func(t *testing.T, s site) { write(t, s.inner.dir+"/user.pub", "", 0o600) },
			ErrAuth, "prod-m1 answered and refused"},
		"the gate's key needs a passphrase": {"PasswordAuthentication no\n", jump, func(t *testing.T, s site) { shell(t, s.gate.dir, "ssh-keygen -p -N secret -f user") },
			ErrJump, "ssh-add"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, c.gate, c.client)
			c.change(t, s)
			err := s.connect(t)
			if !errors.Is(err, c.kind) || errors.Is(err, ErrJump) != errors.Is(c.kind, ErrJump) || !strings.Contains(fmt.Sprint(err), c.says) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestAProxyThatServesAnotherHostIsNotBlamed(t *testing.T) {
	s := newSite(t, "", "Host gate prod-m1\nProxyCommand bash -c 'exec 3<>/dev/tcp/%h/%p || exit; cat <&3 & exec cat >&3'")
	_ = s.inner.listener.Close()
	p, err := NewPool([]Target{{Name: "m1", Host: "prod-m1"}, {Name: "m2", Host: "gate"}}, Options{SSHConfig: filepath.Join(filepath.Dir(s.dir), "config")})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	if err := p.hosts["m2"].Connect(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := p.hosts["m1"].Connect(t.Context()); !errors.Is(err, ErrUnreachable) || errors.Is(err, ErrJump) {
		t.Errorf("got %v", err)
	}
}

func TestCommandsForHostKeysWorkAsPrinted(t *testing.T) {
	forget := func(t *testing.T, s site) { write(t, s.dir+"/known_hosts", "", 0o600) }
	reinstall := func(t *testing.T, s site) {
		shell(t, s.gate.dir, newHostKey)
		shell(t, s.inner.dir, newHostKey)
	}
	for name, c := range map[string]struct {
		client string
		change func(*testing.T, site)
		kinds  []error
	}{
		"unknown":             {"ProxyJump gate", forget, []error{ErrJump, ErrHostKeyUnknown}},
		"changed":             {"ProxyJump gate", reinstall, []error{ErrJump, ErrHostKeyChanged}},
		"strict, and aliased": {"StrictHostKeyChecking yes\nBatchMode yes\nHostKeyAlias one\nHashKnownHosts yes", forget, []error{ErrHostKeyUnknown}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, "", c.client)
			write(t, s.dir+"/yes", "#!/bin/sh\necho yes\n", 0o755)
			c.change(t, s)
			for _, kind := range c.kinds {
				var e *Error
				if err := s.connect(t); !errors.As(err, &e) || !errors.Is(err, kind) {
					t.Fatalf("got %v, want %v", err, kind)
				}
				commands := strings.Split(e.Diagnostic.Remedy, "\n$ ")
				list, _, _ := strings.Cut(commands[1], "\n")
				keys := shell(t, "/", strings.Replace(list, "/etc/ssh/ssh_host_*_key.pub", s.gate.dir+"/host.pub "+s.inner.dir+"/host.pub", 1))
				if _, shown, _ := strings.Cut(e.Diagnostic.Detail, " key is SHA256:"); shown == "" || !strings.Contains(keys, shown) {
					t.Errorf("the key of %q is not in %s", e.Diagnostic.Detail, keys)
				}
				shell(t, "/", commands[2], "SSH_ASKPASS_REQUIRE=force", "SSH_ASKPASS="+s.dir+"/yes")
			}
			if err := s.connect(t); err != nil {
				t.Error(err)
			}
		})
	}
}

// The ssh of a jump host would ask in the terminal, or else in a window.
func TestNobodyIsAsked(t *testing.T) {
	s := newSite(t, "", "ProxyJump gate")
	write(t, s.dir+"/known_hosts", "", 0o600)
	write(t, s.dir+"/ask", "#!/bin/sh\ntouch \"$0.ed\"\n", 0o755)
	t.Setenv("DISPLAY", ":99")
	t.Setenv("SSH_ASKPASS", s.dir+"/ask")
	if err := s.connect(t); !errors.Is(err, ErrJump) || exists(s.dir+"/ask.ed") || !masterAttr().Setsid {
		t.Errorf("got %v", err)
	}
}

package sftp

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/testing/sshdtest"
)

// sshd is a real server on loopback, behind a link that a test can break.
type sshd struct {
	dir, home string
	port      int
	command   []string
	env       []string
	log       *os.File

	logins atomic.Int32
	isDown atomic.Bool // connections are closed at once
	sent   atomic.Int64
	loss   storetest.ReplyLoss

	mu    sync.Mutex
	links []*link
}

// link is one connection to the server.
type link struct {
	net.Conn
	server   *sshd
	isFrozen atomic.Bool // what the client sends is dropped
}

func (l *link) Read(p []byte) (int, error) {
	for {
		n, err := l.Conn.Read(p)
		if l.server.sent.Add(int64(n)); err != nil || !l.isFrozen.Load() {
			return n, err
		}
	}
}

// Write breaks the connection in place of a reply that is to be lost.
func (l *link) Write(p []byte) (int, error) {
	if l.server.loss.ShouldDropReply() {
		_ = l.Close()
	}
	return l.Conn.Write(p)
}

// startSSHD starts a server that offers nothing but an SFTP subsystem. In it PROGRAM is OpenSSH's
// sftp-server, and HOME the directory that stands for the user's home.
func startSSHD(t *testing.T, subsystem string) *sshd {
	t.Helper()
	if subsystem == "" {
		return startSSHDWithConfig(t, "")
	}
	return startSSHDWithConfig(t, fmt.Sprintf("Subsystem sftp %[1]s\nForceCommand %[1]s\n", subsystem))
}

// startSSHDWithConfig starts a server with these lines of sshd_config, in which PROGRAM and HOME are replaced.
func startSSHDWithConfig(t *testing.T, config string) *sshd {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	s := &sshd{dir: t.TempDir(), home: t.TempDir(), port: listener.Addr().(*net.TCPAddr).Port}
	for _, key := range []string{"host", "user"} {
		must(t, exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(s.dir, key)).Run())
	}
	hostKey, err := os.ReadFile(s.dir + "/host.pub")
	must(t, err)
	me, err := user.Current()
	must(t, err)
	config = "DisableForwarding yes\n" + strings.ReplaceAll(config, "HOME", s.home)
	s.write(t, "known_hosts", fmt.Sprintf("[127.0.0.1]:%d %s", s.port, hostKey))
	s.write(t, "config", fmt.Sprintf("Host nas\nHostName 127.0.0.1\nUser %s\nIdentityFile %[2]s/user\nIdentityAgent none\nKexAlgorithms curve25519-sha256\n"+
		"UserKnownHostsFile %[2]s/known_hosts\nGlobalKnownHostsFile /dev/null\n", me.Username, s.dir))
	t.Setenv("RQ_SSH_CONFIG", s.dir+"/config")
	s.command, s.env = sshdtest.Command(t, s.dir, s.home, config)
	s.log, err = os.Create(s.dir + "/log")
	must(t, err)
	go s.serve(listener)
	t.Cleanup(func() {
		if log, _ := os.ReadFile(s.log.Name()); t.Failed() {
			t.Logf("sshd: %s", log)
		}
		_ = listener.Close()
		s.disconnect()
	})
	return s
}

func (s *sshd) write(t *testing.T, name, text string) {
	t.Helper()
	must(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
}

func (s *sshd) serve(listener net.Listener) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		s.logins.Add(1)
		if s.isDown.Load() {
			_ = conn.Close()
			continue
		}
		l := &link{Conn: conn, server: s}
		s.mu.Lock()
		s.links = append(s.links, l)
		s.mu.Unlock()
		go func() {
			defer conn.Close()
			cmd := exec.Command(s.command[0], s.command[1:]...)
			cmd.Env, cmd.Stdout, cmd.Stderr = s.env, l, s.log
			in, _ := cmd.StdinPipe()
			go func() {
				_, _ = io.Copy(in, l)
				_ = in.Close()
			}()
			_ = cmd.Run()
		}()
	}
}

func (s *sshd) eachLink(f func(*link)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.links {
		f(l)
	}
}

func (s *sshd) disconnect() { s.eachLink(func(l *link) { _ = l.Close() }) }

// open returns the store at a path of the URL, with short pauses.
func (s *sshd) open(t *testing.T, path string) *sftpStore {
	t.Helper()
	opened := Open(storetest.At(t, fmt.Sprintf("sftp://nas:%d%s", s.port, path))).(*sftpStore)
	if s.logins.Load() == 0 {
		opened.server.timeouts.retryDelay = 10 * time.Millisecond
	}
	return opened
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

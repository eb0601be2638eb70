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
)

// unpackScript unpacks Debian's sshd, and what it needs and this machine lacks, into $1. That takes
// no root, and leaves no service behind as installing it would.
const unpackScript = `set -e
mkdir -p "${1%/*}"
work=$(mktemp -d "$1.XXXXXX")
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial" "$work/cache/archives/partial" "$work/root"
printf 'Dir::State::Lists "%s/lists"; Dir::Cache "%s/cache"; Debug::NoLocking "true";\n' "$work" "$work" >"$work/conf"
echo '#clear APT::Update::Post-Invoke; #clear APT::Update::Post-Invoke-Success;' >>"$work/conf"
apt-get -c "$work/conf" -qq update
apt-get -c "$work/conf" -qq install --download-only --no-install-recommends openssh-server libnss-wrapper
for deb in "$work"/cache/archives/*.deb; do dpkg-deb -x "$deb" "$work/root"; done
mv -T "$work/root" "$1" || [ -d "$1" ]
`

// sshdRoot returns the directory below which OpenSSH's server lies: this machine's own, or one in the user's cache.
var sshdRoot = sync.OnceValues(func() (string, error) {
	if _, err := os.Stat("/usr/sbin/sshd"); err == nil {
		return "/", nil
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	root := filepath.Join(cache, "requeen-test", "sshd")
	if _, err := os.Stat(root); err != nil {
		if out, err := exec.Command("sh", "-c", unpackScript, "sh", root).CombinedOutput(); err != nil {
			return "", fmt.Errorf("these tests need OpenSSH's server, and it can't be fetched: %w: %s", err, out)
		}
	}
	return root, os.Setenv("PATH", os.Getenv("PATH")+":"+root+"/usr/bin")
})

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

// startSSHD starts a server that offers nothing but an SFTP subsystem. In it PROGRAM is OpenSSH's
// sftp-server, and HOME the directory that stands for the user's home.
func startSSHD(t *testing.T, subsystem string) *sshd {
	t.Helper()
	root, err := sshdRoot()
	must(t, err)
	if os.Geteuid() == 0 {
		must(t, os.MkdirAll("/run/sshd", 0o755))
	}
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
	subsystem = strings.NewReplacer("PROGRAM", filepath.Join(root, "usr/lib/openssh/sftp-server"), "HOME", s.home).Replace(subsystem)
	config := fmt.Sprintf("HostKey %[1]s/host\nAuthorizedKeysFile %[1]s/user.pub\nStrictModes no\nUsePAM no\nPermitUserRC no\nDisableForwarding yes\n", s.dir)
	if subsystem != "" {
		config += fmt.Sprintf("Subsystem sftp %[1]s\nForceCommand %[1]s\n", subsystem)
	}
	for option, program := range map[string]string{"SshdSessionPath": "sshd-session", "SshdAuthPath": "sshd-auth"} { // of OpenSSH 9.8 and 10
		path := filepath.Join(root, "usr/lib/openssh", program)
		if _, err := os.Stat(path); err == nil {
			config += option + " " + path + "\n"
		}
	}
	s.write(t, "sshd_config", config)
	s.write(t, "known_hosts", fmt.Sprintf("[127.0.0.1]:%d %s", s.port, hostKey))
	s.write(t, "config", fmt.Sprintf("Host nas\nHostName 127.0.0.1\nUser %s\nIdentityFile %[2]s/user\nIdentityAgent none\nKexAlgorithms curve25519-sha256\n"+
		"UserKnownHostsFile %[2]s/known_hosts\nGlobalKnownHostsFile /dev/null\n", me.Username, s.dir))
	t.Setenv("RQ_SSH_CONFIG", s.dir+"/config")
	s.command = []string{filepath.Join(root, "usr/sbin/sshd"), "-i", "-e", "-f", s.dir + "/sshd_config"}
	if root != "/" { // this machine lacks its libraries, and the user that it needs when root runs it
		libraries, _ := filepath.Glob(root + "/usr/lib/*-linux-*")
		s.write(t, "passwd", fmt.Sprintf("%s:*:%s:%s::%s:/bin/sh\nsshd:*:65533:65533::/:/bin/false\n", me.Username, me.Uid, me.Gid, s.home))
		s.env = []string{"LD_LIBRARY_PATH=" + strings.Join(libraries, ":"), "LD_PRELOAD=libnss_wrapper.so",
			"NSS_WRAPPER_PASSWD=" + s.dir + "/passwd", "NSS_WRAPPER_GROUP=/etc/group"}
	}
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
			cmd.Env, cmd.Stdout, cmd.Stderr = s.env, conn, s.log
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
		opened.server.limits.pause = 10 * time.Millisecond
	}
	return opened
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

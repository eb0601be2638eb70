package ssh

import (
	"context"
	"errors"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
)

func TestOneMasterServesAll(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{User: "root", Port: 2222}, Options{SSHConfig: "/etc/some"})
	var wg sync.WaitGroup
	for range 12 {
		wg.Go(func() {
			if _, err := h.Output(context.Background(), Command{Script: "true"}); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if n := strings.Count(read(t, f.Path("masters")), "x"); n != 1 {
		t.Errorf("%d masters were opened", n)
	}
	if h.HostKey() != "SHA256:thekey" {
		t.Errorf("host key %q", h.HostKey())
	}
	argv := read(t, f.Path("argv"))
	master, sessions, _ := strings.Cut(argv, "====")
	for _, want := range []string{"-F\n/etc/some\n", "BatchMode=yes", "StrictHostKeyChecking=yes", "UpdateHostKeys=no", "-p\n2222\n", "--\nroot@m1.example.com\n"} {
		if !strings.Contains(master, want) {
			t.Errorf("the master was called without %q:\n%s", want, master)
		}
	}
	if strings.Contains(sessions, "/etc/some") || strings.Count(sessions, "ProxyCommand=exit 1") != 12 {
		t.Errorf("a session could connect by itself:\n%s", sessions)
	}
}

func TestDeadMasterIsReopened(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{}, Options{})
	if err := h.Connect(context.Background()); err != nil {
		t.Fatal(err)
	}
	h.master.kill()
	if _, err := h.Output(context.Background(), Command{Script: "true"}); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(read(t, f.Path("masters")), "x"); n != 2 {
		t.Errorf("%d masters were opened, want 2", n)
	}
}

func TestConnectionLostInTheMiddle(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{}, Options{})
	if err := h.Connect(context.Background()); err != nil {
		t.Fatal(err)
	}
	m := h.master
	// The session ends as ssh ends it when its master goes.
	err := h.Run(context.Background(), Command{Script: `kill -9 "$(cat "$1")"; rm "$1"; exit 255`, Args: []string{m.path}})
	if !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "lost while a command ran") {
		t.Errorf("got %v", err)
	}
}

func TestConnectFailures(t *testing.T) {
	tests := []struct {
		name, stderr string
		kind         error
		code         string
		words        []string
	}{
		{"refused", "debug1: connect to address 10.0.0.1 port 22: Connection refused\nssh: connect to host m1.example.com port 22: Connection refused\n",
			ErrUnreachable, diag.HostUnreachable, []string{"Connection refused"}},
		{"timeout", "ssh: connect to host m1.example.com port 22: Connection timed out", ErrUnreachable, diag.HostUnreachable, []string{"timed out"}},
		{"no route", "ssh: connect to host m1.example.com port 22: No route to host", ErrUnreachable, diag.HostUnreachable, []string{"No route"}},
		{"name", "ssh: Could not resolve hostname m1.example.com: Name or service not known", ErrUnreachable, diag.HostUnreachable, []string{"resolve"}},
		{"silent", "", ErrUnreachable, diag.HostUnreachable, []string{"no reason"}},
		{"no shell", "debug1: Exit status 1\nThis account is currently not available.", ErrNothingRan, diag.HostIncomplete, []string{"login shell", "not available", "chsh"}},
		{"lost in the shell", "debug1: Exit status -1\nConnection reset by peer", ErrUnreachable, diag.HostUnreachable, []string{"reset"}},
		{"unknown key", "No ED25519 host key is known for m1.example.com and you have requested strict checking.\r\nHost key verification failed.\r\n",
			ErrHostKeyUnknown, diag.HostKeyUnknown, []string{"SHA256:thekey", "ssh -p 2222 -o StrictHostKeyChecking=ask root@m1.example.com true", "console"}},
		{"changed key", "@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @\r\nOffending ED25519 key in /root/.ssh/known_hosts:3\r\nHost key for [m1.example.com]:2222 has changed and you have requested strict checking.\r\nHost key verification failed.\r\n",
			ErrHostKeyChanged, diag.HostKeyChanged, []string{"is up", "SHA256:thekey", "ssh-keygen -f /root/.ssh/known_hosts -R '[m1.example.com]:2222'"}},
		{"key file", "Load key \"/k\": error in libcrypto\r\nroot@m1.example.com: Permission denied (publickey).", ErrAuth, diag.HostUnreachable, []string{`Load key "/k"`}},
		{"auth", "root@m1.example.com: Permission denied (publickey,password).", ErrAuth, diag.HostUnreachable, []string{"refused the login", "ssh -p 2222 root@m1.example.com"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := newFakeSSH(t)
			write(t, f.Path("refuse"), tt.stderr, 0o644)
			h := f.host(t, Target{User: "root", Port: 2222}, Options{})
			err := h.Connect(context.Background())
			var d diag.Diagnostic
			if !errors.Is(err, tt.kind) || !errors.As(err, &d) {
				t.Fatalf("got %v", err)
			}
			if d.Code != tt.code || d.Node != "m1" || d.Summary == "" || d.Remedy == "" {
				t.Errorf("diagnostic %+v", d)
			}
			for _, w := range tt.words {
				if !strings.Contains(err.Error(), w) {
					t.Errorf("%q is not in: %v", w, err)
				}
			}
		})
	}
}

// TestAnotherUserIsAskedFor: new machines of clouds answer root so, with an empty line behind it. ssh closes its output
// first, and then says how the login shell ended.
func TestAnotherUserIsAskedFor(t *testing.T) {
	f := newFakeSSH(t)
	write(t, f.Path("rc"), "echo 'Please login as the user \"debian\".'\necho\nexec >&-\ncat\necho 'debug1: Exit status 142' >&2\nexit 142\n", 0o644)
	err := f.host(t, Target{User: "root"}, Options{}).Connect(t.Context())
	if !errors.Is(err, ErrNothingRan) || !strings.Contains(err.Error(), `login as the user "debian"`) {
		t.Errorf("got %v", err)
	}
}

func TestConnectGivesUpWithContext(t *testing.T) {
	f := newFakeSSH(t)
	if err := syscall.Mkfifo(f.Path("hang"), 0o600); err != nil {
		t.Fatal(err)
	}
	h := f.host(t, Target{}, Options{})
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		eventually(t, "ssh runs", func() bool { return exists(f.Path("masters")) })
		cancel()
	}()
	if err := h.Connect(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestShownHostKey(t *testing.T) {
	const fingerprint = "SHA256:uW1Y/shjgEj9LgOeJ/6yhCujQipb3puJB8MumpM48IQ"
	for _, line := range []string{
		"debug1: Server host key: ssh-ed25519 " + fingerprint,
		"debug1: Server host certificate: ssh-ed25519-cert-v01@openssh.com " + fingerprint + `, serial 7 ID "m1" CA ssh-ed25519 SHA256:ca valid forever`,
	} {
		if got := shownHostKey("debug1: x\n" + line + "\n"); got != fingerprint {
			t.Errorf("%s: %q", line, got)
		}
	}
}

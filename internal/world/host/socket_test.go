//go:build slow

package host

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/keepalive"
)

func mkfifo(path string) error { return syscall.Mkfifo(path, 0o600) }

// listen makes a unix socket in a short path and answers on it.
func listen(t *testing.T, handler http.Handler) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "rqt")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	path := filepath.Join(dir, "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { server.Close() })
	return path
}

func get(ctx context.Context, h *Host, path string) (string, error) {
	dial := func(ctx context.Context) (net.Conn, error) { return h.DialSocket(ctx, path) }
	transport := &keepalive.Transport{Pool: new(keepalive.Pool), Dial: dial}
	defer transport.Pool.Close()
	client := &http.Client{Transport: transport.HTTP()}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://docker/_ping", nil)
	if err != nil {
		return "", err
	}
	resp, err := client.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return string(b), err
}

func TestDialSocket(t *testing.T) {
	big := strings.Repeat("pong", 100_000)
	path := listen(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, big) }))
	for name, target := range map[string]ssh.Target{
		"local": {Local: true}, "forwarded": {User: "root"}, "helper": {User: "ops", Become: "sudo"},
		"local helper": {Local: true, Become: "sudo"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeSSH(t)
			write(t, f.Path("bin/sudo"), "#!/bin/sh\nshift 2\nexec \"$@\"\n", 0o755)
			t.Setenv("PATH", f.Path("bin")+":"+os.Getenv("PATH"))
			h := f.host(t, target, Options{})
			var wg sync.WaitGroup
			for range 9 {
				wg.Go(func() {
					if got, err := get(context.Background(), h, path); err != nil || got != big {
						t.Errorf("got %d bytes, %v", len(got), err)
					}
				})
			}
			wg.Wait()
			if _, err := get(context.Background(), h, path+"not"); err == nil {
				t.Error("a socket that is not there answers")
			}
			if name == "forwarded" && strings.Count(read(t, f.Path("forwards")), "\n") != 2 {
				t.Errorf("forwards: %s", read(t, f.Path("forwards")))
			}
		})
	}
}

// TestDialSocketWithoutForwarding: an sshd that forwards nothing takes each connection through
// a forward and closes it. The engine answers all the same.
func TestDialSocketWithoutForwarding(t *testing.T) {
	f := newFakeSSH(t)
	f.MasterSays(t, "")
	var wasForwardTried atomic.Bool
	path := listen(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if wasForwardTried.Swap(true) {
			_, _ = io.WriteString(w, "OK")
			return
		}
		write(t, f.Path("log"), "channel 3: open failed: connect failed: open failed\n", 0o644)
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		_ = conn.Close()
	}))
	h := f.host(t, ssh.Target{User: "root"}, Options{})
	for range 2 {
		if got, err := get(t.Context(), h, path); err != nil || got != "OK" {
			t.Errorf("%q, %v", got, err)
		}
	}
	if h.helperPath == "" || h.Took().IsZero() {
		t.Error("it was not asked by the helper")
	}
	h.helperPath = ""
	if err := h.PrepareSocketRelay(t.Context()); err != nil || h.helperPath == "" {
		t.Errorf("the helper is not made ready: %v", err)
	}
	write(t, f.Path("bin/uname"), "#!/bin/sh\necho Linux sparc64\n", 0o755)
	h.helperPath = ""
	var e *HelperError
	if _, err := get(t.Context(), h, path); !errors.As(err, &e) || !strings.Contains(err.Error(), "AllowTcpForwarding") {
		t.Errorf("without a helper: %v", err)
	}
}

func TestHelperForAnotherSystem(t *testing.T) {
	f := newFakeSSH(t)
	write(t, f.Path("bin/uname"), "#!/bin/sh\necho Linux sparc64\n", 0o755)
	h := f.host(t, ssh.Target{}, Options{})
	_, err := h.EnsureHelper(context.Background())
	var e *HelperError
	if !errors.As(err, &e) || e.Want != "linux/sparc64" || !strings.HasPrefix(e.Have, "linux/") {
		t.Fatalf("got %v", err)
	}
	if exists(f.Path("state")) {
		t.Error("something was put on the host all the same")
	}
	write(t, f.Path("script"), "#!/bin/sh\n", 0o755)
	h = f.host(t, ssh.Target{}, Options{HelperPathList: f.Path("script")})
	if _, err = h.EnsureHelper(context.Background()); !errors.As(err, &e) {
		t.Errorf("a helper that is no Linux binary: %v", err)
	}
}

func TestEnsureHelperRepairs(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, ssh.Target{}, Options{})
	path, err := h.EnsureHelper(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o700 {
		t.Fatalf("%v, %v", info, err)
	}
	write(t, path, "cut", 0o700)
	h.helperPath = ""
	if _, err := h.EnsureHelper(context.Background()); err != nil {
		t.Fatal(err)
	}
	if info, _ := os.Stat(path); info.Size() < 1000 {
		t.Error("a damaged helper was taken for good")
	}
}

func TestUnlock(t *testing.T) {
	const key = "SWMKEY-1-secret"
	tests := []struct {
		name    string
		answers []int
		status  int
	}{
		{"unlocked", []int{503, 500, 200}, helperOK},
		{"not locked", []int{409}, helperOK},
		{"wrong key", []int{503, 401}, helperWrongKey},
		{"no key at all", []int{400}, helperWrongKey},
		{"never", []int{503}, helperFailed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			n := 0
			path := listen(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				var body struct{ UnlockKey string }
				if err := json.NewDecoder(r.Body).Decode(&body); err != nil || body.UnlockKey != key || r.URL.Path != "/swarm/unlock" {
					t.Errorf("asked %s with %+v, %v", r.URL, body, err)
				}
				http.Error(w, "told "+body.UnlockKey, tt.answers[min(n, len(tt.answers)-1)])
				n++
			}))
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			if tt.status == helperFailed {
				ctx, cancel = context.WithTimeout(context.Background(), 50*time.Millisecond)
			}
			defer cancel()
			err := unlock(ctx, path, key, time.Millisecond)
			switch {
			case tt.status == helperOK && err != nil, tt.status == helperWrongKey && !errors.Is(err, errWrongKey),
				tt.status == helperFailed && (err == nil || errors.Is(err, errWrongKey)):
				t.Errorf("got %v", err)
			}
			if err != nil && strings.Contains(err.Error(), "secret") {
				t.Errorf("the key is told: %v", err)
			}
		})
	}
}

func TestRunHelperRefusesNonsense(t *testing.T) {
	for _, args := range [][]string{nil, {"other"}, {"dial-socket"}, {"dial-socket", "/nonexistent/socket"}, {"unlock", "-x"}, {"unlock"}} {
		if got := RunHelper(args, nil, strings.NewReader(""), io.Discard); got != helperFailed {
			t.Errorf("%q: status %d", args, got)
		}
	}
}

// TestWhatALoginShellPrintsIsLeftOut: bash reads its rc files for ssh's commands, too, and what
// they print stands before an archive, an engine's answer, or the reason of a failure.
func TestWhatALoginShellPrintsIsLeftOut(t *testing.T) {
	f := newFakeSSH(t)
	write(t, f.Path("rc"), `echo Welcome; printf '\033]0;m1\007'; echo 'mesg: ttyname failed' >&2`, 0o644)
	write(t, f.Path("state/runs/b1/copy/swarm/docker-state.json"), "{}", 0o600)
	h := f.host(t, ssh.Target{User: "ops"}, Options{})
	stream, err := h.OpenCopy(t.Context(), "b1")
	if err != nil {
		t.Fatal(err)
	}
	first, err := tar.NewReader(stream).Next()
	if err != nil || first.Name != "swarm/" {
		t.Errorf("the archive begins with %+v, %v", first, err)
	}
	if err := stream.Close(); err != nil {
		t.Error(err)
	}
	if out, err := h.Output(t.Context(), ssh.Command{Script: "echo plain"}); err != nil || out != "plain\n" {
		t.Errorf("%q, %v", out, err)
	}
	write(t, f.Path("bin/id"), "#!/bin/sh\n[ $1 = -u ] && echo 1000 || echo ops\n", 0o755)
	h = f.host(t, ssh.Target{User: "ops"}, Options{}) // the open shells are root's
	if err := h.Run(t.Context(), ssh.Command{Script: "true", Root: true}); !errors.Is(err, ssh.ErrSudo) {
		t.Errorf("without root: %v", err)
	}
}

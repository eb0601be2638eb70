//go:build slow

package host

import (
	"context"
	"maps"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ports are one that is listened on and one that is not.
func ports(t *testing.T) (open, closed string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	gone, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gone.Close()
	return l.Addr().String(), gone.Addr().String()
}

func TestDialTCP(t *testing.T) {
	open, closed := ports(t)
	for name, target := range map[string]ssh.Target{"local": {Local: true}, "bash": {User: "root"}} {
		t.Run(name, func(t *testing.T) {
			h := newFakeSSH(t).host(t, target, Options{})
			for addr, want := range map[string]ssh.TCPAnswer{open: ssh.TCPOpen, closed: ssh.TCPRefused} {
				if got, err := h.DialTCP(context.Background(), addr); got != want || err != nil {
					t.Errorf("%s: %s, %v, want %s", addr, got, err, want)
				}
			}
			for _, addr := range []string{"", "127.0.0.1", "127.0.0.1:0", "127.0.0.1:x", "example.com:2377", "-o:1", "1.2.3.4/x:1"} {
				if got, err := h.DialTCP(context.Background(), addr); got != ssh.TCPUnknown || err == nil {
					t.Errorf("%q: %s, %v", addr, got, err)
				}
			}
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			if got, err := h.DialTCP(ctx, open); got != ssh.TCPUnknown || err == nil {
				t.Errorf("given up: %s, %v", got, err)
			}
		})
	}
}

// TestDialAll: one that does not answer costs the others no time.
func TestDialAll(t *testing.T) {
	open, closed := ports(t)
	f := newFakeSSH(t)
	write(t, f.Path("bin/timeout"), `#!/bin/sh
case "$*" in *' 192.0.2.1 '*) exit 124 ;; esac
PATH=${PATH#*:} exec timeout "$@"
`, 0o755)
	want := map[string]ssh.TCPAnswer{open: ssh.TCPOpen, closed: ssh.TCPRefused, "192.0.2.1:2377": ssh.TCPSilent}
	got, err := f.host(t, ssh.Target{}, Options{}).DialTCPAll(t.Context(), slices.Collect(maps.Keys(want)))
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("%v, %v, want %v", got, err, want)
	}
}

// What bash says when it can't connect, and what follows from it.
func TestDialTCPBySaying(t *testing.T) {
	for said, want := range map[string]ssh.TCPAnswer{
		"exit 124": ssh.TCPSilent,
		"echo 'bash: connect: Connection refused' >&2; exit 1":                      ssh.TCPRefused,
		"echo 'bash: connect: No route to host' >&2; exit 1":                        ssh.TCPSilent,
		"echo 'bash: connect: Connection timed out' >&2; exit 1":                    ssh.TCPSilent,
		"echo 'bash: connect: Network is unreachable' >&2; exit 1":                  ssh.TCPUnknown,
		"echo 'bash: /dev/tcp/1.2.3.4/2377: No such file or directory' >&2; exit 1": ssh.TCPUnknown,
	} {
		f := newFakeSSH(t)
		write(t, f.Path("bin/timeout"), "#!/bin/sh\n"+said+"\n", 0o755)
		h := f.host(t, ssh.Target{}, Options{})
		if got, err := h.DialTCP(context.Background(), "1.2.3.4:2377"); got != want || (err != nil) != (want == ssh.TCPUnknown) {
			t.Errorf("%s: %s, %v, want %s", said, got, err, want)
		}
	}
}

// Without bash ssh connects; what it means is told by how it ends.
func TestDialTCPThroughSSH(t *testing.T) {
	for name, tt := range map[string]struct {
		forward string // what ssh -W does; say is its master's word
		want    ssh.TCPAnswer
	}{
		"open":       {"exit 0", ssh.TCPOpen},
		"hung":       {"echo 'debug1: mux_client_request_stdio_fwd: master session id: 2' >&2; exec sleep 60", ssh.TCPOpen},
		"refused":    {"say 'channel 2: open failed: connect failed: Connection refused'; exit 255", ssh.TCPRefused},
		"no route":   {"say 'channel 2: open failed: connect failed: No route to host'; exit 255", ssh.TCPSilent},
		"prohibited": {"say 'channel 2: open failed: administratively prohibited: open failed'; exit 255", ssh.TCPUnknown},
		"silent":     {"exec sleep 60", ssh.TCPSilent},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFakeSSH(t)
			write(t, f.Path("bin/bash"), "#!/bin/sh\nexit 127\n", 0o755)
			f.MasterSays(t, `*' -v -W 1.2.3.4:2377 '*)
	say() { echo "$1" >>"$D/log"; }
	`+tt.forward+` ;;`)
			h := f.host(t, ssh.Target{}, Options{})
			begin := time.Now()
			got, err := h.DialTCP(context.Background(), "1.2.3.4:2377")
			if got != tt.want || (err != nil) != (tt.want == ssh.TCPUnknown) || time.Since(begin) > 15*time.Second {
				t.Errorf("%s, %v after %v, want %s", got, err, time.Since(begin), tt.want)
			}
		})
	}
}

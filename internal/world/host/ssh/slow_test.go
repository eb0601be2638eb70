//go:build slow

package ssh

import (
	"errors"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

// slowLogin is a host whose login hangs until somebody writes to the returned file, and that
// has told its version or not.
func slowLogin(t *testing.T, answers bool, patience time.Duration) (*Host, string) {
	t.Helper()
	was := grace
	grace = 50 * time.Millisecond
	t.Cleanup(func() { grace = was })
	f := newFakeSSH(t)
	f.MasterSays(t, "")
	if answers {
		write(t, f.Path("log"), "debug1: Remote protocol version 2.0, remote software version OpenSSH_9.2p1\n", 0o644)
	}
	if err := syscall.Mkfifo(f.Path("hang"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // who still reads there ends
		if w, err := os.OpenFile(f.Path("hang"), os.O_WRONLY|syscall.O_NONBLOCK, 0); err == nil {
			_ = w.Close()
		}
	})
	return f.host(t, Target{User: "root", Patience: patience}, Options{ConnectTimeout: 500 * time.Millisecond}), f.Path("hang")
}

// TestASlowLoginIsWaitedFor: a login takes a minute where DNS or PAM hang, on a host that is
// otherwise well.
func TestASlowLoginIsWaitedFor(t *testing.T) {
	h, hang := slowLogin(t, true, time.Minute)
	connected := make(chan error, 1)
	go func() { connected <- h.Connect(t.Context()) }()
	select {
	case err := <-connected:
		t.Fatalf("it was not waited for: %v", err)
	case <-time.After(time.Second): // longer than a host has that says nothing
	}
	if !h.Answers() {
		t.Error("it is not known to answer")
	}
	w, err := os.OpenFile(hang, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	if _, err := w.WriteString(readyWord + "\n"); err != nil {
		t.Fatal(err)
	}
	if err := <-connected; err != nil {
		t.Error(err)
	}
}

func TestALoginIsGivenUp(t *testing.T) {
	for name, c := range map[string]struct {
		answers bool
		kind    error
		says    string
	}{
		"the host has answered": {true, ErrSlow, "answers, but the login does not complete"},
		"it has said nothing":   {false, ErrUnreachable, "no session within"},
	} {
		t.Run(name, func(t *testing.T) {
			h, _ := slowLogin(t, c.answers, time.Second)
			if err := h.Connect(t.Context()); !errors.Is(err, c.kind) || !strings.Contains(err.Error(), c.says) {
				t.Errorf("error %v", err)
			}
		})
	}
}

// TestAHangingLoginIsTriedAgain: ssh gives a host up that does not say that it is still there,
// which an sshd does not while a login hangs. The second try has the host's whole patience.
func TestAHangingLoginIsTriedAgain(t *testing.T) {
	for hangs, says := range map[string]string{
		"the version":    "Connection timed out during banner exchange\nConnection to 10.0.0.11 port 22 timed out",
		"authentication": "Connection to 10.0.0.11 port 22 timed out",
		"a PAM session":  "Timeout, server 10.0.0.11 not responding.",
	} {
		t.Run(hangs, func(t *testing.T) {
			f := newFakeSSH(t)
			log := "debug1: Connection established.\n"
			if hangs != "the version" {
				log += "debug1: Remote protocol version 2.0, remote software version OpenSSH_9.2p1\n"
			}
			write(t, f.Path("refuse"), log+says+"\n", 0o644)
			h := f.host(t, Target{User: "root", Patience: time.Minute}, Options{})
			if err := h.Connect(t.Context()); !errors.Is(err, ErrSlow) {
				t.Errorf("error %v", err)
			}
			first, second, _ := strings.Cut(read(t, f.Path("argv")), "====")
			if !strings.Contains(first, "ServerAliveCountMax=3\n") || !strings.Contains(second, "ServerAliveCountMax=12\n") ||
				!strings.Contains(first, "ConnectTimeout=5\n") || !strings.Contains(second, "ConnectTimeout=60\n") {
				t.Errorf("it was called with\n%s\nand with\n%s", first, second)
			}
		})
	}
}

// TestAHangingLoginCostsItsPatienceOnce: a run looks at all hosts again and again, and would
// keep a manager down for minutes that has nothing to do with the one that hangs.
func TestAHangingLoginCostsItsPatienceOnce(t *testing.T) {
	h, _ := slowLogin(t, true, 5*time.Second)
	var took [2]time.Duration
	for i := range took {
		began := time.Now()
		if err := h.Connect(t.Context()); !errors.Is(err, ErrSlow) {
			t.Errorf("error %v", err)
		}
		took[i] = time.Since(began)
	}
	if took[0] < 5*time.Second || took[1] >= 5*time.Second {
		t.Errorf("it took %v", took)
	}
}

package ssh

import (
	"errors"
	"os"
	"testing"
)

// TestWhoIsTurnedAwayComesAgain: an sshd closes connections that come while it has MaxStartups
// logins under way, ten as a rule. Behind one host that leads to all others that is so whenever
// more of them are looked at.
func TestWhoIsTurnedAwayComesAgain(t *testing.T) {
	const closed = "kex_exchange_identification: Connection closed by remote host\n"
	for name, says := range map[string]string{
		"by the host":             "debug1: Connection established.\nkex_exchange_identification: read: Connection reset by peer\nConnection reset by 10.0.0.11 port 22\n",
		"by one that leads there": closed + "Connection closed by 10.0.0.1 port 22\n" + closed + "Connection closed by UNKNOWN port 65535\n",
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeSSH(t)
			write(t, f.Path("refuse"), says, 0o644)
			h := f.host(t, Target{User: "root"}, Options{})
			connected := make(chan error, 1)
			go func() { connected <- h.Connect(t.Context()) }()
			eventually(t, "it comes again, or gives up", func() bool { return f.Tries() > 1 || len(connected) > 0 })
			if err := os.Remove(f.Path("refuse")); err != nil {
				t.Fatal(err)
			}
			if err := <-connected; err != nil {
				t.Error(err)
			}
		})
	}
	for name, says := range map[string]string{
		"":                                 "channel 0: open failed: connect failed: No route to host\nstdio forwarding failed\n",
		", by a connection that is shared": "Stdio forwarding request failed: Session open refused by peer\n",
	} {
		t.Run("not where nobody can be connected to"+name, func(t *testing.T) {
			f := newFakeSSH(t)
			write(t, f.Path("refuse"), says+closed+"Connection closed by UNKNOWN port 65535\n", 0o644)
			err := f.host(t, Target{User: "root"}, Options{}).Connect(t.Context())
			if !errors.Is(err, ErrUnreachable) || f.Tries() != 1 {
				t.Errorf("tries: %d, %v", f.Tries(), err)
			}
		})
	}
}

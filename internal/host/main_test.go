package host

import (
	"os"
	"testing"

	"github.com/requeen/requeen/internal/host/hosttest"
	"github.com/requeen/requeen/internal/host/ssh"
)

// TestMain lets the test binary be the helper that it puts on "hosts".
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "host-helper" {
		os.Exit(RunHelper(os.Args[2:], os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}

var (
	eventually = hosttest.Eventually
	write      = hosttest.Write
	read       = hosttest.Read
	exists     = hosttest.Exists
)

type fakeSSH struct{ *hosttest.SSH }

func newFakeSSH(t *testing.T) *fakeSSH { return &fakeSSH{hosttest.NewSSH(t)} }

// host makes a pool of one host that is reached by the fake.
func (f *fakeSSH) host(t *testing.T, target ssh.Target, o Options) *Host {
	t.Helper()
	target.Name = "m1"
	if target.Host == "" {
		target.Host = "m1.example.com"
	}
	o.testOnlySSH = f.Path("ssh")
	o.testOnlyDir = f.Path("state")
	p, err := NewPool([]ssh.Target{target}, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	if o.Helper == "" {
		p.helper = &itself
	}
	h, _ := p.Host("m1")
	return h
}

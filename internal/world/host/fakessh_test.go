//go:build slow

package host

import (
	"testing"

	"github.com/requeen/requeen/internal/world/host/hosttest"
	"github.com/requeen/requeen/internal/world/host/ssh"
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
	o.testOnlySSHProgram = f.Path("ssh")
	o.testOnlyStateDir = f.Path("state")
	p, err := NewPool([]ssh.Target{target}, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	if o.HelperPathList == "" {
		p.helpers.runningBinary = &itself
	}
	h, _ := p.Host("m1")
	return h
}

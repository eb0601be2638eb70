package ssh

import (
	"testing"

	"github.com/requeen/requeen/internal/world/host/hosttest"
	"github.com/requeen/requeen/internal/world/host/scripts"
)

var (
	eventually = hosttest.Eventually
	write      = hosttest.Write
	read       = hosttest.Read
	exists     = hosttest.Exists
)

type fakeSSH struct{ *hosttest.SSH }

func newFakeSSH(t *testing.T) *fakeSSH { return &fakeSSH{hosttest.NewSSH(t)} }

// host makes a pool of one host that is reached by the fake.
func (f *fakeSSH) host(t *testing.T, target Target, o Options) *Host {
	t.Helper()
	target.Name = "m1"
	if target.Host == "" {
		target.Host = "m1.example.com"
	}
	o.Program, o.Describe = f.Path("ssh"), scripts.NameForRunLog
	p, err := NewPool([]Target{target}, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	h, _ := p.Host("m1")
	return h
}

//go:build slow

package host

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestHostKeys: whichever key a client was shown, by itself or with a certificate, is among
// those that the host tells of itself.
func TestHostKeys(t *testing.T) {
	const fingerprint = "SHA256:uW1Y/shjgEj9LgOeJ/6yhCujQipb3puJB8MumpM48IQ"
	f := newFakeHost(t)
	write(t, f.path("ssh/ssh_host_ed25519_key.pub"), "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKihMnzdJOt4EC4BjR9IbQa7AQxOhpjOr57ojHDcNV9D root@m1\n", 0o644)
	write(t, f.path("ssh/ssh_host_rsa_key.pub"), "damaged\n", 0o644)
	f.host.Env = append(f.host.Env, "ssh_dir="+f.path("ssh"))
	facts, err := f.host.Probe(t.Context(), ProbeOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff([]string{fingerprint}, facts.Host.HostKeys); d != "" {
		t.Error(d)
	}
}

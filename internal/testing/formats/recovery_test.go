package formats

import (
	"os"
	"testing"
)

// A recovery begins with an empty host, the repository and the identity. It is only planned here, because the simulated
// Docker daemon can't read a real daemon's raft log.
func TestRecoveriesArePlanned(t *testing.T) {
	forEachBackup(t, func(t *testing.T, b frozenBackup) {
		simulate(t, dayAfter, func(t *testing.T, s simulation) {
			address := s.cluster.AddHost("m1")
			b.copyTo(s.operator)
			s.upload(b.dir(), s.repositoryURL())
			s.succeed(b.getConfiguration(s.operator) + " -host m1=ssh://root@" + address + " " + b.id)
			t.Chdir("recovered")
			must(t, os.WriteFile("recovery.rq.hcl", []byte(`recovery { allow = ["restore"] }`), 0o600))
			must(t, os.WriteFile(signKeyFile, []byte(readFile(t, testdata, signKeyFile)), 0o600))

			plan := s.succeed("plan -restore=" + b.id)
			expectText(t, plan, "from backup "+b.id, "restore volume.shop_data", "restore directory."+b.directory)
			if b.hasImage {
				expectText(t, plan, "load image.localhost/shop:1")
			}
		})
	})
}

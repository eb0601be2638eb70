//go:build slow

package sftp

import (
	"testing"

	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// A server without hard links is left out. There a lost reply can leave an empty object, whose creator nobody can
// tell. As a lock, that object becomes stale.
func TestLostReplies(t *testing.T) {
	for name, subsystem := range map[string]string{
		"all extensions":  internalSFTP,
		"only hard links": internalSFTP + " -P posix-rename,fsync,statvfs,fsetstat,setstat",
	} {
		t.Run(name, func(t *testing.T) {
			server := startSSHD(t, subsystem)
			storetest.RunLostReplies(t, server.open(t, server.home), &server.loss)
		})
	}
}

package store

import (
	"context"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// DirectWritable is implemented by stores to which restic on a host can write directly, without going through requeen.
type DirectWritable interface {
	// ResticSettings returns the environment variables with which restic uses dir in the store as its repository:
	// ResticRepositoryEnv, the credentials, and optionally ResticOptionEnv.
	ResticSettings(ctx context.Context, dir string) (map[string]string, error)
}

// These are keys in the map that ResticSettings returns.
const (
	ResticRepositoryEnv = "RESTIC_REPOSITORY"
	ResticOptionEnv     = "RQ_RESTIC_OPTION" // a value for restic's --option flag, which must not be secret
)

// DirectWriteUnsupportedError returns the error that explains why hosts can't write to a storage directly.
func DirectWriteUnsupportedError(reason string) error {
	return repoerr.Plain("the hosts can't write to the repository directly: "+reason,
		"remove direct = true from the backup block", nil)
}

package store

import (
	"context"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// Shared is a Store to which a host's restic can write by itself.
type Shared interface {
	// ResticSettings returns the environment with which restic has its repository in a directory of the store:
	// ResticRepository, the credentials, and perhaps ResticOption.
	ResticSettings(ctx context.Context, dir string) (map[string]string, error)
}

// These are names of ResticSettings.
const (
	ResticRepository = "RESTIC_REPOSITORY"
	ResticOption     = "RQ_RESTIC_OPTION" // what restic takes only by --option; no secret
)

// NotShared returns the error of a storage to which hosts can't write by themselves.
func NotShared(reason string) error {
	return repoerr.Plain("the hosts can't write to it themselves: "+reason, "remove direct = true from the backup block", nil)
}

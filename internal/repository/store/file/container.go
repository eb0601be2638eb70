package file

import (
	"os"
	"path/filepath"
	"slices"
)

// IsLostWithContainer reports whether files at path would vanish with requeen's container: requeen runs in its Docker
// image, which sets RQ_CONTAINER, and path is not on a volume or bind mount.
func IsLostWithContainer(path string) bool {
	if os.Getenv("RQ_CONTAINER") == "" {
		return false
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return false
	}
	path = resolved(path)
	isMounted := slices.ContainsFunc(mounts(), func(mount string) bool { return mount != "/" && within(path, mount) })
	return !isMounted || within(path, "/dev")
}

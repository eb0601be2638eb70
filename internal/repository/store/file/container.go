package file

import (
	"os"
	"path/filepath"
	"slices"
)

// IsLostWithContainer reports whether requeen runs in its image, which sets RQ_CONTAINER, and the
// path is on nothing that was mounted from outside.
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

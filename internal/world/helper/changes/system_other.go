//go:build !linux

package changes

import "os"

// All hosts run Linux. These stubs only let requeen compile for other systems.

func timestampSourceOf(string) timestampSource     { return unknownTimestampSource }
func isOnTmpfs(string) bool                        { return false }
func flushFileSystem(*os.File) error               { return nil }
func cloneFile(_, _ *os.File) bool                 { return false }
func attributes(string) (map[string][]byte, error) { return nil, nil }

// IsSubvolume reports whether a directory is the root of a btrfs subvolume.
func IsSubvolume(string) bool { return false }

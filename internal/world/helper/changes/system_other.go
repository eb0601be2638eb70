//go:build !linux

package changes

import "os"

// Hosts run Linux. These let the program build elsewhere.

func clockOf(string) clock                         { return unknownClock }
func flushFileSystem(*os.File) error               { return nil }
func cloneFile(_, _ *os.File) bool                 { return false }
func attributes(string) (map[string][]byte, error) { return nil, nil }

// IsSubvolume reports whether a directory is the top of a btrfs subvolume.
func IsSubvolume(string) bool { return false }

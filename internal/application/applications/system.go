package applications

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// exactSystemPaths are files and directories of the host's operating system. Paths below these directories may still be
// application data.
var exactSystemPaths = []string{
	"/", "/etc", "/tmp", "/usr", "/var", "/var/lib", "/var/log",
	"/etc/fstab", "/etc/group", "/etc/hostname", "/etc/hosts", "/etc/localtime", "/etc/lsb-release",
	"/etc/machine-id", "/etc/mtab", "/etc/os-release", "/etc/passwd", "/etc/resolv.conf", "/etc/shadow",
	"/etc/timezone", "/etc/ssl/certs", "/etc/ssl/certs/ca-certificates.crt",
}

// systemDirectoryTrees are directories that belong to the operating system, Docker or requeen, including everything
// below them.
var systemDirectoryTrees = []string{
	"/proc", "/sys", "/dev", "/run", "/var/run", "/boot",
	"/bin", "/sbin", "/lib", "/lib64", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/lib64", "/usr/libexec",
	"/usr/share/zoneinfo",
	"/etc/docker", "/var/lib/docker", "/var/lib/containerd", "/var/lib/requeen", "/var/log/journal",
}

// MayHoldApplicationData reports whether a host path can hold application data, judging only by its name. dataRoot is
// Docker's data root, or "" if that is unknown.
func MayHoldApplicationData(path, dataRoot string) bool {
	switch {
	case dataRoot != "" && state.IsPathWithin(path, dataRoot):
		return false
	case slices.Contains(exactSystemPaths, path):
		return false
	case slices.ContainsFunc(systemDirectoryTrees, func(tree string) bool { return state.IsPathWithin(path, tree) }):
		return false
	}
	return !strings.HasSuffix(path, ".sock")
}

// IsSystemDirectory reports whether a discovered source in a backup is a directory of the host's operating system. Older
// backups may contain such a directory, for example /var/log.
func IsSystemDirectory(d state.BackupData) bool {
	isDiscoveredDirectory := d.Found && d.Kind == state.DataDirectory && d.Inside == nil
	return isDiscoveredDirectory && !MayHoldApplicationData(state.UnescapeSourceNameWithoutNode(d.Name), "")
}

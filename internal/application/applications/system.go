package applications

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// systemPaths belong to the host itself. What lies below them may be data.
var systemPaths = []string{
	"/", "/etc", "/tmp", "/usr", "/var", "/var/lib", "/var/log",
	"/etc/fstab", "/etc/group", "/etc/hostname", "/etc/hosts", "/etc/localtime", "/etc/lsb-release", "/etc/machine-id", "/etc/mtab",
	"/etc/os-release", "/etc/passwd", "/etc/resolv.conf", "/etc/shadow", "/etc/timezone", "/etc/ssl/certs", "/etc/ssl/certs/ca-certificates.crt",
}

// systemTrees belong to the host, the engine or requeen, with all that lies below them.
var systemTrees = []string{
	"/proc", "/sys", "/dev", "/run", "/var/run", "/boot",
	"/bin", "/sbin", "/lib", "/lib64", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/lib64", "/usr/libexec", "/usr/share/zoneinfo",
	"/etc/docker", "/var/lib/docker", "/var/lib/containerd", "/var/lib/requeen", "/var/log/journal",
}

// IsData reports whether a path of a host can hold an application's data, by its name. dataRoot is the
// engine's, "" where it is not known.
func IsData(path, dataRoot string) bool {
	isEngines := dataRoot != "" && state.Within(path, dataRoot)
	isSystems := slices.Contains(systemPaths, path) || slices.ContainsFunc(systemTrees, func(tree string) bool { return state.Within(path, tree) })
	return !isEngines && !isSystems && !strings.HasSuffix(path, ".sock")
}

// IsHostsOwn reports whether a backup's source is a directory of the host itself. Older backups hold /var/log.
func IsHostsOwn(d state.BackupData) bool {
	return d.Found && d.Kind == state.DataDirectory && d.Inside == nil && !IsData(state.SourceSubject(d.Name), "")
}

package state

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// MayShrinkLabel on a service, a container or a volume declares its data as logs or caches: with the value "true"
// all of them, or else the files that match its patterns, which are separated by commas.
const MayShrinkLabel = "io.requeen.may_shrink"

// ParseMayShrink returns what a value of MayShrinkLabel declares.
func ParseMayShrink(value string) (isWhole bool, patterns []string) {
	if isWhole, err := strconv.ParseBool(strings.TrimSpace(value)); err == nil {
		return isWhole, nil
	}
	for pattern := range strings.SplitSeq(value, ",") {
		if pattern = strings.TrimSpace(pattern); pattern != "" {
			patterns = append(patterns, pattern)
		}
	}
	return false, patterns
}

// LogAndCacheNames returns the names of the directories that hold logs and caches, in lower case.
func LogAndCacheNames() []string {
	return []string{"log", "logs", "cache", "caches", ".cache", "tmp", "temp"}
}

// HasLogOrCacheName reports whether a volume or directory is a log or a cache by its name.
func (d BackupData) HasLogOrCacheName() bool {
	name := d.Path
	if d.Anonymous != "" {
		name = SourceSubject(d.Name)
	} else if d.Kind == DataVolume {
		name = d.Volume
	}
	return IsLogOrCacheName(name)
}

// IsLogOrCacheName reports whether a volume's name, OWNER:PATH of an anonymous volume, or a path suggests a log or a
// cache. Only the last word counts: a stack may be called logs, and a disk cache.
func IsLogOrCacheName(name string) bool {
	if _, target, isAnonymous := strings.Cut(name, ":"); isAnonymous && !path.IsAbs(name) {
		name = target
	}
	base := strings.ToLower(path.Base(name))
	lastWord := base[strings.LastIndexAny(base, "_-.")+1:]
	return slices.Contains(LogAndCacheNames(), lastWord) || Within(name, "/var/log") || Within(name, "/var/cache")
}

package state

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// MayShrinkLabel is the label that declares the data of a service, a container or a volume as logs or caches, whose
// shrinking is no loss. The value "true" covers all data; any other value is a comma-separated list of file patterns.
const MayShrinkLabel = "io.requeen.may_shrink"

// ParseMayShrinkLabel parses a value of MayShrinkLabel. It returns whether all data may shrink, or else the file patterns.
func ParseMayShrinkLabel(value string) (isWhole bool, patterns []string) {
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

// LogAndCacheDirectoryNames returns the lower-case directory names that requeen takes for logs and caches.
func LogAndCacheDirectoryNames() []string {
	return []string{"log", "logs", "cache", "caches", ".cache", "tmp", "temp"}
}

// HasLogOrCacheName reports whether the name or path of the volume or directory suggests that it holds logs or a cache.
func (d BackupData) HasLogOrCacheName() bool {
	name := d.Path
	if d.Anonymous != "" {
		name = UnescapeSourceNameWithoutNode(d.Name)
	} else if d.Kind == DataVolume {
		name = d.Volume
	}
	return IsLogOrCacheName(name)
}

// IsLogOrCacheName reports whether a volume's name, an anonymous volume's OWNER:PATH, or a path suggests logs or a
// cache. Outside /var/log and /var/cache only the last word counts, because a stack may be named "logs", and a disk
// "cache".
func IsLogOrCacheName(name string) bool {
	if _, target, isAnonymous := strings.Cut(name, ":"); isAnonymous && !path.IsAbs(name) {
		name = target
	}
	base := strings.ToLower(path.Base(name))
	lastWord := base[strings.LastIndexAny(base, "_-.")+1:]
	return slices.Contains(LogAndCacheDirectoryNames(), lastWord) ||
		IsPathWithin(name, "/var/log") || IsPathWithin(name, "/var/cache")
}

package state

import (
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// These patterns parse the faults that earlier releases stored as text only. They describe that stored format, and must
// not follow changes to today's messages.
var (
	legacySourceIDPattern      = regexp.MustCompile(`(?:^|[\s,='"])((?:volume|directory|database|container)\.[^\s,='"]+)`)
	legacyUnmappedOwnerPattern = regexp.MustCompile(` on (\S+) can't use the volume ([^\s,]+),`)
	legacyChownPattern         = regexp.MustCompile(`On (\S+):\n\$ chown -hR --from=\d+ \d+ '?([^'\n]+)`)
	legacyVolumePathPattern    = regexp.MustCompile(`/volumes/([^/]+)/_data`)
)

// ParseLegacyFault converts a fault that an earlier release stored as text. It extracts the source IDs, so that the restore
// which the text recommends still clears the fault. If the text names no source, only an approval clears a data fault.
func ParseLegacyFault(text string, isOfData bool) Fault {
	f := Fault{Kind: FaultDefinition, Text: text}
	if isOfData {
		f.Kind = FaultNotRestored
	}
	for _, match := range legacySourceIDPattern.FindAllStringSubmatch(text, -1) {
		f.Sources = lists.AppendIfAbsent(f.Sources, strings.TrimRight(match[1], ".:"))
	}
	addPlace := func(kind, subject, node string) {
		f.Kind = FaultOwner
		f.Node = node
		f.Sources = lists.AppendIfAbsent(f.Sources, kind+"."+DiscoveredSourceName(subject, ""),
			kind+"."+DiscoveredSourceName(subject, node))
	}
	if match := legacyUnmappedOwnerPattern.FindStringSubmatch(text); match != nil {
		addPlace(DataVolume, match[2], match[1])
	}
	if match := legacyChownPattern.FindStringSubmatch(text); match != nil {
		if volume := legacyVolumePathPattern.FindStringSubmatch(match[2]); volume != nil {
			addPlace(DataVolume, volume[1], match[1])
		} else {
			addPlace(DataDirectory, match[2], match[1])
		}
	}
	return f
}

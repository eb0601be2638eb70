package state

import (
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// Earlier releases stored a fault as text only. These patterns describe that stored format, not today's messages.
var (
	releasedSourceID     = regexp.MustCompile(`(?:^|[\s,='"])((?:volume|directory|database|container)\.[^\s,='"]+)`)
	releasedForeignOwner = regexp.MustCompile(` on (\S+) can't use the volume ([^\s,]+),`)
	releasedOtherOwner   = regexp.MustCompile(`On (\S+):\n\$ chown -hR --from=\d+ \d+ '?([^'\n]+)`)
	releasedVolumePath   = regexp.MustCompile(`/volumes/([^/]+)/_data`)
)

// MigrateFault converts a fault that an earlier release has stored, so that the restore which it advises still ends it.
// If the text names no source, only an approval ends a fault of data.
func MigrateFault(text string, isOfData bool) Fault {
	f := Fault{Kind: FaultDefinition, Text: text}
	if isOfData {
		f.Kind = FaultNotRestored
	}
	for _, match := range releasedSourceID.FindAllStringSubmatch(text, -1) {
		f.Sources = lists.AppendNew(f.Sources, strings.TrimRight(match[1], ".:"))
	}
	addPlace := func(kind, subject, node string) {
		f.Kind, f.Node = FaultOwner, node
		f.Sources = lists.AppendNew(f.Sources, kind+"."+SourceName(subject, ""), kind+"."+SourceName(subject, node))
	}
	if match := releasedForeignOwner.FindStringSubmatch(text); match != nil {
		addPlace(DataVolume, match[2], match[1])
	}
	if match := releasedOtherOwner.FindStringSubmatch(text); match != nil {
		if volume := releasedVolumePath.FindStringSubmatch(match[2]); volume != nil {
			addPlace(DataVolume, volume[1], match[1])
		} else {
			addPlace(DataDirectory, match[2], match[1])
		}
	}
	return f
}

package schema

import (
	"fmt"
	"strings"
)

// readDurabilityPatterns reads the attribute disposable or durable of the cluster block.
func (l *loader) readDurabilityPatterns(c *content, name string) []string {
	f := l.strs(c, name, scope{})
	for i, pattern := range f.val {
		kind, _, _ := strings.Cut(pattern, ".")
		isOfFiles := isSourcePattern(pattern) && (kind == DataVolume || kind == DataDirectory)
		if !isOfFiles || strings.Contains(pattern, "@") {
			l.err(itemRange(c.attrs[name].Expr, i, len(f.val)), "Not a pattern of sources",
				fmt.Sprintf("%q does not name a volume or a directory on all nodes.", pattern),
				`Write the name as the plan lists it, without @NODE, such as "volume.shop_thumbnails".`)
		}
	}
	return f.val
}

package schema

import (
	"fmt"
	"strings"
)

// readDurabilityPatterns reads the cluster block's attribute with the given name, disposable or durable. It reports an
// error for each pattern that does not select volumes or directories on all nodes.
func (l *loader) readDurabilityPatterns(c *content, name string) []string {
	f := l.strs(c, name, scope{})
	for i, pattern := range f.val {
		if !isVolumeOrDirectoryPattern(pattern) || strings.Contains(pattern, "@") {
			l.err(itemRange(c.attrs[name].Expr, i, len(f.val)), "Invalid source pattern",
				fmt.Sprintf("%q does not name a volume or a directory on all nodes.", pattern),
				`Write the name as the plan lists it, without @NODE, such as "volume.shop_thumbnails".`)
		}
	}
	return f.val
}

package schema

import (
	"fmt"
	"strings"
	"unicode"
)

// readLabels reads a node's labels; nil where there are none declared.
func (l *loader) readLabels(c *content, sc scope) map[string]string {
	labels, _ := l.strMap(c, "labels", sc)
	for _, key := range keysOf(labels) {
		at := keyRange(c.attrs["labels"].Expr, key)
		if why := badLabelKey(key); why != "" {
			l.err(at, "Invalid label", fmt.Sprintf("%q can't be a label's key: it %s.", key, why), "Use a key such as zone or com.example.disk.")
			continue
		}
		if isBadLabelValue(labels[key]) {
			l.err(at, "Invalid label", fmt.Sprintf("The value of the label %q contains a control character, which a terminal would act on.", key), "Remove it.")
		}
	}
	return labels
}

// CanDeclareLabel reports whether a node block accepts a label. Docker accepts more.
func CanDeclareLabel(key, value string) bool {
	return badLabelKey(key) == "" && !isBadLabelValue(value)
}

func isBadLabelValue(value string) bool {
	return strings.ContainsFunc(value, func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' })
}

// badLabelKey says why a key is refused: docker node update --label-add takes
// KEY=VALUE, and the plan shows it in a command line.
func badLabelKey(key string) string {
	switch {
	case key == "":
		return "is empty"
	case printable(key) != key || strings.ContainsAny(key, "\n\t"):
		return "contains a control character"
	case strings.Contains(key, "="):
		return `contains "=", which ends a label's key`
	}
	return ""
}

package words

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// OfNode is a text about a node.
type OfNode struct{ Node, Text string }

// Once gives each text once, with the nodes of which the same is true.
func Once(list []OfNode) []string {
	var texts []string
	for _, group := range Alike(list, func(t OfNode) string { return AnyNode(t.Text, t.Node) }) {
		texts = append(texts, AlsoTrue(group[0].Text, Others(group, func(t OfNode) string { return t.Node })))
	}
	return texts
}

// Alike puts together what has the same key, in the order of the first of each.
func Alike[T any](list []T, key func(T) string) [][]T {
	var groups [][]T
	place := map[string]int{}
	for _, item := range list {
		k := key(item)
		at, known := place[k]
		if !known {
			at = len(groups)
			place[k], groups = at, append(groups, nil)
		}
		groups[at] = append(groups[at], item)
	}
	return groups
}

// Others are the nodes of a group besides that of its first member, each once.
func Others[T any](group []T, node func(T) string) []string {
	var names []string
	for _, item := range group[1:] {
		if name := node(item); name != node(group[0]) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// ownAddress is how a text names the address at which a node is declared: as that where it is
// reached. Any other address is what the text is about.
var ownAddress = regexp.MustCompile(`(?:@|connect to host |declared with )([\w.-]*\w)`)

// AnyNode is a text without what differs with the node alone: its name and its declared address.
func AnyNode(text, node string) string {
	if node == "" {
		return text
	}
	if own := ownAddress.FindStringSubmatch(text); own != nil {
		text = without(text, own[1])
	}
	return without(text, node)
}

// without is a text with a mark in place of a name.
func without(text, name string) string {
	var b strings.Builder
	from := 0
	for {
		at := strings.Index(text[from:], name)
		if at < 0 {
			return b.String() + text[from:]
		}
		b.WriteString(text[from : from+at])
		from += at + len(name)
		if OfName(utf8.DecodeLastRuneInString(text[:from-len(name)])) || OfName(utf8.DecodeRuneInString(text[from:])) {
			b.WriteString(name)
		} else {
			b.WriteByte(0)
		}
	}
}

// AlsoTrue is what is said of a node, with the other nodes for which it is true.
func AlsoTrue(text string, also []string) string {
	if len(also) == 0 {
		return text
	}
	return Sentence(text) + " The same is true for " + List(also) + "."
}

// OfName tells whether a letter goes on with a name; it takes what utf8 decodes.
func OfName(r rune, _ int) bool {
	return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_'
}

package words

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// NodeMessage is a message together with the name of the node that it is about.
type NodeMessage struct{ Node, Text string }

// MergeMessagesDifferingByNode merges the messages that differ only in their node's name and address. It returns the
// first message of each group, followed by a sentence that lists the group's other nodes.
func MergeMessagesDifferingByNode(list []NodeMessage) []string {
	var texts []string
	for _, group := range GroupBy(list, func(t NodeMessage) string { return MaskNodeInMessage(t.Text, t.Node) }) {
		otherNodes := NodeNamesExceptFirst(group, func(t NodeMessage) string { return t.Node })
		texts = append(texts, AppendSameForNodesSentence(group[0].Text, otherNodes))
	}
	return texts
}

// GroupBy groups the items by their key. Groups are ordered by their first item, and items keep their order.
func GroupBy[T any](list []T, key func(T) string) [][]T {
	var groups [][]T
	indexByKey := map[string]int{}
	for _, item := range list {
		k := key(item)
		at, known := indexByKey[k]
		if !known {
			at = len(groups)
			indexByKey[k] = at
			groups = append(groups, nil)
		}
		groups[at] = append(groups[at], item)
	}
	return groups
}

// NodeNamesExceptFirst returns the distinct node names of a group's items, except that of the first item. The group must not be
// empty.
func NodeNamesExceptFirst[T any](group []T, node func(T) string) []string {
	var names []string
	for _, item := range group[1:] {
		if name := node(item); name != node(group[0]) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// nodeAddressPhrasePattern matches the phrases in which a message gives the address that its node is reached at, and captures
// that address. Any other address in a message is part of its content.
var nodeAddressPhrasePattern = regexp.MustCompile(`(?:@|connect to host |declared with )([\w.-]*\w)`)

// MaskNodeInMessage returns a message with the node's name and address replaced by placeholders, so that messages about different
// nodes can be compared.
func MaskNodeInMessage(text, node string) string {
	if node == "" {
		return text
	}
	if own := nodeAddressPhrasePattern.FindStringSubmatch(text); own != nil {
		text = maskName(text, own[1])
	}
	return maskName(text, node)
}

// maskName returns text with each whole-word occurrence of name replaced by a null byte.
func maskName(text, name string) string {
	var b strings.Builder
	from := 0
	for {
		at := strings.Index(text[from:], name)
		if at < 0 {
			return b.String() + text[from:]
		}
		b.WriteString(text[from : from+at])
		from += at + len(name)
		isPartOfLongerName := IsNameRune(utf8.DecodeLastRuneInString(text[:from-len(name)])) ||
			IsNameRune(utf8.DecodeRuneInString(text[from:]))
		if isPartOfLongerName {
			b.WriteString(name)
		} else {
			b.WriteByte(0)
		}
	}
}

// AppendSameForNodesSentence appends "The same is true for …" with the given node names to a message. Without names, it
// returns the message unchanged.
func AppendSameForNodesSentence(text string, also []string) string {
	if len(also) == 0 {
		return text
	}
	return Sentence(text) + " The same is true for " + List(also) + "."
}

// IsNameRune reports whether a rune can be part of a name: a letter, a digit, a hyphen or an underscore. The unused
// parameter lets callers pass the results of utf8.DecodeRuneInString directly.
func IsNameRune(r rune, _ int) bool {
	return unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_'
}

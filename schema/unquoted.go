package schema

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// These constants are the summary and the detail of the error for a string without quotes.
const (
	unquotedStringSummary = "String without quotes"
	unquotedStringDetail  = "A string needs double quotes."
)

// unquotedAttributePattern matches a line with one attribute, alone or in a one-line block, whose value is a single
// unquoted word. It captures the attribute's name and the word.
var unquotedAttributePattern = regexp.MustCompile(`(?m)^[ \t]*(?:[\w-]+[ \t]*\{[ \t]*)?([\w-]+)[ \t]*=[ \t]*` +
	`([\w/~.](?:[^\s"'(){}\[\],$<>#]*[\w/])?)[ \t]*\}?[ \t]*(?:(?:#|//).*)?$`)

// referencePrefixPattern matches a word that starts with var, local or each, and so is a reference instead of an
// unquoted string.
var referencePrefixPattern = regexp.MustCompile(`^(var|local|each)\b`)

// reportAndReplaceUnquotedStrings finds unquoted strings that HCL can't parse, such as 24h, and records a syntax error for each.
// It returns the file with numbers of the same length in their place, so that HCL can parse the rest at unchanged
// positions.
func (l *loader) reportAndReplaceUnquotedStrings(name string, data []byte) []byte {
	found := unquotedAttributePattern.FindAllSubmatchIndex(data, -1)
	found = slices.DeleteFunc(found, func(at []int) bool {
		word := data[at[4]:at[5]]
		_, ds := hclsyntax.ParseExpression(word, name, hcl.InitialPos)
		return !ds.HasErrors() || referencePrefixPattern.Match(word)
	})
	if len(found) == 0 {
		return data
	}
	names := map[int]hcl.Range{} // identifiers by byte offset; a match in a comment or a heredoc has none
	tokens, _ := hclsyntax.LexConfig(data, name, hcl.InitialPos)
	for _, t := range tokens {
		if t.Type == hclsyntax.TokenIdent {
			names[t.Range.Start.Byte] = t.Range
		}
	}
	out := bytes.Clone(data)
	for _, at := range found {
		begin, is := names[at[2]]
		if !is {
			continue
		}
		word := data[at[4]:at[5]]
		copy(out[at[4]:], bytes.Repeat([]byte("1"), len(word)))
		start := hcl.Pos{Line: begin.Start.Line, Column: begin.Start.Column + at[4] - at[2], Byte: at[4]}
		end := hcl.Pos{Line: start.Line, Column: start.Column + len(word), Byte: at[5]}
		where := hcl.Range{Filename: name, Start: start, End: end}
		l.unquotedAt[where] = fmt.Sprintf("%s = %q", data[at[2]:at[3]], word)
		l.syntax = append(l.syntax, &hcl.Diagnostic{
			Severity: hcl.DiagError,
			Summary:  unquotedStringSummary,
			Detail:   unquotedStringDetail,
			Subject:  &where,
		})
	}
	return out
}

// hostOrPathTextAround returns the source text of a range, extended in both directions over the characters that a hostname
// or a path can contain. It returns "" if the range is outside its file.
func (l *loader) hostOrPathTextAround(at hcl.Range) string {
	src := l.src[at.Filename]
	if at.End.Byte > len(src) {
		return ""
	}
	isWordByte := func(b byte) bool { return bytes.IndexByte([]byte(" \t\n\"'(){}[],$<>=?*+!&|"), b) < 0 }
	from, to := at.Start.Byte, at.End.Byte
	for from > 0 && isWordByte(src[from-1]) {
		from--
	}
	for to < len(src) && isWordByte(src[to]) {
		to++
	}
	return string(src[from:to])
}

package schema

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// reportAndReplaceLookalikes finds non-ASCII spaces and curly quotes, which text pasted from a web page or a word
// processor often has, and which HCL can't parse. For each of the two kinds, it records one syntax error with the first
// position and the total count. It returns the file with plain characters in their place, so that HCL can parse the
// rest at unchanged byte offsets.
func (l *loader) reportAndReplaceLookalikes(name string, data []byte) []byte {
	if !bytes.ContainsFunc(data, looksLikeSpaceOrQuote) {
		return data
	}
	out := bytes.Clone(data)
	first, count := map[string]*hcl.Diagnostic{}, map[string]int{}
	for from := hcl.InitialPos; from.Byte < len(data); {
		tokens, _ := hclsyntax.LexConfig(data[from.Byte:], name, from)
		from.Byte = len(data)
		for _, t := range tokens {
			at := t.Range.Start.Byte
			invalid := t.Type == hclsyntax.TokenInvalid
			// HCL takes a // or # between curly quotes, as in any URL, for the start of a comment. ends is the offset
			// of the closing quote in that token, where lexing must resume, or -1.
			closingQuote := -1
			if t.Type == hclsyntax.TokenComment && count[lookalikeQuoteSummary]%2 == 1 {
				closingQuote = bytes.IndexFunc(t.Bytes, isCurlyQuote)
			}
			if closingQuote >= 0 {
				at += closingQuote
				invalid = true
			}
			r, size := utf8.DecodeRune(data[at:])
			if !invalid || !looksLikeSpaceOrQuote(r) {
				continue
			}
			kind, like, plain := lookalikeSpaceSummary, "a space", strings.Repeat(" ", size)
			if isCurlyQuote(r) {
				kind, like = lookalikeQuoteSummary, "a quote"
				plain = plain[1:] + `"`
				if count[kind]%2 == 1 { // the padding must follow a closing quote, to stay outside the string
					plain = `"` + plain[:size-1]
				}
			}
			copy(out[at:], plain)
			count[kind]++
			if first[kind] == nil {
				first[kind] = &hcl.Diagnostic{Severity: hcl.DiagError, Summary: kind, Subject: &t.Range,
					Detail: fmt.Sprintf("The character in column %d looks like %s, but is another character (%U).",
						t.Range.Start.Column, like, r)}
				l.syntax = append(l.syntax, first[kind])
			}
			if closingQuote >= 0 {
				from = hcl.Pos{
					Line:   t.Range.Start.Line,
					Column: t.Range.Start.Column + utf8.RuneCount(t.Bytes[:closingQuote]) + 1,
					Byte:   at + size,
				}
				break
			}
		}
	}
	for kind, d := range first {
		if count[kind] > 1 {
			d.Detail += fmt.Sprintf(" There are %d such characters in this file.", count[kind])
		}
	}
	return out
}

// These constants are the summaries of the syntax errors for pasted characters.
const (
	lookalikeSpaceSummary = "Not a normal space"
	lookalikeQuoteSummary = "Not a normal quote"
)

// looksLikeSpaceOrQuote reports whether r looks like an ASCII space or double quote, but is another character.
func looksLikeSpaceOrQuote(r rune) bool { return isNonASCIISpace(r) || isCurlyQuote(r) }

func isNonASCIISpace(r rune) bool { return r > unicode.MaxASCII && unicode.IsSpace(r) }

func isCurlyQuote(r rune) bool { return strings.ContainsRune("“”„‟", r) }

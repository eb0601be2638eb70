package schema

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/savedtext"
)

// IsSource tells by its name whether a file is one that Format is for: a
// *.rq.hcl or a *.rqvars file that is not hidden.
func IsSource(name string) bool {
	base := filepath.Base(name)
	return !strings.HasPrefix(base, ".") && (strings.HasSuffix(base, configSuffix) || strings.HasSuffix(base, varsSuffix))
}

// MayHoldSecrets tells by its name whether a file's lines are not to be shown,
// as those of files with variables' values.
func MayHoldSecrets(name string) bool { return strings.HasSuffix(name, varsSuffix) }

const varsSuffix = ".rqvars"

// MaxFile is the largest file that a configuration reads, and that Format takes, in bytes of UTF-8.
const MaxFile = maxFile

// Format brings a file into its canonical form, which Format leaves as it is:
// indented and aligned by HCL's own rules, in UTF-8, lines that end in \n, none blank at
// either end. Nothing but white space between the tokens is changed. Source
// with a syntax error is refused; name is what the diagnostics call the file.
func Format(name string, src []byte) ([]byte, diag.Diagnostics) {
	l := newLoader(Options{})
	src = savedtext.ToUTF8WithUnixNewlines(src)
	l.src[name] = src
	l.hidden[name] = MayHoldSecrets(name)
	if len(src) > maxFile {
		l.errFile(name, "File is too large", fmt.Sprintf("%s is larger than %d KiB, the limit for a configuration file.", name, maxFile>>10), largeRemedy)
		return nil, l.finish()
	}
	if at := invalidUTF8(src); at >= 0 {
		l.notUTF8(name, src, at)
		return nil, l.finish()
	}
	l.parse(name, src)
	l.addSyntax()
	if ds := l.finish(); ds.HasErrors() {
		return nil, ds
	}
	out, err := canonical(name, src)
	if err != nil {
		l.errFile(name, "File can't be formatted", err.Error()+".", "Please report it with the file, without its secrets; the file can be used as it is.")
		return nil, l.finish()
	}
	return out, nil
}

// maxPasses bounds the passes until nothing changes: HCL's formatter may need
// two where a comment follows what it moved.
const maxPasses = 8

func canonical(name string, src []byte) ([]byte, error) {
	out := src
	for range maxPasses {
		next := trimLines(hclwrite.Format(out))
		if !sameTokens(name, src, next) {
			return nil, errors.New("formatting would change more than white space")
		}
		if bytes.Equal(next, out) {
			return out, nil
		}
		out = next
	}
	return nil, errors.New("formatting does not reach a stable result")
}

// trimLines takes blank lines away from both ends; what is not empty ends with
// a newline.
func trimLines(src []byte) []byte {
	src = bytes.TrimLeft(src, "\n")
	end := bytes.TrimRight(src, " \t\n")
	if len(end) == 0 {
		return nil
	}
	return append(bytes.Clone(end), '\n')
}

// sameTokens tells whether two sources are one but for white space.
func sameTokens(name string, a, b []byte) bool {
	return slices.Equal(meaningful(name, a), meaningful(name, b))
}

type lexeme struct {
	kind hclsyntax.TokenType
	text string
}

// meaningful are the tokens of a source, without blank lines.
func meaningful(name string, src []byte) []lexeme {
	tokens, _ := hclsyntax.LexConfig(src, name, hcl.InitialPos)
	var out []lexeme
	for _, t := range tokens {
		text := string(t.Bytes)
		switch t.Type {
		case hclsyntax.TokenEOF:
			continue
		case hclsyntax.TokenNewline:
			if len(out) == 0 || out[len(out)-1].text == "\n" {
				continue
			}
			text = "\n"
		case hclsyntax.TokenComment:
			text = strings.TrimRight(text, " \t\n")
		}
		out = append(out, lexeme{t.Type, text})
	}
	for len(out) > 0 && out[len(out)-1].text == "\n" {
		out = out[:len(out)-1]
	}
	return out
}

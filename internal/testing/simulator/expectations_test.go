package simulator_test

import (
	"go/scanner"
	"go/token"
	"io/fs"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var (
	absentOutput = regexp.MustCompile(`expect no-output ([^"\n]*)`)
	// scriptValue matches the parts of a message that a script supplies: names, flag values and times.
	scriptValue = regexp.MustCompile(
		`\b(shop|blog|wiki|from-twin|[mw]\d+|T\d+Z)\b|(volume|directory)\.\S+|=\S+|^\+`)
)

// An expectation that words are absent would pass for ever once a message is reworded.
func TestAbsentOutputIsInTheProduct(t *testing.T) {
	messages := productMessages(t)
	for _, pattern := range []string{"testdata/*.sim", "testdata/*/*.sim", "*_test.go"} {
		for _, s := range readScripts(t, pattern) {
			if s.name == "expectations_test.go" {
				continue
			}
			for _, match := range absentOutput.FindAllStringSubmatch(s.text, -1) {
				for _, part := range scriptValue.Split(match[1], -1) {
					if part = strings.TrimSpace(part); !strings.Contains(messages, part) {
						t.Errorf("%s: %s can't fail, because no message has %q", s.name, match[0], part)
					}
				}
			}
		}
	}
}

// productMessages returns the string literals of the product, one on each line.
func productMessages(t *testing.T) string {
	var messages strings.Builder
	module := os.DirFS("../../..")
	must(t, fs.WalkDir(module, ".", func(name string, entry fs.DirEntry, err error) error {
		if name == ".git" && entry.IsDir() || name == "internal/testing" || name == "internal/lab" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(module, name)
		writeLiterals(&messages, source)
		return err
	}))
	return messages.String()
}

// writeLiterals puts literals that are joined by + on the same line.
func writeLiterals(to *strings.Builder, source []byte) {
	var tokens scanner.Scanner
	tokens.Init(token.NewFileSet().AddFile("", -1, len(source)), source, nil, 0)
	isInLiteral := false
	for {
		switch _, kind, literal := tokens.Scan(); {
		case kind == token.EOF:
			return
		case kind == token.STRING:
			text, _ := strconv.Unquote(literal) // the compiler has accepted it
			to.WriteString(text)
			isInLiteral = true
		case kind != token.ADD && isInLiteral:
			to.WriteByte('\n')
			isInLiteral = false
		}
	}
}

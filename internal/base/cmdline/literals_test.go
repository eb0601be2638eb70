package cmdline

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strconv"
	"testing"
)

var (
	// unscanned matches this package, and what is no product code.
	unscanned = regexp.MustCompile(`(_test\.go|/testdata)$|^\.\w|^bin$|^internal/(lab|testing|base/cmdline)$`)
	// manual matches the files with the help and the explanations of codes, whose examples are fixed texts.
	manual      = regexp.MustCompile(`^internal/(cli/(cmd_\w+|args_command)|base/diag/codes)\.go$`)
	restoreFlag = regexp.MustCompile(`\B-restore=`)
	// filledInFlag matches prose with a flag whose value is appended or formatted, and so may lack its quotes.
	filledInFlag = regexp.MustCompile(`[ (]-(only|exclude|files|approve|onto|target|chdir|as-of)=([a-z]+\.)?(%|$)`)
	// filledInRestore matches a -restore flag whose value is appended or formatted.
	filledInRestore = regexp.MustCompile(`-restore=(%|$)`)
)

func TestOnlyThisPackageWritesARestoreCommand(t *testing.T) {
	forEachProductLiteral(t, func(at token.Position, text string) {
		isExample := manual.MatchString(at.Filename) && !filledInRestore.MatchString(text)
		if restoreFlag.MatchString(text) && !isExample {
			t.Errorf("%s: %q: use cmdline.Restore", at, text)
		}
	})
}

func TestOnlyThisPackageFillsANameIntoAFlag(t *testing.T) {
	forEachProductLiteral(t, func(at token.Position, text string) {
		if filledInFlag.MatchString(text) {
			t.Errorf("%s: %q: use cmdline.Flag", at, text)
		}
	})
}

func forEachProductLiteral(t *testing.T, check func(at token.Position, text string)) {
	root, positions, count := os.DirFS("../../.."), token.NewFileSet(), 0
	err := fs.WalkDir(root, ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && unscanned.MatchString(name) {
			return fs.SkipDir
		} else if err != nil || path.Ext(name) != ".go" || unscanned.MatchString(name) {
			return err
		}
		source, err := fs.ReadFile(root, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			if literal, is := node.(*ast.BasicLit); is && literal.Kind == token.STRING {
				text, _ := strconv.Unquote(literal.Value)
				check(positions.Position(literal.Pos()), text)
				count++
			}
		}
		return nil
	})
	if err != nil || count == 0 {
		t.Fatalf("read %d literals: %v", count, err)
	}
}

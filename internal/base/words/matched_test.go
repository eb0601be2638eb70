package words

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	// unscanned matches what is no product code, the frozen decoders, and the packages that read other programs' messages.
	unscanned = regexp.MustCompile(`(_test\.go|[/_]released\.go|/migrate\.go|/testdata|/applytest|/apitest)$|^\.\w|^bin$|` +
		`^internal/(lab|testing|world/(engine|host/ssh|host/systemd)|command/notify/(sanitize|heartbeat)\.go|repository/(store|restic|encryption))$`)
	matching = regexp.MustCompile(`^strings\.(Contains|Has\w+|Cut\w*|(Last)?Index|Trim(Prefix|Suffix)|Replace\w*|EqualFold)$`)
	phrase   = regexp.MustCompile(`[a-z][,:]? | [a-z]`)
)

// A decision takes a typed result, so that a message can be reworded. testdata/matched.txt lists the exceptions.
func TestNoNewPhraseIsMatched(t *testing.T) {
	list, err := os.ReadFile("testdata/matched.txt")
	if err != nil {
		t.Fatal(err)
	}
	root := os.DirFS("../../..")
	found := matchedPhrases(t, root)
	for line := range strings.Lines(string(list)) {
		quoted, err := strconv.QuotedPrefix(line)
		if err != nil {
			continue // a comment
		}
		text, _ := strconv.Unquote(quoted)
		if found[text] == "" {
			t.Errorf("nothing matches %s any more: remove it from the list", quoted)
		}
		for _, writer := range strings.Fields(line[len(quoted):]) {
			if source, err := fs.ReadFile(root, writer); !strings.Contains(strings.ToLower(string(source)), strings.ToLower(text)) {
				t.Errorf("%s matches %s, which %s no longer writes (%v)", found[text], quoted, writer, err)
			}
		}
		delete(found, text)
	}
	for text, place := range found {
		t.Errorf("%s matches %q: use a typed result, or list it if another program writes it", place, text)
	}
}

// matchedPhrases returns a place for each phrase that product code searches for or compares with, by its first 40 bytes.
func matchedPhrases(t *testing.T, root fs.FS) map[string]string {
	positions, found := token.NewFileSet(), map[string]string{}
	constants, patterns := map[string]ast.Expr{}, map[string][]ast.Expr{}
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
			patterns[file.Name.Name] = append(patterns[file.Name.Name], patternsOf(node)...)
			if d, is := node.(*ast.GenDecl); is && d.Tok == token.CONST && slices.Contains(file.Decls, ast.Decl(d)) {
				for _, spec := range d.Specs {
					for i, value := range spec.(*ast.ValueSpec).Values {
						constants[file.Name.Name+"."+spec.(*ast.ValueSpec).Names[i].Name] = value
					}
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for pkg, list := range patterns {
		for _, pattern := range list {
			if text := constantText(pattern, pkg, constants); phrase.MatchString(text) {
				found[text[:min(len(text), 40)]] = positions.Position(pattern.Pos()).String()
			}
		}
	}
	return found
}

// patternsOf returns what a node searches for. A comparison with a named constant does not depend on its words.
func patternsOf(node ast.Node) (list []ast.Expr) {
	switch n := node.(type) {
	case *ast.CallExpr:
		if name := types.ExprString(n.Fun); name == "regexp.MustCompile" || name == "strings.NewReplacer" {
			return n.Args
		} else if matching.MatchString(name) {
			return n.Args[1:2]
		}
	case *ast.BinaryExpr:
		if n.Op == token.EQL || n.Op == token.NEQ {
			list = []ast.Expr{n.X, n.Y}
		}
	case *ast.CaseClause:
		list = slices.Clone(n.List)
	}
	return slices.DeleteFunc(list, func(e ast.Expr) bool { _, isLiteral := e.(*ast.BasicLit); return !isLiteral })
}

// constantText returns the constant parts of a string expression.
func constantText(e ast.Expr, pkg string, constants map[string]ast.Expr) (text string) {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ = strconv.Unquote(e.Value)
	case *ast.BinaryExpr:
		text = constantText(e.X, pkg, constants) + constantText(e.Y, pkg, constants)
	case *ast.Ident:
		text = constantText(constants[pkg+"."+e.Name], pkg, constants)
	case *ast.SelectorExpr:
		text = constantText(e.Sel, types.ExprString(e.X), constants)
	}
	return text
}

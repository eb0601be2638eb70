package effects

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"
)

// changing are the calls that change a swarm or an engine, by their names in
// internal/world/engine, and what here makes them with a client that it is given.
var changing = []string{"Init", "Join", "Leave", "Unlock", "UpdateNode", "RemoveNode", "UpdateSwarm", "RotateJoinTokens", "RotateUnlockKeyOnce",
	"ForceService", "QuiesceService", "ResumeService", "WithholdService", "ReleaseService", "Retain", "ReleaseVolumes", "CreateVolume", "removeEntry"}

// TestWhatChangesIsGuarded: an engine is told to change something only while the guard of
// its host stands, so that a run which was overtaken changes nothing (safety rule 20).
func TestWhatChangesIsGuarded(t *testing.T) {
	files := token.NewFileSet()
	names, err := filepath.Glob("*/*.go")
	if err != nil {
		t.Fatal(err)
	}
	seen := 0
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(files, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(f, func(n ast.Node) bool {
			call, is := n.(*ast.CallExpr)
			if !is || nameOf(call) != "OnEngine" && nameOf(call) != "OnEngineFor" {
				return true
			}
			seen++
			for _, arg := range call.Args {
				ast.Inspect(arg, func(n ast.Node) bool {
					if inner, is := n.(*ast.CallExpr); is {
						for _, name := range changing {
							if nameOf(inner) == name {
								t.Errorf("%s: %s is called without a guard", files.Position(inner.Pos()), name)
							}
						}
					}
					return true
				})
			}
			return true
		})
	}
	if seen < 10 {
		t.Errorf("only %d looks at engines were found", seen)
	}
}

// nameOf is the name of the function or method that is called.
func nameOf(call *ast.CallExpr) string {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return f.Name
	case *ast.SelectorExpr:
		if of, is := f.X.(*ast.Ident); is && of.Obj == nil {
			return "" // a package's
		}
		return f.Sel.Name
	}
	return ""
}

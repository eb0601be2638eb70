package document

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"testing"
)

// Every constant of type Kind has a row that says what a step of it does and is for.
func TestEveryKindHasARow(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "kinds.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	declared := 0
	ast.Inspect(file, func(n ast.Node) bool {
		v, ok := n.(*ast.ValueSpec)
		if !ok {
			return true
		}
		if name, ok := v.Type.(*ast.Ident); !ok || name.Name != "Kind" {
			return true
		}
		declared++
		text := v.Values[0].(*ast.BasicLit).Value
		if row, ok := kinds[Kind(text[1:len(text)-1])]; !ok || row.word == "" || len(row.purposes) == 0 || row.effect == 0 {
			t.Errorf("%s has no row in kinds, or one without a word, a purpose or an effect", v.Names[0].Name)
		}
		return true
	})
	if declared != len(kinds) {
		t.Errorf("%d kinds are declared, and kinds has %d rows", declared, len(kinds))
	}
}

// What a step is for follows from what it says it belongs to.
func TestPurposeOfASharedKind(t *testing.T) {
	for _, c := range []struct {
		step Step
		want Purpose
	}{
		{Step{Kind: Start, Backup: "state"}, ForBackup},
		{Step{Kind: Start, Run: "r1"}, ForBackup},
		{Step{Kind: Start, Recovery: "r1"}, ForRecovery},
		{Step{Kind: Start}, ForShape},
		{Step{Kind: Join}, ForShape},
		{Step{Kind: Resume, Data: &DataWork{}}, ForBackup},
		{Step{Kind: Resume, DataRestore: &DataRestore{}}, ForData},
		{Step{Kind: Quiesce, Recovery: "r1", DataRestore: &DataRestore{}}, ForData},
	} {
		if have := c.step.Purpose(); have != c.want || !slices.Contains(c.step.Kind.Purposes(), have) {
			t.Errorf("%+v is for %s, want %s, one of %v", c.step, have, c.want, c.step.Kind.Purposes())
		}
	}
}

package cli

import (
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestReleasedNamesStay holds the names that programs of others import against those of the first
// release, with their types: a name that moves leaves an alias. What is new needs no line there.
func TestReleasedNamesStay(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("testdata", "released.names"))
	if err != nil {
		t.Fatal(err)
	}
	have := exportedNames(t)
	for name := range strings.Lines(string(text)) {
		if name = strings.TrimSuffix(name, "\n"); !slices.Contains(have, name) {
			t.Errorf("gone, or of another type: %s", name)
		}
	}
}

// exportedNames are the exported names of the packages that others import.
func exportedNames(t *testing.T) []string {
	t.Helper()
	cfg := &packages.Config{Mode: packages.NeedName | packages.NeedTypes | packages.NeedExportFile, Dir: filepath.Join("..", "..")}
	list, err := packages.Load(cfg, "./schema", "./plan", "./plan/planfile")
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, p := range list {
		scope := p.Types.Scope()
		for _, name := range scope.Names() {
			if o := scope.Lookup(name); o.Exported() {
				names = append(names, p.Name+"."+name+" "+typeWords(o.Type()))
				names = append(names, members(p.Name+"."+name, o)...)
			}
		}
	}
	slices.Sort(names)
	return names
}

// members are the exported fields and methods of a type.
func members(name string, o types.Object) (list []string) {
	if _, ok := o.(*types.TypeName); !ok {
		return nil
	}
	if s, ok := o.Type().Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if f.Exported() {
				list = append(list, name+"."+f.Name()+" "+typeWords(f.Type()))
			}
		}
	}
	for m := range types.NewMethodSet(types.NewPointer(o.Type())).Methods() {
		if m.Obj().Exported() {
			list = append(list, name+"."+m.Obj().Name()+" "+typeWords(m.Obj().Type()))
		}
	}
	return list
}

// typeWords writes a type without the names of parameters, and with the package by whose alias others
// know it.
func typeWords(of types.Type) string {
	if f, ok := of.(*types.Signature); ok {
		unnamed := func(list *types.Tuple) *types.Tuple {
			var vars []*types.Var
			for v := range list.Variables() {
				vars = append(vars, types.NewParam(0, nil, "", v.Type()))
			}
			return types.NewTuple(vars...)
		}
		of = types.NewSignatureType(nil, nil, nil, unnamed(f.Params()), unnamed(f.Results()), f.Variadic())
	}
	return types.TypeString(of, func(p *types.Package) string {
		switch p.Name() {
		case "cluster", "document", "keeping", "stale":
			return "plan"
		}
		return p.Name()
	})
}

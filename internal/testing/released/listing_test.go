package released

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

const module = "github.com/requeen/requeen/"

// unobtainable are types that public functions take and none returns: no importer has a value of them.
var unobtainable = []string{"internal/cluster.Cluster", "internal/cluster.Measure"}

// listing is an API as facts that an importer can rely on, one a line, so that a compatible change
// only adds lines. It follows types into internal packages, and lets a type move behind an alias.
// golang.org/x/exp/apidiff does neither: it stops at the border of each package.
type listing struct {
	facts map[string]bool
	seen  map[*types.TypeName]bool
}

// listAPI lists the public packages of the module in dir.
func listAPI(t *testing.T, dir string) listing {
	t.Helper()
	cfg := &packages.Config{Mode: packages.NeedName | packages.NeedTypes, Dir: dir}
	list, err := packages.Load(cfg, "./schema/...", "./plan/...", "./apply/...")
	if err != nil || packages.PrintErrors(list) > 0 {
		t.Fatalf("loading %s: %v", dir, err)
	}
	l := listing{map[string]bool{}, map[*types.TypeName]bool{}}
	for _, p := range list {
		if !strings.Contains(p.PkgPath, "/internal/") {
			l.addPackage(p.Types)
		}
	}
	return l
}

func (l listing) sorted() []string { return slices.Sorted(maps.Keys(l.facts)) }

func (l listing) add(format string, args ...any) { l.facts[fmt.Sprintf(format, args...)] = true }

func (l listing) addPackage(p *types.Package) {
	for _, name := range p.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		switch o := p.Scope().Lookup(name).(type) {
		case *types.Const:
			l.add("%s const %s = %s", qualified(o), l.spell(o.Type()), o.Val().ExactString())
		case *types.Var:
			l.add("%s var %s", qualified(o), l.spell(o.Type()))
		case *types.Func:
			l.add("%s %s", qualified(o), l.spell(o.Type()))
		case *types.TypeName:
			l.addType(qualified(o), o.Type())
		}
	}
}

func qualified(o types.Object) string {
	return strings.TrimPrefix(o.Pkg().Path(), module) + "." + o.Name()
}

func (l listing) addType(name string, of types.Type) {
	if types.Comparable(of) {
		l.add("%s comparable", name)
	}
	if s, ok := of.Underlying().(*types.Struct); ok {
		l.add("%s struct", name)
		l.addFields(name, s)
	} else {
		l.add("%s type %s", name, l.spell(of.Underlying()))
	}
	values := types.NewMethodSet(of)
	for _, set := range []*types.MethodSet{values, types.NewMethodSet(types.NewPointer(of))} {
		for m := range set.Methods() {
			if !m.Obj().Exported() {
				continue
			}
			l.add("%s.%s %s", name, m.Obj().Name(), l.spell(m.Type()))
			if set == values && !types.IsInterface(of) {
				l.add("%s.%s needs no pointer", name, m.Obj().Name())
			}
		}
	}
}

// addFields adds the exported fields. Those of an embedded struct stand under its type.
func (l listing) addFields(name string, s *types.Struct) {
	for f := range s.Fields() {
		if f.Embedded() {
			l.add("%s embeds %s", name, l.spell(f.Type()))
		} else if f.Exported() {
			l.add("%s.%s field %s", name, f.Name(), l.spell(f.Type()))
		}
	}
}

// spell writes a type without aliases and names of parameters. An interface is spelled by the names
// of all its methods, since one more breaks its implementations.
func (l listing) spell(of types.Type) string {
	switch of := types.Unalias(of).(type) {
	case *types.Named:
		return l.spellNamed(of)
	case *types.Pointer:
		return "*" + l.spell(of.Elem())
	case *types.Slice:
		return "[]" + l.spell(of.Elem())
	case *types.Map:
		return "map[" + l.spell(of.Key()) + "]" + l.spell(of.Elem())
	case *types.Signature:
		params := l.spell(of.Params())
		if of.Variadic() {
			params += "..."
		}
		return "func(" + params + ") (" + l.spell(of.Results()) + ")"
	case *types.Tuple:
		var list []string
		for v := range of.Variables() {
			list = append(list, l.spell(v.Type()))
		}
		return strings.Join(list, ", ")
	case *types.Interface:
		var list []string
		for m := range of.Methods() {
			list = append(list, m.Name())
		}
		return "interface{" + strings.Join(list, "; ") + "}"
	default:
		return types.TypeString(of, func(*types.Package) string { return "" })
	}
}

// spellNamed writes a type of ours without its package, which may change. It lists the type if
// importers can reach it but cannot name it.
func (l listing) spellNamed(of *types.Named) string {
	o := of.Obj()
	if o.Pkg() == nil || !strings.HasPrefix(o.Pkg().Path(), module) {
		return types.TypeString(of, nil)
	}
	isHidden := !o.Exported() || strings.Contains(o.Pkg().Path(), "/internal/")
	if isHidden && !l.seen[o] && !slices.Contains(unobtainable, qualified(o)) {
		l.seen[o] = true
		l.addType(qualified(o), o.Type())
	}
	return o.Name()
}

package effects

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/requeen/requeen/apply/applytest"
)

// A run falls back to another path where a port is missing, and the fault tests would then miss the real one.
func TestTheFakeHasEveryPortOfTheWorld(t *testing.T) {
	fake := applytest.New(1).Process()
	for field, port := range reflect.ValueOf(fake.Ports()).Fields() {
		if port.IsZero() {
			t.Errorf("applytest leaves Ports.%s empty", field.Name)
		}
	}
	files, _ := filepath.Glob("../../../apply/ports/*.go")
	compared := 0
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, method := range interfaceMethods(file) {
			want, got := reflect.ValueOf(new(World)).MethodByName(method), reflect.ValueOf(fake).MethodByName(method)
			if !want.IsValid() {
				continue
			}
			if compared++; !got.IsValid() || got.Type() != want.Type() {
				t.Errorf("applytest.Process lacks %s of %s", method, name)
			}
		}
	}
	if compared == 0 {
		t.Error("no port was found")
	}
}

func interfaceMethods(file *ast.File) (names []string) {
	for node := range ast.Preorder(file) {
		if port, is := node.(*ast.InterfaceType); is {
			for _, method := range port.Methods.List {
				for _, name := range method.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}

//go:build slow

package schema

import (
	"path/filepath"
	"reflect"
	"testing"

	"golang.org/x/tools/txtar"
)

func TestLoadTwiceIsTheSame(t *testing.T) {
	names, err := filepath.Glob("testdata/*/*.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		ar, err := txtar.ParseFile(name)
		if err != nil {
			t.Fatal(err)
		}
		dir := writeFiles(t, ar.Files...)
		a, ads := Load(dir, goldenOptions(t, ar.Comment, dir))
		b, bds := Load(dir, goldenOptions(t, ar.Comment, dir))
		if !reflect.DeepEqual(a, b) || !reflect.DeepEqual(ads, bds) {
			t.Errorf("%s: two loads differ", name)
		}
	}
}

package repository

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"testing"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
)

// fillFields gives every exported field below v a value that is not zero. A recursive type is filled only once.
func fillFields(v reflect.Value, enclosing map[reflect.Type]bool) {
	if enclosing[v.Type()] || !v.CanSet() {
		return
	}
	enclosing[v.Type()] = true
	defer delete(enclosing, v.Type())
	switch kind := v.Kind(); {
	case v.Type() == reflect.TypeOf(taken):
		v.Set(reflect.ValueOf(taken))
	case kind == reflect.Struct:
		for i := range v.NumField() {
			fillFields(v.Field(i), enclosing)
		}
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillFields(v.Elem(), enclosing)
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fillFields(v.Index(0), enclosing)
	case kind == reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fillFields(key, enclosing)
		fillFields(value, enclosing)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case kind == reflect.String:
		v.SetString("<ä\"\u2028>")
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(-7)
	case v.CanUint():
		v.SetUint(7)
	case v.CanFloat():
		v.SetFloat(0.1)
	}
}

func manifestWithEveryField(t testing.TB) []byte {
	var b state.Backup
	fillFields(reflect.ValueOf(&b).Elem(), map[reflect.Type]bool{})
	data, err := json.MarshalIndent(b, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// withoutStructName returns an error's text without the Go type before a field's path. encoding/json names the innermost
// type there, and version 2 the outermost.
func withoutStructName(err error) string {
	return regexp.MustCompile(`Go struct field \w+`).ReplaceAllString(fmt.Sprint(err), "Go struct field ")
}

func FuzzManifestsDecodeAsWithEncodingJSON(f *testing.F) {
	f.Add(manifestWithEveryField(f))
	frozen, err := filepath.Glob("../testing/formats/testdata/repositories/*/*/*/" + layout.ManifestName)
	if err != nil || len(frozen) == 0 {
		f.Fatalf("no frozen manifest is found: %v", err)
	}
	for _, file := range frozen {
		data, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	for _, text := range []string{
		``, `null`, `[]`, `{}`, `{} {}`, `{"id": "a"`, `{"id": 1, "kind": "a"}`, `{"ID": "a"}`, `{"id": "a", "id": "b"}`,
		`{"id": "a", "later": 1}`, "{\"id\": \"\xff\"}", `{"id": "\ud800"}`, `{"id": null, "raft": null, "checked": null}`,
		`{"data": null}`, `{"data": []}`, `{"data": [null, {}]}`, `{"data": [{"name": "a"}], "data": [{"kind": "b"}]}`,
		`{"data_roots": {}}`, `{"data_roots": {"a": "b", "a": null}}`, `{"format_version": 1.0}`, `{"raft": {"term": -0}}`,
		`{"taken_at": "2026-01-05T10:00:00+02:00"}`, `{"taken_at": "2026-01-05T1:00:00,5Z"}`, `{"taken_at": ""}`,
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var want state.Backup
		wantErr := json.Unmarshal(data, &want)
		got, err := unmarshalManifest(data)
		if withoutStructName(err) != withoutStructName(wantErr) || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v\nwant %+v, %v", got, err, want, wantErr)
		}
	})
}

// Package plancase reads the planner's golden cases in plan/testdata, for the tests of any package.
//
// A few cases are bases, and have their whole observation in state.json. Each of the others has state.patch.json, which
// names a base and lists its differences from it as a JSON Patch (RFC 6902).
package plancase

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	jsonpatch "github.com/evanphx/json-patch/v5"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// A case has one of these files.
const (
	StateFile = "state.json"
	PatchFile = "state.patch.json"
)

// casesDir is found at the start, because tests may change the working directory.
var casesDir = filepath.Join(moduleRoot(), "plan", "testdata")

func moduleRoot() string {
	dir, _ := os.Getwd()
	for dir != filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir
}

// Dir returns the directory of a case.
func Dir(name string) string { return filepath.Join(casesDir, name) }

// Names returns the sorted names of all cases.
func Names(t testing.TB) (names []string) {
	t.Helper()
	plans, err := fs.Glob(os.DirFS(casesDir), "*/plan.json")
	if len(plans) == 0 {
		t.Fatalf("%s has no cases (%v)", casesDir, err)
	}
	for _, file := range plans {
		names = append(names, filepath.Dir(file))
	}
	return names
}

// Load returns the configuration and the observation of a case.
func Load(t testing.TB, name string) (*schema.Config, *state.State) {
	t.Helper()
	cfg, problems := schema.Load(Dir(name), schema.Options{})
	if cfg == nil {
		t.Fatalf("%s: %v", name, problems)
	}
	return cfg, State(t, Dir(name))
}

// State returns the observation in the directory of a case or of an example.
func State(t testing.TB, dir string) *state.State {
	t.Helper()
	st := new(state.State)
	if err := json.Unmarshal(StateJSON(t, dir), st); err != nil {
		t.Fatalf("%s: %v", dir, err)
	}
	return st
}

// StateJSON is like State, but returns the observation as JSON.
func StateJSON(t testing.TB, dir string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, StateFile))
	if errors.Is(err, fs.ErrNotExist) {
		data, err = patchedBase(dir)
	}
	if err != nil {
		t.Fatalf("The observation of %s can't be read: %v. To write it: go test ./plan -run TestGolden -update", dir, err)
	}
	return data
}

func patchedBase(dir string) ([]byte, error) {
	data, err := os.ReadFile(filepath.Join(dir, PatchFile))
	if err != nil {
		return nil, err
	}
	var file struct {
		Base  string          `json:"base"`
		Patch jsonpatch.Patch `json:"patch"`
	}
	if err := json.Unmarshal(data, &file); err != nil {
		return nil, fmt.Errorf("%s: %w", PatchFile, err)
	}
	base, err := os.ReadFile(filepath.Join(Dir(file.Base), StateFile))
	if err != nil {
		return nil, err
	}
	return file.Patch.Apply(base)
}

package plan_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/wI2L/jsondiff"

	"github.com/requeen/requeen/internal/testing/plancase"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// baseCases are the golden cases whose observations are stored whole. The others are stored as patches of them.
var baseCases = []string{
	"fresh", "leader-named", "force-not-allowed", "damaged-alone-not-allowed", "nolock-restore",
	"data-back", "data-restore-exclude", "reshape-autolock-on-file", "reshape-zones-two", "prune-alone",
}

// writeObservations writes the bases, and for each other case the shortest patch of a base.
func writeObservations(t *testing.T, cases []plantest.Golden) {
	bases := map[string][]byte{}
	for _, g := range cases {
		if slices.Contains(baseCases, g.Name) {
			bases[g.Name] = indent(t, g.State)
		}
	}
	for _, g := range cases {
		file, outdated, content := plancase.StateFile, plancase.PatchFile, bases[g.Name]
		if content == nil {
			file, outdated = outdated, file
			var patches [][]byte
			for _, base := range baseCases {
				patches = append(patches, encodePatch(t, base, bases[base], indent(t, g.State)))
			}
			content = slices.MinFunc(patches, func(a, b []byte) int { return len(a) - len(b) })
		}
		agree(t, filepath.Join(plancase.Dir(g.Name), file), content)
		if err := os.Remove(filepath.Join(plancase.Dir(g.Name), outdated)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
	}
}

// encodePatch returns the content of a plancase.PatchFile. Each operation gets a line, or several if its value is long.
func encodePatch(t *testing.T, baseName string, base, target []byte) []byte {
	const longestInlineValue = 120
	patch, err := jsondiff.CompareJSON(base, target, jsondiff.Rationalize(), jsondiff.UnmarshalFunc(unmarshalExactly))
	if err != nil {
		t.Fatalf("comparing with the base %s: %v", baseName, err)
	}
	var operations []string
	for _, op := range patch {
		text := fmt.Sprintf("\n  {\"op\": %q, \"path\": %q", op.Type, op.Path)
		if op.Type != jsondiff.OperationRemove {
			value, err := json.Marshal(op.Value)
			if len(value) > longestInlineValue {
				value, err = json.MarshalIndent(op.Value, "  ", "  ")
			}
			if err != nil {
				t.Fatal(err)
			}
			text += `, "value": ` + string(value)
		}
		operations = append(operations, text+"}")
	}
	return fmt.Appendf(nil, "{\"base\": %q, \"patch\": [%s\n]}\n", baseName, strings.Join(operations, ","))
}

// unmarshalExactly is like json.Unmarshal, but does not round large integers.
func unmarshalExactly(data []byte, v any) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode(v)
}

// checkStoredObservation fails if a case's files do not give the observation that plantest builds for it.
func checkStoredObservation(t *testing.T, g plantest.Golden) {
	var stored, built map[string]any
	err := errors.Join(
		unmarshalExactly(plancase.StateJSON(t, plancase.Dir(g.Name)), &stored), unmarshalExactly(indent(t, g.State), &built))
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(stored, built); diff != "" {
		t.Errorf("the observation of %s (-file +now): go test ./plan -update\n%s", g.Name, diff)
	}
}

package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestNodesAreJudgedOnce: what the swarm's list says of a node is compared in two packages alone.
// All others ask the methods of state.SwarmNode, so that nobody has another answer to "is it up".
func TestNodesAreJudgedOnce(t *testing.T) {
	raw := regexp.MustCompile(`\.(Status|Reachability) [!=]= "(ready|down|reachable|unreachable)"`)
	for _, root := range []string{"../../plan", "../../apply", "../../internal", "../../cmd"} {
		err := filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
			if err != nil {
				return err
			}
			switch filepath.ToSlash(path) {
			case "../../internal/state", "../../internal/cluster", "../../internal/lab", "../../internal/testing/applytest":
				return filepath.SkipDir
			}
			if d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return nil
			}
			text, err := os.ReadFile(path)
			for _, found := range raw.FindAllString(string(text), -1) {
				t.Errorf("%s compares %s: ask Ready, Reachable, Manages, Lost or Ails", path, found)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

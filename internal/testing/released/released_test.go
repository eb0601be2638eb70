package released

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	// So that go test does not take its result from the cache after one of them has changed.
	_ "github.com/requeen/requeen/apply/applytest"
	_ "github.com/requeen/requeen/apply/asked"
	_ "github.com/requeen/requeen/plan/planfile"
)

var update = flag.Bool("update", false, "list the API of the releases again, from git's history")

// releases are commits. Their listings are stored, so the test needs no history.
var releases = []string{"2ae795b", "f0ff000", "17434889", "82d61ce8", "0d3a156c", "dc4cdcec", "67d48fe8", "c39f36ac",
	"682e5215"}

// TestReleasedAPIStays requires every fact of a release's API to hold today, but for those in
// testdata/broken.txt. Additions need no entry anywhere.
func TestReleasedAPIStays(t *testing.T) {
	today, broken := listAPI(t, "../../.."), readFacts(t, "broken")
	for _, release := range releases {
		if *update {
			writeListing(t, release)
		}
		for _, fact := range readFacts(t, release) {
			if !today.facts[fact] && !slices.Contains(broken, fact) {
				t.Errorf("true of %s, and no longer: %s", release, fact)
			}
		}
	}
	for _, fact := range broken {
		if today.facts[fact] {
			t.Errorf("true again, so remove it from broken.txt: %s", fact)
		}
	}
}

// movedPackages have other paths than in a release. No importer could write those: it reaches their types through others.
var movedPackages = strings.NewReplacer("internal/diag.", "internal/base/diag.", "internal/retention.", "internal/rules/retention.")

// readFacts returns the lines of a file in testdata, without comments.
func readFacts(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(movedPackages.Replace(string(text)), "\n"), func(line string) bool {
		return line == "" || strings.HasPrefix(line, "#")
	})
}

func writeListing(t *testing.T, release string) {
	t.Helper()
	dir := t.TempDir()
	unpack := exec.Command("bash", "-o", "pipefail", "-c", `git -C ../../.. archive "$0" | tar -x -C "$1"`, release, dir)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpacking %s: %v\n%s", release, err, out)
	}
	text := strings.Join(listAPI(t, dir).sorted(), "\n") + "\n"
	if err := os.WriteFile(filepath.Join("testdata", release+".txt"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

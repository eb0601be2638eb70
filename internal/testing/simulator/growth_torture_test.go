//go:build slow && torture

package simulator_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/cover"

	"github.com/requeen/requeen/internal/base/lists"
)

const (
	module          = "github.com/requeen/requeen/"
	knownExcessFile = "testdata/superlinear.txt"
	// toleratedExcess covers sorting, and work that begins only at some size. One search through half of the volumes for
	// each volume has an excess above 5,000.
	toleratedExcess = 2500
)

// countedPackages compute what the commands print. The simulated hosts are not among them.
var countedPackages = []string{
	"plan/...", "internal/application/...", "internal/base/lists", "internal/cluster/...", "internal/command/...",
	"internal/output/...", "internal/report/...", "internal/repository/...", "internal/rules/...", "internal/state/...",
}

// TestStatementCountsGrowLinearly runs the commands of TestGrowth with Go's coverage counters, and so finds searches that
// allocate nothing. A function fails if its excess is new, or is half as much again as knownExcessFile has it.
func TestStatementCountsGrowLinearly(t *testing.T) {
	program := buildWithCounters(t)
	small := countExecutions(t, program, size{4, 4, 8, 3, 10})
	excessByFunction := map[string]int{}
	for name, sizes := range map[string][2]size{
		"nodes":   {{20, 4, 8, 3, 10}, {36, 4, 8, 3, 10}},
		"volumes": {{4, 44, 88, 3, 10}, {4, 84, 168, 3, 10}},
		"backups": {{4, 4, 8, 63, 410}, {4, 4, 8, 123, 810}},
	} {
		medium, large := countExecutions(t, program, sizes[0]), countExecutions(t, program, sizes[1])
		for at, count := range large {
			// The excess is what the second step adds beyond five quarters of the first.
			if excess := count - medium[at] - max(0, medium[at]-small[at])*5/4; excess > toleratedExcess/2 {
				key := name + " " + at.function(t)
				excessByFunction[key] = max(excessByFunction[key], excess)
			}
		}
	}
	if *updatesFiles {
		writeKnownExcess(t, excessByFunction)
	}
	known := readKnownExcess(t)
	for _, key := range slices.Sorted(maps.Keys(excessByFunction)) {
		if excess := excessByFunction[key]; excess > known[key]*3/2+toleratedExcess {
			dimension, function, _ := strings.Cut(key, " ")
			t.Errorf("%s grows faster than the %s: its excess is %d, and %d is known. Look for a search in a loop, "+
				"also in its callers. If the function was only renamed or moved, pass -update.", function, dimension, excess, known[key])
		}
	}
	for key, excess := range known {
		if excess > 2*(excessByFunction[key]+toleratedExcess) {
			t.Errorf("the excess of %q has fallen from %d to %d: pass -update, so that it can't return",
				key, excess, excessByFunction[key])
		}
	}
}

// buildWithCounters builds this package's tests. Optimising them would take longer than it saves.
func buildWithCounters(t *testing.T) (program string) {
	program = filepath.Join(t.TempDir(), "counting.test")
	packages := lists.Map(countedPackages, func(p string) string { return module + p })
	runProgram(t, "go", "test", "-c", "-o", program, "-vet=off", "-tags=slow",
		"-ldflags=-s -w", "-gcflags="+module+"...=-N -l -dwarf=false",
		"-covermode=count", "-coverpkg="+strings.Join(packages, ","), ".")
	return program
}

func runProgram(t *testing.T, program string, args ...string) {
	t.Helper()
	if output, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, output)
	}
}

// block is the start of statements that run together. Its file is relative to the module.
type block struct {
	file         string
	line, column int
}

// countExecutions returns how often each block runs at one size. With one processor no increment is lost.
func countExecutions(t *testing.T, program string, s size) map[block]int {
	file := filepath.Join(t.TempDir(), "counts")
	runProgram(t, program, "-test.run=^TestGrowth$", "-test.cpu=1", "-test.coverprofile="+file, fmt.Sprint("-size=", s))
	profiles, err := cover.ParseProfiles(file)
	must(t, err)
	counts := map[block]int{}
	for _, p := range profiles {
		for _, b := range p.Blocks {
			counts[block{strings.TrimPrefix(p.FileName, module), b.StartLine, b.StartCol}] = b.Count
		}
	}
	return counts
}

// function returns the package and the name of the function that contains the block, or else its file.
func (b block) function(t *testing.T) string {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, filepath.Join("../../..", b.file), nil, parser.SkipObjectResolution)
	must(t, err)
	for _, declaration := range file.Decls {
		if f, isFunction := declaration.(*ast.FuncDecl); isFunction &&
			positions.Position(f.Pos()).Line <= b.line && b.line <= positions.Position(f.End()).Line {
			return path.Dir(b.file) + "." + f.Name.Name
		}
	}
	return b.file
}

func readKnownExcess(t *testing.T) map[string]int {
	text, err := os.ReadFile(knownExcessFile)
	must(t, err)
	known := map[string]int{}
	for line := range strings.Lines(string(text)) {
		var dimension, function string
		var excess int
		_, err := fmt.Sscan(line, &dimension, &function, &excess)
		must(t, err)
		known[dimension+" "+function] = excess
	}
	return known
}

func writeKnownExcess(t *testing.T, excessByFunction map[string]int) {
	var text strings.Builder
	for _, key := range slices.Sorted(maps.Keys(excessByFunction)) {
		fmt.Fprintln(&text, key, excessByFunction[key]/100*100)
	}
	must(t, os.WriteFile(knownExcessFile, []byte(text.String()), 0o600))
}

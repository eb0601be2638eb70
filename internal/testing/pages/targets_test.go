package pages

import (
	"go/build"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const moduleRoot = "../../.."

// testCommand is the arguments of one go test.
type testCommand []string

func (c testCommand) flag(name string) string {
	if at := slices.Index(c, name); at >= 0 {
		return strings.Trim(c[at+1], "'")
	}
	return ""
}

// compiles reports whether the command builds a test file.
func (c testCommand) compiles(file string) bool {
	dir := path.Dir(file)
	if !slices.ContainsFunc(c, func(arg string) bool { return arg == "./..." || path.Clean(arg) == dir }) {
		return false
	}
	linux := build.Default
	linux.GOOS, linux.BuildTags = "linux", strings.Split(c.flag("-tags"), ",")
	matches, err := linux.MatchFile(path.Join(moduleRoot, dir), path.Base(file))
	return matches && err == nil
}

// patterns holds the compiled patterns, some of which name hundreds of tests.
var patterns = map[string]*regexp.Regexp{}

func (c testCommand) pattern(flag string) *regexp.Regexp {
	text := c.flag(flag)
	if patterns[text] == nil {
		patterns[text] = regexp.MustCompile(text)
	}
	return patterns[text]
}

// selects reports whether the command runs a test. A pattern for subtests neither selects nor skips the test.
func (c testCommand) selects(test string) bool {
	if scenarios := c.flag("-scenarios"); scenarios != "" {
		return slices.Contains(strings.Split(scenarios, ","), test)
	}
	isSkipped := c.flag("-skip") != "" && c.pattern("-skip").MatchString(test)
	return !isSkipped && c.pattern("-run").MatchString(test)
}

// declaredTest is a test function and the file that declares it.
type declaredTest struct{ name, file string }

func TestEveryTestBelongsToOnePartOfTorture(t *testing.T) {
	workflow := readModuleFile(t, ".github/workflows/torture.yml")
	matrix := regexp.MustCompile(`(?m)^ +part: \[(.*)\]$`).FindStringSubmatch(workflow)
	if matrix == nil {
		t.Fatal("the workflow lists no parts")
	}
	commandsByPart := map[string][]testCommand{}
	for part := range strings.SplitSeq(matrix[1], ", ") {
		commandsByPart[part] = commandsOf(t, "torture", "PART="+part)
	}
	for _, test := range declaredTests(t) {
		var parts []string
		for part, commands := range commandsByPart {
			if test.isRunBy(commands) {
				parts = append(parts, part)
			}
		}
		if len(parts) != 1 {
			t.Errorf("%s of %s belongs to the parts %v, want exactly one", test.name, test.file, parts)
		}
	}
}

func TestCIRunsEveryTestWithoutTheTagTorture(t *testing.T) {
	targets := regexp.MustCompile(`(?m)^parts=\((.*)\)$`).FindStringSubmatch(readModuleFile(t, ".ci/run"))
	if targets == nil {
		t.Fatal(".ci/run lists no parts")
	}
	commands := commandsOf(t, strings.Fields(targets[1])...)
	withoutTorture := testCommand{"-tags", "slow,lab", "./..."}
	for _, test := range declaredTests(t) {
		if withoutTorture.compiles(test.file) && !test.isRunBy(commands) {
			t.Errorf("make %s does not run %s of %s", targets[1], test.name, test.file)
		}
	}
}

func (d declaredTest) isRunBy(commands []testCommand) bool {
	return slices.ContainsFunc(commands, func(c testCommand) bool { return c.selects(d.name) && c.compiles(d.file) })
}

// commandsOf returns the runs of go test that make would start with these arguments.
func commandsOf(t *testing.T, arguments ...string) (commands []testCommand) {
	t.Helper()
	dryRun := exec.Command("make", append([]string{"-n", "-C", moduleRoot, "GO=go"}, arguments...)...)
	dryRun.Env = append(os.Environ(), "MAKEFLAGS=")
	out, err := dryRun.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for line := range strings.Lines(strings.ReplaceAll(string(out), "\\\n", " ")) {
		if _, args, isGoTest := strings.Cut(line, "go test "); isGoTest {
			commands = append(commands, strings.Fields(args))
		}
	}
	return commands
}

// declaredTests returns all tests of the module, whatever their build tags.
func declaredTests(t *testing.T) (tests []declaredTest) {
	t.Helper()
	declaration := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`)
	err := fs.WalkDir(os.DirFS(moduleRoot), ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, "_test.go") {
			return err
		}
		for _, found := range declaration.FindAllStringSubmatch(readModuleFile(t, file), -1) {
			if found[1] != "TestMain" {
				tests = append(tests, declaredTest{found[1], file})
			}
		}
		return nil
	})
	if err != nil || len(tests) == 0 {
		t.Fatalf("%d tests were found: %v", len(tests), err)
	}
	return tests
}

func readModuleFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(path.Join(moduleRoot, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

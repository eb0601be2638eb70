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
	isSkipped := c.flag("-skip") != "" && c.pattern("-skip").MatchString(test)
	return !isSkipped && c.pattern("-run").MatchString(test)
}

// make torture runs every test, and .ci/run every test without the tag torture.
func TestEveryTestHasATarget(t *testing.T) {
	checkTargets(t, []string{"torture-parts"}, func(string) bool { return true })

	script, err := os.ReadFile(path.Join(moduleRoot, ".ci/run"))
	parts := regexp.MustCompile(`(?m)^parts=\((.*)\)$`).FindSubmatch(script)
	if parts == nil {
		t.Fatalf(".ci/run lists no parts: %v", err)
	}
	checkTargets(t, strings.Fields(string(parts[1])), testCommand{"-tags", "slow,lab", "./..."}.compiles)
}

// testCommands returns the test runs in a script. The run of a test binary has the arguments that it was built with.
func testCommands(script string) (commands []testCommand) {
	binaries := map[string]testCommand{}
	for line := range strings.Lines(script) {
		_, args, isGoTest := strings.Cut(line, "go test ")
		command := testCommand(strings.Fields(args))
		switch {
		case isGoTest && slices.Contains(command, "-c"):
			binaries[command.flag("-o")] = command
		case isGoTest:
			commands = append(commands, command)
		default:
			for binary, built := range binaries {
				if _, args, found := strings.Cut(line, binary+" "); found {
					commands = append(commands, slices.Concat(built, strings.Fields(strings.ReplaceAll(args, "-test.", "-"))))
				}
			}
		}
	}
	return commands
}

// checkTargets fails for each test in a wanted file that none of the targets runs.
func checkTargets(t *testing.T, targets []string, isWanted func(file string) bool) {
	t.Helper()
	dryRun := exec.Command("make", append([]string{"-n", "-C", moduleRoot, "GO=go"}, targets...)...)
	dryRun.Env = append(os.Environ(), "MAKEFLAGS=")
	out, err := dryRun.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	commands := testCommands(string(out))
	declaration, count := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`), 0
	err = fs.WalkDir(os.DirFS(moduleRoot), ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, "_test.go") || !isWanted(file) {
			return err
		}
		text, err := os.ReadFile(path.Join(moduleRoot, file))
		compiling := slices.DeleteFunc(slices.Clone(commands), func(c testCommand) bool { return !c.compiles(file) })
		for _, found := range declaration.FindAllStringSubmatch(string(text), -1) {
			if count++; found[1] != "TestMain" && !slices.ContainsFunc(compiling, func(c testCommand) bool { return c.selects(found[1]) }) {
				t.Errorf("make %s does not run %s of %s", strings.Join(targets, " "), found[1], file)
			}
		}
		return err
	})
	if err != nil || count == 0 {
		t.Fatalf("%d tests were found: %v", count, err)
	}
}

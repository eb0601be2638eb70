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

// selects reports whether the command runs a test. A pattern for subtests neither selects nor skips the test.
func (c testCommand) selects(test string) bool {
	isSkipped := c.flag("-skip") != "" && regexp.MustCompile(c.flag("-skip")).MatchString(test)
	return !isSkipped && regexp.MustCompile(c.flag("-run")).MatchString(test)
}

// CONTRIBUTING.md says that make torture runs every test.
func TestEveryTestHasATarget(t *testing.T) {
	dryRun := exec.Command("make", "-n", "-C", moduleRoot, "GO=go", "torture-parts")
	dryRun.Env = append(os.Environ(), "MAKEFLAGS=")
	out, err := dryRun.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var commands []testCommand
	for line := range strings.Lines(string(out)) {
		if _, args, found := strings.Cut(line, "go test "); found {
			commands = append(commands, strings.Fields(args))
		}
	}
	declaration, count := regexp.MustCompile(`(?m)^func ((?:Test|Fuzz|Example)\w*)\(`), 0
	err = fs.WalkDir(os.DirFS(moduleRoot), ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path.Join(moduleRoot, file))
		compiling := slices.DeleteFunc(slices.Clone(commands), func(c testCommand) bool { return !c.compiles(file) })
		for _, found := range declaration.FindAllStringSubmatch(string(text), -1) {
			if count++; found[1] != "TestMain" && !slices.ContainsFunc(compiling, func(c testCommand) bool { return c.selects(found[1]) }) {
				t.Errorf("no target of the Makefile runs %s of %s", found[1], file)
			}
		}
		return err
	})
	if err != nil || count == 0 {
		t.Fatalf("%d tests were found: %v", count, err)
	}
}

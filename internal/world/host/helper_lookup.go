package host

import (
	"bytes"
	"debug/buildinfo"
	"debug/elf"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
)

// LinkedVersion is the version that the linker gave this program, "" for none.
var LinkedVersion string

// Helpers finds the requeen program for each system of the hosts. Its methods may be called at once.
type Helpers struct {
	named   string           // files and directories, listed as in PATH
	running *helperFile      // this program, with symbolic links resolved
	system  string           // that it runs on
	build   *debug.BuildInfo // its own
	linked  string           // its LinkedVersion

	mu    sync.Mutex
	found map[string]*helperFile // by system
}

var runningProgram = sync.OnceValue(func() *helperFile {
	path, _ := os.Executable() // without it, reading the file fails
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return &helperFile{path: path}
})

// PrepareHelper computes this program's digest in the background, so that EnsureHelper need not wait for it.
func PrepareHelper() {
	go func() { _ = runningProgram().load() }() // EnsureHelper reports the error
}

// NewHelpers returns the lookup of this program. named is the value of RQ_HELPER.
func NewHelpers(named string) *Helpers {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		build = new(debug.BuildInfo)
	}
	return &Helpers{named: named, running: runningProgram(), system: runtime.GOOS + "/" + runtime.GOARCH, build: build, linked: LinkedVersion}
}

// helperName is the name of the program's file for a system: requeen-linux-arm64.
func helperName(system string) string { return "requeen-" + strings.ReplaceAll(system, "/", "-") }

// Lack returns why there is no program for a system such as linux/arm64, or nil if there is one.
func (hs *Helpers) Lack(system string) *HelperError {
	_, lack := hs.find(system)
	return lack
}

func (hs *Helpers) find(system string) (*helperFile, *HelperError) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if f := hs.found[system]; f != nil {
		return f, nil
	}
	f, lack := hs.search(system)
	if hs.found == nil {
		hs.found = map[string]*helperFile{}
	}
	hs.found[system] = f
	return f, lack
}

// search takes the first of: what RQ_HELPER names, this program, and a file beside it or in ../lib/requeen.
// A file that RQ_HELPER names itself is the operator's choice, and may be of any version.
func (hs *Helpers) search(system string) (*helperFile, *HelperError) {
	home := filepath.Dir(hs.running.path)
	lack := &HelperError{Want: system, Helper: filepath.Join(home, helperName(system))}
	within := func(dir string) *helperFile {
		path := filepath.Join(dir, helperName(system))
		err := hs.check(path, system)
		if err == nil {
			return &helperFile{path: path}
		}
		if lack.Err == nil && !errors.Is(err, fs.ErrNotExist) {
			lack.Helper, lack.Err = path, err
		}
		return nil
	}
	for _, path := range namedPaths(hs.named) {
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			if f := within(path); f != nil {
				return f, nil
			}
		} else if have, err := systemOf(path); err != nil {
			return nil, &HelperError{Want: system, Helper: path, Named: true, Err: err}
		} else if have == system {
			return &helperFile{path: path}, nil
		}
	}
	if system == hs.system {
		return hs.running, nil
	}
	for _, dir := range []string{home, filepath.Join(home, "..", "lib", "requeen")} {
		if f := within(dir); f != nil {
			return f, nil
		}
	}
	lack.Have = hs.system
	return nil, lack
}

// namedPaths splits a list, unless it is the name of one file with a colon.
func namedPaths(named string) []string {
	if _, err := os.Stat(named); err == nil {
		return []string{named}
	}
	return strings.FieldsFunc(named, func(r rune) bool { return r == filepath.ListSeparator })
}

// systemOf returns the system that a file is a program for.
func systemOf(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", errors.Unwrap(err) // without the path
	}
	defer file.Close()
	binary, err := elf.NewFile(file)
	if err != nil {
		return "", errors.New("it is no program for Linux")
	}
	return elfSystem(binary), nil
}

// check returns an error unless the file is this requeen, built for the system.
func (hs *Helpers) check(path, system string) error {
	have, err := systemOf(path)
	if err != nil {
		return err
	}
	if have != system {
		return errors.New("it is a program for " + have)
	}
	build, err := buildinfo.ReadFile(path)
	if err != nil || build.Main.Path != hs.build.Main.Path {
		return errors.New("it is no requeen")
	}
	if theirs, ours := sourceOf(build), sourceOf(hs.build); theirs != ours {
		return fmt.Errorf("it is requeen %s, and this one is %s", theirs, ours)
	}
	if hs.linked == "" {
		return nil
	}
	// With -trimpath, Go notes no flag of the linker. What -X sets is in the file, with a zero byte after it.
	content, err := os.ReadFile(path)
	if err == nil && !bytes.Contains(content, []byte(hs.linked+"\x00")) {
		return errors.New("it is another version of requeen than " + hs.linked)
	}
	return err
}

// sourceOf names what a program was built from: a release, or a commit with "+dirty" where files were changed.
func sourceOf(build *debug.BuildInfo) string { return strings.TrimPrefix(build.Main.Version, "v") }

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

// LinkedVersion is the version string that was set at link time, or "" if none was set.
var LinkedVersion string

// Helpers finds the requeen binary to upload to a host, for each operating system and architecture. It is safe for
// concurrent use.
type Helpers struct {
	// named is the value of RQ_HELPER: a list of files and directories in the format of PATH.
	named string
	// running is the running binary, with symbolic links resolved.
	running *helperFile
	// system is the platform of the running binary, such as linux/amd64.
	system string
	// build is the build information of the running binary.
	build *debug.BuildInfo
	// linked is the LinkedVersion of the running binary.
	linked string

	mu sync.Mutex
	// found caches the binaries by platform.
	found map[string]*helperFile
}

var runningProgram = sync.OnceValue(func() *helperFile {
	path, _ := os.Executable() // After an error the path is empty, and reading the file fails later.
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return &helperFile{path: path}
})

// PrepareHelper computes the running binary's digest in the background, so that EnsureHelper need not wait for it.
func PrepareHelper() {
	go func() { _ = runningProgram().load() }() // EnsureHelper reports the error.
}

// NewHelpers returns a finder of requeen binaries that match the running one. Its argument is the value of RQ_HELPER.
func NewHelpers(named string) *Helpers {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		build = new(debug.BuildInfo)
	}
	return &Helpers{
		named: named, running: runningProgram(), system: runtime.GOOS + "/" + runtime.GOARCH,
		build: build, linked: LinkedVersion,
	}
}

// helperName returns the file name of the requeen binary for a platform, such as requeen-linux-arm64 for linux/arm64.
func helperName(system string) string { return "requeen-" + strings.ReplaceAll(system, "/", "-") }

// Lack returns an error that explains why no requeen binary is available for a platform such as linux/arm64. It returns
// nil if one is available.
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

// search returns the first binary for the platform among: the paths in RQ_HELPER, the running binary, and the files
// next to the running binary or in ../lib/requeen. A file that RQ_HELPER names directly is the operator's choice, so it
// may be of any version.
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

// namedPaths splits a list of paths in the format of PATH. If the whole string names an existing file, it is returned
// as one path, even if it contains a colon.
func namedPaths(named string) []string {
	if _, err := os.Stat(named); err == nil {
		return []string{named}
	}
	return strings.FieldsFunc(named, func(r rune) bool { return r == filepath.ListSeparator })
}

// systemOf returns the platform that the ELF binary at path is built for, such as linux/amd64.
func systemOf(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", errors.Unwrap(err) // Unwrapping drops the path from the message.
	}
	defer file.Close()
	binary, err := elf.NewFile(file)
	if err != nil {
		return "", errors.New("it is no program for Linux")
	}
	return elfSystem(binary), nil
}

// check returns an error unless the file at path is the running version of requeen, built for the given platform.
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
	// With -trimpath, Go records no linker flags in the build information. But the value that -X sets is in the file,
	// followed by a zero byte.
	content, err := os.ReadFile(path)
	if err == nil && !bytes.Contains(content, []byte(hs.linked+"\x00")) {
		return errors.New("it is another version of requeen than " + hs.linked)
	}
	return err
}

// sourceOf returns the version that a binary was built from: a release, or a commit with "+dirty" if files were
// changed.
func sourceOf(build *debug.BuildInfo) string { return strings.TrimPrefix(build.Main.Version, "v") }

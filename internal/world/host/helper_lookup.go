package host

import (
	"bytes"
	"cmp"
	"debug/buildinfo"
	"debug/elf"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
)

// LinkedVersion is the version string that was set at link time, or "" if none was set.
var LinkedVersion string

// linkedHostProgramDigests lists the SHA-256 digests of the requeen-host binaries that were built together with the
// running one, separated by commas. internal/packaging/host-programs.sh sets it at link time.
var linkedHostProgramDigests string

// programNeed says which of the two programs can serve a purpose.
type programNeed int

const (
	anyProgram   programNeed = iota // for host-helper, which the small requeen-host runs too
	wholeProgram                    // for a schedule
)

type binaryRequest struct {
	system string
	need   programNeed
}

// HelperBinaryFinder finds the requeen binary to upload to a host, for each operating system and architecture. It is safe for
// concurrent use.
type HelperBinaryFinder struct {
	// configuredPathList is the value of RQ_HELPER: a list of files and directories in the format of PATH.
	configuredPathList string
	// runningBinary is the running binary, with symbolic links resolved.
	runningBinary *helperFile
	// runningPlatform is the platform of the running binary, such as linux/amd64.
	runningPlatform string
	// buildInfo is the build information of the running binary.
	buildInfo *debug.BuildInfo
	// linkedVersion is the LinkedVersion of the running binary.
	linkedVersion string
	// hostProgramDigests are those of linkedHostProgramDigests.
	hostProgramDigests []string

	mu       sync.Mutex
	binaries map[binaryRequest]*helperFile // caches what was found
}

// helperFilesByPath makes all finders share the digest and the compressed forms of a file.
var helperFilesByPath sync.Map

func helperFileAt(path string) *helperFile {
	known, _ := helperFilesByPath.LoadOrStore(path, &helperFile{path: path})
	f, _ := known.(*helperFile)
	return f
}

var runningExecutable = sync.OnceValue(func() *helperFile {
	path, _ := os.Executable() // After an error the path is empty, and reading the file fails later.
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		path = resolved
	}
	return helperFileAt(path)
})

// PrecomputeHelperDigest computes the digest of the likeliest helper in the background, so that EnsureHelper need not wait.
func PrecomputeHelperDigest() {
	go func() {
		hs := NewHelperBinaryFinder("")
		if f, notFound := hs.findBinary(hs.runningPlatform, anyProgram); notFound == nil {
			_ = f.load() // EnsureHelper reports the error.
		}
	}()
}

// NewHelperBinaryFinder returns a finder of requeen binaries that match the running one. Its argument is the value of RQ_HELPER.
func NewHelperBinaryFinder(helperPaths string) *HelperBinaryFinder {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		build = new(debug.BuildInfo)
	}
	return &HelperBinaryFinder{
		configuredPathList: helperPaths, runningBinary: runningExecutable(),
		runningPlatform: runtime.GOOS + "/" + runtime.GOARCH,
		buildInfo:       build, linkedVersion: LinkedVersion,
		hostProgramDigests: strings.FieldsFunc(linkedHostProgramDigests, func(r rune) bool { return r == ',' }),
	}
}

// helperFileName returns the file name of the requeen binary for a platform, such as requeen-linux-arm64 for
// linux/arm64.
func helperFileName(system string) string { return "requeen-" + strings.ReplaceAll(system, "/", "-") }

// hostProgramFileName returns the file name of requeen-host for a platform, such as requeen-host-linux-arm64.
func hostProgramFileName(system string) string { return helperFileName("host/" + system) }

// CheckAvailable returns an error that explains why no requeen binary is available for a platform such as linux/arm64. It returns
// nil if one is available.
func (hs *HelperBinaryFinder) CheckAvailable(system string) *HelperError {
	_, notFound := hs.findBinary(system, wholeProgram)
	return notFound
}

func (hs *HelperBinaryFinder) findBinary(system string, need programNeed) (*helperFile, *HelperError) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	request := binaryRequest{system, need}
	if f := hs.binaries[request]; f != nil {
		return f, nil
	}
	f, notFound := hs.searchForBinary(system, need)
	if hs.binaries == nil {
		hs.binaries = map[binaryRequest]*helperFile{}
	}
	hs.binaries[request] = f
	return f, notFound
}

// searchForBinary returns the first binary for the platform among: the paths in RQ_HELPER, requeen-host next to the
// running binary or in ../lib/requeen, the running binary, and requeen in those two directories. A file that RQ_HELPER
// names directly is the operator's choice, so it may be of any version.
func (hs *HelperBinaryFinder) searchForBinary(system string, need programNeed) (*helperFile, *HelperError) {
	home := filepath.Dir(hs.runningBinary.path)
	installDirs := []string{home, filepath.Join(home, "..", "lib", "requeen")}
	notFound := &HelperError{Want: system, Helper: filepath.Join(home, helperFileName(system))}
	findSmallIn := func(dirs ...string) *helperFile {
		if need == wholeProgram {
			return nil
		}
		return hs.findHostProgram(system, dirs)
	}
	findWholeIn := func(dir string) *helperFile {
		path := filepath.Join(dir, helperFileName(system))
		err := hs.checkVersionAndPlatform(path, system)
		if err == nil {
			return &helperFile{path: path}
		}
		if notFound.Err == nil && !errors.Is(err, fs.ErrNotExist) {
			notFound.Helper, notFound.Err = path, err
		}
		return nil
	}
	for _, path := range splitPathList(hs.configuredPathList) {
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			if f := cmp.Or(findSmallIn(path), findWholeIn(path)); f != nil {
				return f, nil
			}
		} else if have, err := binaryPlatform(path); err != nil {
			return nil, &HelperError{Want: system, Helper: path, Named: true, Err: err}
		} else if have == system && (need == anyProgram || !isHostProgram(path)) {
			return &helperFile{path: path}, nil
		}
	}
	if f := findSmallIn(installDirs...); f != nil {
		return f, nil
	}
	if system == hs.runningPlatform {
		return hs.runningBinary, nil
	}
	for _, dir := range installDirs {
		if f := findWholeIn(dir); f != nil {
			return f, nil
		}
	}
	notFound.Have = hs.runningPlatform
	return nil, notFound
}

// findHostProgram returns the requeen-host for a platform that was built together with the running binary, or nil. Only
// the digest proves that: two builds of changed files, or without a checkout, have the same version.
func (hs *HelperBinaryFinder) findHostProgram(system string, dirs []string) *helperFile {
	if len(hs.hostProgramDigests) == 0 {
		return nil
	}
	for _, dir := range dirs {
		f := helperFileAt(filepath.Join(dir, hostProgramFileName(system)))
		if f.load() == nil && f.have == system && slices.Contains(hs.hostProgramDigests, f.sum) {
			return f
		}
	}
	return nil
}

// isHostProgram reports whether a file is a requeen-host, of any version.
func isHostProgram(path string) bool {
	build, err := buildinfo.ReadFile(path)
	return err == nil && strings.HasSuffix(build.Path, "/cmd/requeen-host")
}

// splitPathList splits a list of paths in the format of PATH. If the whole string names an existing file, it is
// returned as one path, even if it contains a colon.
func splitPathList(list string) []string {
	if _, err := os.Stat(list); err == nil {
		return []string{list}
	}
	return strings.FieldsFunc(list, func(r rune) bool { return r == filepath.ListSeparator })
}

// binaryPlatform returns the platform that the ELF binary at path is built for, such as linux/amd64.
func binaryPlatform(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", errors.Unwrap(err) // Unwrapping drops the path from the message.
	}
	defer file.Close()
	binary, err := elf.NewFile(file)
	if err != nil {
		return "", errors.New("it is not a Linux program")
	}
	return elfSystem(binary), nil
}

// checkVersionAndPlatform returns an error unless the file at path is the running version of requeen, built for the given
// platform.
func (hs *HelperBinaryFinder) checkVersionAndPlatform(path, system string) error {
	have, err := binaryPlatform(path)
	if err != nil {
		return err
	}
	if have != system {
		return errors.New("it is a program for " + have)
	}
	build, err := buildinfo.ReadFile(path)
	if err != nil || build.Main.Path != hs.buildInfo.Main.Path {
		return errors.New("it is not a requeen binary")
	}
	if isHostProgram(path) {
		return errors.New("it is requeen-host, and not the whole program")
	}
	if theirs, ours := buildVersion(build), buildVersion(hs.buildInfo); theirs != ours {
		return fmt.Errorf("it is requeen %s, and this one is %s", theirs, ours)
	}
	if hs.linkedVersion == "" {
		return nil
	}
	// With -trimpath, Go records no linker flags in the build information. But the value that -X sets is in the file,
	// followed by a zero byte.
	content, err := os.ReadFile(path)
	if err == nil && !bytes.Contains(content, []byte(hs.linkedVersion+"\x00")) {
		return errors.New("its requeen version differs from " + hs.linkedVersion)
	}
	return err
}

// buildVersion returns the version that a binary was built from: a release, or a commit with "+dirty" if files were
// changed.
func buildVersion(build *debug.BuildInfo) string { return strings.TrimPrefix(build.Main.Version, "v") }

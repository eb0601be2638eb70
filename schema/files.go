package schema

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/requeen/requeen/internal/base/savedtext"
)

const (
	configSuffix = ".rq.hcl"
	autoSuffix   = ".auto.rqvars"
	ownVarFile   = "requeen.rqvars"

	// maxFile bounds what the recursive parser is given: a cluster of a
	// thousand nodes needs less.
	maxFile = 256 << 10
	// maxText bounds what file() reads.
	maxText = 1 << 20
)

type parsedFile struct {
	name string
	body *hclsyntax.Body
}

// readDir reads and parses the configuration's files. False means that there
// is nothing to go on with.
func (l *loader) readDir() bool {
	entries, err := os.ReadDir(l.dir)
	if err != nil {
		l.dirError(err)
		return false
	}
	var own, auto []string
	var others []string
	configs := 0
	for _, e := range entries {
		name := e.Name()
		switch {
		case strings.HasPrefix(name, "."):
		case strings.HasSuffix(name, configSuffix):
			configs++
			if f, ok := l.readOne(name, filepath.Join(l.dir, name)); ok {
				l.configs = append(l.configs, f)
			}
		case name == ownVarFile:
			own = append(own, name)
		case strings.HasSuffix(name, autoSuffix):
			auto = append(auto, name)
		case !e.IsDir():
			others = append(others, name)
		}
	}
	l.nearlyNamed(others)
	if configs == 0 {
		l.errFile("", "No configuration here", fmt.Sprintf("The directory %s contains no *%s file.", l.dir, configSuffix),
			"Run requeen in the configuration's directory, or name it: requeen -chdir=DIR … If the swarm is lost, and its configuration too: requeen explain recovery")
		return false
	}
	slices.Sort(auto)
	for _, name := range append(own, auto...) {
		if f, ok := l.readOne(name, filepath.Join(l.dir, name)); ok {
			l.varFiles = append(l.varFiles, f)
		}
	}
	return true
}

func (l *loader) dirError(err error) {
	const remedy = "Run requeen in the configuration's directory, or name it: requeen -chdir=DIR …"
	switch info, statErr := os.Stat(l.dir); {
	case errors.Is(err, fs.ErrNotExist):
		l.errFile("", "No such directory", fmt.Sprintf("There is no directory %s.", l.dir), remedy)
	case statErr == nil && !info.IsDir():
		l.errFile("", "Not a directory", fmt.Sprintf("%s is a file; a configuration is a directory.", l.dir), remedy)
	default:
		l.errFile("", "Directory can't be read", fmt.Sprintf("%s: %s.", l.dir, plainError(err)), "Check the directory's permissions.")
	}
}

// readOne reads and parses one file. name is how it is called in diagnostics.
func (l *loader) readOne(name, path string) (parsedFile, bool) {
	data, err := readRegular(os.Stat, openPlain, path, maxFile)
	if err != nil {
		l.spoil(name)
		remedy := "Check that it exists, is a text file, and is readable."
		if errors.Is(err, errLargeFile) {
			remedy = largeRemedy
		}
		l.errFile(name, "File can't be read", fmt.Sprintf("%s: %s.", name, plainError(err)), remedy)
		return parsedFile{}, false
	}
	// One text has one meaning and one digest, whichever editor or checkout has saved it.
	text := savedtext.ToUTF8(data)
	if at := invalidUTF8(text); at >= 0 {
		l.src[name] = text
		l.spoil(name)
		l.notUTF8(name, text, at)
		return parsedFile{}, false
	}
	data = savedtext.ToUTF8WithUnixNewlines(data)
	l.src[name] = data
	l.files = append(l.files, File{Name: name, Bytes: data})
	return parsedFile{name: name, body: l.parse(name, data)}, true
}

// notUTF8 tells of the first byte that is not UTF-8.
func (l *loader) notUTF8(name string, data []byte, at int) {
	pos := hcl.Pos{Line: 1 + bytes.Count(data[:at], []byte("\n")), Column: 1, Byte: at}
	detail := fmt.Sprintf("The byte at offset %d is not UTF-8.", at)
	if data[at] == 0 {
		detail = fmt.Sprintf("The byte at offset %d is zero, as in UTF-16 without a byte order mark.", at)
	}
	l.err(hcl.Range{Filename: name, Start: pos, End: pos}, "File is not UTF-8", detail, "Store the file as UTF-8.")
}

// spoil notes that a file was not read, or not all of it: what seems to be
// missing may be there.
func (l *loader) spoil(name string) {
	l.brokenFile[name] = true
	if strings.HasSuffix(name, configSuffix) {
		l.broken = true
	} else {
		l.brokenValues = true
	}
}

// parse gives what could be made of a file, and notes when that is not all.
func (l *loader) parse(name string, data []byte) *hclsyntax.Body {
	if text := bytes.TrimSpace(data); bytes.ContainsRune(text, '\r') && !bytes.ContainsRune(text, '\n') {
		l.spoil(name) // A comment would take the rest of the file.
		l.errFile(name, "Lines end in CR", name+" has carriage returns between its lines, but no line feeds.",
			"Store the file with LF or CRLF line ends.")
		return &hclsyntax.Body{}
	}
	if at, deep := tooDeep(name, data); deep {
		l.spoil(name)
		l.errTooDeep(at)
		return &hclsyntax.Body{}
	}
	readable := l.reportAndReplaceUnquotedStrings(name, l.reportAndReplaceLookalikes(name, data))
	f, ds := hclsyntax.ParseConfig(readable, name, hcl.InitialPos)
	if ds.HasErrors() || !bytes.Equal(readable, data) {
		l.spoil(name)
	}
	l.syntax = append(l.syntax, ds...)
	if f == nil {
		return &hclsyntax.Body{}
	}
	body, ok := f.Body.(*hclsyntax.Body)
	if !ok {
		return &hclsyntax.Body{}
	}
	l.admit(name, body)
	return body
}

// admit makes ready what was parsed, be it of a file, a flag, the environment or the console.
func (l *loader) admit(name string, node hclsyntax.Node) {
	l.meter.meterAll(node)
	keepKeyMarks(node)
	l.keysTwice(name, node)
}

const largeRemedy = "Split it into several files, or write similar nodes as one block with for_each."

var errLargeFile = errors.New("it is larger")

func openPlain(path string) (fs.File, error) { return os.Open(path) }

// readRegular reads a regular file of at most limit bytes: never a pipe, which
// would wait, nor a device, which would not end.
func readRegular(stat func(string) (fs.FileInfo, error), open func(string) (fs.File, error), path string, limit int64) ([]byte, error) {
	info, err := stat(path)
	switch {
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, errors.New("it is a directory")
	case !isRegular(info):
		return nil, errors.New("it is not a regular file")
	}
	f, err := open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err == nil && int64(len(data)) > limit {
		err = fmt.Errorf("%w than %d KiB", errLargeFile, limit>>10)
	}
	return data, err
}

// readText reads a file for file(). Outside the configuration's directory,
// symbolic links followed, it refuses (safety rule 22).
func (l *loader) readText(path string) (string, error) {
	full := path
	if !filepath.IsAbs(path) {
		full = filepath.Join(l.dir, path)
	}
	data, err := l.readInside(full)
	if errors.Is(err, errOutside) && l.outside {
		data, err = readRegular(os.Stat, openPlain, full, maxText)
	}
	if err != nil {
		return "", readError{path, err}
	}
	if data = savedtext.ToUTF8WithUnixNewlines(data); invalidUTF8(data) >= 0 {
		return "", errors.New(path + notText)
	}
	l.found(full, data)
	return string(data), nil
}

// notText follows the path of a file that file() can't give.
const notText = " is not UTF-8 text"

// readError is why file() can't read a path.
type readError struct {
	path string
	err  error
}

func (e readError) Error() string { return fmt.Sprintf("%s: %s", e.path, plainError(e.err)) }
func (e readError) Unwrap() error { return e.err }

var errOutside = errors.New("it is outside the configuration's directory, which is not allowed")

func (l *loader) readInside(full string) ([]byte, error) {
	rel, err := filepath.Rel(l.dir, full)
	if err != nil || !filepath.IsLocal(rel) {
		return nil, errOutside
	}
	root, err := os.OpenRoot(l.dir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	data, err := readRegular(root.Stat, func(p string) (fs.File, error) { return root.Open(p) }, rel, maxText)
	if err != nil && strings.Contains(err.Error(), "escapes from parent") {
		return nil, errOutside
	}
	return data, err
}

// plainError is the reason alone, without the path that the caller names.
func plainError(err error) string {
	var p *fs.PathError
	if errors.As(err, &p) {
		return p.Err.Error()
	}
	return err.Error()
}

// invalidUTF8 returns the offset of the first byte that can't be part of UTF-8 text, or -1. That includes a zero byte.
func invalidUTF8(data []byte) int {
	for i := 0; i < len(data); {
		r, n := utf8.DecodeRune(data[i:])
		if r == 0 || r == utf8.RuneError && n == 1 {
			return i
		}
		i += n
	}
	return -1
}

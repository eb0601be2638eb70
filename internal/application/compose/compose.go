// Package compose finds the files that a Docker Compose project refers to, so that a backup can store them. It does no
// I/O itself, and returns no file content, because Compose files may hold passwords.
package compose

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/requeen/requeen/internal/base/lists"
)

// ReadFileFunc returns the content of a file, which is empty if the file does not exist. isKnown is false if the file could
// not be read.
type ReadFileFunc func(path string) (content []byte, isKnown bool)

// maxComposeFiles limits how many Compose files of one project are read, because symbolic links can make a cycle of
// includes endless.
const maxComposeFiles = 200

// ReferencedFiles returns the sorted paths of the files that the given Compose files refer to, directly or through
// include and extends. Relative paths are resolved against dir. Each of the problems is a clause about a file that
// could not be read or a path that could not be resolved.
func ReferencedFiles(dir string, files []string, read ReadFileFunc) (paths, problems []string) {
	p := &referenceCollector{read: read, visitedFileAndDirectoryPairs: map[[2]string]bool{}}
	for _, file := range files {
		p.visitFile(file, dir)
	}
	return slices.Sorted(slices.Values(p.paths)), slices.Sorted(slices.Values(p.problems))
}

// referenceCollector collects the files that a project's Compose files refer to.
type referenceCollector struct {
	read ReadFileFunc
	// visitedFileAndDirectoryPairs holds the pairs of Compose file and project directory that were already read.
	visitedFileAndDirectoryPairs map[[2]string]bool
	paths, problems              []string
}

// composeFile holds the attributes of a Compose file that refer to other files.
type composeFile struct {
	Include  []include
	Services map[string]struct {
		EnvFile   pathList `yaml:"env_file"`
		LabelFile pathList `yaml:"label_file"`
		Extends   struct{ File string }
	}
	Configs, Secrets map[string]struct{ File string }
}

// include is an entry of a Compose file's include list, which adds another project to this one.
type include struct {
	Path             pathList
	ProjectDirectory string   `yaml:"project_directory"`
	EnvFile          pathList `yaml:"env_file"`
}

func (i *include) UnmarshalYAML(n *yaml.Node) error {
	if n.Kind == yaml.ScalarNode {
		return n.Decode(&i.Path)
	}
	type longForm include
	return n.Decode((*longForm)(i))
}

// pathList is a Compose attribute that is written as one path, or as a list of paths and of mappings with a "path" key.
type pathList []string

func (l *pathList) UnmarshalYAML(n *yaml.Node) error {
	entries := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		entries = n.Content
	}
	for _, entry := range entries {
		var longForm struct{ Path string }
		if entry.Tag == "!reset" {
			continue
		}
		if entry.Decode(&longForm.Path) == nil || entry.Decode(&longForm) == nil {
			*l = append(*l, longForm.Path)
		}
	}
	return nil
}

func (p *referenceCollector) visitFile(file, dir string) {
	if p.visitedFileAndDirectoryPairs[[2]string{file, dir}] || len(p.visitedFileAndDirectoryPairs) >= maxComposeFiles {
		return
	}
	p.visitedFileAndDirectoryPairs[[2]string{file, dir}] = true
	content, isKnown := p.read(file)
	for in := yaml.NewDecoder(bytes.NewReader(content)); isKnown; {
		var d composeFile
		// A TypeError means that an attribute has another form, such as extends with the name of a service. The other
		// attributes are still decoded.
		var otherForm *yaml.TypeError
		err := in.Decode(&d)
		if errors.Is(err, io.EOF) {
			return
		}
		isKnown = err == nil || errors.As(err, &otherForm)
		if isKnown {
			p.addReferences(d, file, dir)
		}
	}
	p.problems = lists.AppendIfAbsent(p.problems, file+" can't be read")
}

func (p *referenceCollector) addReferences(d composeFile, file, dir string) {
	add := func(names ...string) []string {
		paths := p.resolvePaths(file, dir, names...)
		p.paths = lists.AppendIfAbsent(p.paths, paths...)
		return paths
	}
	for _, s := range d.Services {
		add(slices.Concat(s.EnvFile, s.LabelFile)...)
		for _, base := range add(s.Extends.File) {
			p.visitFile(base, path.Dir(base))
		}
	}
	for _, c := range d.Configs {
		add(c.File)
	}
	for _, s := range d.Secrets {
		add(s.File)
	}
	for _, i := range d.Include {
		files := add(i.Path...)
		if len(files) == 0 {
			continue
		}
		projectDir := cmp.Or(append(p.resolvePaths(file, dir, i.ProjectDirectory), path.Dir(files[0]))...)
		add(i.EnvFile...)
		if len(i.EnvFile) == 0 {
			p.paths = lists.AppendIfAbsent(p.paths, path.Join(projectDir, ".env"))
		}
		for _, included := range files {
			p.visitFile(included, projectDir)
		}
	}
}

// resolvePaths returns the absolute paths for names that appear in a Compose file, and skips remote ones. It records a
// problem for a name with a variable or "~", whose value depends on who ran Compose.
func (p *referenceCollector) resolvePaths(file, dir string, names ...string) (paths []string) {
	for _, name := range names {
		switch isRemote := strings.Contains(name, "://") || strings.HasPrefix(name, "git@"); {
		case name == "" || isRemote:
		case strings.Contains(name, "$") || strings.HasPrefix(name, "~"):
			p.problems = lists.AppendIfAbsent(p.problems, file+" names "+name)
		case path.IsAbs(name):
			paths = append(paths, path.Clean(name))
		default:
			paths = append(paths, path.Join(dir, name))
		}
	}
	return paths
}

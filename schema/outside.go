package schema

import (
	"path/filepath"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
)

// Outside is what a configuration was read from beside its own files: whoever reads it
// on another machine needs the same there. Of what may be secret it has only
// the names.
type Outside struct {
	// Environment are the names of the variables that env() asked for, set or not,
	// sorted. Those that only an identity or the unlock key is read from are not among
	// them: backups are made without.
	Environment []string
	// PublicEnvironment lists those of Environment whose values the configuration does not treat as secret.
	PublicEnvironment []string `json:"-"`
	// Files are what file() and fileexists() found, by their paths within the
	// directory, with slashes, sorted.
	Files []string
	// Unneeded are likewise those that only an identity or the unlock key is read from.
	// They have to be there, and may be empty.
	Unneeded []string
	// Public are those of Files that are no secret, with their texts.
	Public []File `json:"-"`
	// VarFiles are the variable files that were named by -var-file.
	VarFiles []string
	// SensitiveVars are the sensitive variables that were given by -var.
	SensitiveVars []string
}

// asked notes that the configuration asks for an environment variable.
func (l *loader) asked(name string) {
	if l.unneeded == 0 {
		l.environmentAsked = append(l.environmentAsked, name)
	}
}

// found notes a file whose text the configuration is made from.
func (l *loader) found(path string, text []byte) {
	if l.unneeded > 0 {
		l.filesUnneeded = append(l.filesUnneeded, path)
		return
	}
	l.filesFound = append(l.filesFound, File{Name: path, Bytes: text})
}

// outsideOf is what was noted.
func (l *loader) outsideOf() Outside {
	o := Outside{Environment: lists.SortedUnique(l.environmentAsked), Unneeded: l.inside(l.filesUnneeded)}
	o.PublicEnvironment = lists.Filter(o.Environment, l.isPublicEnvironmentVariable)
	texts := map[string][]byte{}
	for _, f := range l.filesFound {
		for _, name := range l.inside([]string{f.Name}) {
			texts[name] = f.Bytes
		}
	}
	for _, name := range keysOf(texts) {
		if o.Files = append(o.Files, name); l.isSafeToStoreInBackup(string(texts[name])) {
			o.Public = append(o.Public, File{Name: name, Bytes: texts[name]})
		}
	}
	o.Unneeded = slices.DeleteFunc(o.Unneeded, func(name string) bool { return slices.Contains(o.Files, name) })
	for _, in := range l.inputs {
		if in.File != "" {
			o.VarFiles = append(o.VarFiles, in.File)
		} else if l.variables[in.Name].sensitive {
			o.SensitiveVars = append(o.SensitiveVars, in.Name)
		}
	}
	return o
}

// inside are the paths as they are within the directory, without what is not.
func (l *loader) inside(paths []string) []string {
	var list []string
	for _, p := range paths {
		if rel, err := filepath.Rel(l.dir, p); err == nil && filepath.IsLocal(rel) {
			list = append(list, filepath.ToSlash(rel))
		}
	}
	return lists.SortedUnique(list)
}

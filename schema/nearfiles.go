package schema

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/savedtext"
)

// ourBlock begins a block that only a configuration of this program has.
var ourBlock = regexp.MustCompile(`(?m)^\s*(cluster|node|repository|backup)\s+"[^"]*"\s*\{|^\s*recovery\s*\{`)

// Endings that were mistyped, or are those of Terraform. One of nearConfig may be another program's.
var (
	mistypedConfig = regexp.MustCompile(`\.rq\.?[hcl]+(\.txt)?$`)
	nearConfig     = regexp.MustCompile(`\.(rq|hcl?|hlc|tf)(\.txt)?$`)
	nearValues     = regexp.MustCompile(`^(requeen|.+\.auto)\.(rq\.?|tf)?vars?$`)
)

// putAside are the endings by which people keep a file from being read.
var putAside = []string{"~", ".bak", ".old", ".orig", ".save", ".off", ".disabled", ".example", ".sample", ".tmpl", ".swp", ".rej", ".dist"}

// meantFor is the name that a file was probably to have, "" where it is as it should be or another
// program's: an editor appends .txt, and a node that is not read would be removed.
func (l *loader) meantFor(name string) string {
	lower := strings.ToLower(name)
	for _, end := range putAside {
		if strings.HasSuffix(lower, end) {
			return ""
		}
	}
	at := strings.Index(lower, configSuffix)
	auto := strings.Index(lower, autoSuffix)
	values := nearValues.FindStringSubmatch(lower)
	switch {
	case at > 0:
		return name[:at] + configSuffix
	case auto > 0:
		return name[:auto] + autoSuffix
	case strings.HasPrefix(lower, ownVarFile), lower == "terraform.tfvars" && !l.besideTerraform():
		return ownVarFile
	case values != nil && (values[2] != "tf" || !l.besideTerraform()):
		return values[1] + varsSuffix
	case strings.HasSuffix(lower, ".rqvar"):
		return name[:len(name)-len(".rqvar")] + varsSuffix
	case mistypedConfig.MatchString(lower):
		return name[:mistypedConfig.FindStringIndex(lower)[0]] + configSuffix
	case nearConfig.MatchString(lower):
		data, err := readRegular(os.Stat, openPlain, filepath.Join(l.dir, name), maxFile)
		if err == nil && ourBlock.Match(savedtext.ToUTF8(data)) {
			stem, _, _ := strings.Cut(name, ".")
			return stem + configSuffix
		}
	}
	return ""
}

// besideTerraform tells whether Terraform has a configuration of its own in the directory.
func (l *loader) besideTerraform() bool {
	files, _ := filepath.Glob(filepath.Join(l.dir, "*.tf"))
	return len(files) > 0
}

// named tells whether -var-file names a file of the directory, which is then read.
func (l *loader) named(name string) bool {
	here, err := os.Stat(filepath.Join(l.dir, name))
	return err == nil && slices.ContainsFunc(l.inputs, func(in Input) bool {
		given, err := os.Stat(in.File)
		return err == nil && os.SameFile(here, given)
	})
}

// nearlyNamed warns of files that are not read for their names.
func (l *loader) nearlyNamed(names []string) {
	anyNamed := slices.ContainsFunc(l.inputs, func(in Input) bool { return in.File != "" })
	for _, name := range names {
		meant := l.meantFor(name)
		if stem, values := strings.CutSuffix(name, varsSuffix); meant == "" && values && !anyNamed {
			l.warnFile(name, "File is ignored", fmt.Sprintf("No -var-file names %q, so it is ignored.", name),
				fmt.Sprintf("Add -var-file=%s, or rename it to %q. If you need it only now and then, move it into a subdirectory.", name, stem+autoSuffix))
		}
		if meant == "" || l.named(name) {
			continue
		}
		l.warnFile(name, "File is ignored", fmt.Sprintf("requeen does not read files with such a name, so %q is ignored.", name),
			fmt.Sprintf("Rename it to %q. If requeen should not read it, rename it to %q.", meant, name+".off"))
	}
}

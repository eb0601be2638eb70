package schema

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"
	"github.com/zclconf/go-cty/cty/function/stdlib"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/requeen/requeen/internal/base/lists"
)

// omittedFilesListFilename is the name of a file in a backup's stored configuration. It lists the files that the
// configuration reads but that the backup does not contain.
const omittedFilesListFilename = ".not-in-backup"

// secretContentPattern matches content that must never be stored with a backup: private keys, the swarm's keys and
// tokens, sensitive values from terraform output -json, and Terraform state.
var secretContentPattern = regexp.MustCompile(`(?i)AGE-SECRET-KEY-|AGE-PLUGIN-|PRIVATE KEY|SWMKEY-|SWMTKN-|` +
	`"sensitive"\s*:\s*true|"terraform_version"|` + regexp.QuoteMeta(signKeyPrefix))

// privateKeyPattern matches an age identity or a signing key.
var privateKeyPattern = regexp.MustCompile(`AGE-SECRET-KEY-[0-9A-Z-]+|` +
	regexp.QuoteMeta(signKeyPrefix) + `[A-Za-z0-9+/=]+`)

// privateKeyPlaceholder replaces each private key in a variable file that is stored with a backup.
const privateKeyPlaceholder = "KEY-WITHHELD-FROM-THE-BACKUP"

// isSafeToStoreInBackup reports whether a file's text is safe to store with a backup: it contains no key, and the configuration
// has passed all of it through nonsensitive().
func (l *loader) isSafeToStoreInBackup(text string) bool {
	if secretContentPattern.MatchString(text) {
		return false
	}
	if l.shown[text] || l.shown[strings.TrimSpace(text)] {
		return true
	}
	decoded, err := stdlib.JSONDecode(cty.StringVal(text))
	if err != nil {
		return false
	}
	encoded, err := ctyjson.Marshal(decoded, decoded.Type())
	return err == nil && l.revealed[string(encoded)]
}

// StoredFiles returns the files of the configuration that a backup stores: the configuration's own files without
// private keys, the non-secret files that it reads, and a list of the names of the other files that it reads.
func (c *Config) StoredFiles() []File {
	files := slices.Clone(c.Files)
	for i, f := range files {
		if !strings.HasSuffix(f.Name, configSuffix) {
			files[i].Bytes = privateKeyPattern.ReplaceAllLiteral(f.Bytes, []byte(privateKeyPlaceholder))
		}
	}
	read := lists.SortedUnique(slices.Concat(c.Outside.Files, c.Outside.Unneeded))
	for _, f := range c.Outside.Public {
		if !hasFile(files, f.Name) {
			files = append(files, f)
		}
	}
	if len(read) == 0 {
		return files
	}
	lacking := lists.Filter(read, func(name string) bool { return !hasFile(files, name) })
	return append(files, File{Name: omittedFilesListFilename, Bytes: []byte(strings.Join(lacking, "\n"))})
}

func hasFile(files []File, name string) bool {
	return slices.ContainsFunc(files, func(f File) bool { return f.Name == name })
}

// SplitStored splits a result of StoredFiles into the configuration's files, and the names of the files that the
// configuration reads but the backup lacks. Older backups have no such list, so the names are then the arguments of
// file(), as written in the source.
func SplitStored(stored []File) (files []File, lacking []string) {
	if at := slices.IndexFunc(stored, func(f File) bool { return f.Name == omittedFilesListFilename }); at >= 0 {
		lacking = strings.FieldsFunc(string(stored[at].Bytes), func(r rune) bool { return r == '\n' })
		return slices.Concat(stored[:at], stored[at+1:]), lacking
	}
	for _, f := range stored {
		if _, isDeep := tooDeep(f.Name, f.Bytes); isDeep || !strings.HasSuffix(f.Name, configSuffix) {
			continue
		}
		parsed, _ := hclsyntax.ParseConfig(f.Bytes, f.Name, hcl.InitialPos)
		_ = hclsyntax.VisitAll(parsed.Body.(*hclsyntax.Body), func(node hclsyntax.Node) hcl.Diagnostics {
			if call, is := node.(*hclsyntax.FunctionCallExpr); is && call.Name == "file" && len(call.Args) == 1 {
				lacking = append(lacking, strings.Trim(string(call.Args[0].Range().SliceBytes(f.Bytes)), `"`))
			}
			return nil
		})
	}
	return stored, lists.Filter(lists.SortedUnique(lacking), func(name string) bool { return !hasFile(stored, name) })
}

// NeedsVarFileFlag reports whether the named file is a variable file that is not loaded automatically, and so must be
// passed with -var-file.
func NeedsVarFileFlag(name string) bool {
	isAutomatic := name == ownVarFile || strings.HasSuffix(name, autoSuffix) && !strings.Contains(name, "/")
	return strings.HasSuffix(name, ".rqvars") && !isAutomatic
}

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

// lackingFile lists, among the files of a backup, those that the configuration reads and the backup lacks.
const lackingFile = ".not-in-backup"

// keyInFile matches private keys, the swarm's keys and tokens, the secrets of terraform output -json, and Terraform's state.
var keyInFile = regexp.MustCompile(`(?i)AGE-SECRET-KEY-|AGE-PLUGIN-|PRIVATE KEY|SWMKEY-|SWMTKN-|"sensitive"\s*:\s*true|"terraform_version"|` + regexp.QuoteMeta(signKeyPrefix))

// privateKey matches an identity or a signing key. In a stored variable file, withheldKey takes its place.
var privateKey = regexp.MustCompile(`AGE-SECRET-KEY-[0-9A-Z-]+|` + regexp.QuoteMeta(signKeyPrefix) + `[A-Za-z0-9+/=]+`)

const withheldKey = "KEY-WITHHELD-FROM-THE-BACKUP"

// isPublic reports whether nonsensitive() has let all of a file's text through, and no key is in it.
func (l *loader) isPublic(text string) bool {
	if keyInFile.MatchString(text) {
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

// StoredFiles returns what a backup keeps of the configuration: its own files, those that it reads
// and that are no secret, and the names of the others.
func (c *Config) StoredFiles() []File {
	files := slices.Clone(c.Files)
	for i, f := range files {
		if !strings.HasSuffix(f.Name, configSuffix) {
			files[i].Bytes = privateKey.ReplaceAllLiteral(f.Bytes, []byte(withheldKey))
		}
	}
	read := lists.Set(slices.Concat(c.Outside.Files, c.Outside.Unneeded))
	for _, f := range c.Outside.Public {
		if !hasFile(files, f.Name) {
			files = append(files, f)
		}
	}
	if len(read) == 0 {
		return files
	}
	lacking := lists.Filter(read, func(name string) bool { return !hasFile(files, name) })
	return append(files, File{Name: lackingFile, Bytes: []byte(strings.Join(lacking, "\n"))})
}

func hasFile(files []File, name string) bool {
	return slices.ContainsFunc(files, func(f File) bool { return f.Name == name })
}

// SplitStored returns the configuration among what StoredFiles returned, and the files that it reads and lacks.
// Older backups have no list of those: then they are the arguments of file(), as they are written.
func SplitStored(stored []File) (files []File, lacking []string) {
	if at := slices.IndexFunc(stored, func(f File) bool { return f.Name == lackingFile }); at >= 0 {
		return slices.Concat(stored[:at], stored[at+1:]), strings.FieldsFunc(string(stored[at].Bytes), func(r rune) bool { return r == '\n' })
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
	return stored, lists.Filter(lists.Set(lacking), func(name string) bool { return !hasFile(stored, name) })
}

// NeedsVarFileFlag reports whether a stored file has variables, and is read only if -var-file names it.
func NeedsVarFileFlag(name string) bool {
	isAutomatic := name == ownVarFile || strings.HasSuffix(name, autoSuffix) && !strings.Contains(name, "/")
	return strings.HasSuffix(name, ".rqvars") && !isAutomatic
}

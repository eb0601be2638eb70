package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// takesPlanFile are the commands, by their whole path, that read a plan file where others take nothing.
var takesPlanFile = map[string]bool{"requeen apply": true, "requeen graph": true, "requeen show": true}

// directoryTyped answers who names the directory of a configuration, or a file in it, behind a command
// that works in the directory of -chdir; nil where that is not what was typed.
func directoryTyped(cmd *cobra.Command, args []string) error {
	if len(args) != 1 || cmd.Flag("var") == nil && cmd.Name() != "init" && !takesPlanFile[cmd.CommandPath()] {
		return nil
	}
	dir := args[0]
	if !filepath.IsAbs(dir) {
		dir = filepath.Join(cmd.Flag("chdir").Value.String(), dir)
	}
	info, err := os.Stat(dir)
	switch {
	case err != nil:
		return nil
	case info.IsDir():
	case schema.IsSource(dir) && !takesPlanFile[cmd.CommandPath()]:
		dir = filepath.Dir(dir)
	default:
		return nil
	}
	root, name, _ := strings.Cut(cmd.CommandPath(), " ")
	if name == "show" { // which needs a plan
		name = "plan"
	}
	if dir = filepath.Clean(dir); dir != "." {
		name = words.Argument("-chdir="+dir) + " " + name
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Name != "chdir" && !strings.HasSuffix(name, "…") {
			name += " …" // what else was typed stays
		}
	})
	return diag.Diagnostic{Severity: diag.Error, Summary: "The directory of a configuration stands after -chdir",
		Detail: fmt.Sprintf("requeen reads all *.rq.hcl files in it. You typed %q behind %s. Nothing was done.", args[0], cmd.CommandPath()),
		Remedy: root + " " + name}
}

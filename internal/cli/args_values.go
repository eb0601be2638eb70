package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/schema"
)

// checkEmpty refuses an argument or a flag's value that is empty, as a variable of a shell is that nobody set: the
// command would do something else than was meant, such as plan without the restore. Without quotes such a
// variable leaves nothing, and the next flag passes for the value.
func checkEmpty(cmd *cobra.Command, args []string) error {
	const maybe = "A shell variable may be empty. Nothing was done."
	passesOn := cmd.Annotations["passes-on"] == "true" || cmd.Name() == cobra.ShellCompRequestCmd // the words of another command line
	if slices.Contains(args, "") && !passesOn {
		return diag.Diagnostic{Severity: diag.Error, Summary: "An argument of " + cmd.CommandPath() + " is empty", Detail: maybe,
			Remedy: "to see its arguments: " + cmd.CommandPath() + " -help"}
	}
	var wrong error
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if _, inputs := f.Value.(*inputFlag); inputs || wrong != nil {
			return
		}
		var values []string
		if list, is := f.Value.(pflag.SliceValue); is {
			if values = list.GetSlice(); len(values) == 0 {
				values = []string{""}
			}
		} else if f.Value.Type() == "string" {
			values = []string{f.Value.String()}
		}
		d := diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("-%s has no value", f.Name), Detail: maybe,
			Remedy: fmt.Sprintf("add the value, or remove -%s", f.Name)}
		for _, value := range values {
			if name := flagIn(cmd, value); name != "" {
				d.Detail = fmt.Sprintf("It is directly followed by the flag -%s. %s", name, maybe)
				wrong = d
			} else if value == "" {
				wrong = d
			}
		}
	})
	return wrong
}

// flagIn is the name of the command's flag that a word is, "" where it is none.
func flagIn(cmd *cobra.Command, word string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	if !strings.HasPrefix(word, "-") || cmd.Flags().Lookup(name) == nil {
		return ""
	}
	return name
}

// checkPaths refuses paths in flags that are none: a shell expands no ~ behind a =, and no $HOME in
// single quotes, and a directory of that name would take what was meant for the home directory.
func checkPaths(cmd *cobra.Command) error {
	var wrong error
	cmd.Flags().Visit(func(f *pflag.Flag) {
		kind, _ := pflag.UnquoteUsage(f)
		if kind != "FILE" && kind != "DIR" || wrong != nil {
			return
		}
		values := []string{f.Value.String()}
		if given, is := f.Value.(*inputFlag); is {
			values = nil
			for _, input := range *given.inputs {
				values = append(values, input.File)
			}
		}
		for _, value := range values {
			if words.UnexpandedShellSyntax(value) != "" {
				wrong = unexpanded(f.Name, value)
			}
			writesToStdout := cmd.Name() == "files" || cmd.Name() == "dump"
			if value == "-" && f.Name == "out" && !writesToStdout {
				wrong = diag.Diagnostic{Severity: diag.Error, Summary: "This command can't write -out to standard output",
					Detail: `It would create a file or directory named "-". Nothing was done.`,
					Remedy: "use a file or directory name in -out"}
			}
		}
	})
	return wrong
}

// unexpanded says what to type so that the shell expands a path.
func unexpanded(flag, path string) error {
	d := diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("Your shell did not expand the path of -%s", flag)}
	if name := words.UnexpandedShellSyntax(path); name != "~" {
		d.Detail = fmt.Sprintf("%q would contain a file or directory with the name %q. Nothing was done.", path, name)
		d.Remedy = fmt.Sprintf("remove the single quotes, or use double quotes: -%s \"%s\"", flag, path)
		return d
	}
	d.Detail = fmt.Sprintf("%q would be a file or directory whose name starts with \"~\". Nothing was done.", path)
	d.Remedy = fmt.Sprintf("use a space instead of \"=\": -%s %s. If the name really starts with \"~\": ./%s", flag, path, path)
	return d
}

// checkKeys refuses a command line with a private key or a token in it, before anything of it is shown
// or stored. -var may set one, for its variable can be sensitive, and what another program gets is its own.
func checkKeys(root *cobra.Command, args []string) error {
	reader := argReader{current: root}
	flag := ""
	for _, arg := range args {
		value := arg
		switch {
		case reader.valueNext:
		case !reader.passOn && strings.HasPrefix(arg, "-"):
			flag, value, _ = strings.Cut(strings.TrimLeft(arg, "-"), "=")
		default:
			flag = ""
		}
		reader.next(arg)
		if reader.passOn && reader.current.Annotations["passes-on"] == "true" {
			return nil
		}
		if name, _, sets := strings.Cut(value, "="); flag == "var" && sets {
			value = name
		}
		if diag.HasSecret(flag) || diag.HasSecret(value) {
			return keyTyped(reader.current, flag)
		}
	}
	return nil
}

// checkEnvironment refuses a key in the place of a file's name: ssh would print it, and the log be named after it.
func checkEnvironment() error {
	for _, name := range []string{"RQ_SSH_CONFIG", "RQ_HELPER", "RQ_RESTIC", "RQ_LOG"} {
		if diag.HasSecret(os.Getenv(name)) {
			return diag.Diagnostic{Severity: diag.Error, Summary: name + " holds a private key or a token",
				Detail: "This variable must be a file name. Nothing was done.",
				Remedy: "set it to a file name, or: unset " + name}
		}
	}
	return nil
}

// keyTyped says that a key was typed as the value of a flag, or as an argument where flag is "".
func keyTyped(cmd *cobra.Command, flag string) error {
	d := diag.Diagnostic{Severity: diag.Error, Summary: "An argument is a private key or a token",
		Detail: "The key may now be in your shell's history. Nothing was done.",
		Remedy: fmt.Sprintf("remove the key. To see what the command needs: %s -help", cmd.CommandPath())}
	f := flagOf(cmd, flag)
	if f == nil {
		return d
	}
	d.Summary = fmt.Sprintf("The value of -%s is a private key or a token", flag)
	if kind, _ := pflag.UnquoteUsage(f); kind == "FILE" {
		d.Summary = fmt.Sprintf("-%s needs a file, not the key itself", flag)
		d.Remedy = "store the key in a file (mode 0600), and use the name of that file"
	}
	return d
}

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
	return diag.Diagnostic{Severity: diag.Error, Summary: "Use -chdir to name the configuration's directory",
		Detail: fmt.Sprintf("requeen reads all *.rq.hcl files in that directory. You typed %q after %s. "+
			"Nothing was done.", args[0], cmd.CommandPath()),
		Remedy: root + " " + name}
}

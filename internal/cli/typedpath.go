package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
)

// checkEmpty refuses an argument or a flag's value that is empty, as a variable of a shell is that nobody set: the
// command would do something else than was meant, such as plan without the restore. Without quotes such a
// variable leaves nothing, and the next flag passes for the value.
func checkEmpty(cmd *cobra.Command, args []string) error {
	const maybe = "Maybe a variable of your shell is empty. Nothing was done."
	passesOn := cmd.Annotations["passes-on"] == "true" || cmd.Name() == cobra.ShellCompRequestCmd // the words of another command line
	if slices.Contains(args, "") && !passesOn {
		return diag.Diagnostic{Severity: diag.Error, Summary: "An argument of " + cmd.CommandPath() + " is empty", Detail: maybe,
			Remedy: "to see what it takes: " + cmd.CommandPath() + " -help"}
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
				d.Detail = fmt.Sprintf("The flag -%s stands in its place. %s", name, maybe)
				wrong = d
			} else if value == "" && !mayBeEmpty(cmd.Name(), f.Name) {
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

// mayBeEmpty tells whether an empty value does what the command does without the flag, and was taken by the first
// release: scripts that make and verify backups every night may have it.
func mayBeEmpty(command, flag string) bool {
	if flag == "repository" { // all of them, where that changes nothing
		return slices.Contains([]string{"list", "show", "verify", "diff", "get"}, command)
	}
	return slices.Contains([]string{"approve", "textfile", "journal", "chdir", "level"}, flag)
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
			if words.Unexpanded(value) != "" {
				wrong = unexpanded(f.Name, value)
			}
			writesToStdout := cmd.Name() == "files" || cmd.Name() == "dump"
			if value == "-" && f.Name == "out" && !writesToStdout {
				wrong = diag.Diagnostic{Severity: diag.Error, Summary: "-out can't be the standard output",
					Detail: `It would make a file or directory with the name "-". Nothing was done.`, Remedy: "give -out a name"}
			}
		}
	})
	return wrong
}

// unexpanded says what to type so that the shell expands a path.
func unexpanded(flag, path string) error {
	d := diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("Your shell did not expand the path of -%s", flag)}
	if name := words.Unexpanded(path); name != "~" {
		d.Detail = fmt.Sprintf("%q would contain a file or directory with the name %q. Nothing was done.", path, name)
		d.Remedy = fmt.Sprintf("remove the single quotes, or use double quotes: -%s \"%s\"", flag, path)
		return d
	}
	d.Detail = fmt.Sprintf("%q would be a file or directory whose name starts with \"~\". Nothing was done.", path)
	d.Remedy = fmt.Sprintf("use a space instead of \"=\": -%s %s. If the name really starts with \"~\": ./%s", flag, path, path)
	return d
}

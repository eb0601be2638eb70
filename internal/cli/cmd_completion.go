package cli

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/lab"
)

// newCompletionCommand is `requeen completion`: the scripts by which shells ask
// this program what may come next.
func newCompletionCommand(a *app) *cobra.Command {
	shells := []string{"bash", "zsh", "fish"}
	return &cobra.Command{
		Use:   "completion bash|zsh|fish",
		Short: "Print a completion script for your shell",
		Long: `Prints a script that makes your shell complete requeen's commands, flags and values. You
don't need a new one after an update.

For the current session (bash, zsh or fish):

  source <(requeen completion bash)
  source <(requeen completion zsh)
  requeen completion fish | source

Permanently, as root:

  requeen completion bash > /usr/share/bash-completion/completions/requeen
  requeen completion zsh  > /usr/local/share/zsh/site-functions/_requeen
  requeen completion fish > /etc/fish/completions/requeen.fish`,
		Example:   "  source <(requeen completion bash)",
		Args:      cobra.ExactArgs(1),
		ValidArgs: shells,
		RunE: func(cmd *cobra.Command, args []string) error {
			root := cmd.Root()
			switch args[0] {
			case "bash":
				if _, err := io.WriteString(a.Out, bashWords); err != nil {
					return err
				}
				return root.GenBashCompletionV2(a.Out, true)
			case "zsh":
				return root.GenZshCompletion(a.Out)
			case "fish":
				return root.GenFishCompletion(a.Out, true)
			}
			return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no script for the shell %q", args[0]),
				Remedy: words.SuggestAndListKnownNames(args[0], shells)}
		},
	}
}

// bashWords stands in for the function of the package bash-completion where
// that is not installed: it joins what bash splits at = and :, as in -chdir=DIR.
const bashWords = `# What the package bash-completion has, for where it is not installed.
if ! declare -F _get_comp_words_by_ref >/dev/null; then
_get_comp_words_by_ref() {
    local i joined=0
    words=() cword=0
    for ((i = 0; i <= COMP_CWORD; i++)); do
        case ${COMP_WORDS[i]} in
        =*|:*) if ((i > 1)); then words[cword]+=${COMP_WORDS[i]} joined=1; continue; fi ;;
        esac
        if ((joined)); then words[cword]+=${COMP_WORDS[i]} joined=0; continue; fi
        ((i > 0)) && ((cword += 1))
        words[cword]=${COMP_WORDS[i]}
    done
    cur=${words[cword]}
    prev=${words[cword > 0 ? cword - 1 : 0]}
}
fi

`

// isCompletion tells whether a shell asks what may come next.
func isCompletion(args []string) bool {
	return len(args) > 1 && (args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd)
}

// complete answers a shell. The word that is being typed is given to cobra in
// the form that it knows, and the answers in the form that was typed: -out for
// -o, --out for --o.
func (a *app) complete(root *cobra.Command, args []string) error {
	typed := args[len(args)-1]
	reader := argReader{current: root}
	asked := []string{args[0]}
	for _, arg := range args[1 : len(args)-1] {
		asked = append(asked, reader.next(arg))
	}
	single := !reader.passOn && !reader.valueNext && strings.HasPrefix(typed, "-") && !strings.HasPrefix(typed, "--")
	if single {
		typed = "-" + typed
	}
	var answers bytes.Buffer
	root.SetArgs(append(asked, typed))
	root.SetOut(&answers)
	err := root.Execute()
	for line := range strings.Lines(answers.String()) {
		if strings.HasPrefix(line, helpName+"\t") {
			continue
		}
		if single && strings.HasPrefix(line, "--") {
			line = line[1:]
		}
		fmt.Fprint(a.Out, strings.ReplaceAll(line, "`", ""))
	}
	return err
}

// The annotations of a flag that say what its values can be.
const (
	fixedValuesAnnotation = "requeen_values"
	valueKindAnnotation   = "requeen_value_kind"
)

// registerCompletions says what the values of flags and the arguments of commands can be: files and directories where
// the help says FILE and DIR, nothing where only the operator knows. Only a completion calls it, because cobra never
// frees what is registered, and one process can run many commands.
func (a *app) registerCompletions(cmd *cobra.Command) {
	if cmd.ValidArgsFunction == nil && len(cmd.ValidArgs) == 0 && !strings.Contains(cmd.Use, "FILE") {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	for _, flags := range []*pflag.FlagSet{cmd.LocalNonPersistentFlags(), cmd.PersistentFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			values, kinds := f.Annotations[fixedValuesAnnotation], f.Annotations[valueKindAnnotation]
			switch placeholder, _ := pflag.UnquoteUsage(f); {
			case len(kinds) > 0:
				_ = cmd.RegisterFlagCompletionFunc(f.Name, a.completionFunc(completionKind(kinds[0])))
			case placeholder == "FILE":
			case placeholder == "DIR":
				_ = cmd.MarkFlagDirname(f.Name)
			default:
				_ = cmd.RegisterFlagCompletionFunc(f.Name, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
			}
		})
	}
	for _, c := range cmd.Commands() {
		a.registerCompletions(c)
	}
}

// mayBe offers fixed values for a flag.
func mayBe(cmd *cobra.Command, flag string, values ...string) {
	annotateFlag(cmd, flag, fixedValuesAnnotation, values...)
}

func annotateFlag(cmd *cobra.Command, flag, key string, values ...string) {
	f := cmd.Flag(flag)
	if f.Annotations == nil {
		f.Annotations = map[string][]string{}
	}
	f.Annotations[key] = values
}

// completeCommand offers the commands below those that were typed, and first the guides too.
func completeCommand(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	at, ok := find(cmd.Root(), args)
	if !ok {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var names []string
	for _, p := range pageOf(at).Commands {
		names = append(names, cobra.CompletionWithDesc(p.Name, p.Short))
	}
	if len(args) == 0 {
		names = append(names, guideNames()...)
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// completeLabNode offers the nodes of the lab of -name; what follows the node
// is a command line over there.
func completeLabNode(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	name, err := cmd.Flags().GetString("name")
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	l, err := lab.Open(name)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	nodes, err := l.Nodes()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var names []string
	for _, n := range nodes {
		names = append(names, cobra.CompletionWithDesc(n.Name, n.Role))
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// completeLatest offers the newest backup.
var completeLatest = cobra.FixedCompletions([]string{cobra.CompletionWithDesc("latest", "the newest backup")}, cobra.ShellCompDirectiveNoFileComp)

package cli

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/internal/diag"
)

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
	for _, name := range []string{"RQ_SSH_CONFIG", "RQ_HELPER", "RQ_LOG"} {
		if diag.HasSecret(os.Getenv(name)) {
			return diag.Diagnostic{Severity: diag.Error, Summary: name + " holds a private key or a token",
				Detail: "It takes the name of a file. Nothing was done.", Remedy: "set it to such a name, or: unset " + name}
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

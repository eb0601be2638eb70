package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/schema"
)

// varFlags is for the commands that read the configuration.
func (a *app) varFlags(cmd *cobra.Command) {
	cmd.Flags().Var(&inputFlag{inputs: &a.VariableInputs}, "var", "set a variable, as `NAME=VALUE`; may be repeated")
	cmd.Flags().Var(&inputFlag{inputs: &a.VariableInputs, file: true}, "var-file", "read variables from `FILE`; may be repeated")
}

// inputFlag collects -var and -var-file in one list, since their order decides
// which of them wins. Its type says that it may be repeated.
type inputFlag struct {
	inputs *[]schema.Input
	file   bool
}

func (f *inputFlag) String() string { return "" }
func (f *inputFlag) Type() string   { return "stringArray" }

func (f *inputFlag) Set(text string) error {
	if f.file {
		*f.inputs = append(*f.inputs, schema.Input{File: text})
		return nil
	}
	name, value, ok := strings.Cut(text, "=")
	if !ok || name == "" {
		return fmt.Errorf("expected NAME=VALUE, not %q", text)
	}
	*f.inputs = append(*f.inputs, schema.Input{Name: name, Value: value})
	return nil
}

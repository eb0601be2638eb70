package cli

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/view/schemas"
	"github.com/requeen/requeen/schema"
)

func newSchemaCommand(a *app) *cobra.Command {
	var asJSON bool
	var of string
	cmd := &cobra.Command{
		Use:   "schema",
		Short: "Print the reference of the configuration language, or a JSON schema",
		Long: `Prints every block, attribute and function of the configuration language, as Markdown or
with -json for editors and other programs.

With -for, it prints the JSON Schema of a document that requeen writes:

  plan          plan -out, show -json
  observation   observe -out
  plan-stream   a line of plan -json
  apply-stream  a line of apply -json
  backup-diff   backup diff -json
  status        status -json
  if-lost       status -if-lost -json`,
		Example: "  requeen schema\n  requeen schema -json\n  requeen schema -for=plan-stream",
		Args:    cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			switch {
			case of != "":
				return a.documentSchema(of)
			case asJSON:
				enc := json.NewEncoder(a.Out)
				enc.SetEscapeHTML(false)
				enc.SetIndent("", "  ")
				return enc.Encode(schema.Describe())
			}
			_, err := fmt.Fprint(a.Out, schema.Reference())
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON document")
	cmd.Flags().StringVar(&of, "for", "", "print the JSON Schema of `DOCUMENT`: "+strings.Join(schemas.Names(), ", "))
	mayBe(cmd, "for", schemas.Names()...)
	return cmd
}

func (a *app) documentSchema(name string) error {
	text, ok := schemas.Get(name)
	if !ok {
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no schema of %q", name),
			Remedy: words.SuggestAndListKnownNames(name, schemas.Names())}
	}
	_, err := fmt.Fprint(a.Out, text)
	return err
}

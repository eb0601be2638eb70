package cli

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/planning"
)

// The formats of show.
const (
	formatHuman    = "human"
	formatJSON     = "json"
	formatMarkdown = "markdown"
	formatHTML     = "html"
)

func newShowCommand(a *app) *cobra.Command {
	var asJSON bool
	var format, howToApply string
	cmd := &cobra.Command{
		Use:   "show FILE",
		Short: "Show a saved plan, also as Markdown or an HTML page",
		Long: `Prints a plan that requeen plan -out saved, after checking that nobody has changed the file.
Nothing is contacted, and no configuration is needed.

  human      as requeen plan prints it
  markdown   for a comment on a pull or merge request, at most 60000 bytes
  html       one page with diagrams; it loads nothing and runs no script
  json       the plan file itself`,
		Example: `  requeen show tonight.plan
  requeen show -format=markdown tonight.plan > comment.md
  requeen show -format=html tonight.plan > plan.html`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if asJSON && cmd.Flags().Changed("format") && format != formatJSON {
				return diag.Diagnostic{Severity: diag.Error, Summary: "-json and -format=" + format + " can't be used together",
					Detail: "-json is short for -format=json.", Remedy: "remove one of them"}
			}
			if asJSON {
				format = formatJSON
			}
			if howToApply != "" && format != formatMarkdown {
				return diag.Diagnostic{Severity: diag.Error, Summary: "-how-to-apply only works with markdown", Remedy: "add -format=markdown"}
			}
			return a.show(format, args[0], howToApply)
		},
	}
	cmd.Flags().StringVar(&format, "format", formatHuman, "print as `FORMAT`: human, json, markdown or html")
	cmd.Flags().BoolVar(&asJSON, "json", false, "short for -format=json")
	cmd.Flags().StringVar(&howToApply, "how-to-apply", "", "in markdown, print `TEXT` in place of the apply command")
	a.addVerboseFlag(cmd)
	mayBe(cmd, "format", cobra.CompletionWithDesc(formatHuman, "as plan prints it"), cobra.CompletionWithDesc(formatMarkdown, "for a pull request"),
		cobra.CompletionWithDesc(formatHTML, "one page that loads nothing"), cobra.CompletionWithDesc(formatJSON, "the plan document"))
	return cmd
}

// show prints a plan file in one of the formats.
func (a *app) show(format, file, howToApply string) error {
	if err := oneOf("format", format, formatHuman, formatJSON, formatMarkdown, formatHTML); err != nil {
		return err
	}
	p, digest, err := planning.ReadPlan(file)
	if err != nil {
		return err
	}
	switch format {
	case formatJSON:
		raw, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		_, err = a.Out.Write(raw)
		return err
	case formatMarkdown:
		review := planning.NewReview(p, digest, file, a.Chdir)
		review.HowToApply = howToApply
		_, err := io.WriteString(a.Out, review.Markdown())
		return err
	case formatHTML:
		return planning.NewReview(p, digest, file, a.Chdir).HTML(a.Out)
	}
	a.RetentionReasonsCommand = planning.NewReview(p, digest, file, a.Chdir).Reasons()
	a.Screen(a.Out).Plan(p, digest)
	return nil
}

// oneOf refuses a flag's value that is none of those that there are.
func oneOf(flag, value string, known ...string) error {
	for _, k := range known {
		if k == value {
			return nil
		}
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not a valid value for -%s", value, flag),
		Remedy: words.SuggestAndListKnownNames(value, known)}
}

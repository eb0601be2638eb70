package cli

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan/document"
)

// The formats of graph.
const (
	formatDot     = "dot"
	formatMermaid = "mermaid"
)

func newGraphCommand(a *app) *cobra.Command {
	var w planning.Request
	var format string
	cmd := &cobra.Command{
		Use:   "graph [FILE]",
		Short: "Draw the steps of a plan as a graph",
		Long: `Prints the steps of a plan as a graph, grouped by node, with what each step waits for. A
solid arrow leads to the next step on the same node. A dashed arrow leads to a step that
waits for another node, because managers are changed one after the other. Steps still run
one at a time, in the order of their numbers.

With FILE, it draws a saved plan. Without FILE, it makes a plan first, as requeen plan does;
nothing is changed.

dot is for Graphviz; mermaid is for markdown on GitHub and GitLab.`,
		Example: `  requeen graph | dot -Tsvg > plan.svg
  requeen graph -format=mermaid tonight.plan
  requeen graph -state prod.state.json -target=w1`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.graph(cmd.Context(), w, format, args) },
	}
	a.varFlags(cmd)
	a.addLockFlag(cmd)
	addPlanRequestFlags(cmd, &w, "without FILE: ")
	a.addStateFlag(cmd, "without FILE: ")
	cmd.Flags().StringVar(&format, "format", formatDot, "output `LANGUAGE`: dot or mermaid")
	mayBe(cmd, "format", cobra.CompletionWithDesc(formatDot, "for Graphviz"), cobra.CompletionWithDesc(formatMermaid, "for markdown"))
	return cmd
}

func (a *app) graph(ctx context.Context, w planning.Request, format string, args []string) error {
	if err := oneOf("format", format, formatDot, formatMermaid); err != nil {
		return err
	}
	p, err := a.graphed(ctx, w, args)
	if err != nil {
		return err
	}
	text := view.DotGraph(p)
	if format == formatMermaid {
		text = view.MermaidGraph(p)
	}
	_, err = io.WriteString(a.Out, text)
	return err
}

// graphed is the plan in the file, or one that is made now.
func (a *app) graphed(ctx context.Context, w planning.Request, args []string) (*document.Plan, error) {
	if len(args) == 0 {
		return a.operations.BuildPlan(ctx, w)
	}
	if w.HasAnyFlag() || a.ObservationFilePath != "" {
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "-backup, -restore, -target and -state can't be used with a plan file",
			Detail: "graph draws a plan file as it is.", Remedy: "remove those flags, or the file"}
	}
	p, _, err := planning.ReadPlan(args[0])
	return p, err
}

package cli

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/plan"
)

// The formats of graph.
const (
	formatDot     = "dot"
	formatMermaid = "mermaid"
)

type graphFlags struct {
	configFlags
	wish
	format, state string
}

func newGraphCommand(a *app) *cobra.Command {
	var f graphFlags
	cmd := &cobra.Command{
		Use:   "graph [FILE]",
		Short: "Draw the steps of a plan as a graph",
		Long: `Prints the steps of a plan as a graph, grouped by node, with what each step waits for.
Solid arrow: the next step on the same node. Dashed arrow: it waits for another node,
because managers are changed one after the other. Steps still run one at a time, in the
order of their numbers.

With FILE, it draws a saved plan. Without FILE, it makes a plan first, as requeen plan
does; nothing is changed.

dot is for Graphviz; mermaid is for markdown on GitHub and GitLab.`,
		Example: `  requeen graph | dot -Tsvg > plan.svg
  requeen graph -format=mermaid tonight.plan
  requeen graph -state prod.state.json -target=w1`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.graph(cmd, f, args) },
	}
	f.register(cmd)
	f.lockFlag(cmd)
	f.wish.flags(cmd, "without FILE: ")
	stateFlag(cmd, &f.state, "without FILE: ")
	cmd.Flags().StringVar(&f.format, "format", formatDot, "output `LANGUAGE`: dot or mermaid")
	mayBe(cmd, "format", cobra.CompletionWithDesc(formatDot, "for Graphviz"), cobra.CompletionWithDesc(formatMermaid, "for markdown"))
	a.completeNodes(cmd, &f.configFlags)
	return cmd
}

func (a *app) graph(cmd *cobra.Command, f graphFlags, args []string) error {
	if err := oneOf("format", f.format, formatDot, formatMermaid); err != nil {
		return err
	}
	p, err := a.graphed(cmd, f, args)
	if err != nil {
		return err
	}
	text := view.DotGraph(p)
	if f.format == formatMermaid {
		text = view.MermaidGraph(p)
	}
	_, err = io.WriteString(a.out, text)
	return err
}

// graphed is the plan in the file, or one that is made now.
func (a *app) graphed(cmd *cobra.Command, f graphFlags, args []string) (*plan.Plan, error) {
	if len(args) == 1 {
		if f.wish.asked() || f.state != "" {
			return nil, diag.Diagnostic{Severity: diag.Error, Summary: "-backup, -restore, -target and -state can't be used with a plan file",
				Detail: "graph draws a plan file as it is.", Remedy: "remove those flags, or the file"}
		}
		p, _, err := readPlan(args[0])
		return p, err
	}
	if err := f.wish.check(); err != nil {
		return nil, err
	}
	if err := f.lockFits(f.wish); err != nil {
		return nil, err
	}
	s, err := a.openAt(&f.configFlags, f.state)
	if err != nil {
		return nil, err
	}
	defer s.close()
	ctx, stop := interruptible(cmd)
	defer stop()
	s.noLock = !f.lock
	if err := f.wish.fits(s.cfg); err != nil {
		return nil, err
	}
	return s.decided(ctx, f.wish, false)
}

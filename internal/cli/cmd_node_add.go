package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/internal/command/schedule"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func newNodeAddCommand(a *app) *cobra.Command {
	var address string
	cmd := &cobra.Command{
		Use:   "add [NAME]…",
		Short: "Declare a node that has joined, so that its data is backed up",
		Long: `Declares the nodes of the swarm that have no node block: all that are not down, or those
with these hostnames or IDs. Each block goes into a new file, node-NAME.rq.hcl. Your other
files stay as they are.

requeen logs in to each node at its address, as it does to the declared ones. If one login
fails, nothing is written.

Then it updates the schedules without asking. Their hosts get the current configuration and,
with authorize = true, a login on the new nodes. The command changes nothing in the swarm,
and makes no backup.

Exit status: 0, even if there is no node to add; 1 after an error.`,
		Example:           "  requeen node add\n  requeen node add w3 -ssh ops@203.0.113.7:2222",
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, names []string) error {
			return a.addNodes(cmd.Context(), names, address)
		},
	}
	a.varFlags(cmd)
	a.addLockTimeoutFlag(cmd)
	a.addJournalFlag(cmd)
	cmd.Flags().StringVar(&address, "ssh", "",
		"reach the node at `ADDRESS`, written as [USER@]HOST[:PORT]; for one node only")
	return cmd
}

// addNodes implements requeen node add. names are hostnames or node IDs, and address is the value of -ssh, or "".
func (a *app) addNodes(ctx context.Context, names []string, address string) error {
	var target schema.Target
	if address != "" {
		var err error
		if target, err = schema.ParseTarget(address); err != nil {
			return diag.Diagnostic{Severity: diag.Error, Summary: "-ssh is not an address",
				Detail: fmt.Sprintf("%q: %s.", address, err), Remedy: "write it as -ssh ops@10.0.0.23"}
		}
	}
	files, err := a.buildNodeFiles(ctx, names, target)
	if err != nil {
		return err
	}
	if len(files) == 0 {
		_, _ = fmt.Fprintln(a.Out, "There is no node to add.")
		return nil
	}
	return a.keepSummaryForFinalReport(a.schedule.AddNodesAndUpdateSchedules(ctx, files))
}

// buildNodeFiles observes the nodes that are to be added, and returns a configuration file with a node block for each.
// target is the parsed value of -ssh, and is the zero value without that flag.
func (a *app) buildNodeFiles(ctx context.Context, names []string, target schema.Target) (files []schedule.NodeFile, err error) {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	declared, undeclared, err := a.schedule.UndeclaredNodes(ctx)
	if err != nil {
		return nil, err
	}
	chosen, err := a.selectUndeclaredNodes(declared, undeclared, names)
	if err != nil {
		return nil, err
	}
	if target.Host != "" && len(chosen) > 1 {
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: "-ssh works for only one node",
			Detail: fmt.Sprintf("There are %d nodes to add. Nothing was changed.", len(chosen)),
			Remedy: "name one: requeen node add " + words.Argument(chosen[0].Hostname) +
				" -ssh " + words.Argument(target.String())}
	}
	cfg := schema.Config{Cluster: declared.Cluster, Nodes: slices.Clone(declared.Nodes)}
	for _, n := range chosen {
		made, err := a.verifyHostAndBuildNodeBlock(ctx, &cfg, *n, target)
		if err != nil {
			return nil, err
		}
		node := made.Config.Nodes[0]
		text, err := schema.NodeSource(node,
			strings.TrimSpace("Written by requeen node add.\n"+made.Comments["node "+node.Name]))
		if err != nil {
			return nil, err
		}
		cfg.Nodes = append(cfg.Nodes, node)
		files = append(files, schedule.NodeFile{Name: "node-" + node.Name + ".rq.hcl", Text: text})
	}
	return files, nil
}

// selectUndeclaredNodes returns the undeclared nodes whose hostnames or IDs are in names. If names is empty, it
// returns all undeclared nodes that are not down.
func (a *app) selectUndeclaredNodes(
	cfg *schema.Config, undeclared []*state.SwarmNode, names []string,
) (chosen []*state.SwarmNode, err error) {
	hostnames := make([]string, len(undeclared))
	for i, n := range undeclared {
		hostnames[i] = n.Hostname
		// A node that has left and joined again leaves an old entry with the same hostname behind.
		isLiveNamesake := func(o *state.SwarmNode) bool { return o.Hostname == n.Hostname && !o.Down() }
		isReplaced := n.Down() && slices.ContainsFunc(undeclared, isLiveNamesake)
		isNamed := slices.Contains(names, n.ID) || slices.Contains(names, n.Hostname) && !isReplaced
		switch {
		case isNamed, len(names) == 0 && !n.Down():
			chosen = append(chosen, n)
		case len(names) == 0:
			_, _ = fmt.Fprintf(a.Err, "%s is down, so it is not added. If it is gone for good: docker node rm %s\n",
				terminal.PrintableText(n.Hostname), n.ID)
		}
	}
	for _, name := range names {
		switch {
		case slices.ContainsFunc(chosen, func(n *state.SwarmNode) bool { return n.ID == name || n.Hostname == name }):
		case cfg.Node(name) == nil:
			detail := "Every node of the swarm is declared."
			if len(hostnames) > 0 {
				detail = "Its undeclared nodes: " + words.List(hostnames) + "."
			}
			return nil, diag.Diagnostic{Severity: diag.Error,
				Summary: fmt.Sprintf("The swarm has no undeclared node %q", name), Detail: detail + " Nothing was changed.",
				Remedy: words.DidYouMean(name, hostnames,
					"let the host join with docker swarm join, then: requeen node add")}
		case cfg.Node(name).Connection.None:
			return nil, diag.Diagnostic{Severity: diag.Error,
				Summary: name + " is already declared, but without a connection",
				Detail:  "requeen changes none of your files.",
				Remedy:  `write connection { ssh = "USER@HOST" } in its block, then: requeen apply`}
		}
	}
	return chosen, nil
}

// verifyHostAndBuildNodeBlock logs in to an undeclared swarm node, verifies that the host is that node, and returns its
// node block.
func (a *app) verifyHostAndBuildNodeBlock(
	ctx context.Context, cfg *schema.Config, n state.SwarmNode, target schema.Target,
) (initialize.Adopted, error) {
	name, login := initialize.UnusedNodeName(cfg, n), initialize.GuessConnection(cfg, n)
	if target.Host != "" {
		login.SSH, login.Become = target, ""
	}
	refuse := func(code, why, remedy string) (initialize.Adopted, error) {
		return initialize.Adopted{}, diag.Diagnostic{Severity: diag.Error, Code: code, Summary: "Can't add " + name,
			Detail: words.Sentence(why) + " Nothing was changed.",
			Remedy: strings.TrimSpace(remedy + " To use another address or user: requeen node add " +
				words.Argument(n.Hostname) + " -ssh USER@HOST")}
	}
	if login.SSH.Host == "" {
		return refuse("", "The swarm does not know its address", "")
	}
	st, login, err := a.observeWithSudoFallback(ctx, cfg.Cluster.Name, login)
	if err != nil {
		return initialize.Adopted{}, err
	}
	h, retry := st.Host(placeholderNodeName), login
	retry.SSH.Port = initialize.FallbackSSHPort(cfg, n)
	if target.Host == "" && h.Looked != state.Present && retry.SSH != login.SSH {
		if st, retry, err = a.observeWithSudoFallback(ctx, cfg.Cluster.Name, retry); err != nil {
			return initialize.Adopted{}, err
		}
		if initialize.SecondAttemptGotFurther(*st.Host(placeholderNodeName), *h) {
			h, login = st.Host(placeholderNodeName), retry
		}
	}
	if p := cmp.Or(h.Problem, h.SwarmDir.Problem, h.Engine.Problem); p != nil {
		where := login.SSH.String() + ": "
		return refuse(p.Code, "At "+where+strings.TrimPrefix(p.Text, where), words.Sentence(p.Remedy))
	}
	if initialize.NodeID(h) != n.ID {
		return refuse("", login.SSH.String()+" is a different machine from node "+n.ID, "")
	}
	made := initialize.SingleNodeConfig(name, n, *h, login)
	return made, made.Diagnostics.Err()
}

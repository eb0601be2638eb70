package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

type cleanupFlags struct {
	configFlags
	auto, json, bare bool
}

func newHostCleanupCommand(a *app) *cobra.Command {
	var f cleanupFlags
	cmd := &cobra.Command{
		Use:   "cleanup [NODE]…",
		Short: "Delete what recoveries left on hosts, if it is no longer needed",
		Long: `Deletes what recoveries and data restores have left on the hosts, if it is no longer
needed. It lists everything first, says why something must stay, and asks you.

Old swarm directories: each contains the whole cluster, unencrypted. One can be deleted
once the recovery has finished, the swarm has a leader, and a newer backup has been
test-decrypted. If it may have changes that were never backed up, requeen deletes it
only with -without-copy.

Old application data, set aside by data restores: it may exist nowhere else, so requeen
deletes it only with -without-copy.

Containers that protect anonymous volumes (requeen-RECOVERY-CONTAINER): requeen deletes
only the containers, the volumes stay. Check them on that host, then use docker volume
rm. Note that docker volume prune deletes all volumes without a container.

Exit status: 0, even if something stays; 1 after an error.`,
		Example: `  requeen host cleanup
  requeen host cleanup m1 -auto-approve -json`,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE:              func(cmd *cobra.Command, args []string) error { return a.hostCleanup(cmd, f, args) },
	}
	f.register(cmd)
	f.lockTimeoutFlag(cmd)
	f.journalFlag(cmd)
	cmd.Flags().BoolVar(&f.auto, "auto-approve", false, "don't ask")
	cmd.Flags().BoolVar(&f.bare, "without-copy", false, "also delete what may exist nowhere else")
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON lines; deletes only with -auto-approve")
	return cmd
}

func (a *app) hostCleanup(cmd *cobra.Command, f cleanupFlags, nodes []string) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	s, err := a.open(&f.configFlags)
	if err != nil {
		return err
	}
	defer s.close()
	for _, name := range nodes {
		if s.cfg.Node(name) == nil {
			return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no node %q", name),
				Detail: "requeen only checks hosts from the configuration.", Remedy: "use a node from the configuration, or none for all"}
		}
	}
	if err := s.noUnfinished(); err != nil {
		return err
	}
	st, err := s.observeHolders(ctx)
	if err != nil {
		return err
	}
	list := leftoversOf(s, st, nodes, f.bare)
	may := list.mayGo()
	if f.json {
		if err := list.write(a); err != nil {
			return err
		}
	} else {
		s.tellUnseen(st, nodes)
		screenOf(a.out).Asides(list.asides, a.now())
		screenOf(a.out).Holders(list.holders, a.now())
	}
	if may.none() || f.json && !f.auto {
		return nil
	}
	if !f.auto {
		question, answer := may.question(s.cfg.Cluster.Name)
		if yes, err := a.agreed(question, answer, "Nothing was deleted on the hosts of cluster "+s.cfg.Cluster.Name+".", "-auto-approve"); !yes {
			return err
		}
	}
	return a.turn(&f.configFlags).wait(ctx, func() error { return s.removeLeftovers(ctx, st, may, nodes, f) })
}

// noUnfinished refuses while a run on this machine is unfinished: what it set
// aside is its own yet.
func (s *session) noUnfinished() error {
	unfinished, err := s.cutRuns()
	if err != nil || len(unfinished) == 0 {
		return err
	}
	code, _ := diag.Lookup(diag.UnfinishedRun)
	return diag.Diagnostic{Severity: diag.Error, Code: diag.UnfinishedRun, Summary: code.Title,
		Detail: "What it set aside may still be needed, so nothing was deleted. Its journal is in " + unfinished[0].Dir + ".", Remedy: finishOrGiveUp}
}

// tellUnseen names the hosts of which it is not known what lies there, and tells whether there are any.
func (s *session) tellUnseen(st *state.State, nodes []string) bool {
	var unseen []words.OfNode
	for _, h := range st.Hosts {
		if h.Target == "none" || len(nodes) > 0 && !slices.Contains(nodes, h.Name) {
			continue
		}
		if h.Looked == state.Present {
			if h.VolumeHoldersLooked != state.Present {
				fmt.Fprintf(s.app.err, "%s: Docker does not list its containers, so requeen can't tell if one protects volumes there.\n", h.Name)
			}
			continue
		}
		text := "nobody has looked"
		if h.Problem != nil {
			text = h.Problem.Text
		}
		unseen = append(unseen, words.OfNode{Node: h.Name, Text: h.Name + " could not be checked: " + text})
	}
	for _, text := range words.Once(unseen) {
		fmt.Fprintln(s.app.err, words.Sentence(text))
	}
	return len(unseen) > 0
}

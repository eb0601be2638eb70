package cleanup

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/recovery"
	"github.com/requeen/requeen/internal/world/effects/restore"
)

// CleanHosts deletes what recoveries left on the nodes, or on all if none is named. withoutCopy includes what
// may exist nowhere else.
func (s *Cleaner) CleanHosts(ctx context.Context, nodes []string, withoutCopy bool) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if err := s.Open(); err != nil {
		return err
	}
	for _, name := range nodes {
		if s.Config().Node(name) == nil {
			return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no node %q", name),
				Detail: "requeen only checks hosts from the configuration.", Remedy: words.DidYouMean(name, planning.NodeNames(s.Config()), "use a node from the configuration, or none for all")}
		}
	}
	if err := s.checkNoInterruptedRun(); err != nil {
		return err
	}
	st, err := s.observeWithVolumeHolders(ctx)
	if err != nil {
		return err
	}
	list := leftoversOf(s, st, nodes, withoutCopy)
	may := list.mayGo()
	if s.JSON {
		if err := list.write(s.Out); err != nil {
			return err
		}
	} else {
		observation.ReportHostsUncheckedForLeftovers(s.Workspace, st, nodes)
		s.ScreenOf(s.Out).Asides(list.asides, s.Now())
		s.ScreenOf(s.Out).Holders(list.holders, s.Now())
	}
	if may.none() || s.JSON && !s.AutoApprove {
		return nil
	}
	if !s.AutoApprove {
		question, answer := may.question(s.Config().Cluster.Name)
		if err := s.RequireTypedAnswer(question, answer, fmt.Sprintf("Nothing was deleted on the hosts of cluster %q.",
			s.Config().Cluster.Name), "-auto-approve"); err != nil {
			return err
		}
	}
	waiter := locking.NewWaiter(s.Workspace, interrupt.NewHandler(s.Cancelled))
	return waiter.RetryWhileLocked(ctx, func() error { return s.removeLeftovers(ctx, st, may, nodes, withoutCopy) })
}

// leftovers are what recoveries have left on hosts.
type leftovers struct {
	asides  []status.Aside
	holders []status.Holder
}

// leftoversOf are those on the hosts that are meant. With bare, superseded
// directories count as superfluous.
func leftoversOf(s *Cleaner, st *state.State, nodes []string, bare bool) leftovers {
	l := leftovers{asides: status.Asides(s.Config(), st), holders: status.Holders(s.Config(), st)}
	for i := range l.asides {
		if bare && l.asides[i].Superseded {
			l.asides[i].Superfluous, l.asides[i].Remedy = true, ""
		}
	}
	other := func(node string) bool { return len(nodes) > 0 && !slices.Contains(nodes, node) }
	l.asides = slices.DeleteFunc(l.asides, func(a status.Aside) bool { return other(a.Node) })
	l.holders = slices.DeleteFunc(l.holders, func(h status.Holder) bool { return other(h.Node) })
	return l
}

func (l leftovers) mayGo() leftovers {
	return leftovers{
		asides:  slices.DeleteFunc(slices.Clone(l.asides), func(a status.Aside) bool { return !a.Superfluous }),
		holders: slices.DeleteFunc(slices.Clone(l.holders), func(h status.Holder) bool { return !h.Superfluous }),
	}
}

func (l leftovers) none() bool { return len(l.asides)+len(l.holders) == 0 }

// words count what is removed.
func (l leftovers) words() string {
	directories, containers := words.Count(len(l.asides), "directory", "directories"), words.Count(len(l.holders), "container", "containers")
	switch {
	case len(l.holders) == 0:
		return directories
	case len(l.asides) == 0:
		return containers
	}
	return directories + " and " + containers
}

// question asks whether they are to go, and answer agrees: the cluster's name where some of them are
// nowhere else, as for a plan that destroys. Another cluster can have nodes of the same names, and whoever
// is in its directory sees no difference.
func (l leftovers) question(cluster string) (question, answer string) {
	if slices.ContainsFunc(l.asides, func(a status.Aside) bool { return a.Superseded }) {
		return fmt.Sprintf("\nPermanently delete %s? Some of the data exists nowhere else. "+
			"To delete it, type the cluster's name: ", l.words()), cluster
	}
	return fmt.Sprintf("\nPermanently delete %s of cluster %q? Type \"yes\" to do it: ", l.words(), cluster), "yes"
}

func (l leftovers) write(out io.Writer) error {
	var lines []any
	for _, aside := range l.asides {
		lines = append(lines, struct {
			Type string `json:"type"`
			status.Aside
		}{"set_aside", aside})
	}
	for _, h := range l.holders {
		lines = append(lines, struct {
			Type string `json:"type"`
			status.Holder
		}{"volume_holder", h})
	}
	return terminal.WriteJSONLines(out, lines...)
}

// removeLeftovers takes the cluster's lock, and those of the repositories that hold the
// backups which count, or of all of them for a container, which rests on no backup and must not go
// while another recovery begins; looks again, and removes what still may go.
func (s *Cleaner) removeLeftovers(ctx context.Context, st *state.State, may leftovers, nodes []string, withoutCopy bool) error {
	world := effects.New(s.EffectsOptions())
	var repositories []string
	for _, r := range s.Config().Repositories {
		if len(may.holders) > 0 || holdsAny(st, r.Name, may.asides) {
			repositories = append(repositories, r.Name)
		}
	}
	token, release, err := locking.LockClusterAndRepositories(ctx, s.Workspace, world.Locks, st,
		locking.Request{RunDescription: "host cleanup", Repositories: repositories})
	defer release()
	if err != nil {
		return locking.ExplainLockHeldError(err, "That run may need these files, so nothing was deleted",
			"wait until the other run ends")
	}
	again, err := s.observeWithVolumeHolders(ctx)
	if err != nil {
		return err
	}
	r := remover{s: s, world: world, token: token, seen: again, still: leftoversOf(s, again, nodes, withoutCopy).mayGo()}
	for _, aside := range may.asides {
		if err := r.aside(ctx, aside); err != nil {
			return err
		}
	}
	for _, h := range may.holders {
		if err := r.holder(ctx, h); err != nil {
			return err
		}
	}
	return nil
}

// remover removes what still may go at the second look.
type remover struct {
	s     *Cleaner
	world *effects.World
	token uint64
	seen  *state.State
	still leftovers
}

func (r remover) aside(ctx context.Context, a status.Aside) error {
	if !slices.ContainsFunc(r.still.asides, func(b status.Aside) bool { return a.Node == b.Node && a.Path == b.Path }) {
		fmt.Fprintf(r.s.Err, "%s: %s has changed in the meantime, so it was kept.\n", a.Node, a.Path)
		return nil
	}
	aside := restore.Aside{Cluster: r.s.Config().Cluster.Name, Token: r.token, Node: a.Node, Host: *r.seen.Host(a.Node), Path: a.Path, Restore: a.Restore, Place: a.DataOf}
	if a.DataOf != "" && a.Superseded {
		file, err := r.world.Restores.ExcludedFileIn(ctx, aside, execution.ExcludedPatterns(cluster.Join(r.s.Config(), r.seen), aside))
		if file != "" {
			_, err = fmt.Fprintf(r.s.Err, "%s: %s was kept: it has files that backups leave out, such as %q. "+
				"Move them back to %s, or delete them by hand.\n", a.Node, a.Path, file, a.DataOf)
		}
		if file != "" || err != nil {
			return err
		}
	}
	needed, err := r.world.Restores.RemoveUnneeded(ctx, aside)
	if needed != "" {
		_, err = fmt.Fprintf(r.s.Err, "%s: %s was kept: %s.\n", a.Node, a.Path, needed)
	}
	if needed != "" || err != nil {
		return err
	}
	return r.removed(map[string]any{"type": "removed", "node": a.Node, "path": a.Path, "bytes": a.Bytes}, a.Node+": "+a.Path+" was deleted.")
}

func (r remover) holder(ctx context.Context, h status.Holder) error {
	if !slices.ContainsFunc(r.still.holders, func(b status.Holder) bool { return h.Node == b.Node && h.ID == b.ID }) {
		fmt.Fprintf(r.s.Err, "%s: %s has changed in the meantime, so it was kept.\n", h.Node, h.Name)
		return nil
	}
	kept, err := r.world.Recoveries.ReleaseVolumes(ctx, recovery.Holder{Cluster: r.s.Config().Cluster.Name, Token: r.token, Node: h.Node, Host: *r.seen.Host(h.Node), VolumeHolder: h.VolumeHolder})
	switch {
	case err != nil:
		return err
	case kept != "":
		fmt.Fprintf(r.s.Err, "%s: %s was kept: %s.\n", h.Node, h.Name, kept)
		return nil
	}
	return r.removed(map[string]any{"type": "removed", "node": h.Node, "container": h.Name, "volumes_left": h.Volumes},
		fmt.Sprintf("%s: deleted the container %s; its volumes were kept: %s.", h.Node, h.Name,
			strings.Join(h.Volumes, ", ")))
}

func (r remover) removed(line map[string]any, text string) error {
	if r.s.JSON {
		return terminal.WriteJSONLines(r.s.Out, line)
	}
	_, err := fmt.Fprintln(r.s.Out, text)
	return err
}

// holdsAny tells whether a repository holds a backup on which a removal rests.
func holdsAny(st *state.State, repository string, may []status.Aside) bool {
	r := st.Repository(repository)
	return r != nil && slices.ContainsFunc(r.Backups, func(b state.Backup) bool {
		return slices.ContainsFunc(may, func(a status.Aside) bool { return a.Backup == b.ID })
	})
}

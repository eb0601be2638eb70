package operation

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// unwanted is what can be given up, and why the rest can't.
type unwanted struct {
	runs  []InterruptedRun
	left  []cluster.LeftRecovery // that have no journal here
	stays []string
}

// Abandon gives up the interrupted runs that have replaced nothing, after a question. With undoesMove it also
// gives up a move that has ended, or whose new nodes don't answer.
func (s *Session) Abandon(ctx context.Context, undoesMove bool) error {
	if err := s.Open(); err != nil {
		return err
	}
	if isMove, err := s.extensions().Moves.AbandonMove(ctx, undoesMove); isMove || err != nil {
		return err
	}
	runs, err := s.InterruptedRuns()
	if err != nil {
		return err
	}
	observing, stop := terminal.Interruptible(ctx)
	st, err := s.ObserveHolders(observing)
	stop()
	if err != nil {
		return err
	}
	for i, c := range runs {
		runs[i].stands = c.replaced() && c.Plan.Stands(st)
	}
	u, err := unwantedOf(runs, cluster.LeftRecoveries(s.cfg, st))
	if err != nil {
		return err
	}
	unseen := s.ReportUnseen(st, nil)
	waiting := plan.Waiting(s.cfg, st)
	u.show(s.Out, len(waiting) > 0, unseen)
	if len(u.runs)+len(u.left) > 0 {
		if !s.AutoApprove {
			if err := s.Confirm("\nGive this up? Type \"yes\" to do it: ", "yes", "Nothing was changed.", "-auto-approve"); err != nil {
				return err
			}
		}
		if err := s.InTurn(ctx, func() error { return s.giveUpAll(ctx, u) }); err != nil {
			return err
		}
		fmt.Fprintln(s.Out, "Done. To see what to do next: requeen plan")
		observing, stop := terminal.Interruptible(ctx)
		st, err = s.Observe(observing)
		stop()
		if err != nil {
			return err
		}
		waiting = plan.Waiting(s.cfg, st)
	}
	u.stays = append(u.stays, waiting...)
	if len(u.stays) > 0 {
		row, _ := diag.Lookup(diag.NotGivenUp)
		return diag.Diagnostic{Severity: diag.Error, Code: diag.NotGivenUp, Summary: row.Title, Detail: strings.Join(u.stays, " "), Remedy: row.Remedy}
	}
	return nil
}

// unwantedOf judges the runs of this machine, and the recoveries that hosts show.
func unwantedOf(runs []InterruptedRun, left []cluster.LeftRecovery) (unwanted, error) {
	var u unwanted
	known := map[string]bool{}
	for _, c := range runs {
		if c.Running {
			return u, &apply.BusyError{Journal: c.Dir}
		}
		if c.Broken != nil {
			return u, c.Broken
		}
		stuck := ""
		if c.Plan.Recovery != nil {
			known[c.Plan.Recovery.ID] = true
			for _, l := range left {
				if l.ID == c.Plan.Recovery.ID {
					stuck = l.Stuck
				}
			}
		}
		if c.replaced() && stuck == "" {
			stuck = "It has already started to replace something"
		}
		if stuck != "" && !c.stands {
			u.stays = append(u.stays, fmt.Sprintf("The run that started at %s (%s): %s.", words.Time(c.BeganAt), c.Plan.Summary, stuck))
			continue
		}
		u.runs = append(u.runs, c)
	}
	for _, l := range left {
		switch {
		case known[l.ID]:
		case l.Ends():
			u.left = append(u.left, l)
		case l.Stuck != "":
			u.stays = append(u.stays, fmt.Sprintf("Recovery %s: %s.", l.ID, l.Stuck))
		default:
			u.stays = append(u.stays, fmt.Sprintf("Recovery %s: %s. The journal on the machine where it was started has more information.", l.ID, l.Unseen))
		}
	}
	return u, nil
}

// show says what is given up, and what that does. waits tells that services are down for a
// run that has no journal here, and unseen that a host could not be checked.
func (u unwanted) show(out io.Writer, waits, unseen bool) {
	switch {
	case len(u.runs)+len(u.left)+len(u.stays) > 0 || waits:
	case unseen:
		fmt.Fprintln(out, "Where requeen could look, no run was interrupted. Try again once every host can be checked: requeen abandon")
	default:
		fmt.Fprintln(out, "requeen found no interrupted run, so there is nothing to give up.")
	}
	for _, c := range u.runs {
		fmt.Fprintf(out, "The run that started at %s: %s\n", words.Time(c.BeganAt), c.Plan.Summary)
		if c.stands {
			fmt.Fprintln(out, "  The swarm that it should replace is running, and stays. The next plan starts the managers again that the run has stopped.")
		}
	}
	for _, l := range u.left {
		fmt.Fprintf(out, "Recovery %s on %s, started from another machine or with another journal\n", l.ID, strings.Join(l.Nodes, ", "))
		if len(l.Held) > 0 {
			fmt.Fprintf(out, "  requeen starts Docker on %s again.\n", strings.Join(l.Held, ", "))
		}
		if len(l.Staged) > 0 {
			fmt.Fprintf(out, "  requeen deletes the directory that it prepared on %s.\n", strings.Join(l.Staged, ", "))
		}
	}
}

func (s *Session) giveUpAll(ctx context.Context, u unwanted) error {
	for _, c := range u.runs {
		give := s.giveUp
		if c.stands {
			give = s.GiveUpOrClose
		}
		if err := give(ctx, ApplyOptions{}, c); err != nil {
			return err
		}
	}
	if len(u.left) == 0 {
		return nil
	}
	return s.giveUpOnHosts(ctx, u.left)
}

// giveUpOnHosts takes the lock of the cluster and of every repository, since the run that
// began this may be at work yet; looks again, and gives up what still may be. A repository that can't be
// used keeps no engine down.
func (s *Session) giveUpOnHosts(ctx context.Context, left []cluster.LeftRecovery) error {
	st, err := s.Observe(ctx)
	if err != nil {
		return err
	}
	world := effects.New(s.Effects())
	repositories := lists.Map(s.cfg.Repositories, func(r schema.Repository) string { return r.Name })
	token, release, err := s.LockAll(ctx, world.Locks, st, "abandon", repositories, func(name string, err error) bool {
		s.Noticef("Continuing without the lock of repository %q: %v\n", name, err)
		return true
	})
	defer release()
	if err != nil {
		return KeptOut(err, "It may be the run that you want to give up, so nothing was changed", "press Ctrl-C where it runs, or wait until it ends")
	}
	if st, err = s.Observe(ctx); err != nil {
		return err
	}
	now := cluster.LeftRecoveries(s.cfg, st)
	for _, l := range left {
		if !slices.ContainsFunc(now, func(o cluster.LeftRecovery) bool { return o.ID == l.ID && o.Ends() }) {
			return &apply.NotGivenUpError{Reason: "The recovery " + l.ID + " has changed in the meantime"}
		}
		on := apply.LeftOnHosts{Cluster: s.cfg.Cluster.Name, Recovery: l.ID, Hosts: st.Hosts, Token: token}
		if err := on.GiveUp(ctx, s.ports(&plan.Plan{})); err != nil {
			return err
		}
	}
	return nil
}

// HostsNamed are the hosts with these names.
func HostsNamed(st *state.State, names []string) []state.Host {
	return slices.DeleteFunc(slices.Clone(st.Hosts), func(h state.Host) bool { return !slices.Contains(names, h.Name) })
}

// NoUnfinished refuses while a run on this machine is unfinished: what it set
// aside is its own yet.
func (s *Session) NoUnfinished() error {
	unfinished, err := s.InterruptedRuns()
	if err != nil || len(unfinished) == 0 {
		return err
	}
	code, _ := diag.Lookup(diag.UnfinishedRun)
	return diag.Diagnostic{Severity: diag.Error, Code: diag.UnfinishedRun, Summary: code.Title,
		Detail: "What it set aside may still be needed, so nothing was deleted. Its journal is in " + unfinished[0].Dir + ".", Remedy: finishOrGiveUp}
}

// ReportUnseen names the hosts of which it is not known what lies there, and tells whether there are any.
func (s *Session) ReportUnseen(st *state.State, nodes []string) bool {
	var unseen []words.OfNode
	for _, h := range st.Hosts {
		if h.Target == "none" || len(nodes) > 0 && !slices.Contains(nodes, h.Name) {
			continue
		}
		if h.Looked == state.Present {
			if h.VolumeHoldersLooked != state.Present {
				s.Noticef("%s: Docker does not list its containers, so requeen can't tell if one protects volumes there.\n", h.Name)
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
		fmt.Fprintln(s.Err, words.Sentence(text))
	}
	return len(unseen) > 0
}

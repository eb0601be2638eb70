package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

type planFlags struct {
	configFlags
	wish
	json, detailed, refreshOnly bool
	out, state                  string
}

// check refuses flags that do not go together.
func (f planFlags) check() error {
	if err := f.wish.check(); err != nil {
		return err
	}
	if err := f.lockFits(f.wish); err != nil {
		return err
	}
	if f.refreshOnly && (f.wish.asked() || f.out != "" || !f.lock) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-refresh-only does not make a plan",
			Detail: "So it can't be combined with -out, -backup, -restore, -onto, -only, -exclude, -target or -lock=false.",
			Remedy: "remove those flags, or remove -refresh-only"}
	}
	return nil
}

const planHelp = `Checks the hosts, the swarm and the repositories, and prints the steps that would
make everything as configured. Each step has its reason, its risk, and how many
managers may still fail after it. Nothing is changed.

If the quorum is lost, the plan uses the least drastic recovery that works and that
recovery.allow permits: it starts Docker and unlocks managers, or builds a new
cluster from the most recent manager, or restores the newest verified backup. It can
take two minutes until requeen is sure that the quorum is lost; plan waits that long.

Exit status: 0; or 1 after an error, or if something is due but can't be done.
With -detailed-exitcode, 2 if there are steps.`

// planMore is for the man page.
const planMore = `The shape of the swarm: requeen lets new nodes join and sets roles, labels,
availability and settings as configured, one manager at a time and the leader last.
Before that it starts Docker on nodes where it is stopped, and unlocks locked
managers. If Docker should stay stopped on a node, mask its systemd unit. The plan
also names what no step can reach, and what you can do about it.

Restores: -restore restores a backup even if the swarm is healthy. The swarm then
goes back in time, and the plan says what you lose. Application data is restored
together with the swarm, on the node where it is configured now, before the services
that use it start. Existing data is set aside, not deleted. Without -restore, data is
only restored where there is none.

Parts of a backup: -only and -exclude choose swarm, volume.NAME and directory.NAME.
What an applications block has found is called volume.DOCKER_NAME, directory./PATH and
image.NAME:TAG, as requeen backup show lists it. Where several nodes have one of that
name, NAME@NODE is that of one node, and NAME alone stands for all of them. Without
swarm, a running swarm stays as it is, except for the services that use the data.

Single objects: -only also restores objects into a running swarm, for instance after
docker stack rm: secret.NAME, config.NAME, network.NAME, service.NAME and stack.NAME.
You can list several and use *; missing stands for everything that the backup has and
the swarm does not. A service brings the objects that it uses. Identical objects stay
as they are. A service that differs goes back to its version in the backup, if you
approve that. latest is the newest backup that contains everything you name.
secret.OLD=NEW restores a secret or config under a new name, if its own is taken.

While it plans a restore, requeen decrypts the backup in memory, if this machine has
its key (identity) and the unlock key. The plan can then say which containers stop,
and, if the swarm is running, which services, secrets, configs, networks and nodes
come back, are lost or change.

-lock=false plans without any lock, for days on which the repository is lost too
(RQ126). Such a plan makes no backup. The old state of the chosen manager stays on its
host, set aside. If no repository can be used, a new cluster needs no flag for that.

-state plans from a file that requeen observe has written. requeen then contacts
nothing, runs no command, and needs neither the key nor the unlock key. apply checks
such a plan against the hosts like any other. The functions env and file still run
on this machine: don't plan an unreviewed pull request where secrets are in the
environment.

-target limits the plan to some nodes and backups, and to what interrupted runs left.
-refresh-only plans nothing: it shows how the swarm differs from the configuration,
and how old the backups are. Together with -detailed-exitcode, its exit status is 2 if
something differs or is due, and 1 if there are no differences but requeen could not
check everything.`

func newPlanCommand(a *app) *cobra.Command {
	var f planFlags
	cmd := &cobra.Command{
		Use:         "plan",
		Short:       "Show what apply would do, and why",
		Long:        planHelp,
		Annotations: map[string]string{more: planMore},
		Example: `  requeen plan
  requeen plan -backup -out tonight.plan
  requeen plan -restore=latest -onto=m1 -out back.plan
  requeen plan -restore=latest -only=volume.pgdata -out data.plan
  requeen plan -restore=latest -only=secret.db_password,stack.shop
  requeen plan -state prod.state.json -out reviewed.plan
  requeen plan -target=w1 -target=backup.state
  requeen plan -refresh-only -detailed-exitcode
  requeen -chdir=clusters/prod plan -detailed-exitcode`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := f.check()
			if err == nil {
				err = a.plan(cmd, f)
			}
			return a.told(f.json, err)
		},
	}
	f.register(cmd)
	f.journalFlag(cmd)
	f.timeoutFlag(cmd)
	f.lockFlag(cmd)
	f.wish.flags(cmd, "")
	a.compactFlag(cmd)
	cmd.Flags().StringVar(&f.out, "out", "", "save the plan in `FILE`, for show and apply")
	stateFlag(cmd, &f.state, "")
	cmd.Flags().BoolVar(&f.refreshOnly, "refresh-only", false, "only show differences from the configuration")
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON lines (see requeen schema -for=plan-stream)")
	cmd.Flags().BoolVar(&f.detailed, "detailed-exitcode", false, "exit with 2 if there are steps")
	f.questionsFlag(cmd)
	a.completeNodes(cmd, &f.configFlags)
	return cmd
}

// stateFlag is for the commands that plan; when says in front of it when it holds.
func stateFlag(cmd *cobra.Command, state *string, when string) {
	cmd.Flags().StringVar(state, "state", "", when+"plan from `FILE`, written by requeen observe; contact nothing")
}

func (a *app) plan(cmd *cobra.Command, f planFlags) error {
	s, err := a.openAt(&f.configFlags, f.state) // not yet interruptible: a pipe is read that may never end
	if err != nil {
		return err
	}
	defer s.close()
	ctx, stop := interruptible(cmd)
	defer stop()
	s.noLock = !f.lock
	if err := s.checkOut(f.out, f.state, f.inputs); err != nil {
		return err
	}
	if err := f.wish.fits(s.cfg); err != nil {
		return err
	}
	if f.refreshOnly {
		return s.showDrift(ctx, f)
	}
	if err := s.warnUnfinished(); err != nil {
		return err
	}
	p, err := s.decided(ctx, f.wish, f.json)
	if err != nil {
		return err
	}
	_, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	if f.out != "" {
		if err := planfile.Write(f.out, p); err != nil {
			return err
		}
		if err := s.noteRestore(p); err != nil {
			fmt.Fprintf(a.err, "requeen could not protect the backup that this plan restores (%v): a prune may delete it before you apply the plan.\n", err)
		}
	}
	switch {
	case f.out != "":
		a.reasons = a.review(p, digest, f.out).Reasons()
	case !f.asked() && f.lock && f.state == "" && len(f.inputs) == 0: // else it would plan something else
		a.reasons = view.Typed(a.chdir, "plan -json")
	}
	if err := s.printPlan(p, digest, f.json); err != nil {
		return err
	}
	if f.out != "" && !f.json {
		s.saved(p, digest, f.out)
	}
	return planStatus(p, f.detailed)
}

// saved says what to type next. The digest stays the last line of the standard output.
func (s *session) saved(p *plan.Plan, digest, file string) {
	text := "Saved in " + file + "."
	if len(p.Steps) > 0 {
		text += " To run exactly this plan:\n  " + s.app.review(p, digest, file).Command()
	}
	fmt.Fprintln(s.app.err, text)
}

func (s *session) printPlan(p *plan.Plan, digest string, asJSON bool) error {
	changes := s.restoreDiff(p)
	if asJSON {
		given := s.recordedLines()
		if changes != nil {
			given = append(given, changes.Lines(p.PlannedAt)...)
		}
		return writeReviewed(s.app.out, view.PlanLines(p, digest, given...)...)
	}
	s.showRecorded()
	if changes != nil {
		s.app.screen(s.app.out).RestoreDiff(*changes)
	}
	s.app.screen(s.app.out).Plan(p, digest)
	return nil
}

// planStatus is the exit status that planHelp promises.
func planStatus(p *plan.Plan, detailed bool) error {
	switch {
	case len(p.Steps) > 0 && detailed:
		return exitStatus(diag.ExitChanges)
	case len(p.Steps) == 0 && len(p.Unmet) > 0:
		return exitStatus(diag.ExitError)
	}
	return nil
}

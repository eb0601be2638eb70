package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/command/operation"
)

const planHelp = `Checks the hosts, the swarm and the repositories, and prints the steps that would make them
match the configuration. Each step shows its reason, its risk, and how many managers may
still fail after it. Nothing is changed.

If the quorum is lost, the plan uses the least drastic recovery that works and that
recovery.allow permits: it starts Docker and unlocks managers, or builds a new cluster from
the most recent manager, or restores the newest verified backup. It can take two minutes
before requeen is sure that the quorum is lost; plan waits that long.

Exit status: 0 on success; 1 after an error, or if something is due but can't be done, such
as a refused recovery or change of nodes, or a schedule with a missing variable. A plan
without steps has the same exit status as apply. With -detailed-exitcode, 2 if there are
steps.`

// planMore is for the man page.
const planMore = `Nodes and settings: requeen joins new nodes and sets roles, labels, availability and
settings as configured, one manager at a time and the leader last. Before that it starts
Docker on nodes where it is stopped, and unlocks locked managers. If Docker should stay
stopped on a node, mask its systemd unit. The plan also lists the differences that no step
can fix, and what you can do about them.

Restores: -restore restores a backup even if the swarm is healthy. The swarm then goes back
in time, and the plan says what you lose. Application data is restored together with the
swarm, on the node where it is configured now, before the services that use it start.
Existing data is set aside, not deleted. Without -restore, data is only restored where there
is none.

Parts of a backup: -only and -exclude choose swarm, volume.NAME and directory.NAME. What an
applications block has found is called volume.DOCKER_NAME, directory./PATH and
image.NAME:TAG, as requeen backup show lists it. Where several nodes have a source with the
same name, NAME@NODE selects one node's source, and NAME alone selects all of them. Without
swarm, a running swarm stays as it is, except for the services that use the data. A name
that matches nothing is refused, and the closest match is suggested.

Single objects: -only also restores objects into a running swarm, for instance after docker
stack rm: secret.NAME, config.NAME, network.NAME, service.NAME and stack.NAME. You can list
several and use *; missing stands for everything that the backup has and the swarm does not.
A service is restored with the objects that it uses. Identical objects stay as they are. A
service that differs goes back to its version in the backup, if you approve that. latest is
the newest backup that contains everything you name. secret.OLD=NEW restores a secret or
config under a new name, if its old name is taken.

While it plans a restore, requeen decrypts the backup in memory, if this machine has its key
(identity) and the unlock key. The plan can then say which containers stop, and, if the
swarm is running, which services, secrets, configs, networks and nodes come back, are lost
or change.

-lock=false plans without any lock, for cases in which the repository is lost too (RQ126).
Such a plan makes no backup. The old state of the chosen manager stays on its host, set
aside. If no repository can be used, a plan that builds a new cluster does not need this
flag.

-state plans from a file that requeen observe has written. requeen then contacts nothing,
runs no command, and needs neither the key nor the unlock key. apply checks such a plan
against the hosts like any other. The functions env and file still run on this machine:
don't plan an unreviewed pull request where secrets are in the environment.

-target limits the plan to some nodes and backups, and to what interrupted runs left.
-refresh-only plans nothing: it shows how the swarm differs from the configuration, and how
old the backups are. Together with -detailed-exitcode, its exit status is 2 if something
differs or is due, and 1 if there are no differences but requeen could not check everything.`

func newPlanCommand(a *app) *cobra.Command {
	var opts operation.PlanOptions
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
			return a.writeErrorIfJSONMode(a.operations.Plan(cmd.Context(), opts))
		},
	}
	a.varFlags(cmd)
	a.addJournalFlag(cmd)
	a.addTimeoutFlag(cmd)
	a.addLockFlag(cmd)
	addPlanRequestFlags(cmd, &opts.Request, "")
	a.addCompactWarningsFlag(cmd)
	a.addVerboseFlag(cmd)
	cmd.Flags().StringVar(&opts.OutputPath, "out", "", "save the plan in `FILE`, for show and apply")
	a.addStateFlag(cmd, "")
	cmd.Flags().BoolVar(&opts.RefreshOnly, "refresh-only", false, "only show differences from the configuration")
	cmd.Flags().BoolVar(&a.JSON, "json", false, "print JSON lines (see requeen schema -for=plan-stream)")
	cmd.Flags().BoolVar(&opts.DetailedExitCode, "detailed-exitcode", false, "exit with 2 if there are steps")
	a.addInputFlag(cmd)
	return cmd
}

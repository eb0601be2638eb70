package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/state"
)

func newBackupVerifyCommand(a *app) *cobra.Command {
	var level, on string
	var readAll bool
	cmd := &cobra.Command{
		Use:   "verify ID|latest",
		Short: "Check that a backup is intact and can be decrypted",
		Long: `Reads every file of a backup, checks its digest, and decrypts the backup in memory. The
levels are:

  objects   every file exists and is unchanged
  raft      the backup can be decrypted, and is complete and consistent
  plan      requeen can plan a restore on your hosts (checks them, changes nothing)
  boot      a second Docker daemon restored the backup (see requeen backup drill)

Without -level, requeen checks up to raft if it has the keys, and otherwise says which key
is missing. With -level, it is an error if that level is not reached.

For an incremental source larger than 1 GiB, requeen reads a different eighth of the data
each day; -read-all reads everything. At level raft and above, restic also checks that no
chunk is missing.

latest is the backup that plan -restore=latest would restore. If a newer backup is damaged
or suspect, or a trial recovery has stored backups in the same repository, requeen asks for
an ID.

The result is recorded in the manifest, so that requeen status can report when a backup was
last test-decrypted. A damaged backup is suspect until a later check finds it intact. If it
contains volumes or directories, that check must be a drill (requeen backup drill).

A backup of an auto-locked swarm needs its unlock key: the one stored with it
(unlock_key_escrow), or cluster.unlock_key.`,
		Example:           "  requeen backup verify latest\n  requeen backup verify -level=plan latest",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backups.VerifyBackup(cmd.Context(), args[0], level, on, readAll)
		},
	}
	a.addRepositoryFlags(cmd)
	a.addJSONFlag(cmd)
	a.addJournalFlag(cmd)
	cmd.Flags().StringVar(&level, "level", "",
		"check up to `LEVEL`: objects, raft, plan or boot (default raft, if the keys are available)")
	mayBe(cmd, "level", state.LevelObjects, state.LevelRaft, state.LevelPlan, state.LevelBoot)
	cmd.Flags().StringVar(&on, "on", "", "with -level=boot: run the test on `NODE` (default this machine)")
	cmd.Flags().BoolVar(&readAll, "read-all", false,
		"read all data of incremental sources (default one eighth per day for sources above 1 GiB)")
	return cmd
}

package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// live is what stands for the swarm as it is now, in place of a backup's ID.
const live = "live"

func newBackupDiffCommand(a *app) *cobra.Command {
	var f repositoryFlags
	cmd := &cobra.Command{
		Use:   "diff ID|latest|live ID|latest|live",
		Short: "Compare two backups, or a backup with the running swarm",
		Long: `Shows what differs in the second backup: services, secrets, configs, networks and nodes.
For volumes, directories and images it only says which side has them. requeen decrypts both
backups in memory.

Use live for the running swarm. requeen backup diff ID live shows what has changed since
the backup; requeen backup diff live ID shows what a restore would change.

Secret values, environment variables, command lines, driver options, and labels that look
like a password or a key are never shown, only that they differ.

A backup of an auto-locked swarm needs its unlock key: the one stored with it, or
cluster.unlock_key.`,
		Example:           "  requeen backup diff 20260301T031000Z-0a1b2c latest\n  requeen backup diff latest live",
		Args:              cobra.ExactArgs(2),
		ValidArgsFunction: completeCompared,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backupDiff(cmd, f, args)
		},
	}
	f.register(cmd)
	f.jsonFlag(cmd)
	return cmd
}

// completeCompared offers the newest backup and the living swarm.
var completeCompared = cobra.FixedCompletions([]string{cobra.CompletionWithDesc("latest", "the newest backup"),
	cobra.CompletionWithDesc(live, "the running swarm")}, cobra.ShellCompDirectiveNoFileComp)

func (a *app) backupDiff(cmd *cobra.Command, f repositoryFlags, args []string) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	if args[0] == live && args[1] == live {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Both sides are the running swarm", Remedy: "use a backup for one of them"}
	}
	open, err := a.openRepositories(ctx, &f)
	if err != nil {
		return err
	}
	var backup state.Backup
	var unchecked []string
	ids, specs, err := compared(args, func(id string) (_ state.Backup, list []state.Spec, err error) {
		backup, list, err = open.specs(ctx, id)
		return backup, list, err
	},
		func(swarmID string) (list []state.Spec, err error) {
			list, unchecked, err = a.liveSpecs(ctx, &f.configFlags, cmp.Or(open.cfg.Cluster.ID, swarmID), &backup)
			return list, err
		})
	if err != nil {
		return err
	}
	list := specdiff.Compare(specs[0], specs[1])
	if f.json {
		return writeLines(a.out, view.BackupDiff{First: ids[0], Second: ids[1], Objects: list, NotChecked: unchecked})
	}
	screenOf(a.out).SpecDiff(ids[0], ids[1], list)
	screenOf(a.out).DiffNotChecked(unchecked)
	if ids[1] == live && slices.ContainsFunc(list, func(o specdiff.Object) bool {
		return o.Change == specdiff.Removed && (slices.Contains(plan.ObjectKinds, o.Kind) || slices.Contains(dataKinds, o.Kind))
	}) {
		fmt.Fprintf(a.out, "To restore what is missing: requeen plan -restore=%s -only=missing\n", ids[0])
	}
	return nil
}

// compared gives what the arguments stand for. The backup comes first: the living swarm is the one that it
// is of, and somebody may have begun another on a manager.
func compared(args []string, open func(id string) (state.Backup, []state.Spec, error), ask func(swarmID string) ([]state.Spec, error)) (ids [2]string, specs [2][]state.Spec, err error) {
	swarmID := ""
	for i, id := range args {
		if id == live {
			continue
		}
		var b state.Backup
		if b, specs[i], err = open(id); err != nil {
			return ids, specs, err
		}
		ids[i], swarmID = b.ID, b.SwarmID
	}
	if i := slices.Index(args, live); i >= 0 {
		ids[i] = live
		specs[i], err = ask(swarmID)
	}
	return ids, specs, err
}

// specs opens a backup and tells what it holds, with its data.
func (o opened) specs(ctx context.Context, id string) (state.Backup, []state.Spec, error) {
	var key []byte
	if o.cfg.Cluster.UnlockKey.Known() {
		key = []byte(o.cfg.Cluster.UnlockKey.Reveal())
	}
	repo, b, err := o.findWhole(ctx, id)
	if err != nil {
		return b, nil, err
	}
	if b.Autolocked && len(key) == 0 && !b.KeyEscrowed() {
		return b, nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NoUnlockKey, Summary: "Backup " + b.ID + " can't be decrypted without its unlock key",
			Detail: "The swarm was auto-locked at that time. The unlock key has the fingerprint " + b.KeySHA256 + ".", Remedy: "set cluster.unlock_key to the unlock key of that time"}
	}
	list, _, err := effects.Contents(ctx, repo, b, key, nil)
	if err == nil {
		list = append(list, dataSpecs(b)...)
	}
	return b, list, err
}

// dataSpecs are the volumes, directories and images that a backup holds, which are compared by
// that alone.
func dataSpecs(b state.Backup) []state.Spec {
	var list []state.Spec
	for _, d := range b.Data {
		if !d.Missing {
			list = append(list, state.Spec{Kind: d.Kind, Name: d.Name, ID: d.ID()})
		}
	}
	return list
}

// liveSpecs asks a manager what a swarm holds now, and the hosts for their data. unchecked are the backup's
// sources of which that is not known.
func (a *app) liveSpecs(ctx context.Context, f *configFlags, swarmID string, b *state.Backup) (list []state.Spec, unchecked []string, err error) {
	s, err := a.open(f)
	if err != nil {
		return nil, nil, err
	}
	defer s.close()
	if list, _, err = effects.New(s.effects()).LiveSpecs(ctx, swarmID); err != nil {
		return nil, nil, err
	}
	st, err := s.look(ctx, observe.Options{Storage: true})
	if err != nil {
		return nil, nil, err
	}
	data, unchecked := liveData(cluster.Join(s.cfg, st), b)
	return append(list, data...), unchecked, nil
}

// liveData returns the sources of a backup that are not known to be gone, and those that it lacks and the
// next backup of its block would take.
func liveData(c *cluster.Cluster, b *state.Backup) (list []state.Spec, unchecked []string) {
	var held schema.Backup
	for _, d := range b.Data {
		if d.Missing {
			continue
		}
		if place, ok := c.PlaceOf(b, d); ok && d.Image == nil {
			held.Data = append(held.Data, schema.Data{Kind: place.Kind, Node: place.Node, Volume: place.Volume, Path: place.Path})
		}
		presence := c.Presence(b, d)
		if presence != state.Absent {
			list = append(list, state.Spec{Kind: d.Kind, Name: d.Name, ID: d.ID()})
		}
		if presence == state.Unknown {
			unchecked = append(unchecked, d.ID())
		}
	}
	block := c.Declared.Backup(b.Backup)
	if block == nil {
		return list, unchecked
	}
	for _, s := range c.Inventory().TakenBy(*block) {
		isHeld := b.Holds(s.ID()) || s.DeclaredIn(held) != nil
		if !isHeld && s.Unreadable == "" {
			list = append(list, state.Spec{Kind: s.Kind, Name: s.Name, ID: s.ID()})
		}
	}
	return list, unchecked
}

// restoreDiffTime bounds how long a plan waits for what its restore changes.
const restoreDiffTime = 30 * time.Second

// restoreDiff is what a plan's restore changes of the swarm that answers; nil where
// the backup was not opened or no manager tells what there is.
func (s *session) restoreDiff(p *plan.Plan) *view.RestoreDiff {
	if p.Recovery == nil || p.Recovery.Rung != plan.RungRestore || !p.Recovery.Asked || s.pool == nil || s.recorded != nil {
		return nil
	}
	held, opened := s.specs[backupAt{p.Recovery.Repository, p.Recovery.Backup}]
	if !opened {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), restoreDiffTime)
	defer cancel()
	now, _, err := effects.New(s.effects()).LiveSpecs(ctx, p.Fingerprint.SwarmID)
	if err != nil {
		return nil
	}
	return &view.RestoreDiff{Backup: p.Recovery.Backup, Objects: specdiff.Compare(now, held)}
}

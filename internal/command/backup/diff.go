package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// live is what stands for the swarm as it is now, in place of a backup's ID.
const live = "live"

// DiffBackups compares the two backups that args name. "live" stands for the running swarm.
func (s *Commands) DiffBackups(ctx context.Context, args []string) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if args[0] == live && args[1] == live {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Both arguments are the running swarm",
			Remedy: "use a backup for one of them"}
	}
	open, err := s.OpenRepositories(ctx, s.OnlyRepositoryName, "")
	if err != nil {
		return err
	}
	var backup state.Backup
	var backups []state.Backup
	var unchecked []string
	var inventory *state.State
	ids, specs, err := compared(args, func(id string) (_ state.Backup, list []state.Spec, err error) {
		backup, list, err = heldSpecs(ctx, open, id)
		backups = append(backups, backup)
		return backup, list, err
	},
		func(swarmID string) (list []state.Spec, err error) {
			list, unchecked, inventory, err = s.liveSpecs(ctx, cmp.Or(open.Config.Cluster.ID, swarmID), &backup)
			return list, err
		})
	if err != nil {
		return err
	}
	list := s.withinPartial(specdiff.Compare(specs[0], specs[1]), backups)
	if len(backups) == 2 {
		list = appendRowCountChanges(list, &backups[0], &backups[1])
	}
	if s.JSON {
		return terminal.WriteJSONLines(s.Out, view.BackupDiff{First: ids[0], Second: ids[1], Objects: list, NotChecked: unchecked})
	}
	s.ScreenOf(s.Out).SpecDiff(ids[0], ids[1], list)
	s.ScreenOf(s.Out).DiffNotChecked(unchecked)
	if ids[1] == live && s.Config().Capabilities().RestoresParts && slices.ContainsFunc(list, func(o specdiff.Object) bool {
		return o.Change == specdiff.Removed && (slices.Contains(plan.ObjectKinds, o.Kind) || slices.Contains(planning.DataKinds, o.Kind))
	}) {
		screen := s.ScreenOf(s.Out)
		screen.Advisor = s.restoreAdvisor(ctx, inventory)
		screen.Offer("To restore what is missing: ", cmdline.PlanRestore(ids[0], plan.PartMissing))
	}
	if slices.ContainsFunc(backup.Data, func(d state.BackupData) bool { return d.Kind == state.DataVolume || d.Kind == state.DataDirectory }) {
		_, _ = fmt.Fprintln(s.Err, "Files are not compared. To compare them between two backups, add: -in VOLUME")
	}
	if slices.ContainsFunc(backup.Data, func(d state.BackupData) bool { return len(d.Databases)+len(d.Contents) > 0 }) {
		_, _ = fmt.Fprintln(s.Err, "Only row counts are compared, and only between two backups that have recorded them.")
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

// heldSpecs opens a backup and tells what it holds, with its data.
func heldSpecs(ctx context.Context, o catalog.Catalog, id string) (state.Backup, []state.Spec, error) {
	key := workspace.UnlockKey(o.Config)
	repo, b, err := o.FindWhole(ctx, id, catalog.AnyBackup)
	if err != nil {
		return b, nil, err
	}
	if b.Autolocked && len(key) == 0 && !b.KeyEscrowed() {
		return b, nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NoUnlockKey, Summary: "Backup " + b.ID + " can't be decrypted without its unlock key",
			Detail: "The swarm was auto-locked at that time. The unlock key has the fingerprint " + b.KeySHA256 + ".", Remedy: "set cluster.unlock_key to the unlock key of that time"}
	}
	list, _, err := contents.Contents(ctx, repo, b, key, nil)
	if err == nil {
		list = append(list, dataSpecs(b)...)
		b, err = contents.WithDecryptedTableNames(ctx, repo, b)
	}
	return b, list, err
}

// withinPartial leaves out the data that one of two backups lacks only because it is of other applications.
func (s *Commands) withinPartial(list []specdiff.Object, backups []state.Backup) []specdiff.Object {
	for i, b := range backups {
		if !b.IsPartial() {
			continue
		}
		_, _ = fmt.Fprintf(s.Err, "Backup %s holds the data of %s only. No other data is compared.\n", b.ID,
			words.List(b.Only))
		other := backups[len(backups)-1-i]
		list = slices.DeleteFunc(list, func(o specdiff.Object) bool {
			id := o.Kind + "." + o.Name
			if d := other.Source(id); d != nil && b.Source(id) == nil {
				return !state.IncludesApplication(b.Only, append([]string{d.Application}, d.OtherApplications...)...)
			}
			return other.Container(id) != nil && !state.IncludesApplication(b.Only, other.Container(id).Application)
		})
	}
	return list
}

// dataSpecs are the volumes, directories, images and containers that a backup holds.
func dataSpecs(b state.Backup) []state.Spec {
	var list []state.Spec
	for _, d := range b.Data {
		if !d.Missing {
			list = append(list, dataSpec(d, ""))
		}
	}
	return append(list, containerSpecs(b.Containers)...)
}

// dataSpec is a source, of which only an image has something to compare: its ID. imageID replaces the backup's, unless it is empty.
func dataSpec(d state.BackupData, imageID string) state.Spec {
	s := state.Spec{Kind: d.Kind, Name: d.Name, ID: d.ID()}
	if d.Image != nil {
		s.Fields = map[string]state.SpecField{"id": {Value: state.ShortDigest(cmp.Or(imageID, d.Image.ID))}}
	}
	return s
}

// imageInUse returns the ID of the image that the next backup would store as a source, or "".
func imageInUse(c *cluster.Cluster, source string) string {
	for _, s := range c.Sources.Inventory().Sources {
		if s.ID() == source {
			return s.ImageID
		}
	}
	return ""
}

// containerSpecs are containers outside the swarm, which are compared by whether they were made anew.
func containerSpecs(containers []state.BackupContainer) []state.Spec {
	return lists.Map(containers, func(c state.BackupContainer) state.Spec {
		return state.Spec{Kind: state.ContainerIDPrefix, Name: c.Name + "@" + c.Node, ID: c.Origin}
	})
}

// liveSpecs asks a manager what a swarm holds now, and the hosts for their data. unchecked are the backup's
// sources of which that is not known, and st is the observation.
func (s *Commands) liveSpecs(ctx context.Context, swarmID string, b *state.Backup) (list []state.Spec, unchecked []string, st *state.State, err error) {
	if err := s.Open(); err != nil {
		return nil, nil, nil, err
	}
	if list, _, err = effects.New(s.EffectsOptions()).Contents.LiveSpecs(ctx, swarmID); err != nil {
		return nil, nil, nil, err
	}
	st, err = s.planner.Observer.Observe(ctx, observe.Options{Storage: true})
	if err != nil {
		return nil, nil, nil, err
	}
	data, unchecked := liveData(cluster.Join(s.Config(), st), b)
	return append(list, data...), unchecked, st, nil
}

// liveData returns the sources of a backup that are not known to be gone, and those that it lacks and the
// next backup of its block would take.
func liveData(c *cluster.Cluster, b *state.Backup) (list []state.Spec, unchecked []string) {
	var held schema.Backup
	for _, d := range b.Data {
		if d.Missing {
			continue
		}
		if place, ok := c.Locator.CurrentLocationOf(b, d); ok && d.Image == nil {
			held.Data = append(held.Data, schema.Data{Kind: place.Kind, Node: place.Node, Volume: place.Volume, Path: place.Path})
		}
		presence := c.Locator.PresenceOnHosts(b, d)
		if presence != state.Absent {
			list = append(list, dataSpec(d, imageInUse(c, d.ID())))
		}
		if presence == state.Unknown {
			unchecked = append(unchecked, d.ID())
		}
	}
	block := c.Declared.Backup(b.Backup)
	if block == nil {
		return list, unchecked
	}
	list = append(list, containerSpecs(lists.Filter(c.Sources.StandaloneContainersOf(*block), func(o state.BackupContainer) bool { return state.IncludesApplication(b.Only, o.Application) }))...)
	for _, s := range c.Sources.Inventory().SourcesIncludedBy(*block) {
		isHeld := b.Holds(s.ID()) || s.ExplicitlyDeclaringDataBlock(held) != nil
		if !isHeld && s.UnreadableReason == "" && state.IncludesApplication(b.Only, c.Workloads.ApplicationsOf(s)...) {
			list = append(list, state.Spec{Kind: s.Kind, Name: s.Name, ID: s.ID()})
		}
	}
	return list, unchecked
}

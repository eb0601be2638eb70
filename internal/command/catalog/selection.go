package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// beginsID matches what may be the beginning of a backup's ID, or its end.
var beginsID = regexp.MustCompile(`^([0-9a-f]*|[0-9]{8}T[0-9]*(Z(-[0-9a-f]*)?)?)$`)

// CheckLatest refuses a word that is no backup's ID and was probably meant to be latest or a time. before is what
// stands in front of it where it is typed.
func CheckLatest(typed, before string) error {
	if _, isTime := state.ParseBackupCutoffTime(typed, time.Time{}); isTime || typed == "latest" || beginsID.MatchString(typed) {
		return nil
	}
	d := diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no backup %q", typed), Detail: "Nothing was done.",
		Remedy: `name it by its ID, as latest, or by a time: yesterday, 12h, 3d, 2026-03-10, "2026-03-10 14:00". To see all backups: requeen backup list`}
	if word := words.NearestSimilarName(typed, []string{"latest", "yesterday"}); word != "" {
		d.Remedy = fmt.Sprintf("Did you mean %s%s?", before, word)
	}
	return d
}

func AnyBackup(*state.Backup) bool { return true }

// IsWhole reports whether nothing is known to be wrong with what is stored of a backup.
func IsWhole(b state.Backup) bool { return b.Problem == nil && !b.StoredDamaged() }

// FindBackup finds a backup to check or to remove, in the first repository that has it. Its "latest" passes over
// no damaged or suspect backup: a check that succeeds on an older one would hide that.
func (o Catalog) FindBackup(ctx context.Context, id string) (*repository.Repository, state.Backup, error) {
	copies, err := o.Find(ctx, id, true, AnyBackup)
	return o.BestCopy(copies[:min(1, len(copies))], err)
}

// FindWhole finds a backup to read, and a whole copy of it where there is one. It is the newest that the first want accepts,
// else the second, and so on.
func (o Catalog) FindWhole(ctx context.Context, id string, wants ...lineage.BackupPredicate) (*repository.Repository, state.Backup, error) {
	copies, err := o.Find(ctx, id, false, wants...)
	return o.BestCopy(copies, err)
}

// FindSource finds a backup to read one source from, which may be partial. held returns the source's ID in a backup, or
// "". A copy that its service has left behind comes last, unless the name has its node.
func (o Catalog) FindSource(ctx context.Context, id, name string, held func(*state.Backup) string) (*repository.Repository, state.Backup, error) {
	o.latestMayBePartialBackup = true
	anyCopy := func(b *state.Backup) *state.BackupData { return b.Source(held(b)) }
	current := func(b *state.Backup) *state.BackupData {
		if d := anyCopy(b); d != nil && (!d.IsLeftBehind || strings.Contains(name, "@")) {
			return d
		}
		return nil
	}
	var queries []restorepoint.Query
	for _, copyIn := range []func(*state.Backup) *state.BackupData{current, anyCopy} {
		q := restorepoint.Of(restorepoint.Source{CopyIn: copyIn}, restorepoint.UndoLoss)
		q.NeedsFiles = true
		queries = append(queries, q)
	}
	copies, err := o.find(ctx, id, false, queries)
	return o.BestCopy(copies, err)
}

// BestCopy returns the first of a backup's copies with the least known damage, or err.
func (o Catalog) BestCopy(copies []lineage.Candidate, err error) (*repository.Repository, state.Backup, error) {
	if err != nil {
		return nil, state.Backup{}, err
	}
	damage := func(c lineage.Candidate) int {
		if !IsWhole(*c.Backup) {
			return math.MaxInt
		}
		return len(c.Backup.DamagedSources())
	}
	c := slices.MinFunc(copies, func(a, b lineage.Candidate) int { return cmp.Compare(damage(a), damage(b)) })
	return o.RepositoriesByName[c.Repository], *c.Backup, nil
}

// Find returns the copies of one backup, in the order of the configuration. id is its ID, a unique prefix of that, its short ID,
// "latest", or a time. A backup that is named by its ID is found also where another repository can't be listed.
func (o Catalog) Find(ctx context.Context, id string, checks bool, wants ...lineage.BackupPredicate) ([]lineage.Candidate, error) {
	var queries []restorepoint.Query
	for _, want := range wants {
		queries = append(queries, restorepoint.Query{}.In(want))
	}
	return o.find(ctx, id, checks, queries)
}

// find is Find for the first of some queries that has an answer.
func (o Catalog) find(ctx context.Context, id string, checks bool, queries []restorepoint.Query) (copies []lineage.Candidate, err error) {
	if err := CheckLatest(id, ""); err != nil {
		return nil, err
	}
	before, isTime := state.ParseBackupCutoffTime(id, o.Now().Local())
	isChosen := isTime || id == "latest"
	var lists []state.Repository
	var unlisted error
	for _, r := range o.Config.Repositories {
		if repo := o.RepositoriesByName[r.Name]; repo != nil {
			backups, err := repo.List(ctx)
			if err != nil && (isChosen || ctx.Err() != nil) {
				return nil, err
			}
			lists, unlisted = append(lists, state.Repository{Name: r.Name, Backups: backups}), errors.Join(unlisted, err)
		}
	}
	if o.OnSuspectedBackupLoss != nil && unlisted == nil && slices.ContainsFunc(lists, IsEmptyOrHasDamagedBackup) {
		o.OnSuspectedBackupLoss(ctx)
	}
	state.PropagateDrillResults(lists)
	if typed := id; isChosen {
		if isTime && o.ReplaysWAL || hasSeveralEpochs(lists) { // WAL shows which of them still runs.
			o.listWAL(ctx, lists)
		}
		if id, err = o.latest(lists, typed, before, checks, queries); err != nil {
			return nil, err
		}
		if isTime {
			_, _ = fmt.Fprintf(o.SkippedBackupNotes, "%s means backup %s of %s.\n", words.Argument(typed), id, words.LocalTime(state.Backup{ID: id}.Taken().Local()))
		}
	}
	ids := map[string]bool{}
	for _, r := range lists {
		for i := range r.Backups {
			if b := &r.Backups[i]; state.NamesBackup(id, b.ID) {
				copies, ids[b.ID] = append(copies, lineage.Candidate{Backup: b, Repository: r.Name}), true
			}
		}
	}
	switch {
	case len(ids) == 0 && unlisted != nil:
		return nil, unlisted
	case len(ids) == 0:
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no backup %q", id),
			Detail: fmt.Sprintf("No backup of cluster %q in these repositories has this ID.", o.Config.HistoryName()),
			Remedy: "to see all backups: requeen backup list"}
	case len(ids) > 1:
		return nil, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q matches %d backups", id, len(ids)), Remedy: "type more of the ID"}
	}
	return copies, nil
}

// latest returns the ID that "latest" means without a live swarm, and says which backups that passes over.
// Unless before is zero, later backups do not count.
func (o Catalog) latest(
	lists []state.Repository, typed string, before time.Time, checks bool, queries []restorepoint.Query,
) (string, error) {
	isWanted := func(b *state.Backup) bool {
		return slices.ContainsFunc(queries, func(q restorepoint.Query) bool { return q.Admits(lineage.Candidate{Backup: b}) })
	}
	chooser := cluster.ChooserWithoutHosts(o.Config, lists, o.Now())
	if chooser.Backups.TakenBefore = before; o.latestMayBePartialBackup {
		chooser.Backups.PartialBackupFilter = isWanted
	}
	var point restorepoint.Point
	for _, q := range queries {
		if q.ComparesBranches = true; o.ReplaysWAL {
			q.At = state.ReplayTarget(typed, before)
		}
		if point = chooser.Choose(q); point.Backup != nil || point.Branches.IsAmbiguous() {
			break
		}
	}
	c, now := point.Branches, o.Now()
	refuse := func(code, summary, detail, remedy string) (string, error) {
		return "", diag.Diagnostic{Severity: diag.Error, Code: code, Summary: summary, Detail: detail, Remedy: remedy}
	}
	const unknown = "requeen can't tell which backup is the latest"
	switch {
	case c.NewerUnreadable != nil:
		b := c.NewerUnreadable.Backup
		return refuse(diag.BackupUnread, unknown, "It may be "+b.ID+": "+words.Sentence(b.Problem.Text),
			words.Sentence(b.Problem.Remedy)+" Or use the ID of a verified backup: requeen backup list")
	case c.IsAmbiguous():
		return refuse(diag.BackupUnfit, unknown, words.Capital(words.Sentence(c.DescribeAmbiguity())),
			"instead of latest, type the ID of the real swarm's backup")
	case c.Latest == nil: // no plan restores any, but the newest can still be shown, checked or read
		for _, n := range c.NewerSkipped {
			fault := lineage.ReasonUnusableAsLatest(n.Backup, now)
			if fault != "" && isWanted(n.Backup) {
				fmt.Fprintf(o.SkippedBackupNotes, "There is no usable backup. Using %s, though %s\n", n.Backup.ID, words.Sentence(words.Clause(fault)))
				return n.Backup.ID, nil
			}
		}
		if !before.IsZero() {
			return refuse(diag.BackupUnfit, "There is no backup from before "+words.LocalTime(before),
				"No backup that old can be used for this command.", "to see all backups: requeen backup list")
		}
		return refuse("", `There is no backup "latest"`,
			fmt.Sprintf("These repositories contain no backup of cluster %q that this command can use.",
				o.Config.HistoryName()), "to see all backups: requeen backup list")
	}
	latest := c.Latest.Backup
	if at := slices.IndexFunc(c.NewerSkipped, func(n lineage.Candidate) bool { return lineage.ReasonUnusableAsLatest(n.Backup, now) != "" }); at >= 0 {
		b := c.NewerSkipped[at].Backup
		unusable := words.Sentence("Backup " + b.ID + " can't be used: " + words.Clause(lineage.ReasonUnusableAsLatest(b, now)))
		if checks && lineage.ReasonUnusableAsLatest(b, b.TakenAt) != "" { // more is wrong with it than its date
			return refuse(diag.BackupUnfit, "The newest backup is not the one that a restore would use", unusable,
				fmt.Sprintf("instead of latest, type %s for the newest one, or %s for the one that a restore would use", b.ID, latest.ID))
		}
		fmt.Fprintf(o.SkippedBackupNotes, "%s Using the older backup %s.\n", unusable, latest.ID)
	}
	if latest.IsSuspectOnlyForSources() {
		fmt.Fprintf(o.SkippedBackupNotes, "Backup %s has data that failed a drill: %s\n", latest.ID, words.Sentence(latest.Checked.Drill.Problem))
	}
	for _, other := range c.OnOtherBranches {
		fmt.Fprintf(o.SkippedBackupNotes, "Backup %s is from another branch of the swarm. Using %s.\n", other.Backup.ID, latest.ID)
	}
	lacks := func(n lineage.Candidate) bool {
		return n.Backup.Backup == latest.Backup && lineage.ReasonUnusableAsLatest(n.Backup, now) == ""
	}
	if at := slices.IndexFunc(c.NewerSkipped, lacks); at >= 0 && len(c.OnOtherBranches) == 0 && len(point.Databases) == 0 {
		fmt.Fprintln(o.SkippedBackupNotes, passedOver(c.NewerSkipped[at].Backup, latest))
	}
	return latest.ID, nil
}

// passedOver says why a newer usable backup is not the latest one.
func passedOver(newer, latest *state.Backup) string {
	if newer.Epoch == latest.Epoch {
		return fmt.Sprintf("Backup %s has no good copy of what you asked for. Using the older backup %s.",
			newer.ID, latest.ID)
	}
	return fmt.Sprintf("Backup %s (made on %s) is dated later, but from another epoch. Using %s (made on %s). "+
		"If that recovery was only a test, type the other ID instead of latest.",
		newer.ID, cmp.Or(newer.Address, newer.Node), latest.ID, cmp.Or(latest.Address, latest.Node))
}

// listWAL adds the stored WAL to the listings of the repositories. A replay reports a listing that fails.
func (o Catalog) listWAL(ctx context.Context, lists []state.Repository) {
	for i, r := range lists {
		lists[i].Looked = state.Present
		lists[i].WAL, _ = o.RepositoriesByName[r.Name].WALStreams(ctx)
	}
}

func hasSeveralEpochs(lists []state.Repository) bool {
	isKnown := map[string]bool{}
	for _, r := range lists {
		for i := range r.Backups {
			isKnown[r.Backups[i].Epoch] = true
		}
	}
	return len(isKnown) > 1
}

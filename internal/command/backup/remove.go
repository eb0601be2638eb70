package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// removal is a backup that is to go, and where from.
type removal struct {
	open     catalog.Catalog
	backup   state.Backup
	from     []string // repositories
	restores []string // backups that saved plans and cut runs restore
	force    bool
}

// RemoveBackup removes a backup for good, after a question. Without force it refuses one that may still be needed.
func (s *Commands) RemoveBackup(parent context.Context, id string, force bool) error {
	ctx, stop := terminal.CancelOnInterrupt(parent)
	defer stop()
	open, err := s.OpenRepositories(ctx, "", "") // a copy elsewhere tells whether this one is the last
	if err != nil {
		return err
	}
	if s.OnlyRepositoryName != "" && open.RepositoriesByName[s.OnlyRepositoryName] == nil {
		return noRepository(open, s.OnlyRepositoryName, "-repository")
	}
	r := removal{open: open, force: force, restores: planning.BackupIDsOfPendingRestores(s.Workspace, s.Now())}
	unreached, err := r.find(ctx, s.OnlyRepositoryName, id)
	if err == nil {
		err = r.check(ctx)
	}
	if err != nil {
		return err
	}
	b := &r.backup
	fmt.Fprintf(s.Out, "This permanently removes backup %s from %s. It was taken %s ago%s.\n", b.ID,
		describeRepositories(r.from), words.Age(s.Now(), b.Taken()), terminal.PrintableText(r.words()))
	if !s.AutoApprove {
		stop() // an interrupt ends the question, and the program
		cluster := open.Config.Cluster.Name
		const question = "Type the cluster's name to remove it: "
		if err := s.RequireTypedClusterName(question, cluster, "Nothing was removed.", "-auto-approve"); err != nil {
			return err
		}
		ctx, stop = terminal.CancelOnInterrupt(parent)
		defer stop()
	}
	for _, name := range r.from {
		if err := s.removeFrom(ctx, &r, open.RepositoriesByName[name]); err != nil {
			return errors.Join(err, unreached)
		}
		fmt.Fprintf(s.Out, "Removed from repository %q.\n", name)
		r.from = slices.DeleteFunc(slices.Clone(r.from), func(n string) bool { return n == name })
	}
	return unreached
}

// removeLock takes the lock of the repository that a backup is removed from. One that is full has no
// room for a lock, and is where people remove backups: the cluster's stands in.
func removeLock(ctx context.Context, from *repository.Repository, run string, cluster clusterLocker) (lock ports.Lock, full bool, err error) {
	const undone = "nothing was removed from it"
	lock, err = lockRepositoryOrCluster(ctx, from, run, undone, cluster)
	if full = errors.Is(err, repoerr.ErrNoSpace); full {
		lock, err = lockClusterInstead(fmt.Sprintf("There is no free space for a lock in %s", from.URL()), undone, cluster)
	}
	return lock, full, notRemoved(err, full)
}

// removeFrom removes the backup from one repository while no other run can change that.
func (s *Commands) removeFrom(ctx context.Context, r *removal, repo *repository.Repository) error {
	id, full := r.backup.ID, false
	run := "backup remove " + id
	return s.withLock(ctx, func() (lock ports.Lock, err error) {
		lock, full, err = removeLock(ctx, repo, run, s.newClusterLocker(ctx, run))
		return lock, err
	}, func(ctx context.Context) error {
		if err := r.check(ctx); err != nil { // another run may have removed the one that was to stay
			return err
		}
		if full {
			err := s.removeFromOutOfSpaceRepository(ctx, repo, &r.backup, lock.Options{Run: run, FindDead: true})
			repo.RecordBackupRemoval(ctx, id, state.AbsenceRemoved, err)
			return err
		}
		err := repo.Remove(ctx, id)
		repo.RecordBackupRemoval(ctx, id, state.AbsenceRemoved, err)
		if err != nil {
			return err
		}
		s.pruneDataOfRemovedBackups(ctx, repo)
		return nil
	})
}

// words say what a backup is of, and how large.
func (r *removal) words() string {
	size := r.backup.Added()
	if r.backup.Node == "" {
		return ", " + words.Size(size)
	}
	return fmt.Sprintf(" from %s, %s", r.backup.Node, words.Size(size))
}

// find finds the backup, and the repositories that hold it. unreached are the errors of those that
// can't tell.
func (r *removal) find(ctx context.Context, only, id string) (unreached, err error) {
	in := r.open
	if only != "" {
		in.RepositoriesByName = map[string]*repository.Repository{only: r.open.RepositoriesByName[only]}
	}
	if _, r.backup, err = in.FindBackup(ctx, id); err != nil {
		return nil, err
	}
	var errs []error
	for _, repo := range in.RepositoriesInConfigOrder() {
		switch _, err := repo.GetBackup(ctx, r.backup.ID); {
		case err == nil, errors.Is(err, repoerr.ErrManifest):
			r.from = append(r.from, repo.Name())
		case !errors.Is(err, repoerr.ErrNotFound):
			errs = append(errs, err)
		}
	}
	if len(r.from) == 0 {
		return nil, errors.Join(errs...)
	}
	return errors.Join(errs...), nil
}

// check refuses a backup that somebody may still need. It looks anew each time.
func (r *removal) check(ctx context.Context) error {
	if r.force {
		return nil
	}
	b := &r.backup
	refuse := func(what, why, remedy string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " " + what, Detail: why + " It was not removed.", Remedy: remedy}
	}
	if slices.Contains(r.restores, b.ID) {
		return refuse("is needed for a restore", "A saved plan or an unfinished run on this machine restores it.",
			"finish the run: requeen apply; or abandon it: requeen abandon; or add -force")
	}
	var others []state.Backup // that stay
	var copies []state.Backup // that go
	var lists []state.Repository
	for _, c := range r.open.Config.Repositories {
		list, err := r.open.RepositoriesByName[c.Name].List(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err == nil { // else what is there protects no other
			lists = append(lists, state.Repository{Name: c.Name, Backups: list})
		}
	}
	state.PropagateDrillResults(lists)
	for _, in := range lists {
		for _, o := range in.Backups {
			switch {
			case o.ID != b.ID || !slices.Contains(r.from, in.Name):
				others = append(others, o)
			case o.Pinned != nil:
				why := "Somebody has pinned it."
				if o.Pinned.Reason != "" {
					why = "The reason: " + words.Sentence(o.Pinned.Reason)
				}
				return refuse("is pinned", why, "unpin it first: requeen backup unpin "+b.ID)
			default:
				copies = append(copies, o)
			}
		}
	}
	var last []string
	for _, o := range copies { // one of them may be damaged, and another the last that is good
		if of := lastOf(&o, others); len(of) > len(last) {
			last = of
		}
	}
	if len(last) == 0 {
		return nil
	}
	remedy := "add -force if you don't need it"
	if r.open.Config.Backup(b.Backup) != nil {
		remedy = "make a new one first: requeen backup run " + b.Backup + "; or " + remedy
	}
	return refuse("is the newest verified backup of "+words.List(last),
		"Without it you may lose what no other backup holds.", remedy)
}

// canBeRestored tells whether a backup was verified, and nothing is known against it.
func canBeRestored(b *state.Backup) bool {
	return b.Problem == nil && b.Verified != "" && len(b.Suspect) == 0
}

// lastOf are the sources of which a backup is the newest verified one: the swarm, volumes and
// directories.
func lastOf(b *state.Backup, others []state.Backup) (sources []string) {
	if !canBeRestored(b) {
		return nil
	}
	newer := func(holds func(*state.Backup) bool) bool {
		return slices.ContainsFunc(others, func(o state.Backup) bool {
			return canBeRestored(&o) && o.SwarmID == b.SwarmID && o.Backup == b.Backup && o.Kind == b.Kind && !o.TakenAt.Before(b.TakenAt) && holds(&o)
		})
	}
	if !newer(func(*state.Backup) bool { return true }) {
		sources = append(sources, "the swarm")
	}
	for _, d := range b.Data {
		if id := d.ID(); b.HoldsAny(id) && !newer(func(o *state.Backup) bool { return o.HoldsAsWell(id, b) }) {
			sources = append(sources, id)
		}
	}
	return sources
}

// notRemoved words what is told of copies otherwise, which take the same lock.
func notRemoved(err error, full bool) error {
	var told diag.Diagnostic
	if !errors.As(err, &told) || told.Code != diag.NoClusterLock {
		return err
	}
	told.Summary, told.Remedy = "requeen can't get a lock for the removal",
		"make sure that a manager answers (requeen status), then remove the backup again"
	if full {
		told.Remedy += ". Or first free a megabyte on the repository's storage by other means"
	}
	return told
}

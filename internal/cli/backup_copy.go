package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repourl"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

type copyFlags struct {
	configFlags
	json            bool
	from, to, toURL string
}

func newBackupCopyCommand(a *app) *cobra.Command {
	var f copyFlags
	cmd := &cobra.Command{
		Use:   "copy -to REPOSITORY ID|latest",
		Short: "Copy a backup to another repository",
		Long: `Copies a backup into another repository, under the same ID. requeen checks every file
while it copies and again afterwards. If the copy is interrupted, run the same command
again.

If both repositories have the same recipients, no key is needed. Otherwise requeen
decrypts the backup and encrypts it for the other repository.

-to names a repository of the configuration. -to-url is the URL of any other; the files
are copied there unchanged. An unsigned backup stays unsigned, so a repository with a
verify_key does not accept it.

You don't need this command for repositories that a backup block lists in copies: apply
copies backups there by itself.`,
		Example:           "  requeen backup copy -to nas latest\n  requeen backup copy -from offsite -to-url file:///media/stick/backups 20260301T031000Z-0a1b2c",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backupCopy(cmd, f, args[0])
		},
	}
	f.register(cmd)
	f.lockTimeoutFlag(cmd)
	cmd.Flags().StringVar(&f.from, "from", "", "copy from the repository `NAME` (default any but that of -to)")
	cmd.Flags().StringVar(&f.to, "to", "", "store it in the repository `NAME`")
	cmd.Flags().StringVar(&f.toURL, "to-url", "", "store it in the repository at `URL`, which need not be in the configuration")
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
	return cmd
}

// copiedBackup is what came of a copy.
type copiedBackup struct {
	ID      string `json:"id"`
	From    string `json:"from"`
	To      string `json:"to"`
	URL     string `json:"url"`
	Objects int    `json:"objects"`
	Bytes   int64  `json:"bytes"`
	// Anew tells that it was encrypted anew; else the objects are the same.
	Anew bool `json:"encrypted_anew"`
	// There tells that it was there before, and nothing was written.
	There bool `json:"was_there"`
}

func (a *app) backupCopy(cmd *cobra.Command, f copyFlags, id string) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	if err := f.check(); err != nil {
		return err
	}
	open, err := a.openRepositories(ctx, &repositoryFlags{configFlags: f.configFlags, into: f.to})
	if err != nil {
		return err
	}
	to, err := f.target(ctx, open)
	if err != nil {
		return err
	}
	from, b, err := f.source(ctx, open, id)
	if err != nil {
		return err
	}
	if first, err := to.FirstUse(); err != nil {
		return err
	} else if first != nil && first.Root {
		screenOf(a.err).Diagnostics(diag.Diagnostics{beginsOnRoot(to.Name(), first)})
	}
	done, err := a.copied(ctx, open.cfg, &f, to, from, b)
	if err != nil {
		return err
	}
	if f.json {
		return writeLines(a.out, done)
	}
	what := "unchanged"
	switch {
	case done.There:
		fmt.Fprintf(a.out, "Backup %s is already in %s, so nothing was copied.\n", done.ID, done.To)
		return nil
	case done.Anew:
		what = "encrypted again"
	}
	fmt.Fprintf(a.out, "Copied backup %s from %s to %s: %d files, %s, %s.\n", done.ID, done.From, done.To, done.Objects, words.Size(done.Bytes), what)
	return nil
}

func (f copyFlags) check() error {
	refuse := func(summary, detail, remedy string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
	}
	switch {
	case f.to == "" && f.toURL == "":
		return refuse("-to is missing", "It names the repository for the copy.", "add -to NAME, or -to-url URL")
	case f.to != "" && f.toURL != "":
		return refuse("-to and -to-url can't be used together", "Both name the repository for the copy.", "remove one of them")
	case f.to != "" && f.to == f.from:
		return refuse("-from and -to name the same repository", "A copy needs a second repository.", "use two different repositories")
	}
	u, wrong := repourl.Parse(f.toURL)
	for _, p := range wrong {
		if !p.Odd {
			continue
		}
		if _, err := os.Stat(u.Path); err != nil { // the first release made such directories, and copies go on into them
			return refuse("-to-url may name another directory than you mean", words.Capital(p.Text)+". Nothing was done.",
				"if you mean that directory, create it first. Otherwise write the path as it is on this machine")
		}
	}
	return nil
}

// target is the repository that is copied into.
func (f copyFlags) target(ctx context.Context, open opened) (*repository.Repository, error) {
	if f.toURL != "" {
		return repository.Open(ctx, repository.Options{Name: f.toURL, URL: f.toURL, Cluster: open.cfg.Cluster.Name, Seen: seenRepositories(f.journalRoot())})
	}
	if r := open.repositories[f.to]; r != nil {
		return r, nil
	}
	return nil, noRepository(open, f.to, "-to")
}

func noRepository(open opened, name, flag string) error {
	var names []string
	for _, r := range open.cfg.Repositories {
		names = append(names, r.Name)
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no repository %q", name),
		Detail: "The configuration has: " + words.Choices(names) + ".", Remedy: "use one of them in " + flag}
}

// source finds the backup in the repository of -from, or in the first that holds it
// and is not the one of -to.
func (f copyFlags) source(ctx context.Context, open opened, id string) (*repository.Repository, state.Backup, error) {
	if f.from != "" && open.repositories[f.from] == nil {
		return nil, state.Backup{}, noRepository(open, f.from, "-from")
	}
	var places []place
	for _, r := range open.cfg.Repositories {
		if r.Name != f.to && (f.from == "" || r.Name == f.from) {
			places = append(places, place{open.repositories[r.Name], open.cfg.Cluster.Name})
		}
	}
	if len(places) == 0 {
		return nil, state.Backup{}, diag.Diagnostic{Severity: diag.Error, Summary: "There is no repository to copy from",
			Detail: fmt.Sprintf("The configuration has only %q, and -to names it.", f.to),
			Remedy: "add a repository block for the other one. To copy out of " + f.to + ", use -to-url URL instead of -to"}
	}
	return findWholeIn(ctx, places, id, func(b state.Backup) bool { return b.Problem == nil })
}

// copyLock takes the lock of the repository that is written to; where its storage can't
// hold one, the cluster's, which keeps every other run of this cluster away. end lets go of
// what the lock needed, once it is given back.
func copyLock(ctx context.Context, to *repository.Repository, run string, cluster func() (apply.ClusterLock, func(), error)) (lock apply.Lock, end func(), err error) {
	own, refused := to.Acquire(ctx, repository.LockOptions{Run: run, FindDead: true})
	if !errors.Is(refused, repoerr.ErrNoConditionalWrites) {
		return own, func() {}, refused
	}
	return lockInstead(fmt.Sprintf("The storage of %s does not support locks", to.URL()), cluster)
}

// lockInstead takes the cluster's lock for a repository that can't hold one, for the reason why.
func lockInstead(why string, cluster func() (apply.ClusterLock, func(), error)) (lock apply.Lock, end func(), err error) {
	held, end, err := cluster()
	var other *apply.HeldError
	switch {
	case held != nil:
		return held, end, nil
	case errors.As(err, &other):
		return nil, nil, keptOut(err, why+", so nothing was copied", "wait until it ends")
	case err != nil && !errors.Is(err, apply.ErrNoManager):
		return nil, nil, err
	}
	return nil, nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NoClusterLock, Summary: "requeen can't get a lock for the copy",
		Detail: why + ", and no manager answers to provide one. Nothing was copied.",
		Remedy: "make sure that a manager answers (requeen status), then copy again. Or copy into a directory, which needs no manager: -to-url file:///PATH"}
}

// clusterLock takes the cluster's lock for a copy; nil where no manager answers.
func (a *app) clusterLock(ctx context.Context, cfg *schema.Config, f *configFlags, run string) (apply.ClusterLock, func(), error) {
	s, err := a.connect(cfg, f)
	if err != nil {
		return nil, nil, err
	}
	var lock apply.ClusterLock
	st, err := s.Observe(ctx)
	if err == nil {
		lock, err = s.lockCluster(ctx, effects.New(s.effects()), st, run)
	}
	if lock == nil {
		s.close()
	}
	return lock, s.close, err
}

// copied copies under a lock.
func (a *app) copied(ctx context.Context, cfg *schema.Config, f *copyFlags, to, from *repository.Repository, b state.Backup) (done copiedBackup, err error) {
	done = copiedBackup{ID: b.ID, From: from.Name(), To: to.Name(), URL: to.URL()}
	if there, err := to.Get(ctx, b.ID); err == nil {
		done.There = there.Problem == nil
	}
	err = a.underLock(ctx, cfg, &f.configFlags, to, "backup copy "+b.ID, func(ctx context.Context) error {
		told := ""
		copied, err := to.Copy(ctx, from, b.ID, func(p repository.CopyProgress) {
			if p.Object != told && !f.json {
				told = p.Object
				fmt.Fprintf(a.err, "Copying %s, %s …\n", p.Object, words.Size(p.Total))
			}
		})
		for _, o := range copied.Stored {
			done.Objects++
			done.Bytes += o.Size
			done.Anew = done.Anew || !slices.Contains(b.Stored, o)
		}
		return err
	})
	return done, err
}

// underLock stores something in a repository while no other run can: what it calls ends where the lock
// is lost.
func (a *app) underLock(ctx context.Context, cfg *schema.Config, f *configFlags, to *repository.Repository, run string, store func(context.Context) error) error {
	return a.under(ctx, f, func() (apply.Lock, func(), error) {
		return copyLock(ctx, to, run, func() (apply.ClusterLock, func(), error) { return a.clusterLock(ctx, cfg, f, run) })
	}, store)
}

// under does something while the lock is held that take gives.
func (a *app) under(ctx context.Context, f *configFlags, take func() (apply.Lock, func(), error), do func(context.Context) error) (err error) {
	var lock apply.Lock
	var end func()
	err = a.turn(f).wait(ctx, func() (err error) {
		lock, end, err = take()
		return err
	})
	if err != nil {
		return err
	}
	defer end()
	defer func() { err = errors.Join(err, lock.Release(context.WithoutCancel(ctx))) }()
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-lock.Lost():
			cancel()
		case <-call.Done():
		}
	}()
	if err := do(call); err != nil {
		return errors.Join(err, lock.Check(ctx))
	}
	return nil
}

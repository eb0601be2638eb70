package cli

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/privatedir"
	"github.com/requeen/requeen/internal/raftdir"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

type importFlags struct {
	configFlags
	json                                 bool
	repository, unlockKey, takenAt, path string
}

func newBackupImportCommand(a *app) *cobra.Command {
	var f importFlags
	cmd := &cobra.Command{
		Use:   "import FILE|DIR|-",
		Short: "Import a backup that was not made by requeen",
		Long: `Stores an old copy of a manager's swarm directory (/var/lib/docker/swarm) as a backup
that requeen can restore. No host is contacted, and the file is only read.

FILE is a tar archive, plain or compressed with gzip, zstd, xz or bzip2. It may contain
other files too. DIR is a directory with the copy. - reads an archive from standard
input.

requeen checks the copy first and stores nothing that could not be restored. An imported
backup does not count as a recent backup, and requeen never deletes it.

A copy of an auto-locked swarm needs the unlock key of its time (-unlock-key). requeen
stores it with the backup, unless the repository is unencrypted.

If the configuration has no repository, requeen creates one on this machine, with a new
key, and writes it to imported.rq.hcl.`,
		Example: "  requeen backup import swarm.tar.gz\n  ssh root@m1 tar cz -C /var/lib/docker swarm | requeen backup import -\n  requeen backup import -unlock-key key.txt -repository nas /mnt/old/m1",
		Args:    cobra.ExactArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveDefault
		},
		RunE: func(cmd *cobra.Command, args []string) error { return a.backupImport(cmd, f, args[0]) },
	}
	f.register(cmd)
	f.lockTimeoutFlag(cmd)
	f.journalFlag(cmd)
	cmd.Flags().StringVar(&f.repository, "repository", "", "store it in the repository `NAME` (default the one of the first backup block, else the first)")
	cmd.Flags().StringVar(&f.unlockKey, "unlock-key", "", "open it with an unlock key in `FILE`; - reads standard input")
	cmd.Flags().StringVar(&f.takenAt, "taken-at", "", "the backup was made at `TIME`, such as 2026-03-01T03:10:00Z (default what is in it tells)")
	cmd.Flags().StringVar(&f.path, "path", "", "take the swarm directory at `PATH` in the archive; needed where it holds several")
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
	return cmd
}

func (a *app) backupImport(cmd *cobra.Command, f importFlags, from string) error {
	ctx := cmd.Context() // not yet interruptible: pipes are read that may never end
	taken, err := f.time(a.now())
	if err != nil {
		return err
	}
	if f.unlockKey == "-" && from == "-" {
		return diag.Diagnostic{Severity: diag.Error, Summary: "The backup and the unlock key can't both come from standard input", Remedy: "write one of them into a file"}
	}
	cfg, err := a.load(&f.configFlags)
	if err != nil {
		return err
	}
	if f.repository != "" && cfg.Repository(f.repository) == nil {
		return noRepository(opened{cfg: cfg}, f.repository, "-repository")
	}
	keys, err := f.keys(a.in, cfg)
	if err != nil {
		return err
	}
	if _, err := privatedir.Sweep(); err != nil {
		return err
	}
	private, err := privatedir.New(ctx, "import")
	if err != nil {
		return err
	}
	defer private.Close()
	found, err := a.takeIn(ctx, private, from, f.path)
	if err != nil {
		return a.aboutImport(ctx, from, err)
	}
	ctx, stop := interruptible(cmd)
	defer stop()
	proved, err := effects.Foreign{Found: found, Keys: keys, TakenAt: taken, Now: a.now()}.Prove(ctx)
	if err != nil {
		return a.aboutImport(ctx, from, err)
	}
	if cfg, err = a.placeForImports(cfg, &f.configFlags); err != nil {
		return err
	}
	done, err := a.stored(ctx, cfg, &f, proved)
	if err != nil {
		return err
	}
	if f.json {
		return writeLines(a.out, done)
	}
	a.showImported(cfg, done, proved)
	return nil
}

// aboutImport names what an error is about.
func (a *app) aboutImport(ctx context.Context, from string, err error) error {
	var d diag.Diagnostic
	if ctx.Err() != nil || !errors.As(err, &d) {
		return err
	}
	if from == "-" {
		from = "standard input"
	}
	d.Summary = from + " was not imported. " + d.Summary
	return d
}

// time reads -taken-at, the zero time where it is not given.
func (f importFlags) time(now time.Time) (time.Time, error) {
	if f.takenAt == "" {
		return time.Time{}, nil
	}
	for _, form := range []string{time.RFC3339, "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02"} {
		at, err := time.ParseInLocation(form, f.takenAt, time.Local)
		if err == nil && at.After(now) {
			return at, diag.Diagnostic{Severity: diag.Error, Summary: "-taken-at is in the future", Detail: "It is the time when the backup was made.", Remedy: "use a time like " + now.UTC().Add(-24*time.Hour).Format(time.RFC3339)}
		}
		if err == nil {
			return at, nil
		}
	}
	return time.Time{}, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("-taken-at=%s is not a time", f.takenAt), Remedy: "use a time like " + now.UTC().Format(time.RFC3339) + ", or like 2026-03-01 03:10 for this machine's time zone"}
}

// imported is what came of an import.
type imported struct {
	state.Backup
	Repository string `json:"repository"`
	// There tells that the same state was there before, and nothing was stored.
	There bool `json:"was_there"`
}

// stored makes what was proved a backup, unless it is one already.
func (a *app) stored(ctx context.Context, cfg *schema.Config, f *importFlags, p effects.Proved) (done imported, err error) {
	declared := cfg.Repository(f.into(cfg))
	repo, err := repository.Open(ctx, repositoryOptions(cfg, *declared, f.journalRoot()))
	if err != nil {
		return done, err
	}
	defer repo.Close()
	if first, err := repo.FirstUse(); err != nil {
		return done, err
	} else if first != nil && first.Root && declared.Name != importedName {
		screenOf(a.err).Diagnostics(diag.Diagnostics{beginsOnRoot(repo.Name(), first)})
	}
	done.Repository = repo.Name()
	b := &p.Manifest
	b.ToolVersion, b.Node = version, nodeOf(cfg, *b)
	err = a.underLock(ctx, cfg, &f.configFlags, repo, "backup import", func(ctx context.Context) error {
		list, err := repo.List(ctx)
		if err != nil {
			return err
		}
		if same := p.Same(list); same != nil {
			done.Backup, done.There = *same, true
			return nil
		}
		if err := ofOtherSwarm(cfg, declared.Name, list, b.SwarmID); err != nil {
			return err
		}
		b.ID, b.Suspect = idOf(p, list), raftdir.Suspect(b.Raft, before(list, b.TakenAt), false)
		fmt.Fprintf(a.err, "Storing it in the repository %s …\n", repo.Name())
		if done.Backup, err = p.Store(ctx, repo, !declared.Plaintext); err != nil || declared.Identity == "" {
			return err
		}
		if err := p.OpenBack(ctx, repo, &done.Backup, a.now()); err != nil {
			fmt.Fprintf(a.err, "The backup is stored, but can't be decrypted with the key (identity) of %s: %s\n", repo.Name(), err)
		}
		return nil
	})
	return done, err
}

// into is the name of the repository that imports go to.
func (f importFlags) into(cfg *schema.Config) string {
	switch {
	case f.repository != "":
		return f.repository
	case len(cfg.Backups) > 0:
		return cfg.Backups[0].Repository
	}
	return cfg.Repositories[0].Name
}

// nodeOf is the declared node that a backup was taken on, by its address, else the name that its
// host had. A declared node of that name at another address is another machine, and must not
// take over the old one's identity.
func nodeOf(cfg *schema.Config, b state.Backup) string {
	for _, n := range cfg.Nodes {
		if cluster.SameHost(b.Address, n.Address) {
			return n.Name
		}
	}
	if cfg.Node(b.Node) != nil {
		return b.Node + " at " + b.Address
	}
	return b.Node
}

// idOf is the same for the same backup, so that an import that was cut is gone on with. One that is
// there and damaged keeps its ID.
func idOf(p effects.Proved, list []state.Backup) string {
	for identity := p.Identity(); ; identity = sha256.Sum256(identity[:]) {
		id := repository.NewID(p.Manifest.TakenAt, bytes.NewReader(identity[:]))
		if !slices.ContainsFunc(list, func(b state.Backup) bool { return b.ID == id }) {
			return id
		}
	}
}

// before are the backups that were taken earlier: those that came later say nothing of an old one.
func before(list []state.Backup, at time.Time) (earlier []state.Backup) {
	for _, b := range list {
		if !b.TakenAt.After(at) {
			earlier = append(earlier, b)
		}
	}
	return earlier
}

// ofOtherSwarm refuses a backup of another swarm than the cluster's: one name stands for one swarm.
func ofOtherSwarm(cfg *schema.Config, repo string, list []state.Backup, id string) error {
	is, where := cfg.Cluster.ID, "cluster.id"
	for _, b := range list {
		if b.SwarmID == id {
			return nil
		}
		if is == "" && b.Problem == nil {
			is, where = b.SwarmID, "backups in "+repo
		}
	}
	if is == "" || is == id {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.TwoClusters, Summary: "The backup is from another swarm",
		Detail: fmt.Sprintf("It is from the swarm %s, but %s is the swarm %s (according to %s). Nothing was stored.", id, cfg.Cluster.Name, is, where),
		Remedy: "import it with a separate configuration, in which the cluster block has another name: requeen -chdir=DIR backup import …"}
}

func (a *app) showImported(cfg *schema.Config, done imported, p effects.Proved) {
	b := done.Backup
	if done.There {
		fmt.Fprintf(a.out, "It is already in %s as backup %s, so nothing was stored.\n", done.Repository, b.ID)
		return
	}
	fmt.Fprintf(a.out, "Imported as backup %s into the repository %q.\n", b.ID, done.Repository)
	row := func(label, format string, args ...any) {
		fmt.Fprintf(a.out, "  %-8s %s\n", label, shownText(fmt.Appendf(nil, format, args...)))
	}
	row("taken", "%s, %s ago, on %s (%s), engine %s", words.Time(b.TakenAt), words.Age(a.now(), b.TakenAt), p.Hostname, b.Address, cmp.Or(b.EngineVersion, "unknown"))
	row("swarm", "%s, term %d, index %d", b.SwarmID, b.Raft.Term, b.Raft.Index)
	row("holds", "%s", b.Raft.Objects.All())
	for _, note := range notes(b, p) {
		row("note", "%s", note)
	}
	fmt.Fprintf(a.out, "To restore it: requeen apply -restore=%s%s\n", b.ID, onto(cfg, b))
}

// onto is the flag that a restore of an import needs, "" where the configuration says onto which manager.
func onto(cfg *schema.Config, b state.Backup) string {
	managers := managersOf(cfg)
	switch {
	case cfg.Recovery != nil && cfg.Recovery.RestoreOnto != "", slices.Contains(managers, b.Node):
		return ""
	case len(managers) == 1:
		return " -onto=" + managers[0]
	}
	return " -onto=NODE"
}

// notes are what somebody should know who restores it.
func notes(b state.Backup, p effects.Proved) (list []string) {
	switch {
	case p.Torn:
		list = append(list, fmt.Sprintf("The copy ends in the middle of a write, after index %d. If Docker was running, only that write is missing. If the copy was interrupted, for instance by a full disk, everything after it is missing: look for another copy.", b.Raft.Index))
	case b.Consistency == state.CopyLive:
		list = append(list, "The copy was made while Docker was running. It is complete.")
	}
	if b.Autolocked && b.KeyEscrowed() {
		list = append(list, "The swarm was auto-locked. The unlock key is stored with the backup, encrypted.")
	} else if b.Autolocked {
		list = append(list, "The swarm was auto-locked. A restore needs its unlock key: keep it, and set cluster.unlock_key.")
	}
	for _, why := range b.Suspect {
		list = append(list, "The backup is suspect: "+words.Sentence(why))
	}
	return list
}

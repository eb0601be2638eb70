package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/schema"
)

// ImportOptions are the options of ImportBackup.
type ImportOptions struct {
	UnlockKey string // a file with unlock keys, or "-" for the standard input
	TakenAt   string // when the copy was made, if its content does not tell
	Path      string // of the swarm directory, in an archive that has several
}

// ImportBackup stores a copy of a swarm directory as a backup. from is an archive, a directory, or "-". Interrupts
// are caught only once it is read: a pipe may never end.
func (s *Commands) ImportBackup(ctx context.Context, opts ImportOptions, from string) error {
	taken, err := opts.time(s.Now())
	if err != nil {
		return err
	}
	if opts.UnlockKey == "-" && from == "-" {
		return diag.Diagnostic{Severity: diag.Error, Summary: "The backup and the unlock key can't both come from standard input", Remedy: "write one of them into a file"}
	}
	if err := s.LoadConfigOnce(); err != nil {
		return err
	}
	if s.OnlyRepositoryName != "" && s.Config().Repository(s.OnlyRepositoryName) == nil {
		return noRepository(catalog.Catalog{Config: s.Config()}, s.OnlyRepositoryName, "-repository")
	}
	keys, err := opts.keys(s.In, s.Config())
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
	found, err := s.takeIn(ctx, private, from, opts.Path)
	if err != nil {
		return s.aboutImport(ctx, from, err)
	}
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	proved, err := contents.Foreign{Found: found, Keys: keys, TakenAt: taken, Now: s.Now()}.Prove(ctx)
	if err != nil {
		return s.aboutImport(ctx, from, err)
	}
	if err := s.placeForImports(); err != nil {
		return err
	}
	done, err := s.stored(ctx, proved)
	if err != nil {
		return err
	}
	if s.JSON {
		return terminal.WriteJSONLines(s.Out, done)
	}
	s.showImported(done, proved)
	return nil
}

// aboutImport names what an error is about.
func (s *Commands) aboutImport(ctx context.Context, from string, err error) error {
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
func (opts ImportOptions) time(now time.Time) (time.Time, error) {
	if opts.TakenAt == "" {
		return time.Time{}, nil
	}
	for _, form := range []string{time.RFC3339, "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02"} {
		at, err := time.ParseInLocation(form, opts.TakenAt, time.Local)
		if err == nil && at.After(now) {
			return at, diag.Diagnostic{Severity: diag.Error, Summary: "-taken-at is in the future", Detail: "It is the time when the backup was made.", Remedy: "use a time like " + now.UTC().Add(-24*time.Hour).Format(time.RFC3339)}
		}
		if err == nil {
			return at, nil
		}
	}
	return time.Time{}, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("-taken-at=%s is not a time", opts.TakenAt), Remedy: "use a time like " + now.UTC().Format(time.RFC3339) + ", or like 2026-03-01 03:10 for this machine's time zone"}
}

// imported is what came of an import.
type imported struct {
	state.Backup
	Repository string `json:"repository"`
	// There tells that the same state was there before, and nothing was stored.
	There bool `json:"was_there"`
}

// stored makes what was proved a backup, unless it is one already.
func (s *Commands) stored(ctx context.Context, p contents.Proved) (done imported, err error) {
	declared := s.Config().Repository(s.importRepository())
	repo, err := repository.Open(ctx, s.RepositoryOptions(s.Config(), *declared, s.JournalRoot()))
	if err != nil {
		return done, err
	}
	defer repo.Close()
	if first, err := repo.FirstUse(); err != nil {
		return done, err
	} else if first != nil && first.Root && declared.Name != importedName {
		s.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{beginsOnRoot(repo.Name(), first)})
	}
	done.Repository = repo.Name()
	b := &p.Manifest
	b.ToolVersion, b.Node = s.Version, nodeOf(s.Config(), *b)
	err = s.withRepositoryLock(ctx, repo, "backup import", func(ctx context.Context) error {
		list, err := repo.List(ctx)
		if err != nil {
			return err
		}
		if same := p.Same(list); same != nil {
			done.Backup, done.There = *same, true
			return nil
		}
		if err := ofOtherSwarm(s.Config(), declared.Name, list, b.SwarmID); err != nil {
			return err
		}
		b.ID, b.Suspect = idOf(p, list), raftdir.Suspect(b.Raft, before(list, b.TakenAt), false)
		fmt.Fprintf(s.Err, "Storing the backup in repository %q …\n", repo.Name())
		if done.Backup, err = p.Store(ctx, repo, !declared.Plaintext); err != nil || declared.Identity == "" {
			return err
		}
		if err := p.OpenBack(ctx, repo, &done.Backup, s.Now()); err != nil {
			fmt.Fprintf(s.Err,
				"The backup is stored, but can't be decrypted with the key (identity) of repository %q: %s\n",
				repo.Name(), err)
		}
		return nil
	})
	return done, err
}

// importRepository returns the name of the repository that imports go to.
func (s *Commands) importRepository() string {
	switch {
	case s.OnlyRepositoryName != "":
		return s.OnlyRepositoryName
	case len(s.Config().Backups) > 0:
		return s.Config().Backups[0].Repository
	}
	return s.Config().Repositories[0].Name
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
func idOf(p contents.Proved, list []state.Backup) string {
	for identity := p.Identity(); ; identity = sha256.Sum256(identity[:]) {
		id := layout.NewBackupID(p.Manifest.TakenAt, bytes.NewReader(identity[:]))
		if !slices.ContainsFunc(list, func(b state.Backup) bool { return b.ID == id }) {
			return id
		}
	}
}

// before are the backups that were taken earlier: those that came later say nothing of an old one.
func before(list []state.Backup, at time.Time) []state.Backup {
	return lists.Filter(list, func(b state.Backup) bool { return !b.TakenAt.After(at) })
}

// ofOtherSwarm refuses a backup of another swarm than the cluster's: one name stands for one swarm.
func ofOtherSwarm(cfg *schema.Config, repo string, list []state.Backup, id string) error {
	is, where := cfg.Cluster.ID, "cluster.id"
	for _, b := range list {
		if b.SwarmID == id {
			return nil
		}
		if is == "" && b.Problem == nil {
			is, where = b.SwarmID, fmt.Sprintf("the backups in repository %q", repo)
		}
	}
	if is == "" || is == id {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.TwoClusters, Summary: "The backup is from another swarm",
		Detail: fmt.Sprintf("It is from swarm %s, but cluster %q is swarm %s (according to %s). Nothing was stored.",
			id, cfg.Cluster.Name, is, where),
		Remedy: "import it with a separate configuration, in which the cluster block has another name: requeen -chdir=DIR backup import …"}
}

func (s *Commands) showImported(done imported, p contents.Proved) {
	b := done.Backup
	if done.There {
		fmt.Fprintf(s.Out, "This copy is already in repository %q as backup %s, so nothing was stored.\n",
			done.Repository, b.ID)
		return
	}
	fmt.Fprintf(s.Out, "Imported as backup %s into repository %q.\n", b.ID, done.Repository)
	row := func(label, format string, args ...any) {
		fmt.Fprintf(s.Out, "  %-8s %s\n", label, terminal.PrintableText(fmt.Sprintf(format, args...)))
	}
	row("taken", "%s, %s ago, on %s (%s), engine %s", words.Time(b.TakenAt), words.Age(s.Now(), b.TakenAt), p.Hostname, b.Address, cmp.Or(b.EngineVersion, "unknown"))
	row("swarm", "%s, term %d, index %d", b.SwarmID, b.Raft.Term, b.Raft.Index)
	row("holds", "%s", b.Raft.Objects.All())
	for _, note := range notes(b, p) {
		row("note", "%s", note)
	}
	fmt.Fprintf(s.Out, "To restore it: %s\n",
		cmdline.ApplyRestore(b.ID).OntoNode(onto(s.Config(), b)).Command(s.Invocation))
}

// onto is the -onto that a restore of an import needs, "" where the configuration says onto which manager.
func onto(cfg *schema.Config, b state.Backup) string {
	managers := planning.ManagerNames(cfg)
	switch {
	case cfg.Recovery != nil && cfg.Recovery.RestoreOnto != "", slices.Contains(managers, b.Node):
		return ""
	case len(managers) == 1:
		return managers[0]
	}
	return cmdline.AnyNode
}

// notes are what somebody should know who restores it.
func notes(b state.Backup, p contents.Proved) (list []string) {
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

const (
	importedName = "imported"
	importedFile = "imported.rq.hcl"
)

// placeForImports declares a repository on this machine where the configuration has none, and loads
// the configuration again.
func (s *Commands) placeForImports() error {
	if len(s.Config().Repositories) > 0 {
		return nil
	}
	dir, err := filepath.Abs(filepath.Join(s.JournalRoot(), ".imported"))
	if err != nil {
		return err
	}
	recipient, err := importIdentity(dir)
	if err != nil {
		return err
	}
	text := fmt.Sprintf(importedText, quoted("file://"+filepath.Join(dir, "repository")), quoted(recipient), quoted(filepath.Join(dir, "identity.txt")))
	if s.Config().Recovery == nil {
		text += recoveryFor(s.Config())
	}
	source, ds := schema.Format(importedFile, []byte(text))
	if ds.HasErrors() {
		return ds
	}
	if err := atomicfile.Create(importedFile, source, 0o644); err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "There is no repository, and requeen can't create one", Detail: "requeen would add one in " + importedFile + ": " + err.Error() + ". Nothing was stored.",
			Remedy: "add a repository block to the configuration, then import again"}
	}
	fmt.Fprintf(s.Err, "The configuration had no repository. %s adds one on this machine.\n", importedFile)
	s.CloseAndForgetConfig()
	return s.LoadConfigOnce()
}

const importedText = `# Written by requeen backup import, because there was no repository. The backups
# and the key that decrypts them are only on this machine.
repository "imported" {
  url        = %s
  recipients = [%s]
  identity   = %s
}
`

// recoveryFor lets a plan restore what is imported: onto the manager that is declared, where one alone is.
func recoveryFor(cfg *schema.Config) string {
	onto := ""
	if managers := planning.ManagerNames(cfg); len(managers) == 1 {
		onto = "  restore_onto = " + quoted(managers[0]) + "\n"
	}
	return "\nrecovery {\n  allow = [\"restore\", \"start\", \"unlock\"]\n" + onto + "}\n"
}

// importIdentity gives the recipient of the key that opens imports here, and makes the key where there is none.
func importIdentity(dir string) (recipient string, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	file := filepath.Join(dir, "identity.txt")
	if recipient, err = encryption.EnsureIdentityFile(file); err != nil {
		return "", err
	}
	return recipient, atomicfile.SyncName(file)
}

// quoted is a text as HCL has it.
func quoted(text string) string {
	return strings.NewReplacer("${", "$${", "%{", "%%{").Replace(fmt.Sprintf("%q", text))
}

package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/savedtext"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/internal/command/initialize/pipeline"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/recipients"
	"github.com/requeen/requeen/internal/repository/repourl"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

type initFlags struct {
	from, out, name, become, repository string
	identity, newIdentity               string
	ci, ciArchive                       string
	ciTimer                             bool
	recipients                          []string
	scheduleFlags
}

// initFile is the one file that init writes.
const initFile = "cluster.rq.hcl"

// initSizeTime is how long hosts may take to measure what the applications use.
const initSizeTime = 3 * time.Second

func newInitCommand(a *app) *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Write a configuration from a running or broken swarm",
		Long: `Writes a configuration that matches a running swarm: its nodes, its settings, a repository,
a backup of the swarm and its applications, the retention rules, and what a recovery may do.
It lists the volumes, files and images that the first backup will contain. Nothing on the
hosts is changed, and no file is overwritten. If the repository's directory is missing on an
SFTP server or a mounted share, requeen creates it.

With -schedule, requeen apply installs a timer on a node, and gives that node an SSH key for
the other nodes and for an SFTP server. It also copies a bucket's credentials from the
environment to that node. -notify and -heartbeat name environment variables, because their
URLs are secrets.

requeen reads the swarm from the manager given by -from, and connects to the other nodes as
the same user, on the same port or else on the default SSH port. If that user is not root,
it uses sudo. Without -new-identity, -identity or -recipient, you have to complete the
repository block yourself; requeen validate explains how.

If that manager has no quorum, or its Docker daemon is stopped or crashes, requeen reads the
nodes from the hosts' disks. The configuration then has a repository only if you give
-repository, and requeen plan and requeen apply recover the swarm. An auto-locked swarm
needs its unlock key in the environment variable UNLOCK_KEY.

With -ci, requeen also writes a workflow that plans pull requests and applies merges, or a
systemd timer for Gitea and Forgejo, and prints the set-up steps. It replaces a workflow
whose secrets every branch can use. It writes the host keys that your SSH client trusts to
known_hosts, and the checksum of the archive that jobs install to requeen.pin. For an
existing configuration, omit -from. Run the command again to add the keys of new hosts, or
with -ci-archive to replace requeen.pin.`,
		Example: `  requeen init -from ssh://root@m1 -out clusters/prod -name prod
  requeen init -from ssh://root@m1 -repository s3://my-bucket/swarm \
      -new-identity ~/requeen-identity.txt -schedule 03:10 -notify ALERT_URL
  requeen init -from ssh://ops@10.0.0.11 \
      -repository file:///mnt/nas/swarm-backups -recipient age1…
  requeen init -from local
  requeen init -ci=github`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.init(cmd, f) },
	}
	cmd.Flags().StringVar(&f.from, "from", "", "`MANAGER` of the swarm, as ssh://USER@HOST[:PORT], or local for this machine")
	cmd.Flags().StringVar(&f.out, "out", ".", "write into `DIR`, and create it if needed")
	cmd.Flags().StringVar(&f.name, "name", "",
		"`NAME` of the cluster, and of its directory in every repository (default: "+
			"the name in the swarm's backups or schedule, or else the manager's hostname plus four random characters)")
	cmd.Flags().StringVar(&f.become, "become", "", "`HOW` to become root: sudo (default: sudo, if the user is not root)")
	mayBe(cmd, "become", "sudo")
	cmd.Flags().StringVar(&f.repository, "repository", "", "`URL` of the repository for backups, such as file:///mnt/nas/swarm-backups or sftp://user@nas/~/swarm-backups")
	cmd.Flags().StringArrayVar(&f.recipients, "recipient", nil,
		"age or SSH public `KEY` to encrypt backups for; may be repeated")
	cmd.Flags().StringVar(&f.identity, "identity", "",
		"`FILE` with the key (identity) that decrypts backups; without -recipient, backups are encrypted for this key")
	cmd.Flags().StringVar(&f.newIdentity, "new-identity", "", "generate a new identity, and write it to the new `FILE`")
	cmd.Flags().StringVar(&f.ci, "ci", "", "write a workflow for `FORGE`: github, gitlab, gitea or forgejo")
	mayBe(cmd, "ci", pipeline.Forges...)
	cmd.Flags().BoolVar(&f.ciTimer, "ci-timer", false, "with -ci, write a systemd timer instead of a workflow")
	cmd.Flags().StringVar(&f.ciArchive, "ci-archive", "", "`URL` of the requeen archive that jobs install (default: this version's release for linux/amd64)")
	f.register(cmd)
	return cmd
}

func (a *app) init(cmd *cobra.Command, f initFlags) error {
	ctx, stop := terminal.CancelOnInterrupt(cmd.Context())
	defer stop()
	if hasConfiguration := roomFor(f.out) != nil; hasConfiguration && f.asksForCI() {
		return a.initCIFilesOnly(ctx, cmd, f)
	}
	from, err := f.connection()
	if err != nil {
		return err
	}
	isNamed := cmd.Flags().Changed("name")
	if !isNamed {
		f.name = defaultClusterName
	}
	if err := cmp.Or(f.judge(), f.validateNotificationEnvNames(), roomFor(f.out)); err != nil {
		return err
	}
	schedule, err := f.parseSchedule(f.repository)
	if err != nil {
		return err
	}
	newKey, err := f.resolveRecipients()
	if err != nil {
		return err
	}
	if err := f.checkCompleteForCI(); err != nil {
		return err
	}
	setup, err := f.prepareCIFilesIfRequested(ctx)
	if err != nil {
		return err
	}
	in, err := a.discoverSwarm(ctx, from, f)
	if err == nil {
		err = f.applyToInput(&in, schedule)
	}
	if err != nil {
		return err
	}
	if !isNamed {
		a.assignClusterName(ctx, &in)
	}
	made := a.adoptWithRepository(ctx, in, newKey != "")
	if made.Diagnostics.HasErrors() {
		return made.Diagnostics
	}
	var used *status.Applications
	if !in.ForRecovery {
		st, err := a.observeUndeclaredNodes(ctx, in.Name, made.Config.Nodes, observe.Options{Storage: true, SizeTime: initSizeTime})
		if err != nil {
			return err
		}
		made.DeclareCachesDisposable(st)
		used = status.SourcesBeforeFirstBackup(made.Config, st, a.Now())
	}
	text, err := initText(made, schema.SourceOptions{Comments: made.Comments, Header: initHeader(in, f),
		UnlockKeyVariable: initialize.UnlockKeyEnvName, NotifyVariable: f.notifyEnvName, HeartbeatVariable: f.heartbeatEnvName})
	if err != nil {
		return err
	}
	if newKey != "" {
		if err := writeNewKey(f.newIdentity, newKey); err != nil {
			return err
		}
	}
	if err := writeNew(f.out, text); err != nil {
		return err
	}
	a.ScreenOf(a.Err).Diagnostics(made.Diagnostics)
	var ci *pipeline.Result
	if setup != nil {
		ci, err = a.writeCIFiles(ctx, setup, f.out)
	}
	a.saidInit(ctx, made, in, f, used, ci) // also after an error, since the configuration is written
	return err
}

// adoptWithRepository makes the configuration, and tries its repository if one is named.
func (a *app) adoptWithRepository(ctx context.Context, in initialize.Input, hasNewKey bool) initialize.Adopted {
	made := initialize.Config(in)
	if in.Repository == "" || made.Diagnostics.HasErrors() {
		return made
	}
	// A recovery looks for backups, which a new directory would not have.
	if !in.ForRecovery && a.backups.MakeRepository(ctx, made.Config, made.Config.Repositories[0]) {
		_, _ = fmt.Fprintln(a.Err, "The repository's directory was missing, so requeen created it. "+
			"If you expected backups there, check the URL, and that its disk is mounted.")
	}
	for _, r := range a.backups.CheckRepositories(ctx, made.Config) {
		mayBeUnmounted := r.FirstUse != nil && r.FirstUse.Root
		in.IsUnused = r.Backups == 0 && (in.IsUnused || r.Usable && !mayBeUnmounted)
		made = initialize.Config(in)
		made.Diagnostics = append(made.Diagnostics, asWarnings(r.Diagnostics())...)
		if r.Backups > 0 && hasNewKey {
			made.Diagnostics = append(made.Diagnostics, diag.Diagnostic{Severity: diag.Warning,
				Summary: "The repository has backups that the new identity can't decrypt",
				Detail:  "They need the old identity, so keep that file too.",
				Remedy:  "to continue with the old identity, delete the configuration and run init with -identity FILE"})
		}
	}
	return made
}

// asWarnings are diagnostics of what does not keep the configuration from being written.
func asWarnings(ds diag.Diagnostics) diag.Diagnostics {
	for i := range ds {
		ds[i].Severity = diag.Warning
	}
	return ds
}

// connection reads -from and -become.
func (f initFlags) connection() (schema.Connection, error) {
	bad := func(detail string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-from is missing or not valid", Detail: detail,
			Remedy: "use one of the swarm's managers: requeen init -from ssh://root@10.0.0.11"}
	}
	if f.become != "" && f.become != "sudo" {
		return schema.Connection{}, diag.Diagnostic{Severity: diag.Error, Summary: "-become can only be sudo",
			Detail: fmt.Sprintf("requeen can't become root with %q.", f.become), Remedy: "use -become sudo, or remove it if the user is root"}
	}
	switch f.from {
	case "":
		return schema.Connection{}, bad("requeen reads the configuration from a manager of the swarm.")
	case "local":
		return schema.Connection{Local: true, Become: f.become}, nil
	}
	target, err := schema.ParseTarget(f.from)
	if err != nil {
		return schema.Connection{}, bad(fmt.Sprintf("%q: %s.", f.from, err))
	}
	return schema.Connection{SSH: target, Become: f.become}, nil
}

// judge refuses what no configuration could hold, before anything is contacted. A recipient that
// was copied with its line's end, or is given twice, is put right.
func (f *initFlags) judge() error {
	if !schema.IsName(f.name) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-name is not a valid cluster name",
			Detail: fmt.Sprintf("%q would become part of paths and commands. Nothing was done.", f.name),
			Remedy: "use up to 63 letters, digits, dots, hyphens and underscores, starting with a letter or digit"}
	}
	if f.repository != "" {
		if _, wrong := repourl.Parse(f.repository); len(wrong) > 0 {
			return diag.Diagnostic{Severity: diag.Error, Summary: "-repository is not the URL of a repository", Detail: words.Capital(wrong[0].Text) + ". Nothing was done.", Remedy: wrong[0].Remedy}
		}
	}
	var list []string
	for _, r := range f.recipients {
		r = strings.TrimSpace(string(savedtext.ToUTF8([]byte(r))))
		if !slices.ContainsFunc(list, func(other string) bool { return recipients.KeyWithoutComment(other) == recipients.KeyWithoutComment(r) }) {
			list = append(list, r)
		}
	}
	if f.recipients = list; len(list) == 0 {
		return nil
	}
	_, err := encryption.ParseRecipients(list)
	return err
}

// roomFor refuses a directory that holds a configuration already, before
// anything is contacted.
func roomFor(dir string) error {
	there, err := filepath.Glob(filepath.Join(dir, "*.rq.hcl"))
	if err != nil || len(there) == 0 {
		return err
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "A configuration already exists",
		Detail: fmt.Sprintf("%s exists. requeen overwrites nothing, and would read two configurations in one directory as one.", there[0]),
		Remedy: "use another directory: -out DIR"}
}

func initHeader(in initialize.Input, f initFlags) string {
	if in.ForRecovery {
		return "The configuration of a swarm that needs a recovery, written by requeen init -from " + f.from + ".\n" +
			"Once the swarm works, run requeen init again in another directory to set up backups."
	}
	return "The configuration of a running swarm, written by requeen init -from " + f.from + ".\nIt matches the swarm at that time. Edit it, and requeen plan shows every difference."
}

// initText writes the configuration and reads it again: what does not come
// back the same is a mistake of this program, and not left to be found in a
// plan.
func initText(made initialize.Adopted, o schema.SourceOptions) ([]byte, error) {
	text, err := schema.Source(made.Config, o)
	if err != nil {
		return nil, fmt.Errorf("writing the configuration: %w", err)
	}
	checked := *made.Config
	if checked.Repositories = slices.Clone(checked.Repositories); len(checked.Repositories) > 0 && len(checked.Repositories[0].Recipients) == 0 {
		checked.Repositories[0].Plaintext = true // stands in for what is left to fill in
	}
	whole, err := schema.Source(&checked, o)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "requeen-init")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := os.WriteFile(filepath.Join(dir, initFile), whole, 0o600); err != nil {
		return nil, err
	}
	read, ds := schema.Load(dir, schema.Options{})
	if ds.HasErrors() {
		return nil, append(ds, diag.Diagnostic{Severity: diag.Error, Summary: "requeen can't write a valid configuration for this swarm",
			Detail: "It would have the errors above. Nothing was written.",
			Remedy: "correct them in the swarm or in the flags, then run init again"})
	}
	if a, b := initialize.Comparable(&checked), initialize.Comparable(read); a != b {
		return nil, fmt.Errorf("this is a bug in requeen: the new configuration differs when it is read back, "+
			"so nothing was saved\nwritten: %s\nread:    %s", a, b)
	}
	return text, nil
}

// writeNew writes the file, and never over another.
func writeNew(dir string, text []byte) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("can't create the directory of -out: %w", err)
	}
	if err := atomicfile.Create(filepath.Join(dir, initFile), text, 0o644); err != nil {
		return fmt.Errorf("can't write the configuration: %w", err)
	}
	return nil
}

func (a *app) saidInit(ctx context.Context, made initialize.Adopted, in initialize.Input, f initFlags, used *status.Applications, ci *pipeline.Result) {
	managers := 0
	for _, n := range made.Config.Nodes {
		if n.Role == schema.RoleManager {
			managers++
		}
	}
	path := filepath.Join(f.out, initFile)
	a.PrintfWrappedUnlessJSON("Wrote %s: the swarm %s with %s and %s.\n\n", path, made.Config.Cluster.ID, words.Count(managers, "manager", "managers"), words.Count(len(made.Config.Nodes)-managers, "worker", "workers"))
	if !in.ForRecovery {
		a.FullWidthScreen(a.Out).WriteFirstBackupSources(used)
		notes := append([]string{retentionSummary(made.Config.Backups[0].Keep)}, oneTimeSetupAdvice(made.Config, managers, made.ResticLack)...)
		if used != nil {
			if d := status.EstimateInitialDownloads(made.Config, used); d.IsWorthReducing() {
				notes = append(notes, d.String())
			}
		}
		name := made.Config.Backups[0].Repository
		notes = append(notes, safetyFromHere(name, a.schedule.ProbeSafety(ctx, made.Config, name)))
		a.PrintfWrappedUnlessJSON("%s\n\n", strings.Join(notes, "\n"))
	}
	chdir := ""
	if filepath.Clean(f.out) != "." {
		chdir = " " + cmdline.Flag("chdir", f.out)
	}
	step := 1
	next := func(format string, args ...any) {
		fmt.Fprintf(a.Out, "  %d. "+format+"\n", append([]any{step}, args...)...)
		step++
	}
	if note := scheduleRepositoryAdvice(made.Config); note != "" {
		a.PrintfWrappedUnlessJSON("%s\n\n", note)
	}
	fmt.Fprintln(a.Out, "Next:")
	if f.identity != "" {
		next("keep a copy of %s outside the swarm,\n     for example in a password manager: "+
			"without it no backup can be decrypted", f.identity)
	}
	for _, name := range []string{f.notifyEnvName, f.heartbeatEnvName} {
		if name != "" && os.Getenv(name) == "" {
			next("export %s='the URL'", name)
		}
	}
	if len(made.Config.Repositories) > 0 && (f.repository == "" || len(f.recipients) == 0) {
		next("complete the repository block in %s", path)
	}
	if made.Config.Cluster.UnlockKey.Set() && os.Getenv(initialize.UnlockKeyEnvName) == "" {
		next("export %s=SWMKEY-1-…    # the swarm is auto-locked: this is its unlock key", initialize.UnlockKeyEnvName)
	}
	if in.ForRecovery {
		// A saved plan, because each planning may wait two minutes for an election.
		next("requeen%s plan -out recovery.plan    # shows the recovery, and changes nothing", chdir)
		next("read the plan, then type the requeen apply command at its end")
	}
	if ci != nil {
		a.printCISetupInstructions(ci, step)
	}
	if in.ForRecovery || ci != nil {
		return
	}
	next("requeen%s apply    # shows the plan, and asks before it changes anything", chdir)
	if f.notifyEnvName != "" {
		next("requeen%s notify test", chdir)
	}
}

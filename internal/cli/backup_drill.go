package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/host/ssh"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

type drillFlags struct {
	repositoryFlags
	on string
}

func newBackupDrillCommand(a *app) *cobra.Command {
	var f drillFlags
	cmd := &cobra.Command{
		Use:   "drill [ID|latest]",
		Short: "Test a backup by restoring it in isolation",
		Long: `Tests a backup by restoring it, and throws the result away. requeen starts a second
Docker on a host, creates a cluster from the backup, and checks that every service,
secret, config, network and node is there. Without an ID it tests the newest backup.

The host's own Docker is not affected by that. The second one has no network, starts no
container, and writes only to memory (about 300 MB plus the size of the swarm state).

Data of volumes and directories is unpacked below /var/tmp on that host, unencrypted,
and deleted afterwards. If there is too little space, requeen only reads it. If a source
has a drill block, its command then checks the data.

Each database server is started from the backup, in a container without a network. That
runs in the Docker of this host if it has the image, else in that of the database's node.
SQLite files are checked in the same way, if their application's image has a program for it.

requeen status and requeen backup show tell when the last test was and how long it took.

Exit status: 0 if everything was there; 1 if not, or if the test could not run.`,
		Example:           "  requeen backup drill -on w1\n  requeen backup drill 20260301T031000Z-0a1b2c",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backupDrill(cmd, f, append(args, "latest")[0])
		},
	}
	f.register(cmd)
	f.jsonFlag(cmd)
	f.journalFlag(cmd)
	cmd.Flags().StringVar(&f.on, "on", "", "run the test on `NODE` (default this machine)")
	return cmd
}

func (a *app) backupDrill(cmd *cobra.Command, f drillFlags, id string) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	open, err := a.openRepositories(ctx, &f.repositoryFlags)
	if err != nil {
		return err
	}
	target, err := drillTarget(open.cfg, f.on)
	if err != nil {
		return err
	}
	repo, b, err := open.findWhole(ctx, id)
	if err != nil {
		return err
	}
	drill, err := a.boots(ctx, open.cfg, &f, target, repo.Name(), b)
	if err != nil {
		return err
	}
	unrecorded := open.recordDrill(ctx, repo, b, drill)
	if f.json {
		err = writeLines(a.out, struct {
			ID string `json:"id"`
			state.Drill
			Unrecorded string `json:"not_recorded,omitempty"`
		}{b.ID, drill, unrecorded})
	} else {
		a.showDrill(b, drill, unrecorded)
	}
	if err != nil {
		return err
	}
	return drillFailed(open.cfg, b, drill)
}

// recordDrill notes a drill in the repository that was read, and with each copy of the backup: that one may be all
// that is left one day. It gives why it could not, "" where it could.
func (o opened) recordDrill(ctx context.Context, read *repository.Repository, b state.Backup, d state.Drill) string {
	failures := []error{read.RecordDrill(ctx, b.ID, d)}
	for _, name := range slices.Sorted(maps.Keys(o.repositories)) {
		repo := o.repositories[name]
		if repo == read || d.Damaged {
			continue
		}
		there, err := repo.Get(ctx, b.ID)
		if err == nil && there.Problem == nil && !there.StoredDamaged() && there.SameAs(&b) {
			err = repo.RecordDrill(ctx, b.ID, d)
		}
		if !errors.Is(err, repoerr.ErrNotFound) {
			failures = append(failures, err)
		}
	}
	if err := errors.Join(failures...); err != nil {
		return err.Error()
	}
	return ""
}

// drillFailed is an error where the drill speaks against the backup, or data could not be judged.
func drillFailed(cfg *schema.Config, b state.Backup, drill state.Drill) error {
	if drill.Problem != "" {
		detail, first := words.Sentence(drill.Problem), ""
		for _, d := range drill.Data {
			if d.Problem != "" {
				first = "look whether " + d.Source + " is healthy where it is used, then "
			}
			if d.Problem != "" && d.Said != "" {
				detail += fmt.Sprintf(" The command of %s wrote: %s", d.Source, d.Said)
			}
		}
		if drill.Damaged && len(cfg.Repositories) > 1 {
			first = "if another repository has a copy, test that: requeen backup drill " + b.ID + "; and "
		}
		return diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " failed the test restore", Detail: detail,
			Remedy: first + "make a new backup now, and test that one: requeen apply -backup"}
	}
	commands := drillCommands(cfg, b)
	for _, d := range drill.Data {
		summary, remedy := d.Source+" of backup "+b.ID+" could not be checked", "fix that, or use another node with -on"
		if d.Files == 0 {
			summary, remedy = d.Source+" of backup "+b.ID+" could not be read", "fix that, then test it again"
		} else if !slices.ContainsFunc(commands, func(c apply.DrillCommand) bool { return c.Source == d.Source }) {
			continue
		}
		if d.Untried != "" {
			return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: strings.TrimSpace(words.Sentence(d.Untried) + " " + d.Said), Remedy: remedy}
		}
	}
	for _, db := range drill.Databases() {
		if !db.Started && db.Untried == "" {
			return diag.Diagnostic{Severity: diag.Error, Summary: view.DrilledDatabase(db), Detail: "In backup " + b.ID + " it said: " + diag.Hide(db.Said),
				Remedy: "if it needs settings or modules of its service, a drill can't judge it. Otherwise make a new backup now, and test that one: requeen apply -backup"}
		}
	}
	return nil
}

// drillCommands are the declared commands that judge the data of a backup.
func drillCommands(cfg *schema.Config, b state.Backup) (list []apply.DrillCommand) {
	block := cfg.Backup(b.Backup)
	if block == nil {
		return nil
	}
	for _, d := range block.Data {
		if len(d.Drill) > 0 {
			list = append(list, apply.DrillCommand{Source: d.ID(), Args: d.Drill, Seconds: int(d.Timeout / time.Second)})
		}
	}
	return list
}

// hereName stands for the machine that runs requeen where no declared node is named.
const hereName = "this machine"

// drillTarget is the host on which a backup is booted.
func drillTarget(cfg *schema.Config, on string) (ssh.Target, error) {
	if on == "" {
		t := ssh.Target{Name: hereName, Local: true}
		if os.Geteuid() != 0 {
			t.Become = "sudo"
		}
		return t, nil
	}
	for _, t := range observe.Targets(cfg) {
		if t.Name == on {
			return t, nil
		}
	}
	return ssh.Target{}, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no reachable node %q", on),
		Detail: "requeen contacted nothing.", Remedy: "use a node from the configuration in -on"}
}

// boots boots a backup on one host. Another is contacted only for a database whose image that one lacks.
func (a *app) boots(ctx context.Context, cfg *schema.Config, f *drillFlags, target ssh.Target, repo string, b state.Backup) (state.Drill, error) {
	s, err := a.connect(cfg, &f.configFlags)
	if err != nil {
		return state.Drill{}, err
	}
	defer s.close()
	others := slices.DeleteFunc(observe.Targets(cfg), func(t ssh.Target) bool { return t.Name == target.Name })
	pool, err := host.NewPool(append(others, target), host.Options{SSHConfig: os.Getenv("RQ_SSH_CONFIG"), Helper: os.Getenv("RQ_HELPER")})
	if err != nil {
		return state.Drill{}, err
	}
	defer pool.Close()
	o := s.effects()
	o.Pool = pool
	told := ""
	d, err := effects.New(o).Drill(ctx, b, repo, target.Name, drillCommands(cfg, b), func(p apply.StoreProgress) {
		if text := drillStages[p.Stage]; text != "" && text != told && !f.json {
			told = text
			fmt.Fprintf(a.err, "%s %s …\n", text, target.Name)
		}
		drillReached(p.Stage)
	})
	if name, unnamed := os.Hostname(); f.on == "" && unnamed == nil {
		d.Node = name // the manifest is read elsewhere, too
	}
	if errors.Is(err, host.ErrIncomplete) && f.on == "" {
		err = diag.Diagnostic{Severity: diag.Error, Summary: "This machine can't test a backup", Detail: words.Sentence(err.Error()), Remedy: "use a node with Docker: -on NODE"}
	}
	return d, err
}

// drillReached does nothing. The program of the end-to-end tests waits there.
var drillReached = func(_ string) {}

var drillStages = map[string]string{
	"fetch":              "Reading the backup for",
	effects.StageBoot:    "Starting a second Docker on",
	effects.StageCompare: "Checking the restored swarm on",
	effects.StageData:    "Unpacking the data on",
}

func (a *app) showDrill(b state.Backup, d state.Drill, unrecorded string) {
	if d.Problem == "" {
		fmt.Fprintf(a.out, "Backup %s passed the test: Docker %s on %s restored it completely in %s.\n", b.ID, d.EngineVersion, d.Node, d.Took.Round(time.Second))
		fmt.Fprintf(a.out, "  found %s\n", b.Raft.Objects.All())
	}
	for _, line := range view.DrilledSources(b, d.Data, false) {
		fmt.Fprintf(a.out, "  %s\n", line)
	}
	if unrecorded != "" {
		fmt.Fprintf(a.out, "  the result could not be recorded: %s\n", unrecorded)
	}
}

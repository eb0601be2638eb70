package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/drill"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

// DrillBackup restores a backup in isolation, on a node or on this machine, and records the result.
func (s *Driller) DrillBackup(ctx context.Context, id string, o Options) error {
	if err := o.validate(); err != nil {
		return err
	}
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	open, err := s.OpenRepositories(ctx, s.OnlyRepositoryName, "")
	if err != nil {
		return err
	}
	if _, err := Target(s.Config(), o.NodeName); err != nil {
		return err
	}
	if len(o.ApplicationPatterns) > 0 {
		return s.drillApplications(ctx, open, id, o)
	}
	copies, err := open.Find(ctx, id, true, catalog.AnyBackup)
	repo, b, err := open.BestCopy(copies, err)
	if err != nil {
		return err
	}
	drill, err := s.Boot(ctx, o.NodeName, repo.Name(), b)
	if err != nil {
		return err
	}
	unrecorded := open.RecordDrillWithBackupCopies(ctx, repo, b, drill)
	defer o.OnWholeBackupResult(ctx, repo, b, drill)
	if s.JSON {
		err = terminal.WriteJSONLines(s.Out, struct {
			ID string `json:"id"`
			state.Drill
			Unrecorded string `json:"not_recorded,omitempty"`
		}{b.ID, drill, unrecorded})
	} else {
		s.showDrill(b, drill, unrecorded)
	}
	if err != nil {
		return err
	}
	return Failure(s.Config(), b, drill)
}

// Failure is an error where the drill speaks against the backup, or data could not be judged.
func Failure(cfg *schema.Config, b state.Backup, drill state.Drill) error {
	if drill.Problem != "" {
		detail, first := words.Sentence(drill.Problem), ""
		for _, d := range drill.Data {
			if d.Problem != "" {
				first = "check whether " + d.Source + " is healthy in production, then "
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
		summary, remedy := d.Source+" of backup "+b.ID+" could not be checked",
			"try again, or choose another node with -on"
		if d.Files == 0 {
			summary, remedy = d.Source+" of backup "+b.ID+" could not be read", "once it can be read, run the drill again"
		} else if !slices.ContainsFunc(commands, func(c ports.DrillCommand) bool { return c.Source == d.Source }) {
			continue
		}
		if d.Untried != "" {
			return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: strings.TrimSpace(words.Sentence(d.Untried) + " " + d.Said), Remedy: remedy}
		}
	}
	for _, db := range drill.Databases() {
		if !db.Started && db.Untried == "" {
			return diag.Diagnostic{Severity: diag.Error, Summary: view.DescribeDrilledDatabase(db),
				Detail: "Its output with the data of backup " + b.ID + ": " + diag.Hide(db.Said),
				Remedy: "if the database needs its service's settings or modules, a drill can't check it. " +
					"Otherwise make a new backup now, and test that one: requeen apply -backup"}
		}
	}
	return nil
}

// drillCommands are the declared commands that judge the data of a backup.
func drillCommands(cfg *schema.Config, b state.Backup) (list []ports.DrillCommand) {
	block := cfg.Backup(b.Backup)
	if block == nil {
		return nil
	}
	for _, d := range block.Data {
		if len(d.Drill) > 0 {
			list = append(list, ports.DrillCommand{Source: d.ID(), Args: d.Drill, Seconds: int(d.Timeout / time.Second)})
		}
	}
	return list
}

// HereName stands for the machine that runs requeen where no declared node is named.
const HereName = "this machine"

// Target is the host on which a backup is booted.
func Target(cfg *schema.Config, on string) (ssh.Target, error) {
	if on == "" {
		t := ssh.Target{Name: HereName, Local: true}
		if os.Geteuid() != 0 {
			t.Become = "sudo"
		}
		return t, nil
	}
	var names []string
	for _, t := range observe.Targets(cfg) {
		if t.Name == on {
			return t, nil
		}
		names = append(names, t.Name)
	}
	return ssh.Target{}, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no reachable node %q", on),
		Detail: "requeen contacted nothing.", Remedy: words.DidYouMean(on, names, "use a node from the configuration in -on")}
}

// Boot boots a backup on one host. Another is contacted only for a database whose image that one lacks.
func (s *Driller) Boot(ctx context.Context, on, repo string, b state.Backup) (state.Drill, error) {
	target, err := Target(s.Config(), on)
	if err != nil {
		return state.Drill{}, err
	}
	others := slices.DeleteFunc(observe.Targets(s.Config()), func(t ssh.Target) bool { return t.Name == target.Name })
	pool, err := s.PrepareConnections(append(others, target))
	if err != nil {
		return state.Drill{}, err
	}
	defer pool.Close()
	o := s.EffectsOptions()
	o.Pool = pool
	told := ""
	d, err := effects.New(o).Drills.Drill(ctx, b, repo, target.Name, drillCommands(s.Config(), b), func(p ports.StoreProgress) {
		if text := drillStages[p.Stage]; text != "" && text != told && !s.JSON {
			told = text
			fmt.Fprintf(s.Err, "%s %s …\n", text, target.Name)
		}
		drillReached(p.Stage)
	})
	if name, unnamed := os.Hostname(); on == "" && unnamed == nil {
		d.Node = name // the manifest is read elsewhere, too
	}
	if errors.Is(err, host.ErrIncomplete) && on == "" {
		err = diag.Diagnostic{Severity: diag.Error, Summary: "This machine can't test a backup", Detail: words.Sentence(err.Error()), Remedy: "use a node with Docker: -on NODE"}
	}
	return d, err
}

// drillReached does nothing. The program of the end-to-end tests waits there.
var drillReached = func(_ string) {}

var drillStages = map[string]string{
	"fetch":            "Reading the backup for",
	drill.StageBoot:    "Starting a second Docker daemon on",
	drill.StageCompare: "Checking the restored swarm on",
	drill.StageData:    "Unpacking the data on",
}

func (s *Driller) showDrill(b state.Backup, d state.Drill, unrecorded string) {
	if d.Problem == "" {
		format := "Backup %s passed the test: Docker %s on %s restored it completely in %s.\n"
		if Failure(s.Config(), b, d) != nil {
			format = "Backup %s did not pass the test of its data. Docker %s on %s restored its swarm in %s.\n"
		}
		s.PrintfWrappedUnlessJSON(format, b.ID, d.EngineVersion, d.Node, d.Took.Round(time.Second))
		s.PrintfWrappedUnlessJSON("  found %s\n", b.Raft.Objects.All())
	}
	for _, line := range view.DrilledSources(b, d.Data, false) {
		s.PrintfWrappedUnlessJSON("  %s\n", line)
	}
	for _, source := range SourceIDsWithStoppedDatabase(b) {
		s.PrintfWrappedUnlessJSON("  the database in %s was not started: its server was stopped during this backup\n", source)
		s.PrintfWrappedUnlessJSON("    To test it, drill a backup that was made while the server ran.\n")
	}
	if unrecorded != "" {
		s.PrintfWrappedUnlessJSON("  the result could not be recorded: %s\n", unrecorded)
	}
}

package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

func newBackupVerifyCommand(a *app) *cobra.Command {
	var f verifyFlags
	cmd := &cobra.Command{
		Use:   "verify ID|latest",
		Short: "Check that a backup is intact and can be decrypted",
		Long: `Reads every file of a backup, checks its digest, and decrypts the backup in memory. The
levels:

  objects   every file is there and unchanged
  raft      it can be decrypted, and its content is complete and consistent
  plan      requeen can plan a restore on your hosts (checks them, changes nothing)
  boot      a second Docker restored it completely (see requeen backup drill)

Without -level, requeen goes as far as raft if it has the keys, and says what was
missing. With -level, it is an error if that level is not reached.

The result is recorded in the manifest, so that requeen status can tell when a backup
was last test-decrypted. A damaged backup is suspect until a later check finds it intact;
one with volumes or directories until a drill does (requeen backup drill).

A backup of an auto-locked swarm needs its unlock key: the one stored with it
(unlock_key_escrow), or cluster.unlock_key.`,
		Example:           "  requeen backup verify latest\n  requeen backup verify -level=plan latest",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backupVerify(cmd, f, args[0])
		},
	}
	f.register(cmd)
	f.jsonFlag(cmd)
	f.journalFlag(cmd)
	cmd.Flags().StringVar(&f.level, "level", "", "check up to `LEVEL`: objects, raft, plan or boot (default raft, if the keys are available)")
	mayBe(cmd, "level", state.LevelObjects, state.LevelRaft, state.LevelPlan, state.LevelBoot)
	cmd.Flags().StringVar(&f.on, "on", "", "with -level=boot: run the test on `NODE` (default this machine)")
	return cmd
}

type verifyFlags struct {
	repositoryFlags
	level, on string
}

func (a *app) backupVerify(cmd *cobra.Command, f verifyFlags, id string) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	if f.on != "" && f.level == "" {
		f.level = state.LevelBoot
	}
	if !slices.Contains([]string{"", state.LevelObjects, state.LevelRaft, state.LevelPlan, state.LevelBoot}, f.level) {
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no level %q", f.level), Remedy: "use objects, raft, plan or boot"}
	}
	open, err := a.openRepositories(ctx, &f.repositoryFlags)
	if err != nil {
		return err
	}
	if f.level == state.LevelBoot {
		if _, err := drillTarget(open.cfg, f.on); err != nil {
			return err
		}
	}
	repo, b, err := open.findBackup(ctx, id)
	if err != nil {
		return err
	}
	done, err := a.verify(ctx, open.cfg, repo, b, f)
	if err != nil {
		if unnoted := noteDamage(ctx, repo, b, a.now(), err); unnoted != nil && !errors.Is(unnoted, fs.ErrNotExist) { // else somebody has removed it meanwhile
			return append(diag.From(err), diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " still counts as good, because the damage could not be recorded",
				Detail: words.Sentence(unnoted.Error()) + " Older backups may be removed for this one.",
				Remedy: "make a new backup, or run this where requeen may write to the repository: requeen backup verify " + b.ID})
		}
		return err
	}
	unrecorded := ""
	opened := done.Level != state.LevelObjects && !b.PlainStored
	if err := repo.RecordChecked(ctx, b.ID, done.Level, opened, a.now()); err != nil {
		unrecorded = err.Error()
	} else if done.Drill != nil {
		unrecorded = open.recordDrill(ctx, repo, b, *done.Drill)
	}
	if f.json {
		err = writeLines(a.out, struct {
			ID string `json:"id"`
			verified
			Unrecorded string `json:"not_recorded,omitempty"`
		}{b.ID, done, unrecorded})
	} else {
		a.showVerified(b, done, unrecorded)
	}
	if err == nil && f.level != "" && f.level != done.Level {
		err = diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("Backup %s passed the level %s, but not %s", b.ID, done.Level, f.level),
			Detail: words.Sentence(done.Short), Remedy: "fix that, then verify it again"}
	}
	return err
}

// noteDamage notes with a backup what a check found damaged: else it counts on as one that can be restored, and others
// are removed for it.
func noteDamage(ctx context.Context, repo *repository.Repository, b state.Backup, now time.Time, found error) error {
	if !errors.Is(found, repoerr.ErrDigest) || b.Problem != nil { // which every listing tells
		return nil
	}
	here, err := os.Hostname()
	if err != nil {
		here = hereName
	}
	return repo.RecordDrill(ctx, b.ID, state.Drill{At: now, Node: here, Problem: effects.Damage(found), Damaged: true})
}

// verified is what a check proved, and onto which node a restore could be planned.
type verified struct {
	effects.Checked
	Onto  string       `json:"onto,omitempty"`
	Drill *state.Drill `json:"drill,omitempty"`
}

// verify proves the level that is asked for, or as much of it as can be.
func (a *app) verify(ctx context.Context, cfg *schema.Config, repo *repository.Repository, b state.Backup, f verifyFlags) (verified, error) {
	if f.level == state.LevelObjects {
		err := repo.VerifyObjects(ctx, b.ID)
		return verified{Checked: effects.Checked{Level: state.LevelObjects}}, err
	}
	var key []byte
	if cfg.Cluster.UnlockKey.Known() {
		key = []byte(cfg.Cluster.UnlockKey.Reveal())
	}
	checked, err := effects.Check(ctx, repo, b, cfg.Repository(repo.Name()).Identity != "", key)
	done := verified{Checked: checked}
	if err != nil || checked.Level != state.LevelRaft {
		return done, err
	}
	switch f.level {
	case state.LevelBoot:
		target, err := drillTarget(cfg, f.on)
		if err != nil {
			return done, err
		}
		d, err := a.boots(ctx, cfg, &drillFlags{f.repositoryFlags, f.on}, target, repo.Name(), b)
		if ctx.Err() != nil {
			return done, err
		}
		return done.booted(d, err), nil
	case state.LevelPlan:
	default:
		return done, nil
	}
	done.Onto, done.Short, err = a.plansRestore(ctx, f, backupAt{repo.Name(), b.ID})
	if done.Onto != "" {
		done.Level = state.LevelPlan
	}
	return done, err
}

// booted adds what came of a drill. One that could not be tried, for err, leaves what was proved before it.
func (v verified) booted(d state.Drill, err error) verified {
	switch {
	case err != nil:
		v.Short = err.Error()
		return v
	case d.Whole():
		v.Level = state.LevelBoot
	}
	v.Drill, v.Short = &d, d.Problem
	return v
}

// plansRestore looks at the hosts and tells onto which node the restore of a backup,
// which was opened just now, can be planned; else why it can't.
func (a *app) plansRestore(ctx context.Context, f verifyFlags, at backupAt) (onto, why string, err error) {
	s, err := a.open(&f.configFlags)
	if err != nil {
		return "", "", err
	}
	defer s.close()
	s.openings = map[backupAt]*state.Opening{at: {}}
	st, err := s.look(ctx, observe.Options{})
	if err != nil {
		return "", "", err
	}
	onlyAt(st, at)
	s.openedInto(st)
	p, err := s.planned(st, s.app.now(), wish{restore: at.id})
	if err != nil {
		return "", "", err
	}
	onto, why = restoresAt(p, at)
	return onto, why, nil
}

// onlyAt takes the copies of a backup out of all repositories but its own: that a restore
// can be planned from another place proves nothing of this one.
func onlyAt(st *state.State, at backupAt) {
	for i := range st.Repositories {
		r := &st.Repositories[i]
		if r.Name != at.repository {
			r.Backups = slices.DeleteFunc(slices.Clone(r.Backups), func(b state.Backup) bool { return b.ID == at.id })
		}
	}
}

// restoresAt tells onto which node a plan restores the backup, else why it does not.
func restoresAt(p *plan.Plan, at backupAt) (onto, why string) {
	if r := p.Recovery; r != nil && r.Rung == plan.RungRestore && r.Backup == at.id && r.Repository == at.repository {
		return r.Node, ""
	}
	for _, u := range p.Unmet {
		if why == "" || u.OfRestore() {
			why = u.Reason
		}
	}
	if why == "" {
		why = "the plan does not restore it: " + p.Summary
	}
	return "", why
}

func (a *app) showVerified(b state.Backup, done verified, unrecorded string) {
	fmt.Fprintf(a.out, "Backup %s verified: %s\n", b.ID, done.Level)
	fmt.Fprintf(a.out, "  %d files are there and unchanged\n", len(b.Stored))
	if done.Level != state.LevelObjects {
		r := done.Report
		fmt.Fprintf(a.out, "  decrypted; term %d, index %d; %s\n", r.Term, r.Index, r.Objects.Held())
	}
	if done.Onto != "" {
		fmt.Fprintf(a.out, "  it can be restored on %s\n", done.Onto)
	}
	if done.Level == state.LevelBoot {
		fmt.Fprintf(a.out, "  Docker %s on %s restored it completely in %s\n", done.Drill.EngineVersion, done.Drill.Node, done.Drill.Took.Round(time.Second))
	}
	if unrecorded != "" {
		fmt.Fprintf(a.out, "  the result could not be recorded: %s\n", unrecorded)
	}
	if done.Short != "" {
		fmt.Fprintf(a.out, "  no further level: %s\n", done.Short)
	}
}

package operation

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// mostOpened is how many backups a plan opens at most, each after the one before
// turned out to be damaged.
const mostOpened = 4

// backupAt names a backup in a repository.
type backupAt struct{ repository, id string }

// openedInto puts what this session has opened already into a new observation.
func (s *Session) openedInto(st *state.State) {
	st.Registries = s.registries
	for at, o := range s.openings {
		if b := backupIn(st, at); b != nil {
			b.Opening = o
		}
	}
}

func backupIn(st *state.State, at backupAt) *state.Backup {
	r := st.Repository(at.repository)
	if r == nil {
		return nil
	}
	return lists.Pointer(r.Backups, func(b *state.Backup) bool { return b.ID == at.id })
}

// opens opens the backup that a plan restores, where that was not tried yet and
// identity and key are at hand, and tells whether st has changed by that.
func (s *Session) opens(ctx context.Context, p *plan.Plan, st *state.State, quiet bool) bool {
	if p.Recovery == nil || p.Recovery.Rung != plan.RungRestore || len(s.openings) >= mostOpened {
		return false
	}
	at := backupAt{p.Recovery.Repository, p.Recovery.Backup}
	b, cfg := backupIn(st, at), s.cfg.Repository(at.repository)
	if b == nil || b.Opening != nil || cfg == nil || !s.CanOpen(*cfg, b) {
		return false
	}
	if !quiet {
		s.Noticef("Decrypting backup %s from repository %s …\n", at.id, at.repository)
	}
	o, specs := s.openBackup(ctx, *cfg, *b)
	if ctx.Err() != nil {
		return false
	}
	if s.openings == nil {
		s.openings = map[backupAt]*state.Opening{}
	}
	if s.specs == nil {
		s.specs = map[backupAt][]state.Spec{}
	}
	if specs != nil {
		s.specs[at] = specs
	}
	state.MarkServers(o.Applications(), st.ServerNames())
	s.openings[at], b.Opening = o, o
	if o.Store == nil {
		st.Parts = nil // they were compared with this backup, and the next plan may choose another
	}
	return true
}

// CanOpen tells whether a backup can be opened here: identity file and, for an
// auto-locked swarm's, unlock key, where that does not lie beside it.
func (s *Session) CanOpen(r schema.Repository, b *state.Backup) bool {
	if b.Autolocked && !s.cfg.Cluster.UnlockKey.Known() && !b.KeyEscrowed() {
		return false
	}
	if b.PlainStored || r.Identity == encryption.RunIdentity {
		return true
	}
	if r.Identity == "" {
		return false
	}
	_, err := os.Stat(r.Identity)
	return !errors.Is(err, fs.ErrNotExist)
}

func (s *Session) openBackup(ctx context.Context, r schema.Repository, b state.Backup) (*state.Opening, []state.Spec) {
	repo, err := repository.Open(ctx, s.RepositoryOptions(s.cfg, r, s.journal))
	if err != nil {
		return &state.Opening{Problem: &state.Problem{Text: err.Error()}}, nil
	}
	defer repo.Close()
	var key []byte
	if b.Autolocked {
		key = UnlockKey(s.cfg)
	}
	return contents.OpenContents(ctx, repo.WithSalvage(s.newSalvage(&schema.Config{})), b, key)
}

// comparesParts opens the backup out of which a plan is to bring single objects back, compares it with
// the living swarm, and tells whether st has changed by that.
func (s *Session) comparesParts(ctx context.Context, p *plan.Plan, st *state.State, w Request, quiet bool) bool {
	if p.Opens == nil || s.pool == nil || ctx.Err() != nil {
		return false
	}
	at := backupAt{p.Opens.Repository, p.Opens.ID}
	parts := state.Parts{Repository: at.repository, Backup: at.id}
	b, cfg := backupIn(st, at), s.cfg.Repository(at.repository)
	if b == nil || cfg == nil || !s.CanOpen(*cfg, b) {
		parts.Problem = &state.Problem{Text: "this machine has no key (identity) for its repository, or not the unlock key of that time", Remedy: "Set identity in the repository block, and cluster.unlock_key if the swarm was auto-locked."}
		st.Parts = append(st.Parts, parts)
		return true
	}
	if !quiet {
		s.Noticef("Decrypting backup %s from repository %s …\n", at.id, at.repository)
	}
	if s.world == nil {
		s.world = effects.New(s.Effects())
	}
	var err error
	if r := p.Recovery; r != nil && r.Rung == plan.RungRestore {
		parts.Held, parts.Live, err = s.world.Contents.ComparedBackups(ctx, at.repository, at.id, r.Repository, r.Backup)
	} else {
		parts.Held, parts.Live, err = s.world.Contents.Compared(ctx, at.repository, at.id, p.SwarmID, func(held, live []state.Spec) map[string]string {
			return secretsToCompare(w, b, &state.Parts{Held: held, Live: live})
		})
		if err == nil {
			s.findDependencies(ctx, st, b, &parts)
			s.findContainerChanges(ctx, b, w.Only, &parts)
		}
	}
	if ctx.Err() != nil {
		return false
	}
	if err != nil {
		var damaged *contents.DamagedError
		parts.Damaged = errors.As(err, &damaged)
		parts.Problem = &state.Problem{Text: err.Error()}
		var told diag.Diagnostic
		if errors.As(err, &told) {
			parts.Problem = &state.Problem{Text: words.Clause(told.Summary) + ". " + told.Detail, Remedy: told.Remedy}
		}
	}
	st.Parts = append(st.Parts, parts)
	return true
}

// findDependencies adds the applications' dependencies to parts. A restore can do without them, so a failure is a warning.
func (s *Session) findDependencies(ctx context.Context, st *state.State, b *state.Backup, parts *state.Parts) {
	var heldErr, liveErr error
	var complete *state.Backup
	for _, o := range st.Repository(parts.Repository).Backups {
		isEarlier := o.Backup == b.Backup && o.ID < b.ID && !o.IsPartial() && o.Problem == nil
		if isEarlier && (complete == nil || o.ID > complete.ID) {
			complete = &o
		}
	}
	parts.HeldUses, parts.HeldAttachments, heldErr = s.world.Contents.HeldDependencies(ctx, parts.Repository, b, complete)
	if manager := cluster.Join(s.cfg, st).Quorum.PreferredManager(); manager != nil {
		parts.LiveUses, parts.LiveAttachments, liveErr = s.world.Contents.LiveDependencies(ctx, manager.Declared.Name, st.Hosts)
	}
	if err := errors.Join(heldErr, liveErr); err != nil && ctx.Err() == nil {
		s.Screen(s.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Summary: "The plan may not name all that the applications depend on",
			Detail: words.Sentence(err.Error()), Remedy: "check yourself whether a database has to go back with them"}})
	}
}

// restoreDiffTime bounds how long a plan waits for what its restore changes.
const restoreDiffTime = 30 * time.Second

// restoreDiff is what a plan's restore changes of the swarm that answers; nil where
// the backup was not opened or no manager tells what there is.
func (s *Session) restoreDiff(p *plan.Plan) *view.RestoreDiff {
	if p.Recovery == nil || p.Recovery.Rung != plan.RungRestore || !p.Recovery.Asked || s.pool == nil || s.recorded != nil {
		return nil
	}
	held, opened := s.specs[backupAt{p.Recovery.Repository, p.Recovery.Backup}]
	if !opened {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), restoreDiffTime)
	defer cancel()
	now, _, err := effects.New(s.Effects()).Contents.LiveSpecs(ctx, p.Fingerprint.SwarmID)
	if err != nil {
		return nil
	}
	return &view.RestoreDiff{Backup: p.Recovery.Backup, Objects: specdiff.Compare(now, held)}
}

// PlanRestoreOf looks at the hosts and tells onto which node the restore of a backup,
// which was opened just now, can be planned; else why it can't.
func (s *Session) PlanRestoreOf(ctx context.Context, repository, id string) (onto, why string, err error) {
	at := backupAt{repository, id}
	if err := s.Open(); err != nil {
		return "", "", err
	}
	s.openings = map[backupAt]*state.Opening{at: {}}
	st, err := s.ObserveWith(ctx, observe.Options{})
	if err != nil {
		return "", "", err
	}
	onlyAt(st, at)
	s.openedInto(st)
	p, err := s.planned(st, s.Now(), Request{Restore: at.id})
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

// Reader returns effects that share the backups which the session has decrypted.
func (s *Session) Reader() *effects.World {
	world := effects.New(s.Effects())
	world.Knows(s.world)
	s.world = cmp.Or(s.world, world)
	return world
}

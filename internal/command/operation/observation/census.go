package observation

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/rules/census"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/state"
)

// VanishedBackupDetector keeps this machine's list of the backups in each repository, by which it detects backups that
// have vanished. Observations update the lists in memory, and Save writes them.
type VanishedBackupDetector struct {
	ws *workspace.Workspace

	mu                      sync.Mutex
	unsavedListByRepository map[string]unsavedBackupList // by the repository's name
	// isMarkedSuspectByRepository holds the repositories whose data this command has already marked as suspect.
	isMarkedSuspectByRepository map[string]bool
	// repositoriesReportedUnreadable holds the repositories whose list was already reported as unreadable.
	repositoriesReportedUnreadable sync.Map
}

// unsavedBackupList is a repository's updated list, with the observation that it was updated from.
type unsavedBackupList struct {
	history census.History
	seen    state.Repository
}

const (
	// backupListWriteTimeout limits each write of the census to a repository.
	backupListWriteTimeout = 2 * time.Minute
	// backupListCopySuffix ends the name of a census file's second copy.
	backupListCopySuffix = ".copy"
)

func newVanishedBackupDetector(ws *workspace.Workspace) *VanishedBackupDetector {
	return &VanishedBackupDetector{ws: ws}
}

func (c *VanishedBackupDetector) backupListPath(name string) string {
	cfg := c.ws.Config()
	sum := sha256.Sum256([]byte(cfg.Repository(name).URL))
	return filepath.Join(c.ws.JournalRoot(), fmt.Sprintf("census:%s:%x.json", cfg.Cluster.Name, sum[:8]))
}

func (c *VanishedBackupDetector) keepRules() census.Rules {
	rules := census.Rules{}
	for _, b := range c.ws.Config().Backups {
		if b.Keep != nil {
			rules[b.Name] = keeping.Rules(b.Keep)
		}
	}
	return rules
}

// readSavedBackupLists returns the saved lists, by repository. Call it before listing the backups, because a concurrent
// run may record a backup that the listing lacks.
func (c *VanishedBackupDetector) readSavedBackupLists() map[string]census.History {
	saved := map[string]census.History{}
	for _, r := range c.ws.Config().Repositories {
		if r.AsOf == "" && !r.IsReadOnly && c.ws.BackupBeingDrilled() == nil {
			saved[r.Name] = c.readBackupListOrCopy(r.Name)
		}
	}
	return saved
}

// readBackupListOrCopy reads one repository's list, or its copy if the file is damaged. Without a file, only the repository's
// own notes count. Nothing can rebuild two damaged files, so that is reported, and a new list begins.
func (c *VanishedBackupDetector) readBackupListOrCopy(name string) census.History {
	history, err := workspace.ReadJSONFile[census.History](c.backupListPath(name))
	if err == nil || errors.Is(err, os.ErrNotExist) {
		return history
	}
	if history, err := workspace.ReadJSONFile[census.History](c.backupListPath(name) + backupListCopySuffix); err == nil {
		return history
	}
	if _, isReported := c.repositoriesReportedUnreadable.LoadOrStore(name, true); !isReported {
		c.ws.Screen(c.ws.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning,
			Summary: fmt.Sprintf("It is not known whether repository %q has lost backups", name),
			Detail: fmt.Sprintf("This machine's list of that repository's backups, %s, can't be read: %s.",
				c.backupListPath(name), err),
			Remedy: "Check that no backup is missing: requeen backup list"}})
	}
	return nil
}

func (c *VanishedBackupDetector) writeBackupList(name string, history census.History) error {
	text, err := json.Marshal(history)
	if err := errors.Join(err, os.MkdirAll(c.ws.JournalRoot(), 0o700)); err != nil {
		return err
	}
	return errors.Join(atomicfile.Write(c.backupListPath(name), text),
		atomicfile.Write(c.backupListPath(name)+backupListCopySuffix, text))
}

// addVanishedBackups enters the vanished backups into observed. A repository that could not be listed keeps its earlier losses.
func (c *VanishedBackupDetector) addVanishedBackups(saved map[string]census.History, observed []state.Repository) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.unsavedListByRepository == nil {
		c.unsavedListByRepository, c.isMarkedSuspectByRepository = map[string]unsavedBackupList{}, map[string]bool{}
	}
	for i, r := range observed {
		history, isCounted := saved[r.Name]
		if isCounted && r.Looked == state.Present {
			history = history.WithRepositoryListing(&r, c.keepRules(), c.ws.Now())
			c.unsavedListByRepository[r.Name] = unsavedBackupList{history, r}
		}
		if len(history) > 0 {
			observed[i].Lost = history[0].VanishedBackups()
		}
	}
}

// AddNewlyStoredBackup adds a backup that was stored in the named repository since the last observation.
func (c *VanishedBackupDetector) AddNewlyStoredBackup(name string, b *state.Backup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	pending, isPending := c.unsavedListByRepository[name]
	if !isPending {
		return
	}
	pending.history[0].RecordIntactBackup(b, c.ws.Now())
	for id, entry := range pending.history[0].Backups { // -as-of then needs one time, which includes the new backup
		if !entry.IsLost {
			entry.SeenAt = c.ws.Now()
			pending.history[0].Backups[id] = entry
		}
	}
}

// SaveOptions are the options of VanishedBackupDetector.SaveListsAndNoteLosses.
type SaveOptions struct {
	// AcceptsVanishedBackups notes the vanished backups as removed on purpose, which ends their alarm.
	AcceptsVanishedBackups bool
	// IsLocalOnly leaves the repositories alone, as a command must after an interrupt.
	IsLocalOnly bool
}

// SaveListsAndNoteLosses writes the lists on this machine, and notes the losses in the repositories for other machines.
// A failure is a warning. If a loss was accepted, the returned Knowledge has no inventory, since that still shows the
// loss.
func (c *VanishedBackupDetector) SaveListsAndNoteLosses(ctx context.Context, known Knowledge, options SaveOptions) Knowledge {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, pending := range c.unsavedListByRepository {
		if r := c.ws.Config().Repository(name); r == nil || r.AsOf != "" {
			continue
		}
		hasAccepted, err := c.updateMissingBackupNotes(ctx, pending, options)
		if hasAccepted {
			known = known.WithoutInventory()
		}
		if err := errors.Join(err, c.writeBackupList(name, pending.history)); err != nil {
			c.ws.Warn(fmt.Sprintf("The list of the backups in repository %q could not be recorded", name), err)
		}
	}
	c.unsavedListByRepository = nil
	return known
}

// RecordInitialBackupList records the backups that a schedule's first run should find. If that fails, the first run
// begins the list.
func (c *VanishedBackupDetector) RecordInitialBackupList(ctx context.Context, repo *repository.Repository) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	saved := c.readSavedBackupLists()[repo.Name()]
	if backups, absences, err := repo.ListWithAbsences(ctx); err == nil {
		listed := &state.Repository{Backups: backups, Absences: absences}
		_ = c.writeBackupList(repo.Name(), saved.WithRepositoryListing(listed, c.keepRules(), c.ws.Now()))
	}
}

// MarkSuspectAfterNewLosses marks the data of each repository with a new loss as suspect. Call it before a run that
// writes: whatever has destroyed backups may also have overwritten the data that new ones build on.
func (c *VanishedBackupDetector) MarkSuspectAfterNewLosses(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, pending := range c.unsavedListByRepository {
		if err := c.markSuspectAfterNewLoss(ctx, pending); err != nil {
			c.ws.Warn(fmt.Sprintf("New backups in repository %q may build on overwritten files", name), err)
		}
	}
}

// markSuspectAfterNewLoss marks a repository's data as suspect, once, if it has a loss without a note. The caller holds c.mu.
func (c *VanishedBackupDetector) markSuspectAfterNewLoss(ctx context.Context, pending unsavedBackupList) error {
	hasNewLoss := slices.ContainsFunc(pending.history[0].VanishedBackups(), func(lost state.Absence) bool {
		return !slices.ContainsFunc(pending.seen.Absences, func(note state.Absence) bool { return note.ID == lost.ID })
	})
	declared := c.ws.Config().Repository(pending.seen.Name)
	if !hasNewLoss || declared == nil || c.isMarkedSuspectByRepository[declared.Name] {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, backupListWriteTimeout)
	defer cancel()
	options := c.ws.RepositoryOptions(c.ws.Config(), *declared, c.ws.JournalRoot())
	options.Upkeep = c.ws.DailyMaintenanceDir
	repo, err := repository.Open(ctx, options)
	if err != nil {
		return err
	}
	err = errors.Join(repo.MarkResticRepositoriesSuspect(ctx), repo.Close())
	c.isMarkedSuspectByRepository[declared.Name] = err == nil
	return err
}

// updateMissingBackupNotes updates a repository's notes on its missing backups, and reports whether it has accepted a loss.
func (c *VanishedBackupDetector) updateMissingBackupNotes(
	ctx context.Context, pending unsavedBackupList, options SaveOptions,
) (bool, error) {
	name, lost := pending.seen.Name, pending.history[0].VanishedBackups()
	if len(lost)+len(pending.seen.Absences) == 0 || options.IsLocalOnly {
		return false, nil
	}
	if err := c.markSuspectAfterNewLoss(ctx, pending); err != nil { // without the notes the next run tries again
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, backupListWriteTimeout)
	defer cancel()
	repo, err := c.ws.OpenRepository(ctx, *c.ws.Config().Repository(name))
	if err != nil {
		return false, err
	}
	defer func() { _ = repo.Close() }()
	if !options.AcceptsVanishedBackups || len(lost) == 0 {
		return false, repo.SyncAbsenceRecords(ctx, &pending.seen, lost)
	}
	for i := range lost {
		lost[i].Cause = state.AbsenceRemoved
	}
	if err := repo.SyncAbsenceRecords(ctx, &pending.seen, lost); err != nil {
		return false, err
	}
	c.ws.PrintfWrappedUnlessJSON("Accepted (%s): repository %q has lost at least %s.\n",
		diag.BackupsVanished, name, words.Count(len(lost), "backup", "backups"))
	return true, nil
}

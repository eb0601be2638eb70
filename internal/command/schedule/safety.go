package schedule

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// These files are stored next to a schedule's journals. Installing a schedule deletes the results, because its
// credentials may have changed.
const (
	deletionSafetyResultsFile = ".safety"
	deletionSafetyHistoryFile = ".safety-history"
)

// safetyHistory is the last conclusive result of a repository's safety check, with a warning if that result was worse
// than the one before.
type safetyHistory struct {
	state.Safety
	Warning string `json:"warning,omitempty"`
	// IsLost reports that the history file was damaged, so there is no earlier result to compare the next one with.
	IsLost bool `json:"is_lost,omitempty"`
}

// ProbeSafety tests whether this machine's credentials can destroy the backups in the named repository.
func (s *Runner) ProbeSafety(ctx context.Context, cfg *schema.Config, name string) state.Safety {
	declared := *cfg.Repository(name)
	if known := status.DeletionSafetyFromURLScheme(declared.URL); known != nil {
		return *known
	}
	result := repository.ProbeCredentials(ctx, s.RepositoryOptions(cfg, declared, ""))
	result.CheckedAt = s.Now().UTC().Truncate(time.Second)
	return result
}

// probeBucketDeletionSafetyDaily runs the safety check of each of a backup block's buckets at most once per UTC day,
// and stores the results on the schedule's host. It queues a warning for each bucket that has become less safe.
func (s *Runner) probeBucketDeletionSafetyDaily(ctx context.Context, backup string) {
	results, history := map[string]state.Safety{}, map[string]safetyHistory{}
	_ = s.readJSONFromJournalDir(deletionSafetyResultsFile, &results) // without results, each bucket is probed again
	if err := s.readJSONFromJournalDir(deletionSafetyHistoryFile, &history); err != nil {
		s.Warn("The earlier results of the buckets' safety checks can't be read", err)
		history = s.rebuildDamagedSafetyHistory(results)
		s.writeJSONToJournalDir(deletionSafetyHistoryFile, history)
	}
	for _, name := range s.Config().Backup(backup).Places() {
		url := s.Config().Repository(name).URL
		key := status.DeletionSafetyKey(url)
		isCheckedToday := results[key].CheckedAt.Format(time.DateOnly) == s.Now().UTC().Format(time.DateOnly)
		if status.DeletionSafetyFromURLScheme(url) == nil && !isCheckedToday {
			results[key] = s.ProbeSafety(ctx, s.Config(), name)
			history[name] = history[name].withResult(name, results[key])
			s.writeJSONToJournalDir(deletionSafetyHistoryFile, history)
			s.writeJSONToJournalDir(deletionSafetyResultsFile, results)
		}
		// The notifier sends each text only once, unless the delivery failed.
		if text := history[name].Warning; text != "" {
			s.notifier.WarningsForNextMessage = append(s.notifier.WarningsForNextMessage,
				state.Problem{Code: diag.BackupsDeletable, Text: text,
					Remedy: status.DeletionSafetyRemedy})
		}
	}
}

// withResult returns the history of the named repository after a new result. It ignores a transient result, sets the
// warning if the repository has become less safe, and clears the warning if it has become safer.
func (h safetyHistory) withResult(name string, now state.Safety) safetyHistory {
	switch {
	case now.IsTransient:
		return h
	case h.IsLost && now.Result != state.SafetySafe:
		h.Warning = fmt.Sprintf("Backups in repository %q may be less protected against an intruder than before. "+
			"On %s: %s. The earlier results can't be read.", name,
			now.CheckedAt.Format(time.DateOnly), status.DescribeDeletionSafety(now))
	case h.Result == "" || status.IsLessSafeFromDeletion(h.Safety, now):
		h.Warning = ""
	case status.IsLessSafeFromDeletion(now, h.Safety):
		h.Warning = fmt.Sprintf("Backups in repository %q are less protected against an intruder than before. On %s: "+
			"%s. Before: %s.", name, now.CheckedAt.Format(time.DateOnly),
			status.DescribeDeletionSafety(now), status.DescribeDeletionSafety(h.Safety))
	}
	return safetyHistory{Safety: now, Warning: h.Warning}
}

// rebuildDamagedSafetyHistory returns a replacement for a damaged history, made from the last results. A repository without a
// conclusive result is marked as lost.
func (s *Runner) rebuildDamagedSafetyHistory(results map[string]state.Safety) map[string]safetyHistory {
	history := map[string]safetyHistory{}
	for _, r := range s.Config().Repositories {
		history[r.Name] = safetyHistory{IsLost: true}
		if last := results[status.DeletionSafetyKey(r.URL)]; last.Result != "" && !last.IsTransient {
			history[r.Name] = safetyHistory{Safety: last}
		}
	}
	return history
}

// readJSONFromJournalDir decodes a JSON file in the journal directory. A missing file is not an error, and leaves into
// unchanged.
func (s *Runner) readJSONFromJournalDir(name string, into any) error {
	text, err := os.ReadFile(filepath.Join(s.JournalRoot(), name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// writeJSONToJournalDir stores value as JSON in the journal directory, and only warns if that fails.
func (s *Runner) writeJSONToJournalDir(name string, value any) {
	text, _ := json.Marshal(value) // plain data can always be encoded
	if err := atomicfile.Write(filepath.Join(s.JournalRoot(), name), text); err != nil {
		s.Warn("The result of the bucket's safety check could not be saved", err)
	}
}

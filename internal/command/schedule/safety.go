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
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// The files beside a schedule's journals. Installing a schedule removes the results, since its key may be new.
const (
	safetyResultsFile = ".safety"
	safetyHistoryFile = ".safety-history"
)

// safetyHistory is a repository's last clear result, and the warning if that result was a change for the worse.
type safetyHistory struct {
	state.Safety
	Warning string `json:"warning,omitempty"`
	// IsLost reports that the history was damaged, so the next result may be a change for the worse.
	IsLost bool `json:"is_lost,omitempty"`
}

// ProbeSafety finds out whether this machine's credentials can destroy the backups in a repository.
func (s *Runner) ProbeSafety(ctx context.Context, cfg *schema.Config, name string) state.Safety {
	declared := *cfg.Repository(name)
	if known := status.SafetyOfKind(declared.URL); known != nil {
		return *known
	}
	ctx, cancel := context.WithTimeout(ctx, catalog.StoreTime)
	defer cancel()
	result := state.Safety{Result: state.SafetyUnknown, Reason: "the repository could not be opened", IsTransient: true}
	if r, err := repository.Open(ctx, s.RepositoryOptions(cfg, declared, "")); err == nil {
		result = r.ProbeSafety(ctx)
		_ = r.Close() // nothing is left to write
	}
	result.CheckedAt = s.Now().UTC().Truncate(time.Second)
	return result
}

// probeDaily probes each bucket of a schedule once per day of UTC, and keeps the results on the schedule's host.
func (s *Runner) probeDaily(ctx context.Context, backup string) {
	results, history := map[string]state.Safety{}, map[string]safetyHistory{}
	_ = s.readNote(safetyResultsFile, &results) // without results, each bucket is probed again
	if err := s.readNote(safetyHistoryFile, &history); err != nil {
		s.Warn("The earlier results of the buckets' safety checks can't be read", err)
		history = s.rebuiltHistory(results)
		s.writeNote(safetyHistoryFile, history)
	}
	for _, name := range s.Config().Backup(backup).Places() {
		url := s.Config().Repository(name).URL
		key := status.SafetyKey(url)
		if status.SafetyOfKind(url) == nil && results[key].CheckedAt.Format(time.DateOnly) != s.Now().UTC().Format(time.DateOnly) {
			results[key] = s.ProbeSafety(ctx, s.Config(), name)
			history[name] = history[name].after(name, results[key])
			s.writeNote(safetyHistoryFile, history)
			s.writeNote(safetyResultsFile, results)
		}
		if text := history[name].Warning; text != "" { // a text is sent once, and again only if it reached nobody
			s.notifier.Warnings = append(s.notifier.Warnings, state.Problem{Code: diag.BackupsDeletable, Text: text, Remedy: status.SafetyRemedy})
		}
	}
}

func (h safetyHistory) after(name string, now state.Safety) safetyHistory {
	switch {
	case now.IsTransient:
		return h
	case h.IsLost && now.Result != state.Safe:
		h.Warning = fmt.Sprintf("Backups in repository %q may be less protected against an intruder than before. "+
			"On %s: %s. The earlier results can't be read.", name,
			now.CheckedAt.Format(time.DateOnly), status.SafetyText(now))
	case h.Result == "" || status.IsLessSafe(h.Safety, now):
		h.Warning = ""
	case status.IsLessSafe(now, h.Safety):
		h.Warning = fmt.Sprintf("Backups in repository %q are less protected against an intruder than before. On %s: "+
			"%s. Before: %s.", name, now.CheckedAt.Format(time.DateOnly),
			status.SafetyText(now), status.SafetyText(h.Safety))
	}
	return safetyHistory{Safety: now, Warning: h.Warning}
}

// rebuiltHistory replaces a damaged history by the last results, where those are clear.
func (s *Runner) rebuiltHistory(results map[string]state.Safety) map[string]safetyHistory {
	history := map[string]safetyHistory{}
	for _, r := range s.Config().Repositories {
		history[r.Name] = safetyHistory{IsLost: true}
		if last := results[status.SafetyKey(r.URL)]; last.Result != "" && !last.IsTransient {
			history[r.Name] = safetyHistory{Safety: last}
		}
	}
	return history
}

// readNote takes a missing file for an empty one.
func (s *Runner) readNote(name string, into any) error {
	text, err := os.ReadFile(filepath.Join(s.JournalRoot(), name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

func (s *Runner) writeNote(name string, value any) {
	text, _ := json.Marshal(value) // plain data
	if err := atomicfile.Write(filepath.Join(s.JournalRoot(), name), text); err != nil {
		s.Warn("The result of the bucket's safety check could not be saved", err)
	}
}

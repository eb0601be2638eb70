package planning

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/plan/document"
)

// pruneProtectionNote protects a backup that a saved plan restores. It is stored beside the journals, so that no prune from this
// machine removes the backup while that plan may still be applied.
type pruneProtectionNote struct {
	Backup string    `json:"backup"` // its ID
	Until  time.Time `json:"until"`  // when the plan expires, in UTC
}

// damagedNoteLifetime is how long a damaged note protects its backup, since the plan's expiry is not known.
const damagedNoteLifetime = 30 * 24 * time.Hour

func pruneProtectionNotesDir(ws *workspace.Workspace) string {
	return filepath.Join(ws.JournalRoot(), ws.Config().Cluster.Name, "restores")
}

// ProtectBackupsFromLocalPrune keeps this machine's prunes from removing the backups that a saved plan restores.
func ProtectBackupsFromLocalPrune(ws *workspace.Workspace, p *document.Plan) error {
	until := p.BegunUntil()
	if until.IsZero() || p.AsOf != "" { // no removal changes the past
		return nil
	}
	for _, id := range workspace.BackupIDsRestoredByPlan(p) {
		data, err := json.Marshal(pruneProtectionNote{id, until.UTC()})
		if err != nil {
			return err
		}
		if err := os.MkdirAll(pruneProtectionNotesDir(ws), 0o700); err != nil {
			return err
		}
		if err := atomicfile.Write(filepath.Join(pruneProtectionNotesDir(ws), id+".json"), append(data, '\n')); err != nil {
			return err
		}
	}
	return nil
}

// rebuildNoteFromFileMetadata derives a damaged note from the name and the time of its file.
func rebuildNoteFromFileMetadata(e os.DirEntry) pruneProtectionNote {
	id, isNote := strings.CutSuffix(e.Name(), ".json")
	info, err := e.Info()
	if err != nil || !isNote {
		return pruneProtectionNote{}
	}
	return pruneProtectionNote{Backup: id, Until: info.ModTime().Add(damagedNoteLifetime)}
}

// BackupIDsOfPendingRestores returns the IDs of the backups that this machine's saved plans and interrupted runs restore.
func BackupIDsOfPendingRestores(ws *workspace.Workspace, now time.Time) (ids []string) {
	entries, _ := os.ReadDir(pruneProtectionNotesDir(ws))
	for _, e := range entries {
		note, err := workspace.ReadJSONFile[pruneProtectionNote](filepath.Join(pruneProtectionNotesDir(ws), e.Name()))
		if err != nil || note.Backup == "" {
			note = rebuildNoteFromFileMetadata(e)
		}
		if now.Before(note.Until) {
			ids = append(ids, note.Backup)
		}
	}
	runs, _ := ws.InterruptedRuns()
	for _, run := range runs {
		if run.PlanReadErr != nil { // it can't be continued, so it needs no backup
			continue
		}
		until := run.Plan.BegunUntil()
		isExpired := !until.IsZero() && !now.Before(until)
		if run.HasBegunDestructiveWork() || !isExpired { // an expired run that has replaced nothing is given up
			ids = append(ids, workspace.BackupIDsRestoredByPlan(run.Plan)...)
		}
	}
	return ids
}

package planning

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/plan"
)

// restoreNote protects a backup that a saved plan restores. It is stored beside the journals, so that no prune from this
// machine removes the backup while that plan may still be applied.
type restoreNote struct {
	Backup string    `json:"backup"` // its ID
	Until  time.Time `json:"until"`  // when the plan expires, in UTC
}

// damagedNoteLifetime is how long a damaged note protects its backup, since the plan's expiry is not known.
const damagedNoteLifetime = 30 * 24 * time.Hour

func restoreNotesDir(ws *workspace.Workspace) string {
	return filepath.Join(ws.JournalRoot(), ws.Config().Cluster.Name, "restores")
}

// ProtectRestoredBackups keeps this machine's prunes from removing the backups that a saved plan restores.
func ProtectRestoredBackups(ws *workspace.Workspace, p *plan.Plan) error {
	until := p.BegunUntil()
	if until.IsZero() || p.AsOf != "" { // no removal changes the past
		return nil
	}
	for _, id := range workspace.RestoredBackups(p) {
		data, err := json.Marshal(restoreNote{id, until.UTC()})
		if err != nil {
			return err
		}
		if err := os.MkdirAll(restoreNotesDir(ws), 0o700); err != nil {
			return err
		}
		if err := atomicfile.Write(filepath.Join(restoreNotesDir(ws), id+".json"), append(data, '\n')); err != nil {
			return err
		}
	}
	return nil
}

// rebuildRestoreNote derives a damaged note from the name and the time of its file.
func rebuildRestoreNote(e os.DirEntry) restoreNote {
	id, isNote := strings.CutSuffix(e.Name(), ".json")
	info, err := e.Info()
	if err != nil || !isNote {
		return restoreNote{}
	}
	return restoreNote{Backup: id, Until: info.ModTime().Add(damagedNoteLifetime)}
}

// BackupsBeingRestored returns the IDs of the backups that this machine's saved plans and interrupted runs restore.
func BackupsBeingRestored(ws *workspace.Workspace, now time.Time) (ids []string) {
	entries, _ := os.ReadDir(restoreNotesDir(ws))
	for _, e := range entries {
		note, err := workspace.ReadJSONFile[restoreNote](filepath.Join(restoreNotesDir(ws), e.Name()))
		if err != nil || note.Backup == "" {
			note = rebuildRestoreNote(e)
		}
		if now.Before(note.Until) {
			ids = append(ids, note.Backup)
		}
	}
	runs, _ := ws.InterruptedRuns()
	for _, run := range runs {
		if run.Broken != nil { // it can't be continued, so it needs no backup
			continue
		}
		until := run.Plan.BegunUntil()
		isExpired := !until.IsZero() && !now.Before(until)
		if run.HasReplaced() || !isExpired { // an expired run that has replaced nothing is given up
			ids = append(ids, workspace.RestoredBackups(run.Plan)...)
		}
	}
	return ids
}

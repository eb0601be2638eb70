package planning

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Preview is what the plan command prints in addition to a plan.
type Preview struct {
	// HowToApplyText is the sentence that says how to run the plan, or "".
	HowToApplyText string
	// InterruptedRuns describes what apply would first do with the interrupted runs.
	InterruptedRuns []view.InterruptedRun
}

// Print writes a plan to standard output, as text or as JSON lines. seen is the observation that it was made from, or nil.
func (p *Planner) Print(encoded EncodedPlan, seen *state.State) error {
	return p.PrintPreview(encoded, seen, Preview{})
}

// PrintPreview is like Print, with the additions of the plan command.
func (p *Planner) PrintPreview(encoded EncodedPlan, seen *state.State, preview Preview) error {
	ws, shown := p.Workspace, encoded.Plan
	diff := p.restoreDiff(shown)
	if ws.JSON {
		extra := observationFileJSONLines(ws)
		if diff != nil {
			extra = append(extra, diff.Lines(shown.PlannedAt)...)
		}
		return terminal.WriteRedactedJSONLines(ws.Out, view.PlanLines(shown, encoded.Digest, extra...)...)
	}
	printObservationFileInfo(ws)
	if diff != nil {
		ws.Screen(ws.Out).RestoreDiff(*diff)
	}
	screen := ws.Screen(ws.Out)
	screen.IsBackupRun, screen.Next, screen.Interrupted = ws.OnlyBackupBlockName != "",
		preview.HowToApplyText, preview.InterruptedRuns
	if shown.Recovery != nil && ws.HostConnections() != nil && seen != nil {
		screen.Traffic = recoveryTrafficAdvice(ws.Config(), seen, shown, ws.EffectsOptions().DirectAccessByRepository)
	}
	screen.Plan(shown, encoded.Digest)
	return nil
}

// PrintDrift writes the result of FindDrift to standard output, as text or as JSON lines.
func (p *Planner) PrintDrift(drift *plan.Drift) error {
	ws := p.Workspace
	if ws.JSON {
		return terminal.WriteRedactedJSONLines(ws.Out, view.DriftLines(drift, ws.Version, observationFileJSONLines(ws)...)...)
	}
	printObservationFileInfo(ws)
	ws.ScreenOf(ws.Out).Drift(drift)
	return nil
}

func observationFileInfo(ws *workspace.Workspace) view.Observation {
	return view.Observation{File: ws.ObservationFilePath, At: ws.ObservationFromFile().ObservedAt, Now: ws.Now()}
}

// printObservationFileInfo prints the name and the age of the observation file, if the plan is made from one.
func printObservationFileInfo(ws *workspace.Workspace) {
	if ws.ObservationFilePath != "" {
		ws.ScreenOf(ws.Out).Observation(observationFileInfo(ws))
	}
}

// observationFileJSONLines returns what printObservationFileInfo prints as a JSON line.
func observationFileJSONLines(ws *workspace.Workspace) []any {
	if ws.ObservationFromFile() == nil {
		return nil
	}
	return []any{observationFileInfo(ws).Line()}
}

// restoreDiffTimeout limits how long printing a plan waits for the running swarm's objects.
const restoreDiffTimeout = 30 * time.Second

// restoreDiff returns what a requested restore changes in the running swarm. It returns nil for any other plan, if the
// backup was not decrypted, or if no manager answers.
func (p *Planner) restoreDiff(shown *document.Plan) *view.RestoreDiff {
	if !restoresSwarm(shown) || !shown.Recovery.Asked || p.Workspace.HostConnections() == nil {
		return nil
	}
	held, isDecrypted := p.decryptedSpecsByBackup[workspace.BackupRef{
		Repository: shown.Recovery.Repository, ID: shown.Recovery.Backup,
	}]
	if !isDecrypted {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), restoreDiffTimeout)
	defer cancel()
	live, _, err := effects.New(p.Workspace.EffectsOptions()).Contents.LiveSpecs(ctx, shown.Fingerprint.SwarmID)
	if err != nil {
		return nil
	}
	return &view.RestoreDiff{Backup: shown.Recovery.Backup, Objects: specdiff.Compare(live, held)}
}

// notableTrafficBytes is the size from which a recovery through a slow line takes long enough to avoid it.
const notableTrafficBytes = 1 << 30

// recoveryTrafficAdvice describes how much of a recovery's data pass through this machine, and how to avoid that. It
// returns "" if little does, or if this machine is a node. direct holds the repositories from which hosts fetch
// incremental data themselves.
func recoveryTrafficAdvice(cfg *schema.Config, st *state.State, p *document.Plan, direct map[string]bool) string {
	var total, fromBucket int64
	byNode, largest := map[string]int64{}, ""
	for _, step := range p.Steps {
		if step.DataRestore == nil {
			continue
		}
		repo := st.Repository(step.Repository)
		isIncremental := restoresResticVolumeOrDirectory(repo, step.DataRestore)
		if isIncremental && direct[step.Repository] {
			continue
		}
		total += step.DataRestore.Bytes
		if isIncremental && strings.HasPrefix(repo.URL, "s3://") {
			fromBucket += step.DataRestore.Bytes
		}
		byNode[step.Node] += step.DataRestore.Bytes
		if byNode[step.Node] > byNode[largest] {
			largest = step.Node
		}
	}
	n := cfg.Node(largest)
	if n == nil || total < notableTrafficBytes || st.ObservedOn != "" {
		return ""
	}
	less := ""
	if fromBucket > 0 {
		less = ", or " + words.Size(total-fromBucket) + " if the hosts can reach the bucket"
	}
	return fmt.Sprintf("up to %s will be downloaded to this machine and uploaded again%s. "+
		"On a slow connection, run requeen on the new host instead: "+
		"on that host, type requeen backup get with -host %s=local,%s and then requeen apply.",
		words.Size(total), less, n.Name, n.Address)
}

// restoresResticVolumeOrDirectory reports whether a restore is of a volume or directory that restic holds. repo may be nil.
func restoresResticVolumeOrDirectory(repo *state.Repository, r *document.DataRestore) bool {
	isTree := r.Kind == state.DataVolume || r.Kind == state.DataDirectory
	return isTree && repo != nil && slices.ContainsFunc(repo.Backups, func(b state.Backup) bool {
		return b.ID == r.Backup && slices.ContainsFunc(b.Stored, state.StoredObject.InRestic)
	})
}

package recording

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

const protectionRecordTimeout = 30 * time.Second

// RecordBackupProtectionSettings stores the configuration's settings for the safety of backups on the managers, after a plan was
// applied, so that later plans can show changes to them. A partial plan shows no such changes, so it records none. It
// returns known, with a new observation if it needed one.
func (r Recorder) RecordBackupProtectionSettings(
	ctx context.Context, observer *observation.Observer, known observation.Knowledge, p *document.Plan,
) observation.Knowledge {
	if known.Latest == nil && len(p.Protection) > 0 { // a saved plan without steps has observed nothing
		var err error
		if known, err = observer.ObserveAndUpdateKnowledge(ctx, known, observe.Options{}); err != nil {
			r.reportUnrecorded("the managers", err)
		}
	}
	if known.Latest != nil && !r.Workspace.NoLock && !r.UnusableRecordMayHideLaterApply(p, known.Latest) {
		r.writeProtection(ctx, p, known.Latest)
	}
	return known
}

func (r Recorder) writeProtection(ctx context.Context, p *document.Plan, seen *state.State) {
	cfg := r.Workspace.Config()
	record := state.AppliedProtection{At: r.Workspace.Now().UTC()}
	for i := range cfg.Backups {
		record.Blocks = append(record.Blocks, *protection.Summarize(cfg, &cfg.Backups[i]))
	}
	isCurrent := func(stored *state.AppliedProtection) bool {
		return stored != nil && slices.EqualFunc(stored.Blocks, record.Blocks, protection.HaveSameSettings)
	}
	last := seen.AppliedProtection()
	if len(p.Protection) == 0 && mayHideProtectionChange(cfg, p, last) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, protectionRecordTimeout)
	defer cancel()
	failures := parallel.Map(seen.Hosts, len(seen.Hosts), func(h state.Host) error {
		n := cfg.Node(h.Name)
		isManager := n != nil && n.Role == schema.RoleManager
		machine, isConnected := r.Workspace.Host(h.Name)
		if !isManager || !isConnected || h.Looked != state.Present {
			return nil
		}
		if isCurrent(h.Protection) && isCurrent(last) {
			return nil
		}
		return machine.WriteAppliedProtection(ctx, p.Cluster, h.MachineID, record)
	})
	for i, err := range failures {
		if err != nil && len(p.Protection) > 0 {
			r.reportUnrecorded(seen.Hosts[i].Name, err)
		}
	}
}

// mayHideProtectionChange reports whether the protection may differ from the last recorded one, although a plan lists no change.
func mayHideProtectionChange(cfg *schema.Config, p *document.Plan, last *state.AppliedProtection) bool {
	if last == nil {
		return !comparesProtectionWithoutRecord(p)
	}
	if slices.ContainsFunc(last.Blocks, func(old state.Protection) bool { return cfg.Backup(old.Backup) == nil }) {
		return true
	}
	return slices.ContainsFunc(cfg.Backups, func(b schema.Backup) bool {
		return len(protection.ChangedSettings(recordedProtectionOfBlock(&b, last), cfg, &b)) > 0
	})
}

// comparesProtectionWithoutRecord reports whether a plan compares the protection even without a record. Only the complete
// plan of a recovery, of a new swarm or of a backup does.
func comparesProtectionWithoutRecord(p *document.Plan) bool {
	switch {
	case len(p.Targets) > 0:
		return false
	case p.Recovery != nil, p.Creates():
		return true
	}
	backsUp := slices.ContainsFunc(p.Steps, func(step document.Step) bool { return step.Kind == document.Verify })
	return backsUp && !slices.ContainsFunc(p.Steps, document.Step.RestoresData)
}

// recordedProtectionOfBlock returns the recorded protection of a backup block. For a new block that is what other blocks gave its
// data, which may be no protection at all.
func recordedProtectionOfBlock(b *schema.Backup, last *state.AppliedProtection) *state.Protection {
	if old := lists.FindPointer(last.Blocks, func(old *state.Protection) bool { return old.Backup == b.Name }); old != nil {
		return old
	}
	if ofOthers := protection.EncryptionOfOtherBlocks(b, last.Blocks); ofOthers != nil {
		return ofOthers
	}
	return &state.Protection{}
}

func (r Recorder) reportUnrecorded(where string, err error) {
	r.Workspace.Noticef("The applied backup settings were not recorded on %s, "+
		"so the next plan may show the same changes again: %s\n",
		where, diag.Hide(err.Error()))
}

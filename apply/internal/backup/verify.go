package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

func removeStoredCopy(ctx context.Context, t *managerBackupTask) (string, error) {
	return fmt.Sprintf("Stored backup %s in repository %q", t.Sequence.ID, t.Step.Repository), t.removeRun(ctx)
}

// withCorruptRelationNames returns a manifest with the names of its corrupt tables and indexes, which only the
// encrypted part of a backup has. A scheduled run can't decrypt that part, and needs the names for its alarm.
func withCorruptRelationNames(b state.Backup, stored []ports.StoredData) state.Backup {
	b.Data = slices.Clone(b.Data)
	for _, s := range stored {
		if d := b.Source(s.Data.ID()); d != nil && d.HasCorruptPages() {
			d.Databases = s.Data.Databases
		}
	}
	return b
}

// storeCopy stores the backup unless its manifest is there.
func storeCopy(ctx context.Context, t *managerBackupTask) error {
	backup, found, err := t.find(ctx)
	if err != nil {
		return err
	}
	if !found {
		if backup, err = t.store(ctx); err != nil {
			return err
		}
	}
	t.runner.addToResult(withCorruptRelationNames(backup, t.Progress.DataOf(t.Sequence)))
	if !backup.IsUndo() { // whoever restores data knows that they are damaged
		t.reportFindings(backup)
	}
	if t.Journal.Stored[t.Sequence.ID] {
		return nil
	}
	return t.Record(journal.Record{Type: journal.Stored})
}

// reportFindings reports what a stored backup lacks, what is suspect in it, and the result of its drill.
func (t *managerBackupTask) reportFindings(backup state.Backup) {
	if list := t.leftOut(backup); len(list) > 0 {
		if t.Result.LeftOut == nil {
			t.Result.LeftOut = map[string][]ports.LeftOut{}
		}
		t.Result.LeftOut[backup.ID] = list
	}
	if len(backup.Suspect) > 0 {
		t.Note(t.Step, "Backup %s is suspect and does not satisfy max_age: %s. %s", backup.ID,
			strings.Join(backup.Suspect, "; "), diag.Remedy(diag.SuspectBackup))
	}
	for _, d := range backup.Data {
		if d.IsSuspect() {
			t.Note(t.Step, "the copy of %s is suspect (%s): %s. The last good copy is kept", d.ID(), d.SuspicionCode(), d.Doubt())
		} else if was := t.acceptedCopy(backup, d); was != nil {
			t.Note(t.Step, "%s is accepted, although %s", d.ID(), was.Doubt())
		}
	}
	if backup.Checked != nil && backup.Checked.Drill != nil {
		t.noteDrill(backup.ID, *backup.Checked.Drill)
	}
}

func (t *managerBackupTask) find(ctx context.Context) (state.Backup, bool, error) {
	backup, found, err := t.runner.Archive.Find(ctx, t.Step.Repository, t.Sequence.ID)
	if err != nil && ctx.Err() == nil {
		err = runerr.OfStep(t.Step, diag.RepositoryUnusable, fmt.Sprintf("Repository %q can't be read", t.Step.Repository),
			err.Error()+". It is not known whether backup "+t.Sequence.ID+" is stored, so its copy stays on "+t.Step.Node+".",
			"Once this is fixed, run requeen apply again.", err)
	}
	return backup, found, err
}

// liveTries is how often a running manager is copied until a copy holds all that it has to.
const liveTries = 5

func (t *managerBackupTask) store(ctx context.Context) (state.Backup, error) {
	for try := 1; ; try++ {
		copied, err := t.wholeCopy(ctx)
		if err != nil {
			return state.Backup{}, err
		}
		backup, err := t.callStore(ctx, copied)
		var bad *ports.UnreadableError
		if !t.Step.Live || try == liveTries || !errors.As(err, &bad) {
			return backup, t.storeFailed(ctx, err)
		}
		t.Note(t.Step, "Copying the swarm state of %s again, because the copy is incomplete: %v", t.Step.Node, bad.Err)
		if err := t.copyAgain(ctx); err != nil {
			return state.Backup{}, err
		}
	}
}

// copyAgain has the host copy a running manager once more, for the same backup.
func (t *managerBackupTask) copyAgain(ctx context.Context) error {
	if err := t.Locks.MayAct(); err != nil {
		return err
	}
	t.Sequence.OnHost = false
	if t.LatestObservation.Swarm != nil {
		t.beforeCopy()
	}
	if err := beginBackup(ctx, t); err != nil {
		return err
	}
	_, err := waitCopied(ctx, t)
	return err
}

// wholeCopy finds the run's copy on the host, and that the host is the plan's.
func (t *managerBackupTask) wholeCopy(ctx context.Context) (state.HostRun, error) {
	st, found, err := t.knownRun(ctx)
	if err != nil {
		return st, err
	}
	if !found {
		return st, vanished(t)
	}
	if !copied(st) {
		return st, errors.Unwrap(t.notIntact()) // no wait removes the mark of a final error here
	}
	return st, t.PollHost(ctx, t.bound)
}

// callStore stores for as long as anything of it moves, and stops when a lock is lost.
func (t *managerBackupTask) callStore(ctx context.Context, st state.HostRun) (state.Backup, error) {
	if err := t.Locks.MayAct(); err != nil {
		return state.Backup{}, err
	}
	if t.Progress.OldCopy(t.Step) {
		var end context.CancelFunc
		ctx, end = context.WithTimeout(ctx, oldCopyTime)
		defer end()
	}
	backup, err := runTransferWithStallTimeout(ctx, t.Task, func(call context.Context, tell func(ports.StoreProgress)) (state.Backup, error) {
		return t.runner.Archive.Store(call, t.storeRequest(st), tell)
	})
	if err == nil {
		t.runner.newCopyOrPruneTask(t.Task).pruneSnapshotsAfterBackup(ctx, backup)
	}
	t.Deadline = t.Clock.Now().Add(t.Step.Timeout()) // for what is left to do
	return backup, err
}

func (t *managerBackupTask) storeRequest(st state.HostRun) ports.StoreRequest {
	req := ports.StoreRequest{Run: t.run(), Status: st, MinIndex: t.Sequence.Facts.MinIndex, SeenAt: t.Sequence.Facts.SeenAt,
		EngineVersion: t.Sequence.Facts.EngineVersion, Address: t.Sequence.Facts.Address, ToolVersion: t.Request.ToolVersion,
		DataRoots: dataRoots(t.LatestObservation), Data: t.Progress.DataOf(t.Sequence), Emptied: slices.Contains(t.Request.Approval.Codes, diag.SuspectBackup), Drill: t.Step.Drill,
		DrillCommands: t.drillCommands(), Nodes: backupNodes(t.LatestObservation), Omitted: omissions(t.Plan), Containers: t.Step.StoredContainers, Excluded: t.Step.Excluded,
		Homeless: t.Step.Homeless, TaskImages: t.Step.TaskImages, Only: t.Step.Only, Quick: t.Step.Quick,
		UnstoredImages: t.Step.UnstoredImages, AfterRestore: t.Step.AfterRestore, Undoes: t.Step.Undoes, Managers: t.ManagersToCall()}
	if t.LatestObservation.Swarm != nil {
		req.Services = t.LatestObservation.Swarm.Applications
	}
	req.TaskImages = slices.DeleteFunc(slices.Clone(req.TaskImages), func(i state.TaskImage) bool { return t.isReplacedImage(i.ID, req.Data) })
	t.markAccepted(req.Data)
	t.markForks(req.Data)
	req.NoteUnrecorded = t.noteUnrecorded
	req.Accepted = lists.Filter(lists.Map(req.Data, func(d ports.StoredData) string { return d.Data.ID() }), t.Request.Approval.Accepts)
	h := t.LatestObservation.Host(t.Step.Node)
	if h != nil && st.Live { // it may have been upgraded since, and a copy of it is for no older engine
		req.EngineVersion = cmp.Or(h.Engine.Version, req.EngineVersion)
	}
	if h != nil && req.EngineVersion == "" {
		req.EngineVersion, req.Address = h.Engine.Version, cmp.Or(h.Engine.NodeAddr, h.Address)
	}
	return req
}

// isReplacedImage reports whether a deployment removed a planned image, so that its successor was stored.
func (t *managerBackupTask) isReplacedImage(id string, stored []ports.StoredData) bool {
	return slices.ContainsFunc(t.Plan.Steps, func(step document.Step) bool {
		return step.Data != nil && slices.ContainsFunc(step.Data.Sources, func(s document.DataSource) bool {
			isOther := func(d ports.StoredData) bool {
				return d.Data.Image != nil && d.Data.ID() == s.ID() && d.Data.Image.ID != id
			}
			return s.Image != nil && s.Image.ID == id && slices.ContainsFunc(stored, isOther)
		})
	})
}

// backupNodes returns the declared nodes with their entries in the swarm. A host that can't be reached
// is known by its address, if one entry has that.
func backupNodes(seen *state.State) (list []state.BackupNode) {
	if seen.Swarm == nil {
		return nil
	}
	misaddressed := cluster.MisaddressedHosts(seen)
	for _, m := range misaddressed { // Recording the wrong block would hide the problem from later runs.
		list = append(list, m.NodeInBackup)
	}
	for _, h := range seen.Hosts {
		isInvolved := func(m cluster.MisaddressedHost) bool {
			return m.ObservedHost.Name == h.Name || m.NodeInBackup.Name == h.Name
		}
		if slices.ContainsFunc(misaddressed, isInvolved) {
			continue
		}
		entries := slices.DeleteFunc(slices.Clone(seen.Swarm.Nodes), func(n state.SwarmNode) bool {
			isAtAddress := h.Looked != state.Present && cluster.SameAddress(h.Address, &n)
			return !h.IsNode(n.ID) && !isAtAddress
		})
		if len(entries) == 1 {
			list = append(list, state.BackupNode{Name: h.Name, NodeID: entries[0].ID, Hostname: entries[0].Hostname,
				Address: h.Address, Setup: h.Setup()})
		}
	}
	return list
}

// dataRoots are where the managers' engines say that their data is: what a later look
// compares with, when they are down.
func dataRoots(seen *state.State) map[string]string {
	roots := map[string]string{}
	for _, h := range seen.Hosts {
		if h.Engine.DataRoot != "" && h.SwarmDir.HasRaft {
			roots[h.Name] = h.Engine.DataRoot
		}
	}
	return roots
}

// storeFailed says what becomes of the copy: one that does not verify is
// removed, any other is kept, so that the next try needs no second stop.
func (t *managerBackupTask) storeFailed(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	if lost := t.Locks.MayAct(); lost != nil {
		return lost
	}
	if bad, is := errors.AsType[*ports.UnreadableError](err); is {
		e := runerr.OfStep(t.Step, diag.BackupUnreadable, "The copy of "+t.Step.Node+"'s swarm directory failed verification",
			fmt.Sprintf("%v. requeen can't restore this copy, so nothing was stored, and the copy was removed from the host.", bad.Err),
			"To make a new copy: requeen apply. If that one can't be read either, run requeen abandon; the next plan then copies another manager, unless there is none or swarm { from } names "+t.Step.Node+".", err)
		runerr.TraitsOf(e).Again = true
		return e
	}
	if runerr.IsA[*ports.OccupiedError](err) {
		e := runerr.OfStep(t.Step, diag.BackupsRetained, "The backup can't be stored under the ID "+t.Sequence.ID,
			fmt.Sprintf("An interrupted attempt left objects under that ID, and the storage of repository %q does "+
				"not allow deleting them. The copy is removed from the host.", t.Step.Repository),
			"Run requeen apply again: it makes a new copy with a new ID.", err)
		runerr.TraitsOf(e).Again = true
		return e
	}
	return runerr.OfStep(t.Step, runerr.CodeOf(err, diag.RepositoryUnusable),
		fmt.Sprintf("The backup could not be stored in repository %q", t.Step.Repository),
		err.Error()+"."+t.copyStays(),
		"Once this is fixed, run requeen apply again. It does not stop a manager a second time.", err)
}

// copyStays returns the sentence on the copy that could not be stored, with a leading space. An undo's copy is discarded.
func (t *managerBackupTask) copyStays() string {
	if t.Step.IsForUndo() {
		return ""
	}
	if t.Step.Live {
		return " The copy stays on " + t.Step.Node + ", where a later apply finds it."
	}
	return " The copy stays on " + t.Step.Node + ", where a later apply finds it and a new plan adopts it."
}

// removeRun removes what the run left on its host.
func (t *managerBackupTask) removeRun(ctx context.Context) error {
	defer t.limitWaitOfUndo()()
	return t.Poll(ctx, t.Step.Node+" is cleaned up", func(ctx context.Context) (bool, error) {
		if err := t.Locks.MayAct(); err != nil {
			return false, step.NonRetryable(err)
		}
		call, cancel := t.WithStepDeadline(ctx)
		defer cancel()
		err := t.runner.Hosts.RemoveRun(call, t.Step.Node, t.Sequence.ID, t.Locks.HighestLock())
		return err == nil, err
	})
}

// drillCommands are those of the step that judge the backup's data.
func (t *managerBackupTask) drillCommands() (list []ports.DrillCommand) {
	return lists.Map(t.Step.DrillCommands, func(c document.DataCommand) ports.DrillCommand {
		return ports.DrillCommand{Source: c.Source, Args: c.Args, Seconds: c.TimeoutSeconds}
	})
}

// noteDrill tells what a drill before the storing could not try, and what the commands wrote that ended badly.
func (t *managerBackupTask) noteDrill(id string, d state.Drill) {
	if d.Untried != "" {
		t.Note(t.Step, "Backup %s was stored without a drill on %s: %s", id, t.Step.Drill, d.Untried)
	}
	for _, one := range d.Data {
		toJudge := slices.ContainsFunc(t.Step.DrillCommands, func(c document.DataCommand) bool { return c.Source == one.Source })
		if one.Untried != "" && toJudge {
			t.Note(t.Step, "%s was not checked on %s, but backup %s was stored anyway: %s", one.Source, t.Step.Drill,
				id, one.Untried)
		}
		if one.Said != "" {
			t.Note(t.Step, "the drill of %s ended with this output: %s", one.Source, one.Said)
		}
	}
}

// acceptedCopy returns the suspect copy before a new one, if the run's approval covers it.
func (t *managerBackupTask) acceptedCopy(b state.Backup, d state.BackupData) *state.BackupData {
	if d.Missing || !t.Request.Approval.Accepts(d.ID()) {
		return nil
	}
	if last := plan.NewestWith(t.LatestObservation, b, d.ID()); last != nil && last.Holds(d.ID()) && last.Source(d.ID()).IsSuspect() {
		return last.Source(d.ID())
	}
	return nil
}

// omissions counts what a plan knows to be in no backup; nil where there is nothing.
func omissions(p *document.Plan) *state.BackupOmissions {
	if len(p.Unprotected)+len(p.NotChecked) == 0 {
		return nil
	}
	o := &state.BackupOmissions{NotChecked: p.NotChecked}
	for _, s := range p.Unprotected {
		switch kind, _, _ := strings.Cut(s.Source, "."); kind {
		case state.DataVolume:
			o.Volumes++
		case state.DataDirectory:
			o.Directories++
		case state.DataImage:
			o.Images++
		}
		o.Bytes += s.Bytes
	}
	return o
}

// leftOut is what a backup that was stored just now does not hold, by what was journalled
// while it was read.
func (t *managerBackupTask) leftOut(b state.Backup) []ports.LeftOut {
	var list []ports.LeftOut
	for _, d := range t.Progress.DataOf(t.Sequence) {
		if !d.Data.Missing {
			continue
		}
		out := ports.LeftOut{Source: d.Data.ID(), Node: d.Data.Node, Reason: d.Data.Failure}
		if last := plan.NewestWith(t.LatestObservation, b, out.Source); last != nil {
			out.LastBackup, out.LastAt = last.ID, last.TakenAt
		}
		list = append(list, out)
	}
	return list
}

// oldCopyTime is for how long a swarm that is to be recovered waits until the copy of an earlier
// run is stored.
const oldCopyTime = 5 * time.Minute

// plannedSources returns the sources of the step's backup block by their IDs.
func (t *managerBackupTask) plannedSources() map[string]document.DataSource {
	planned := map[string]document.DataSource{}
	for _, s := range t.Plan.Steps {
		if s.Data == nil || s.Backup != t.Step.Backup {
			continue
		}
		for _, source := range s.Data.Sources {
			planned[source.ID()] = source
		}
	}
	return planned
}

// markAccepted marks the copies for which a person has given up the earlier ones, by an approval or by a restore.
func (t *managerBackupTask) markAccepted(list []ports.StoredData) {
	planned := t.plannedSources()
	for i := range list {
		d := &list[i].Data
		source := planned[d.ID()]
		isApproved := source.IsOtherDirectory && slices.ContainsFunc(directoryIDsOf(source), func(id string) bool {
			return slices.Contains(t.Request.Approval.Codes, diag.DataLeftBehind+":"+id)
		})
		d.IsOtherDirectory, d.IsRenewed = source.IsOtherDirectory && !isApproved, source.IsRenewed
		startsNewHistory := source.IsAccepted || source.IsRenewed
		staysAccepted := startsNewHistory && !source.IsOtherDirectory // else it was replaced again since
		d.IsAccepted = isApproved || staysAccepted
		d.RestoredFrom = source.RestoredFrom
	}
}

// directoryIDsOf returns the IDs of the volumes and directories that hold a source's data.
func directoryIDsOf(source document.DataSource) []string {
	if source.Dump == nil {
		return []string{source.Kind + "." + state.DiscoveredSourceName(cmp.Or(source.Volume, source.Path), "")}
	}
	return lists.Map(source.Dump.Mounts, func(m state.DataMount) string {
		return m.Kind() + "." + state.DiscoveredSourceName(m.Source, "")
	})
}

package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

func removeStoredCopy(ctx context.Context, t *task) (string, error) {
	return "the backup " + t.sequence.ID + " is in " + t.step.Repository + ", and its copy is removed from " + t.step.Node, t.removeRun(ctx)
}

// storeCopy stores the backup unless its manifest is there.
func storeCopy(ctx context.Context, t *task) error {
	backup, found, err := t.find(ctx)
	if err != nil {
		return err
	}
	if !found {
		if backup, err = t.store(ctx); err != nil {
			return err
		}
	}
	t.result.Backups = append(t.result.Backups, backup)
	if list := t.leftOut(backup); len(list) > 0 {
		if t.result.LeftOut == nil {
			t.result.LeftOut = map[string][]LeftOut{}
		}
		t.result.LeftOut[backup.ID] = list
	}
	if len(backup.Suspect) > 0 {
		row, _ := diag.Lookup(diag.SuspectBackup)
		t.note(t.step, "the backup %s is suspect and satisfies no max_age: %s. %s", backup.ID, strings.Join(backup.Suspect, "; "), row.Remedy)
	}
	for _, d := range backup.Data {
		if d.IsSuspect() {
			t.note(t.step, "the copy of %s is suspect (%s): %s. The last good one stays", d.ID(), diag.DataShrunk, d.Doubt())
		} else if was := t.acceptedCopy(backup, d); was != nil {
			t.note(t.step, "%s is accepted, although %s", d.ID(), was.Doubt())
		}
	}
	if backup.Checked != nil && backup.Checked.Drill != nil {
		t.noteDrill(backup.ID, *backup.Checked.Drill)
	}
	if t.journal.Stored[t.sequence.ID] {
		return nil
	}
	return t.record(journal.Record{Type: journal.Stored})
}

func (t *task) find(ctx context.Context) (state.Backup, bool, error) {
	backup, found, err := t.Archive.Find(ctx, t.step.Repository, t.sequence.ID)
	if err != nil && ctx.Err() == nil {
		err = stepError(t.step, diag.RepositoryUnusable, "Repository "+t.step.Repository+" can't be read",
			err.Error()+". Whether the backup "+t.sequence.ID+" is there can't be said, so nothing of it is removed from "+t.step.Node+".",
			"Fix what the message names, then run requeen apply again.", err)
	}
	return backup, found, err
}

// liveTries is how often a running manager is copied until a copy holds all that it has to.
const liveTries = 5

func (t *task) store(ctx context.Context) (state.Backup, error) {
	for try := 1; ; try++ {
		copied, err := t.wholeCopy(ctx)
		if err != nil {
			return state.Backup{}, err
		}
		backup, err := t.callStore(ctx, copied)
		var bad *UnreadableError
		if !t.step.Live || try == liveTries || !errors.As(err, &bad) {
			return backup, t.storeFailed(ctx, err)
		}
		t.note(t.step, "%s is copied again, for the copy does not hold all that it has to: %v", t.step.Node, bad.Err)
		if err := t.copyAgain(ctx); err != nil {
			return state.Backup{}, err
		}
	}
}

// copyAgain has the host copy a running manager once more, for the same backup.
func (t *task) copyAgain(ctx context.Context) error {
	if err := t.mayAct(); err != nil {
		return err
	}
	t.sequence.OnHost = false
	if t.seen.Swarm != nil {
		t.beforeCopy()
	}
	if err := beginBackup(ctx, t); err != nil {
		return err
	}
	_, err := waitCopied(ctx, t)
	return err
}

// wholeCopy finds the run's copy on the host, and that the host is the plan's.
func (t *task) wholeCopy(ctx context.Context) (state.HostRun, error) {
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
	return st, t.pollHost(ctx, t.bound)
}

// callStore stores for as long as anything of it moves, and stops when a lock is lost.
func (t *task) callStore(ctx context.Context, st state.HostRun) (state.Backup, error) {
	if err := t.mayAct(); err != nil {
		return state.Backup{}, err
	}
	if t.OldCopy(t.step) {
		var end context.CancelFunc
		ctx, end = context.WithTimeout(ctx, oldCopyTime)
		defer end()
	}
	backup, err := whileMoving(ctx, t, func(call context.Context, tell func(StoreProgress)) (state.Backup, error) {
		return t.Archive.Store(call, t.storeRequest(st), tell)
	})
	if err == nil {
		t.tidyAfter(ctx, backup)
	}
	t.deadline = t.Clock.Now().Add(t.step.Timeout()) // for what is left to do
	return backup, err
}

// whileMoving stores or copies something, and stops when a lock is lost.
func whileMoving[T any](ctx context.Context, t *task, move func(call context.Context, tell func(StoreProgress)) (T, error)) (T, error) {
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	t.whileLocked(call, cancel)
	tell := t.storeProgress(cancel)
	return unlessStill(call, t.step.Timeout(), func(call context.Context, moved func()) (T, error) {
		return move(call, func(p StoreProgress) {
			moved()
			tell(p)
		})
	})
}

// unlessStill lets something go on for as long as anything of it moves. How long all of it takes
// is for the size of the data and the line to say, and what was ended before its end would begin
// anew for ever: so the limit is of the time in which nothing moves.
func unlessStill[T any](ctx context.Context, limit time.Duration, move func(call context.Context, moved func()) (T, error)) (T, error) {
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	still := time.AfterFunc(limit, cancel)
	done, err := move(call, func() { still.Reset(limit) })
	if !still.Stop() && err != nil && ctx.Err() == nil {
		err = fmt.Errorf("nothing of it moved for %s", limit)
	}
	return done, err
}

func (t *task) storeRequest(st state.HostRun) StoreRequest {
	req := StoreRequest{Run: t.run(), Status: st, MinIndex: t.sequence.Facts.MinIndex, SeenAt: t.sequence.Facts.SeenAt,
		EngineVersion: t.sequence.Facts.EngineVersion, Address: t.sequence.Facts.Address, ToolVersion: t.req.ToolVersion,
		DataRoots: dataRoots(t.seen), Data: t.DataOf(t.sequence), Emptied: slices.Contains(t.req.Approval.Codes, diag.SuspectBackup), Drill: t.step.Drill,
		DrillCommands: t.drillCommands(), Nodes: backupNodes(t.seen), Omitted: omissions(t.plan), Containers: t.step.StoredContainers, Excluded: t.step.Excluded,
		Homeless: t.step.Homeless, TaskImages: t.step.TaskImages, Only: t.step.Only, Quick: t.step.Quick}
	if t.seen.Swarm != nil {
		req.Services = t.seen.Swarm.Applications
	}
	req.TaskImages = slices.DeleteFunc(slices.Clone(req.TaskImages), func(i state.TaskImage) bool { return t.isReplacedImage(i.ID, req.Data) })
	req.Accepted = lists.Filter(lists.Map(req.Data, func(d StoredData) string { return d.Data.ID() }), t.req.Approval.Accepts)
	h := t.seen.Host(t.step.Node)
	if h != nil && st.Live { // it may have been upgraded since, and a copy of it is for no older engine
		req.EngineVersion = cmp.Or(h.Engine.Version, req.EngineVersion)
	}
	if h != nil && req.EngineVersion == "" {
		req.EngineVersion, req.Address = h.Engine.Version, cmp.Or(h.Engine.NodeAddr, h.Address)
	}
	return req
}

// isReplacedImage reports whether a deployment removed a planned image, so that its successor was stored.
func (t *task) isReplacedImage(id string, stored []StoredData) bool {
	return slices.ContainsFunc(t.plan.Steps, func(step plan.Step) bool {
		return step.Data != nil && slices.ContainsFunc(step.Data.Sources, func(s plan.DataSource) bool {
			isOther := func(d StoredData) bool { return d.Data.Image != nil && d.Data.ID() == s.ID() && d.Data.Image.ID != id }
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
	for _, h := range seen.Hosts {
		entries := slices.DeleteFunc(slices.Clone(seen.Swarm.Nodes), func(n state.SwarmNode) bool {
			isAtAddress := h.Looked != state.Present && cluster.SameAddress(h.Address, &n)
			return !h.IsNode(n.ID) && !isAtAddress
		})
		if len(entries) == 1 {
			list = append(list, state.BackupNode{Name: h.Name, NodeID: entries[0].ID, Hostname: entries[0].Hostname, Setup: h.Setup()})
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

// storeProgress tells how far a store has come, each stage's begin and then at
// most once a second. It may be called from more than one goroutine.
func (t *task) storeProgress(cancel func()) func(StoreProgress) {
	var mu sync.Mutex
	told, stage := t.Clock.Now(), ""
	return func(p StoreProgress) {
		mu.Lock()
		defer mu.Unlock()
		if t.mayAct() != nil {
			cancel()
			return
		}
		t.heedInterrupt()
		if now := t.Clock.Now(); p.Stage != stage || now.Sub(told) >= progressEvery {
			told, stage = now, p.Stage
			t.emit(Event{Type: StepProgress, Stage: p.Stage, Bytes: p.Bytes, Total: p.Total})
		}
	}
}

// storeFailed says what becomes of the copy: one that does not verify is
// removed, any other is kept, so that the next try needs no second stop.
func (t *task) storeFailed(ctx context.Context, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	if lost := t.mayAct(); lost != nil {
		return lost
	}
	var bad *UnreadableError
	if errors.As(err, &bad) {
		e := stepError(t.step, diag.BackupUnreadable, "The copy of "+t.step.Node+"'s swarm directory does not verify",
			fmt.Sprintf("%v. requeen can't restore this copy, so nothing was stored, and the copy was removed from the host.", bad.Err),
			"To make a new copy: requeen apply. If that one can't be read either, run requeen abandon; the next plan then copies another manager, unless there is none or swarm { from } names "+t.step.Node+".", err)
		traitsOf(e).again = true
		return e
	}
	if isA[*OccupiedError](err) {
		e := stepError(t.step, diag.BackupsRetained, "The backup can't be stored under the ID "+t.sequence.ID,
			"A try that was cut left objects there, and the storage of "+t.step.Repository+" keeps them. The copy is removed from the host.",
			"Run requeen apply again: it takes a new copy, which gets an ID of its own.", err)
		traitsOf(e).again = true
		return e
	}
	return stepError(t.step, codeOf(err, diag.RepositoryUnusable), "The backup could not be stored in "+t.step.Repository,
		err.Error()+". "+t.copyStays(),
		"Fix what the message names, then run requeen apply again. It does not stop a manager a second time.", err)
}

func (t *task) copyStays() string {
	if t.step.Live {
		return "The copy stays on " + t.step.Node + ", where a later apply finds it."
	}
	return "The copy stays on " + t.step.Node + ", where a later apply finds it and a new plan adopts it."
}

// removeRun removes what the run left on its host.
func (t *task) removeRun(ctx context.Context) error {
	return t.poll(ctx, t.step.Node+" is tidied up", func(ctx context.Context) (bool, error) {
		if err := t.mayAct(); err != nil {
			return false, final(err)
		}
		call, cancel := t.within(ctx)
		defer cancel()
		err := t.Hosts.RemoveRun(call, t.step.Node, t.sequence.ID, t.highestLock())
		return err == nil, err
	})
}

// codeOf is the RQ code that an error carries, or another.
func codeOf(err error, other string) string {
	if d, ok := diagnosticOf(err); ok && d.Code != "" {
		return d.Code
	}
	return other
}

// drillCommands are those of the step that judge the backup's data.
func (t *task) drillCommands() (list []DrillCommand) {
	return lists.Map(t.step.DrillCommands, func(c plan.DataCommand) DrillCommand {
		return DrillCommand{Source: c.Source, Args: c.Args, Seconds: c.TimeoutSeconds}
	})
}

// noteDrill tells what a drill before the storing could not try, and what the commands wrote that ended badly.
func (t *task) noteDrill(id string, d state.Drill) {
	if d.Untried != "" {
		t.note(t.step, "the backup %s was not booted on %s, and is stored all the same: %s", id, t.step.Drill, d.Untried)
	}
	for _, one := range d.Data {
		toJudge := slices.ContainsFunc(t.step.DrillCommands, func(c plan.DataCommand) bool { return c.Source == one.Source })
		if one.Untried != "" && toJudge {
			t.note(t.step, "%s was not judged on %s, and the backup %s is stored all the same: %s", one.Source, t.step.Drill, id, one.Untried)
		}
		if one.Said != "" {
			t.note(t.step, "the drill of %s wrote at its end: %s", one.Source, one.Said)
		}
	}
}

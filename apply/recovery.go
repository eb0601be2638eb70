package apply

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// addRecoveryKinds adds the steps of recoveries to the table. Their effects can be
// repeated, so that only what would take long or speak to a swarm has a probe.
func (r *runner) addRecoveryKinds(table kindTable) {
	addKinds(table, plan.ForRecovery, map[plan.Kind]kind{
		plan.Retain:     {act: retainVolumes},
		plan.Hold:       {guard: guardForce, act: holdEngine},
		plan.Fence:      {probe: probeJoinedSince, guard: guardFence, act: fenceManager},
		plan.Save:       {act: saveSurvivor},
		plan.Prepare:    {act: prepareDirectory},
		plan.Restore:    {act: swapDirectory},
		plan.Start:      {act: letStart, wait: waitLeader, finishes: true},
		plan.Unlock:     {act: unlockTogether, wait: waitLeader, finishes: true},
		plan.Init:       {probe: probeLeads, guard: guardForce, act: forceCluster, wait: waitForced},
		plan.UpdateNode: {act: takeOver},
		plan.RemoveNode: {act: removeEntry},
		plan.Await:      {wait: waitWorkers},

		plan.RotateJoinTokens: {act: rotateJoinTokens,
			owed: "the join tokens of the backup's time are valid. On a manager: docker swarm join-token --rotate worker && docker swarm join-token --rotate manager"},
		plan.RotateUnlockKey: {act: rotateUnlockKey, wait: waitResealed,
			owed: "the unlock key is the old one. On a manager: docker swarm unlock-key --rotate"},
		plan.Check:         {act: runCheck},
		plan.AwaitServices: {payload: applicationsPayload, wait: awaitAll},
		plan.Join:          {probe: probeJoined, guard: guardClocks, act: joinSwarm, wait: waitJoined},
	})
}

// operation is what a port is told of the step, or of another node's part in it.
func (t *task) operation(node string) Operation {
	r := t.plan.Recovery
	op := Operation{ID: r.ID, Cluster: t.plan.Cluster, SwarmID: t.plan.SwarmID, Node: node, Token: t.highestLock(),
		Source: r.Node, Address: r.Address, ListenAddr: r.ListenAddr, DataPathAddr: r.DataPathAddr, Autolock: r.Autolock,
		Repository: r.Repository, Backup: r.Backup, RaftIDs: r.RaftIDs, TermAbove: r.TermAbove,
		UpToDamage: r.UpToDamage, FreshIdentity: r.FreshIdentity, ToolVersion: t.req.ToolVersion, Routine: t.routine}
	op.Serves = r.Backup != "" && t.seen.Swarm != nil
	op.ReplacesLocked = op.Serves && t.seen.Swarm.Autolock
	op.Withheld = t.withheld()
	for _, u := range r.Unfenced {
		op.Unfenced = append(op.Unfenced, u.Address)
	}
	if node == t.step.Node {
		op.NodeID = t.step.NodeID
	}
	if j := t.step.Join; j != nil {
		op.Role, op.Keep, op.Labels, op.Availability = j.Role, j.Keep, j.Labels, j.Availability
	}
	op.Entry, op.Command, op.SetAside = t.step.Entry, t.step.Command, t.damagedFile(node)
	if to := t.step.KeyTo; to != nil {
		op.KeyTo = *to
	}
	op.SourceMachineID = t.machineOf(r.Node)
	op.Host = t.host(node)
	op.NodeID = cmp.Or(op.NodeID, op.Host.SwarmDir.NodeID)
	return op
}

// machineOf is the machine of a node's host, as it was seen or else planned for.
func (r *runner) machineOf(node string) string {
	if h := r.seen.Host(node); h != nil && h.MachineID != "" {
		return h.MachineID
	}
	return lists.Find(r.plan.Fingerprint.Hosts, func(f plan.HostPrint) bool { return f.Name == node }).MachineID
}

// operations are those of a step on several nodes.
func (t *task) operations() []Operation {
	list := []Operation{t.operation(t.step.Node)}
	for _, name := range t.step.With {
		list = append(list, t.operation(name))
	}
	return list
}

// readyRecovery lets the ports find what the recovery needs before the first
// effect.
func (r *runner) readyRecovery(ctx context.Context) error {
	for _, s := range r.plan.Steps {
		if !s.OfRecovery() || r.journal.Done(s.ID) || r.ByStep[s.ID].Met || r.plan.LetsBack(s) && r.unreached(s.Node) {
			continue
		}
		op := r.task(s).operation(s.Node)
		op.KeyTo, op.Saves = r.keyTo(), r.saves()
		op.Autolock = op.Autolock && !inClear(r.seen.Host(op.Source))
		if err := r.Recoverer.ReadyRecovery(ctx, op); err != nil {
			return recoveryNotReady(s, err)
		}
		return nil
	}
	return nil
}

// inClear tells whether a host's node key opens without the unlock key: it does once a
// prepared directory is in place there.
func inClear(h *state.Host) bool {
	return h != nil && h.Looked == state.Present && h.SwarmDir.HasKey && !h.SwarmDir.Locked
}

// keyTo is where a rotation that is still to come will deliver the key.
func (r *runner) keyTo() KeyTo {
	for _, s := range r.plan.Steps {
		if s.KeyTo != nil && !r.journal.Done(s.ID) {
			return r.task(s).operation(s.Node).KeyTo
		}
	}
	return KeyTo{}
}

// saves tells whether a safety copy is still to be stored.
func (r *runner) saves() bool {
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Kind == plan.Save && !r.journal.Done(s.ID) })
}

// acts runs an effect within the step's time and says where it failed.
func (t *task) acts(ctx context.Context, what string, act func(context.Context) error) error {
	call, cancel := t.within(ctx)
	defer cancel()
	return t.acted(ctx, what, act(call))
}

// acted says where an effect failed.
func (t *task) acted(ctx context.Context, what string, err error) error {
	if err == nil || ctx.Err() != nil {
		return err
	}
	if isA[*RunError](err) || isA[*StaleError](err) || isA[*LockLostError](err) {
		return err
	}
	d, _ := diagnosticOf(err)
	if d.Code == "" { // which is no refusal
		if crash := t.crash(ctx); crash != nil {
			return crash
		}
	}
	detail := strings.TrimSpace(words.Sentence(d.Summary) + " " + words.Sentence(d.Detail))
	if detail == "" {
		detail = words.Sentence(t.withoutName(err))
	}
	remedy := d.Remedy
	if remedy == "" {
		remedy = "Fix what the message names, then continue: requeen apply"
	}
	if t.step.BringsBack() {
		remedy += t.leaveDown()
	}
	return stepError(t.step, d.Code, what+" failed"+on(t.name()), strings.TrimSpace(detail+" "+t.standing()), remedy, err)
}

// withoutName is the text of an error for a message that names the step's node already.
func (t *task) withoutName(err error) string {
	if len(t.step.With) > 0 {
		return err.Error()
	}
	return strings.TrimPrefix(err.Error(), t.step.Node+": ")
}

// on says of which node, where there is one.
func on(name string) string {
	if name == "" {
		return ""
	}
	return " on " + name
}

// standing says how the host is left when a step of a recovery fails.
func (t *task) standing() string {
	switch t.step.Kind {
	case plan.Prepare:
		if !t.heldAny() {
			return "Nothing was stopped."
		}
		return stillThere
	case plan.Hold, plan.Save, plan.Restore, plan.Fence:
		return stillThere
	}
	return ""
}

const stillThere = "The old state is still on the host. If Docker is stopped there, it stays so until the recovery continues."

// heldAny tells whether the recovery has begun to stop an engine, or an earlier run holds one: it
// may be down then.
func (r *runner) heldAny() bool {
	for _, s := range r.plan.Steps {
		if s.Kind.HoldsEngine() && r.journal.Intended(s.ID) && !r.letBack(s.Node) {
			return true
		}
	}
	for _, h := range r.seen.Hosts {
		if !r.letBack(h.Name) && slices.ContainsFunc(h.Recoveries, func(r state.HostRecovery) bool { return r.Held }) {
			return true
		}
	}
	return false
}

// letBack tells whether the recovery has started a node's engine again.
func (r *runner) letBack(node string) bool {
	return slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool {
		return s.OfRecovery() && s.Node == node && (s.Kind.StartsEngine() || s.Kind == plan.Join) && r.journal.Done(s.ID)
	})
}

// stopping is the step's operation on a host that asks before it stops its engine.
func (t *task) stopping() Operation {
	op := t.operation(t.step.Node)
	op.Confirm = t.confirmation()
	return op
}

func holdEngine(ctx context.Context, t *task) error {
	return t.acts(ctx, "Stopping Docker", func(ctx context.Context) error { return t.Recoverer.Hold(ctx, t.stopping()) })
}

// saveSurvivor stores what the survivor holds. A repository that takes nothing now, as one
// without room, need not keep the swarm down.
func saveSurvivor(ctx context.Context, t *task) error {
	err := t.acts(ctx, "Storing the safety copy", func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		b, err := t.Recoverer.Save(ctx, t.operation(t.step.Node), t.storeProgress(cancel))
		if err == nil {
			t.result.Backups = append(t.result.Backups, b)
			t.note(t.step, "the safety copy is backup %s in repository %s", b.ID, t.step.Repository)
		}
		return err
	})
	var run *RunError
	if errors.As(err, &run) && !t.plan.Recovery.Asked {
		run.Diag.Remedy += " Where that takes too long: requeen apply -lock=false plans without the repository, and what " + t.step.Node + " holds stays there alone, set aside."
	}
	return err
}

// prepareDirectory may take as long as what is read for it needs, see unlessStill.
func prepareDirectory(ctx context.Context, t *task) error {
	var reached atomic.Bool
	seen, err := unlessStill(ctx, t.step.Timeout(), func(call context.Context, moved func()) (string, error) {
		call, cancel := context.WithCancel(call)
		defer cancel()
		tell := t.storeProgress(cancel)
		return t.Recoverer.Prepare(call, t.operation(t.step.Node), func(p StoreProgress) {
			if p.Stage == StageStore {
				reached.Store(true)
			}
			moved()
			tell(p)
		})
	})
	if err == nil {
		t.runner.emit(Event{Type: Note, Step: t.step.ID, Kind: string(t.step.Kind), Node: t.step.Node, Text: seen, Routine: t.routine})
	}
	err = t.acted(ctx, "Preparing the swarm directory", err)
	var run *RunError
	if errors.As(err, &run) && !reached.Load() && !t.heldAny() {
		traitsOf(run).untouched = true
	}
	return err
}

func swapDirectory(ctx context.Context, t *task) error {
	return t.acts(ctx, "Replacing the swarm state", func(ctx context.Context) error {
		aside, err := t.Recoverer.Swap(ctx, t.operation(t.step.Node))
		if err == nil && aside != "" {
			t.note(t.step, "what was in use on %s is in %s", t.step.Node, aside)
		}
		return err
	})
}

func probeLeads(ctx context.Context, t *task) (bool, string, error) {
	leads, seen, err := t.Recoverer.Leads(ctx, t.operation(t.step.Node))
	if err != nil || !leads {
		return false, "", nil // it is found out by doing it
	}
	return true, seen, nil
}

func forceCluster(ctx context.Context, t *task) error {
	return t.acts(ctx, "Creating the new cluster", func(ctx context.Context) error { return t.Recoverer.Force(ctx, t.operation(t.step.Node)) })
}

// waitForced waits until the node leads, and compares what the swarm holds with
// what it was made from.
func waitForced(ctx context.Context, t *task) (string, error) {
	op := t.operation(t.step.Node)
	seen, err := t.pollSeen(ctx, t.step.Node+" leads", func(ctx context.Context) (bool, string, error) {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		return t.Recoverer.Leads(call, op)
	})
	if err != nil {
		return "", err
	}
	missing, compared, err := t.Recoverer.Missing(ctx, op)
	switch {
	case err != nil:
		return "", stepError(t.step, "", "What the swarm holds could not be compared with what "+t.step.Node+" was made of",
			words.Capital(err.Error())+". The new cluster is made, and its other managers are still held.", "Fix what the message names, then continue: requeen apply", err)
	case missing != "":
		row, _ := diag.Lookup(diag.NotRestored)
		return "", stepError(t.step, diag.NotRestored, row.Title, words.Capital(missing)+".", row.Remedy, nil)
	}
	if op.Autolock {
		if _, err := t.sealed(ctx, t.step.Node+" has sealed its node key again", []Operation{op}); err != nil {
			return "", err
		}
		seen += ", has sealed its node key again"
	}
	if !compared {
		return t.routine.Mark(seen) + "; what it holds was not compared, since the source is not at hand any more", nil
	}
	return t.routine.Mark(seen + ", and holds all that it was made from"), nil
}

// retainVolumes keeps the anonymous volumes of the containers that the plan says
// are removed.
func retainVolumes(ctx context.Context, t *task) error {
	return t.acts(ctx, "Protecting anonymous volumes", func(ctx context.Context) error {
		op := t.operation(t.step.Node)
		for _, e := range t.plan.Recovery.Containers {
			if e.Node != t.step.Node || len(e.AnonymousVolumes) == 0 {
				continue
			}
			held, err := t.Recoverer.Retain(ctx, op, e.Container, e.AnonymousVolumes)
			switch {
			case err != nil:
				return err
			case held == "":
				t.note(t.step, "%s is gone on %s already: there is nothing to retain", e.Name, t.step.Node)
			default:
				t.note(t.step, "the container %s on %s holds the volumes of %s", held, t.step.Node, e.Name)
			}
		}
		return nil
	})
}

package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// addRestoreKinds adds the steps that bring data and objects back to the table. All of them can be begun anew: the
// services carry what they wait for, and the host keeps what was restored.
func (r *runner) addRestoreKinds(table kindTable) {
	addKinds(table, plan.ForData, map[plan.Kind]kind{
		plan.Quiesce:           {payload: dataPayload, guard: guardDataRestore, act: withholdServices, wait: waitWithheld},
		plan.RestoreVolume:     {payload: dataPayload, guard: guardRestoreVolume, act: restoreVolume, wait: waitRestored, announces: true},
		plan.RestoreFiles:      {payload: dataPayload, guard: guardRestoreFiles, act: restoreFiles, wait: waitFiles, announces: true},
		plan.LoadImage:         {payload: dataPayload, guard: guardLoad, act: loadImage},
		plan.Adapt:             {payload: dataPayload, guard: guardDataRestore, act: adaptServices},
		plan.MakeMounts:        {payload: dataPayload, guard: guardDataRestore, act: makeMounts},
		plan.StopContainers:    {payload: dataPayload, guard: guardDataRestore, act: stopContainers},
		plan.RestoreContainers: {payload: dataPayload, guard: guardDataRestore, act: restoreContainers},
		plan.AwaitServices:     {payload: dataPayload, wait: awaitAll},
		plan.Resume:            {payload: dataPayload, guard: guardDataRestore, act: releaseServices, wait: waitReleased, finishes: true},
	})
	addKinds(table, plan.ForObjects, map[plan.Kind]kind{
		plan.CreateObjects: {payload: objectsPayload, guard: guardObjects, act: bringBack, wait: broughtBack},
		plan.UpdateService: {payload: objectsPayload, guard: guardObjects, act: bringBack, wait: broughtBack},
		plan.AwaitServices: {payload: objectsPayload, wait: awaitAll},
	})
}

// dataRestore is what the port is told of the step.
func (t *task) dataRestore() DataRestore {
	r := t.step.DataRestore
	record := t.failures().Record(t.plan, r.ID)
	return DataRestore{Shape: t.shape(), RestoreID: r.ID, Label: record.Waits(), Record: record, InPlaceOf: r.InPlaceOf, TakesOver: r.TakesOver, Services: r.Services, Homes: t.services.homes, Repository: t.step.Repository, Backup: r.Backup,
		Kind: r.Kind, Name: r.Name, Volume: r.Volume, Path: r.Path, Inside: r.Inside, ObjectSHA256: r.ObjectSHA256, Replace: r.Replace,
		Replacing: t.replaces, Incomplete: t.allowIncomplete, Dump: r.Dump, Gone: r.Gone, Routes: r.Routes, Stopping: t.containersToStop()}
}

// replaces journals that the step begins to replace what is there: until then its run can be given up.
func (t *task) replaces() error { return t.record(journal.Record{Type: journal.Replaces}) }

// answerPatience is how long a restore waits for the swarm and for the host of the data.
// The services that use them are down meanwhile.
const answerPatience = 10 * time.Minute

// guardDataRestore looks again, and waits until the swarm answers and the host of the
// data can be reached: it may have joined just now.
func guardDataRestore(ctx context.Context, t *task) error {
	defer t.boundWaits(min(answerPatience, t.step.Timeout()))()
	return t.guarded(ctx, func() []plan.Change {
		switch {
		case t.step.Kind == plan.Resume || t.step.Kind == plan.Adapt:
			return nil
		case t.step.Kind == plan.RestoreVolume && t.endedMeanwhile():
			return []plan.Change{change(plan.ServicesBack, t.step.Node, "The restore %s was ended or given up meanwhile: its services are to run on what is there", t.step.DataRestore.ID)}
		}
		return t.letRunAgain()
	})
}

// guardRestoreVolume guards a step that has still something to do.
func guardRestoreVolume(ctx context.Context, t *task) error {
	if t.isFilled() {
		return nil
	}
	return guardDataRestore(ctx, t)
}

// endedMeanwhile tells whether services were withheld for the restore, by a step or in the swarm
// that a recovery has made, and neither the swarm nor any of them knows of it any more; or whether
// somebody has said so by their labels.
func (t *task) endedMeanwhile() bool {
	id, sw := t.step.DataRestore.ID, t.seen.Swarm
	if plan.Declined(t.seen, id) {
		return true
	}
	withheld := t.opens(id) || slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.Quiesce && s.DataRestore != nil && s.DataRestore.ID == id && s.ID < t.step.ID
	})
	return withheld && !slices.ContainsFunc(sw.Restores, func(r state.RestoreRecord) bool { return r.ID == id }) &&
		!slices.ContainsFunc(sw.Services, func(s state.ServiceScale) bool {
			waits, _ := state.ParsePendingRestore(s.Waits)
			return waits.ID == id
		})
}

// letRunAgain tells of services that run although the restore keeps them from it: they may
// have written what is not to be set aside without a word.
func (t *task) letRunAgain() []plan.Change {
	names := runAgain(t.seen, t.step.DataRestore.ID)
	if len(names) == 0 {
		return nil
	}
	return []plan.Change{change(plan.ServicesBack, t.step.Node, "Somebody has let %s run again, as docker stack deploy does, and the restore is not at its end", strings.Join(names, ", "))}
}

func runAgain(st *state.State, id string) []string {
	if st.Swarm == nil {
		return nil
	}
	for _, r := range st.Swarm.Restores {
		if r.ID == id {
			return st.Swarm.RunAgain(r)
		}
	}
	return nil
}

// opens tells whether an epoch is the one that this plan's own recovery opens.
func (r *runner) opens(epoch string) bool {
	return r.plan.Recovery != nil && epoch != "" && r.plan.Recovery.ID == epoch
}

// dataTell has an effect through those managers that may take it.
func (t *task) dataTell(ctx context.Context, doing string, tell func(context.Context, DataRestore) error) error {
	return t.tellSwarm(ctx, doing, func(ctx context.Context) error { return tell(ctx, t.dataRestore()) })
}

func (t *task) dataPoll(ctx context.Context, what string, has func(context.Context, DataRestore) (bool, string, error)) (string, error) {
	question := func(ctx context.Context) (bool, string, error) { return has(ctx, t.dataRestore()) }
	return t.pollSeen(ctx, what, func(ctx context.Context) (bool, string, error) { return t.noteSeen(t.askSwarm(ctx, question)) })
}

// restoresData tells whether the plan puts the applications' data back.
func restoresData(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Steps, plan.Step.RestoresData)
}

// dataPayload refuses a step that does not say what it is to do.
func dataPayload(s plan.Step) error {
	r := s.DataRestore
	hasPlace := r.Volume+r.Path != "" || r.Dump.HasCommands()
	lacksSource := (s.Kind == plan.RestoreVolume || s.Kind == plan.RestoreFiles) && (slices.Contains([]string{r.Kind, r.Name, s.Repository}, "") || !hasPlace)
	if slices.Contains([]string{s.Node, r.ID, r.Backup}, "") || lacksSource {
		return fmt.Errorf("step %d (%s %s) does not say what it restores, or where", s.ID, s.Kind, s.Node)
	}
	return applicationsPayload(s)
}

// applicationsPayload refuses a step on images or services that does not say what it is to do.
func applicationsPayload(s plan.Step) error {
	namesImage := s.DataRestore != nil && s.DataRestore.Name != "" && s.Repository != ""
	loadsNothing := s.Kind == plan.LoadImage && !namesImage
	adaptsNothing := s.Kind == plan.Adapt && s.Adapt == nil
	awaitsNothing := s.Kind == plan.AwaitServices && s.Await == nil
	if loadsNothing || adaptsNothing || awaitsNothing {
		return fmt.Errorf("step %d (%s %s) does not say what it is to do", s.ID, s.Kind, s.Node)
	}
	return nil
}

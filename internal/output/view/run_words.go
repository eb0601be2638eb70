package view

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// activities say what the steps of a kind do. @ stands for the subject, which is mostly a node or a repository.
var activities = map[plan.Kind]string{
	plan.Stop: "stopping Docker on @", plan.Start: "starting Docker on @", plan.Unlock: "unlocking @",
	plan.Archive: "copying the swarm's state on @", plan.Verify: "checking and storing the backup", plan.CleanUp: "cleaning up on @",
	plan.Retain: "protecting anonymous volumes on @", plan.Save: "storing a safety copy of @",
	plan.Hold: "making sure that the old swarm does not run on @", plan.Fence: "making sure that the old swarm does not run on @",
	plan.Prepare: "preparing the swarm's state for @", plan.Restore: "putting the swarm's state in place on @",
	plan.Init: "starting the swarm on @", plan.Await: "waiting for the workers", plan.Check: "running your checks",
	plan.RotateJoinTokens: "replacing the join tokens", plan.RotateUnlockKey: "replacing the unlock key",
	plan.Join: "adding @ to the swarm", plan.Leave: "taking @ out of the swarm", plan.RemoveNode: "removing the old entry of @",
	plan.Promote: "making @ a manager", plan.Demote: "making @ a worker", plan.UpdateNode: "setting the labels and availability of @",
	plan.UpdateSwarm: "changing the swarm's settings", plan.Rebalance: "spreading services over the nodes", plan.TieService: "changing the constraints of @",
	plan.Quiesce: "stopping @", plan.ArchiveData: "reading the data of @", plan.Resume: "starting @",
	plan.RestoreVolume: "restoring @", plan.LoadImage: "loading images", plan.RestoreFiles: "putting files back on @",
	plan.Adapt: "adapting services to their nodes and images", plan.MakeMounts: "making the mounts on @",
	plan.StopContainers: "stopping containers on @", plan.RestoreContainers: "bringing containers back on @",
	plan.CreateObjects: "creating @", plan.UpdateService: "updating @", plan.AwaitServices: "waiting until the applications run",
	plan.CopyAhead: "copying data ahead to @", plan.PruneBackups: "deleting old backups in @", plan.CopyBackup: "copying backups to @",
	plan.PutSchedule: "installing the schedule on @", plan.TakeSchedule: "removing the schedule from @",
	plan.Authorize: "setting up the schedule's ssh key on @", plan.Revoke: "removing the schedule's ssh key from @",
}

// activityOf returns the line with which a step begins. node is the run's name for the step's node or repository.
// A shared source counts under one of the applications in only.
func activityOf(step plan.Step, node string, only []string) string {
	subjects := append([]string{node}, step.With...)
	switch scales := step.Kind == plan.Quiesce || step.Kind == plan.Resume; {
	case isSourceStep(step) && step.Kind != plan.RestoreFiles:
		return "restoring data"
	case step.Kind == plan.RestoreVolume:
		subjects = []string{sourceID(step)}
	case step.Adapt != nil && len(step.Adapt.Connections) > 0:
		return "connecting to networks"
	case step.Tie != nil:
		subjects = []string{step.Tie.Service}
	case step.Objects != nil:
		subjects = []string{step.Objects.Kind + "s"}
	case scales && step.RestoresData():
		subjects = []string{"the services that use the data"}
	case scales && len(step.Data.Services) == 0:
		return "running your commands"
	case scales:
		subjects = step.Data.Services
	case step.Kind == plan.ArchiveData:
		read := lists.Filter(step.Data.Sources, func(d plan.DataSource) bool { return d.LeftOut == "" })
		subjects = lists.Set(lists.Map(read, func(d plan.DataSource) string {
			return cmp.Or(lists.Find(append([]string{d.Application}, d.OtherApplications...), func(name string) bool { return state.Includes(only, name) }), d.ID())
		}))
	}
	return strings.Replace(cmp.Or(activities[step.Kind], step.Kind.Word()+" @"), "@", cmp.Or(words.Few(subjects, mostNames), node), 1)
}

// sharedActivities returns by ID the one line for steps that do the same on many nodes. Such steps may alternate with
// others.
func sharedActivities(p *plan.Plan) map[int]string {
	shared, hasManyJoins := map[int]string{}, manyJoins(p) != nil
	activity := func(step plan.Step) string {
		if hasManyJoins && isPartOfJoin(p, step) {
			return activities[plan.Join]
		}
		return activities[step.Kind]
	}
	isOfNode := func(step plan.Step) bool {
		return step.Node != "" && strings.Contains(activity(step), "@") && activityOf(step, "@", nil) == activities[step.Kind]
	}
	for _, group := range words.Alike(lists.Filter(p.Steps, isOfNode), func(step plan.Step) string { return phaseTitles[step.Purpose()] + activity(step) }) {
		if nodes := lists.AppendNew(nil, lists.Map(group, onNode)...); len(nodes) > fewSteps {
			for _, step := range group {
				shared[step.ID] = strings.Replace(activity(step), "@", words.Some(nodes), 1)
			}
		}
	}
	return shared
}

func withoutRoutine(e ports.Event) string {
	return strings.Join(slices.DeleteFunc(strings.Split(e.Text, "; "), e.Routine.Has), "; ")
}

func beginsWithRoutine(e ports.Event) bool { return e.Routine.Has(strings.Split(e.Text, "; ")[0]) }

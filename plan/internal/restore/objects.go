package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
)

// objectsBack are the single objects that a plan brings back.
type objectsBack struct {
	*sharedPlannerState
	parts   *state.Parts
	from    *lineage.Candidate
	to      *data.TargetSwarm
	goal    cluster.Goal
	through *cluster.Node // the manager by which the swarm is told
	asked   []state.Spec  // by name, not by a service that needs them
	made    []objectMade
	updated []objectMade
	refused bool
	stay    []string // the parts that keep another value than in the backup, which is told
	// withData tells that data are asked for, too.
	withData bool
	lacks    []state.Fault // of the containers that do not come back

	connections []document.Connection
}

// The work on the objects has three parts: choosing them, choosing their data, and writing the steps and hazards.
type (
	objectChoice struct{ *objectsBack }
	objectData   struct{ *objectsBack }
	objectWriter struct{ *objectsBack }
)

func (b *objectsBack) choice() objectChoice   { return objectChoice{b} }
func (b *objectsBack) dataChoice() objectData { return objectData{b} }
func (b *objectsBack) writer() objectWriter   { return objectWriter{b} }

// objectMade is an object that is made, or a service that is updated.
type objectMade struct {
	state.Spec
	as      string           // the name that it gets, "" for its own
	by      string           // the service that it comes along with
	changes []specdiff.Field // of a service that is there
	now     state.Spec       // that service
	// subnets are those that a network gets in place of its own; otherSubnet lets the swarm choose one.
	subnets     []string
	otherSubnet bool
	home        string // the ID of the node on which a service starts
	// newConstraints are those that a service gets in place of the backup's. Spec has them, too.
	newConstraints []string
}

// choose decides what becomes of each object that is asked for.
func (b objectChoice) choose() {
	b.asked, _ = selection.RequestedObjects(b.In.Only, b.In.Exclude, b.parts)
	if b.finder.RefuseIfBackupIsPartial(b.goal, b.from.Backup, b.asked) {
		b.refused = true
		return
	}
	for _, s := range b.asked {
		b.take(s, selection.RequestedNewObjectName(b.In.Only, s), "")
	}
	b.refuseOrWarnOfPortConflicts()
	b.reportOtherValues()
}

func (b *objectsBack) nothingToDo() {
	b.NothingToDoSummary = fmt.Sprintf("the swarm already has everything that you asked for, as in backup %s", b.parts.Backup)
	if len(b.asked) == 0 {
		b.NothingToDoSummary = fmt.Sprintf("the swarm already has everything that backup %s holds", b.parts.Backup)
	}
	if b.In.Restore == "latest" {
		b.NothingToDoSummary += ". If something was lost before that backup was made, name an older one (requeen backup list)"
	}
}

func (b *objectsBack) refuse(s state.Spec, remedy, format string, args ...any) {
	b.refused = true
	u := cluster.Unmet{Code: diag.PartUnfit, About: cluster.Goal{Value: "bring back " + s.Part() + " from backup " + b.parts.Backup}, Reason: words.Sentence(fmt.Sprintf(format, args...)), Remedy: remedy}
	u.Exclusion = &cluster.Exclusion{Parts: []string{s.Part()}, Purpose: "To restore the other parts", OtherRemedies: remedy}
	if !slices.ContainsFunc(b.Plan.Unmet, func(o cluster.Unmet) bool { return o.Reason == u.Reason }) { // several services may need it
		b.AddUnmetGoal(u)
	}
}

// take plans one object; by is the service that refers to it, "" where it was asked for.
func (b objectChoice) take(s state.Spec, as, by string) {
	taken := func(o objectMade) bool { return o.Part() == s.Part() && o.as == as }
	if slices.ContainsFunc(b.made, taken) || slices.ContainsFunc(b.updated, taken) {
		return
	}
	name := s.Name
	if as != "" {
		name = as
	}
	there := selection.CollidingLiveObject(b.parts.Live, s, name)
	if why := s.Fields["unreadable"].Value; why != "" {
		b.refuse(s, "Leave it out: "+cmdline.Exclude(s.Part())+".",
			"The backup's entry for the service can't be read: %s", words.Clause(why))
		return
	}
	if s.Kind == "service" && !b.withData && b.waitsForData(s.Name) {
		b.refuse(s, "Finish that restore first: requeen apply without -restore.",
			"Service %s is waiting for its data from an interrupted restore", s.Name)
		return
	}
	if there == nil {
		if i := slices.IndexFunc(b.parts.Live, func(o state.Spec) bool { return o.Kind == s.Kind && strings.EqualFold(o.Name, name) }); i >= 0 {
			b.refuse(s, "Remove the existing object, or leave out the one from the backup: "+cmdline.Exclude(s.Part())+".",
				"The swarm already has the %s %s, so it can't also have %s: names must differ in more "+
					"than upper and lower case", s.Kind, b.parts.Live[i].Name, name)
			return
		}
		b.refuseStartWithEmptyVolume(s)
		made := objectMade{Spec: s, as: as, by: by}
		if s.Kind == "network" && !b.prepareOrRefuseNetwork(&made) {
			return
		}
		b.made = append(b.made, made)
		b.bringAlong(s)
		return
	}
	changes := slices.DeleteFunc(differences(*there, s), func(f specdiff.Field) bool { return b.fieldDiffersOnlyByAdaptation(f.Path, *there, s) })
	subnets := diffSubnets(*there, s)
	switch {
	case s.Kind == "network" && len(changes)+len(subnets) > 0 && (by != "" || len(changes) == 0 || !b.named(s)): // it got others where its own were taken
		b.warnOfDifferingNetwork(*there, slices.Concat(changes, subnets))
	case s.Kind == "network" && len(changes) > 0:
		b.stay = append(b.stay, there.Part())
		b.refuse(s, fmt.Sprintf("Leave it as it is (%s). Or remove it once nothing uses it (docker network rm %s), "+
			"then plan again.", cmdline.Exclude(s.Part()), words.Argument(s.Name)),
			"Network %s already exists and differs from the one in the backup (%s). An existing network can't be changed%s", s.Name, describeNetworkDifferences(slices.Concat(changes, subnets)), inUse(b.users(there.Part())))
	case len(changes) == 0:
	case s.Kind == "service" && there.Fields["mode"] != s.Fields["mode"]:
		b.refuse(s, "Remove it (docker service rm "+name+") and plan again, or leave it out: "+cmdline.Exclude(s.Part())+".",
			"Service %s is %s now and was %s in the backup, and the mode of a service can't be changed", name, there.Fields["mode"].Value, s.Fields["mode"].Value)
	case s.Kind == "service":
		if there.Fields["replicas"].Value == "0" || b.restoreUnpinsFromVolumeNode(*there, s) {
			b.refuseStartWithEmptyVolume(s)
		}
		b.updated = append(b.updated, objectMade{Spec: s, changes: changes, now: *there})
		b.bringAlong(s)
	case by != "" || !b.named(s): // see reportOtherValues
	default:
		b.refuse(s, fmt.Sprintf("To restore the old one under another name: %s. Then point the service to it.",
			cmdline.Only(s.Part()+"="+name+"_old")),
			"A %s %s already exists with another value, and a %s can't be changed%s", s.Kind, name, s.Kind, inUse(b.users(s.Kind+"."+name)))
	}
}

// named tells whether an object is asked for by itself.
func (b *objectsBack) named(s state.Spec) bool {
	return slices.ContainsFunc(b.In.Only, func(part string) bool {
		pattern, _ := selection.SplitRename(part)
		return state.AnyPatternMatchesID([]string{pattern}, s.Part())
	})
}

// waitsForData tells whether a data restore that was cut keeps a service at rest.
func (b *objectsBack) waitsForData(name string) bool {
	return slices.ContainsFunc(cluster.PendingRestores(b.Cluster.Observed), func(r *cluster.PendingRestore) bool {
		_, recorded := r.Services[name] // it may have been removed meanwhile
		return recorded || slices.Contains(r.Waiting, name)
	})
}

// users are the living services that refer to an object.
func (b *objectsBack) users(part string) (names []string) {
	for _, s := range b.parts.Live {
		if slices.Contains(s.Needs, part) {
			names = append(names, s.Name)
		}
	}
	return names
}

// bringAlong takes what a service refers to, and says what of it can't be as it was.
func (b objectChoice) bringAlong(s state.Spec) {
	for _, need := range s.Needs {
		held, there := selection.FindObjectByPartName(b.parts.Held, need), selection.FindObjectByPartName(b.parts.Live, need)
		switch {
		case held != nil && selection.IsObjectExcluded(b.In.Exclude, *held) && selection.CollidingLiveObject(b.parts.Live, *held, held.Name) == nil:
			b.refuse(s, "Create an object with that name first, or leave the service out too: "+cmdline.Exclude(s.Part()),
				"Service %s needs %s, which -exclude leaves out and the swarm does not have", s.Name, need)
		case held != nil:
			b.take(*held, "", s.Name)
		case there == nil:
			b.refuse(s, "Create it first, or leave the service out: "+cmdline.Exclude(s.Part()),
				"Service %s needs %s, which neither the backup nor the swarm has", s.Name, need)
		}
	}
	if s.Reverted {
		b.Plan.Hazards = append(b.Plan.Hazards, RevertedHazard(s.Name, s.Fields["image"].Value))
	}
	if strings.HasSuffix(s.Fields["mode"].Value, "-job") {
		b.AddHazard(diag.WorkRepeats, 0, "", "Job %s runs again as soon as it is restored", s.Name)
	} else if s.Finished && s.Fields["mode"].Value == state.ModeReplicated {
		b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{Code: diag.ServiceAdapted,
			Text:   "Service " + s.Name + " had ended, and gets 0 replicas so that no task runs again.",
			Remedy: "To run it again: docker service scale " + s.Name + "=1"})
	} else if s.Finished {
		b.AddHazard(diag.WorkRepeats, 0, "", "Service %s had ended, and runs again as soon as it is restored", s.Name)
	}
}

// RevertedHazard says that a service comes back as it was before its stuck update.
func RevertedHazard(service, image string) document.Hazard {
	return document.Hazard{Code: diag.ServiceAdapted,
		Text: fmt.Sprintf("The update of %s was stuck. "+
			"The service is restored with the release that was serving (%s).", service, image),
		Remedy: "Fix the newer release before you deploy it again."}
}

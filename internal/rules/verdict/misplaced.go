package verdict

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// checkMisplacedServices adds a flaw for each service that runs without its current data. A recovery would restore that
// data, but not the service's newer writes.
func (j *judge) checkMisplacedServices() {
	for _, h := range j.Cluster.Homes.All() {
		a := j.Cluster.Workloads.ServiceByName(h.Service)
		if a == nil {
			continue
		}
		keySuffix := "" // a second flaw of the same data gets an alert of its own
		if cause := j.describeUseOfOtherCopy(a, h); cause != "" {
			keySuffix = " directory"
			j.addMisplacedFlaw(a, Flaw{
				Sources: []string{h.ID}, causeTemplate: cause, remedy: "To see both copies, and how to choose: requeen status",
			})
		}
		for _, d := range h.FaultyDirectories {
			if isReported := d.Fault.LacksBackedUpData() && AreAllSourcesSuspect(j.flaws, []string{h.ID}); !isReported {
				j.addMisplacedFlaw(a, Flaw{Sources: []string{h.ID},
					causeTemplate: a.Name + " " + cluster.DescribeDirectoryFault(d.Fault, sourcesPlaceholder, d.Node),
					remedy:        "To see how to get its data back: requeen status", keySuffix: keySuffix})
				break
			}
		}
	}
}

// describeUseOfOtherCopy returns a clause stating that a service uses, or has used, a copy of its data other than the
// authoritative one. The result is "" if the service has not, or is not running.
func (j *judge) describeUseOfOtherCopy(a *state.Application, h cluster.Home) string {
	names := func(hosts []state.HomeHost) string {
		return words.Some(lists.Map(hosts, func(h state.HomeHost) string { return h.Name }))
	}
	membership := j.Cluster.Membership
	isCopiedByHand := func() bool {
		home, misplaced := membership.NodeOfHost(h.Hosts[0]), membership.NodeOfHost(h.MisplacedHosts[0])
		return j.Cluster.History.IsCopiedByHand(h.ID, home, misplaced)
	}
	switch {
	case !a.Ran():
	case len(h.MisplacedHosts) == 1 && len(h.Hosts) > 0 && isCopiedByHand():
		return fmt.Sprintf("%s runs on %s with a copy of %s, but the home of that data is %s",
			a.Name, names(h.MisplacedHosts), sourcesPlaceholder, names(h.Hosts))
	case len(h.MisplacedHosts) > 0:
		return fmt.Sprintf("%s runs on %s without %s, which is on %s",
			a.Name, names(h.MisplacedHosts), sourcesPlaceholder, names(h.Hosts))
	case h.HasOnlyPossibleMirrorConflicts():
		return a.Name + " " + cluster.DescribeUnexplainedWrites(sourcesPlaceholder, names(h.ConflictingHosts()))
	case len(h.ConflictingCopies) > 0:
		return fmt.Sprintf("%s is back on %s, without the writes to %s that it has made on %s",
			a.Name, cmp.Or(names(h.Hosts), "its share"), sourcesPlaceholder, names(h.ConflictingHosts()))
	}
	return ""
}

// addMisplacedFlaw records f as a flaw of kind Misplaced, once for each backup block that includes the service.
func (j *judge) addMisplacedFlaw(a *state.Application, f Flaw) {
	application := cmp.Or(a.Stack, a.Name)
	for _, n := range j.Needs {
		if slices.Contains(j.applicationsByBlock[n.Block.Name], application) {
			f.Kind, f.State, f.Code = Misplaced, AtRisk, diag.DataLeftBehind
			f.Applications, f.BackupBlockName = []string{application}, n.Block.Name
			j.flaws = append(j.flaws, f)
		}
	}
}

// AreAllSourcesSuspect reports whether each of the given sources has a flaw of kind Suspect.
func AreAllSourcesSuspect(flaws []Flaw, sources []string) bool {
	isUnreported := func(id string) bool {
		return !slices.ContainsFunc(flaws, func(f Flaw) bool { return f.Kind == Suspect && slices.Contains(f.Sources, id) })
	}
	return !slices.ContainsFunc(sources, isUnreported)
}

package status

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/plan/document"
)

// maxListedNames is the maximum number of sources, nodes or services that a finding lists by name.
const maxListedNames = 4

// checkApplicationData compares the data that the applications use with the contents of the backups, and adds findings
// for the differences.
func (j *judge) checkApplicationData() {
	var unknown []string
	for _, n := range j.needs {
		if n.Repo == nil || n.Unsure != nil {
			unknown = append(unknown, n.Block.Name)
		}
	}
	a := findUnprotectedSources(j.cluster, j.needs, unknown)
	if j.r.Applications = a; a == nil {
		return
	}
	if len(a.Unprotected) > 0 {
		text := fmt.Sprintf("No backup holds %s. If a host is lost, its data is lost with it.", sourceNames(a.Unprotected))
		j.find(Note, diag.DataUnprotected, "", text, j.backUpAllDataRemedy())
	}
	j.notePerTaskVolumes()
	j.noteUnreadIdleVolumes()
	j.noteAnonymousVolumes()
	j.noteUnstableRabbitHostnames()
	j.noteImagesNeedingRegistry()
	j.expectations()
	j.noteSourcesAwaitingFirstBackup(a.Pending)
	j.noteUncheckedNodes(a.NotChecked)
	for _, n := range j.needs {
		list := findUnusedSources(j.cluster, n)
		a.Unused = append(a.Unused, list...)
		j.noteUnusedSources(list)
	}
}

// notePerTaskVolumes adds a note on the anonymous volumes that no backup can hold, unless a protection flaw names them.
func (j *judge) notePerTaskVolumes() {
	ids := lists.Filter(j.cluster.Sources.UncoveredAnonymousVolumeIDs(), func(id string) bool {
		return !slices.ContainsFunc(j.flaws, func(f verdict.Flaw) bool { return slices.Contains(f.Sources, id) })
	})
	if len(ids) > 0 {
		text, remedy := applications.PerTaskVolumesWarning(ids)
		j.find(Note, diag.DataUnprotected, "", text, remedy)
	}
}

// noteUnreadIdleVolumes adds a note on the volumes that nothing mounts, and that requeen does not mount unasked.
func (j *judge) noteUnreadIdleVolumes() {
	if ids := j.cluster.Sources.Inventory().UnreadIdleVolumeIDs(); len(ids) > 0 {
		text := fmt.Sprintf("No backup holds %s. requeen does not mount an unused volume with a driver or options.",
			words.List(ids))
		j.find(Note, diag.DataUnprotected, "", text,
			"If a volume's files matter, give it a volume block. If not, add it to exclude in the applications block.")
	}
}

// backUpAllDataRemedy returns the remedy that tells the user which configuration line backs up all application data.
func (j *judge) backUpAllDataRemedy() string {
	switch blocks := j.in.Config.Backups; len(blocks) {
	case 0:
		return "To back them up, add a backup block with this line: applications {}"
	case 1:
		return fmt.Sprintf("To back them up, add this line to backup %q: applications {}", blocks[0].Name)
	}
	return "To back them up, add this line to one of the backup blocks: applications {}"
}

func sourceNames(list []document.UnprotectedSource) string {
	names := lists.Map(list, func(s document.UnprotectedSource) string { return s.Source })
	return words.Few(names, maxListedNames)
}

// noteSourcesAwaitingFirstBackup adds a note on the new sources that the next backup will include. Overdue sources are left to
// other findings.
func (j *judge) noteSourcesAwaitingFirstBackup(list []document.UnprotectedSource) {
	for _, b := range j.r.Backups {
		waiting := slices.DeleteFunc(slices.Clone(list), func(p document.UnprotectedSource) bool {
			return !slices.ContainsFunc(b.Sources, func(s Source) bool {
				isOnTime := !s.Late && !s.Missing
				return s.Name == p.Source && isOnTime && !s.Disposable
			})
		})
		if len(waiting) > 0 && !b.Due {
			text := fmt.Sprintf("%s %s new since the last backup. The next run of backup %q will include %s.",
				sourceNames(waiting),
				words.Plural(len(waiting), "is", "are"), b.Name, words.Plural(len(waiting), "it", "them"))
			j.find(Note, diag.DataUnprotected, "", text, "To make a backup now: requeen apply -backup")
		}
	}
}

// noteUncheckedNodes adds a note on the nodes whose data was not observed, except for nodes that a protection flaw
// already names.
func (j *judge) noteUncheckedNodes(nodes []string) {
	nodes = lists.Filter(nodes, func(node string) bool {
		return !slices.ContainsFunc(j.flaws, func(f verdict.Flaw) bool { return f.Node == node })
	})
	for _, group := range j.cluster.Membership.GroupUncheckedNodesByRemedy(nodes) {
		text := fmt.Sprintf("The volumes, files and images of %s were not checked, "+
			"so it is not known whether a backup holds them.", words.Few(group.Names, maxListedNames))
		cause := rootCause{unavailableNodeName: group.OnlyUnreachableNodeName}
		if lists.Count(group.Names, j.hasExchangedAddress) == len(group.Names) {
			cause = rootCause{addresses: true}
		}
		j.add(Finding{Severity: Note, Code: diag.NodeNotChecked, Text: text, Remedy: group.Remedy, follows: cause})
	}
}

// noteUnusedSources adds a note on sources that are in a backup but that no application uses. All sources in list must
// be from the same backup.
func (j *judge) noteUnusedSources(list []UnusedSource) {
	if len(list) == 0 {
		return
	}
	names := lists.Map(list, func(s UnusedSource) string { return fmt.Sprintf("%s (%s)", s.Source, words.Size(s.Bytes)) })
	id, condition := list[0].BackupID, "If a stack or a volume was removed by mistake"
	if len(cluster.PendingRestores(j.cluster.Observed)) > 0 {
		condition += ", finish the interrupted restore with requeen apply, and then"
	}
	text := fmt.Sprintf("Backup %s holds %s, which no application uses any more.", id, words.Few(names, maxListedNames))
	sources := lists.Map(list, func(s UnusedSource) string { return s.Source })
	restore := j.cluster.History.WithStoredCommits(cmdline.PlanRestore(id, "missing"), sources...)
	j.find(Note, "", "", text, condition+": "+j.cluster.Advisor.Offer(restore))
}

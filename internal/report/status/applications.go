package status

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/plan"
)

// mostNamed is how many sources, nodes or services a finding names.
const mostNamed = 4

// applications judges what the applications use against what backups hold.
func (j *judge) applications() {
	var unknown []string
	for _, n := range j.needs {
		if n.Repo == nil || n.Unsure != nil {
			unknown = append(unknown, n.Block.Name)
		}
	}
	a := used(j.cluster, j.needs, unknown)
	if j.r.Applications = a; a == nil {
		return
	}
	if len(a.Unprotected) > 0 {
		j.find(Note, diag.DataUnprotected, "", fmt.Sprintf("No backup holds %s. If a host is lost, its data are lost with it.", sourceNames(a.Unprotected)), j.toProtect())
	}
	if ids := j.cluster.Sources.UncoveredVolumes(); len(ids) > 0 {
		text, remedy := applications.UncoveredWords(ids)
		j.find(Note, diag.DataUnprotected, "", text, remedy)
	}
	j.anonymousVolumes()
	j.changingHostnames()
	j.registryImages()
	j.expectations()
	j.pending(a.Pending)
	j.notChecked(a.NotChecked)
	for _, n := range j.needs {
		list := unused(j.cluster, n)
		a.Unused = append(a.Unused, list...)
		j.unused(list)
	}
}

// toProtect says which line protects all that the applications use.
func (j *judge) toProtect() string {
	switch blocks := j.in.Config.Backups; len(blocks) {
	case 0:
		return "To back them up, add a backup block with this line: applications {}"
	case 1:
		return fmt.Sprintf("To back them up, add this line to the block backup %q: applications {}", blocks[0].Name)
	}
	return "To back them up, add this line to one of the backup blocks: applications {}"
}

func sourceNames(list []plan.UnprotectedSource) string {
	names := lists.Map(list, func(s plan.UnprotectedSource) string { return s.Source })
	return words.Few(names, mostNamed)
}

// pending names the sources that wait for the next backup. Other findings are about those that are late.
func (j *judge) pending(list []plan.UnprotectedSource) {
	for _, b := range j.r.Backups {
		waiting := slices.DeleteFunc(slices.Clone(list), func(p plan.UnprotectedSource) bool {
			return !slices.ContainsFunc(b.Sources, func(s Source) bool { return s.Name == p.Source && !s.Late && !s.Missing && !s.Disposable })
		})
		if len(waiting) > 0 && !b.Due {
			j.find(Note, diag.DataUnprotected, "", fmt.Sprintf("%s %s new since the last backup. The next %q backup takes %s.", sourceNames(waiting),
				words.Plural(len(waiting), "is", "are"), b.Name, words.Plural(len(waiting), "it", "them")), "To make it now: requeen apply -backup")
		}
	}
}

// notChecked names the nodes whose data nobody has seen, unless the verdict does.
func (j *judge) notChecked(nodes []string) {
	nodes = lists.Filter(nodes, func(node string) bool {
		return !slices.ContainsFunc(j.flaws, func(f verdict.Flaw) bool { return f.Node == node })
	})
	if len(nodes) > 0 {
		j.find(Note, diag.NodeNotChecked, "", fmt.Sprintf("The volumes, files and images of %s were not checked, so it is not known whether a backup holds them.", words.Few(nodes, mostNamed)), diag.Remedy(diag.NodeNotChecked))
	}
}

// unused names what one backup holds and no application uses.
func (j *judge) unused(list []UnusedSource) {
	if len(list) == 0 {
		return
	}
	names := lists.Map(list, func(s UnusedSource) string { return fmt.Sprintf("%s (%s)", s.Source, words.Size(s.Bytes)) })
	id, condition := list[0].BackupID, "If a stack or a volume was removed by mistake"
	if len(cluster.PendingRestores(j.cluster.Observed)) > 0 {
		condition += ", finish the interrupted restore with requeen apply, and then"
	}
	j.find(Note, "", "", fmt.Sprintf("Backup %s holds %s, which no application uses any more.", id, words.Few(names, mostNamed)),
		fmt.Sprintf("%s: requeen plan -restore=%s -only=missing", condition, id))
}

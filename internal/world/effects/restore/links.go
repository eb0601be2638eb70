package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
)

// checkSymlinksUnchanged returns an error if the restore would write through a symbolic link whose target has changed
// since the backup, unless the plan showed that change.
func (e *Effects) checkSymlinksUnchanged(
	ctx context.Context, h host.Machine, d ports.DataRestore, held state.BackupData, place reach.DataLocation,
) error {
	isManagedVolume := d.Kind == state.DataVolume && !place.IsBindVolume
	fillsNewHost := !d.Replace && held.Machine != state.MachineMark(d.Host.MachineID)
	if isManagedVolume || fillsNewHost || e.Reach.InDrillSandbox {
		return nil
	}
	call, cancel := context.WithTimeout(ctx, reach.SlowEngineCallTimeout)
	defer cancel()
	report := h.InspectPaths(call, []string{place.Path})
	if report.Paths[0].Kind == "" {
		return fmt.Errorf("%s did not report what the path %s resolves to", d.Node, place.Path)
	}
	if len(report.LinkedPaths) == 0 {
		return nil
	}
	now := report.LinkedPaths[0]
	unplanned := lists.Filter(held.SymlinksChangedSinceBackup(now, d.Backup), func(l state.Link) bool {
		return !slices.Contains(d.MovedLinks, l)
	})
	if len(unplanned) == 0 || !held.NeedsApprovalForChangedSymlinks(now, d.Host.MachineID, d.Replace) {
		return nil
	}
	changes := strings.Join(lists.Map(unplanned, held.DescribeLinkChange), "; ")
	return diag.Diagnostic{
		Severity: diag.Error, Code: diag.LinkMoved, Node: d.Node,
		Summary: fmt.Sprintf("%s now resolves to %s, which the plan does not show", place.Path, now.Real),
		Detail:  words.Sentence(words.Capital(changes)) + " Nothing was written there.",
		Remedy: "Point the link back, and continue with requeen apply. " +
			"Or abandon this run, and plan the restore again: requeen abandon",
	}
}

package view

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan/document"
)

// DescribeApprovalReason returns a sentence, without its full stop, on why a plan needs the approvals.
func DescribeApprovalReason(p *document.Plan, approvals []string) string {
	if needsApprovalOnlyForEmptyHosts(p, approvals) {
		return "This plan restores a backup onto hosts that are in no swarm"
	}
	effects := lists.Map(approvals, func(code string) string { return effectTextByApprovalCode[code] })
	if len(effects) == 0 || slices.Contains(effects, "") {
		return "This plan destroys something"
	}
	return "This plan " + words.List(effects)
}

// effectTextByApprovalCode says what a plan does that needs one of these approvals. "Destroys" would overstate them.
var effectTextByApprovalCode = map[string]string{
	diag.FilesReplaced:     "puts files back, in place of any that have the same names",
	diag.DataReplaced:      "replaces current data with older data",
	diag.NoUndo:            "can't be undone",
	diag.WrittenSince:      "sets newer data aside",
	diag.OlderCopyUsed:     "restores an older copy, which does not contain later changes",
	diag.ServiceReplaced:   "returns a service to an earlier version",
	diag.ImageReplaced:     "returns a tag to an earlier image",
	diag.ConstraintDropped: "removes a placement constraint",
	diag.HostDiffers:       "changes a node's addresses",
	diag.ScheduleForeign:   "stops the schedule of another configuration",

	diag.CredentialsReplaced:    "gives a schedule the storage credentials of this shell",
	diag.MaintenanceLosesQuorum: "leaves the swarm without a leader for a while",
	diag.EngineDowngrade:        "installs an older Docker version",
	diag.OldClientsRefused:      "may cut applications off from Docker's socket",
}

// needsApprovalOnlyForEmptyHosts reports whether a plan needs approvals only because it restores a backup, onto hosts on which it
// replaces nothing.
func needsApprovalOnlyForEmptyHosts(p *document.Plan, approvals []string) bool {
	isInSwarm := func(h document.HostPrint) bool { return h.NodeID != "" || h.ClusterID != "" }
	replacesData := func(s document.Step) bool { return s.Kind != document.Restore && s.Risk == document.Destructive }
	isLoss := func(code string) bool {
		switch code {
		case diag.StateGoesBack, diag.ManagerUnfenced, diag.ConstraintDropped, diag.OlderCopyUsed:
			return false
		}
		return true
	}
	if !slices.Contains(approvals, diag.StateGoesBack) || slices.ContainsFunc(approvals, isLoss) {
		return false
	}
	return !slices.ContainsFunc(p.Fingerprint.Hosts, isInSwarm) && !slices.ContainsFunc(p.Steps, replacesData)
}

// stepHazardCodes returns the codes of the hazards of the step with an ID.
func stepHazardCodes(p *document.Plan, id int) []string {
	var codes []string
	for _, h := range p.Hazards {
		if h.Step == id && !slices.Contains(codes, h.Code) {
			codes = append(codes, h.Code)
		}
	}
	return codes
}

package review

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/plan/document"
)

// Change is one change that a plan makes, in a form that can be compared between plans.
type Change struct {
	// ID is a hash of everything that determines what the change does.
	ID string `json:"id"`
	// Text describes the change in a few words.
	Text string `json:"text"`
	// IsDeclared is set if the change only brings the cluster to its declared state. A later plan may omit such a
	// change because it has been made in the meantime.
	IsDeclared bool `json:"is_declared,omitempty"`
	// NeedsOwnApproval is set if the change decides which commands a backup runs, or who gets its credentials. A plan
	// does not show enough of that, so only a reviewer who has read the changed configuration can approve it.
	NeedsOwnApproval bool `json:"needs_own_approval,omitempty"`
}

// changeIDHexDigits is the number of hexadecimal digits in the ID of a Change.
const changeIDHexDigits = 32

func newChange[T any](text string, details T, isDeclared bool) Change {
	return Change{ID: jsonSHA256(text + jsonSHA256(details))[:changeIDHexDigits], Text: text, IsDeclared: isDeclared}
}

// auxiliaryStepKinds lists the kinds of steps that only wait, or that prepare or clean up after other steps.
var auxiliaryStepKinds = []document.Kind{document.Await, document.AwaitServices, document.Resume, document.LoadImage,
	document.Retain, document.CleanUp, document.EnterMaintenance, document.CheckMounts, document.StoreWAL,
	document.CatchChanges, document.StoreChanges}

// isBackupOrAuxiliaryStep reports whether a step only makes or maintains backups, or supports other steps. Such a step is not a
// change that needs a review.
func isBackupOrAuxiliaryStep(s document.Step) bool {
	return s.Purpose() == document.ForBackup || s.Purpose() == document.ForKeeping || slices.Contains(auxiliaryStepKinds, s.Kind)
}

// HasOnlyScheduledBackupSteps reports whether a plan's steps do nothing that a scheduled backup would not do.
func HasOnlyScheduledBackupSteps(p *document.Plan) bool {
	return lists.Count(p.Steps, isBackupOrAuxiliaryStep) == len(p.Steps)
}

// AppliesConfiguration reports whether applying the plan puts its configuration into effect. It returns false for a
// plan that only restores the parts, or makes the backups, that its flags request.
func AppliesConfiguration(p *document.Plan) bool {
	isOnlyBackup := p.Request != nil && p.Request.Backup && HasOnlyScheduledBackupSteps(p) && len(p.Protection) == 0
	return len(p.Asked) == 0 && !isOnlyBackup
}

func changeOf(s document.Step) Change {
	isDeclared := s.Schedules() || s.Purpose() == document.ForWAL || s.Kind == document.Seal ||
		s.Purpose() == document.ForShape && s.Tie == nil && s.Kind != document.Rebalance
	// Stored approvals have this risk in the ID of every step that removes a label. The plan's impacts show whether a
	// service is affected.
	if s.Risk == document.Safe && removesLabel(s) {
		s.Risk = document.Interrupts
	}
	details := withoutVolatileFields(s)
	return newChange(describeStep(details), details, isDeclared)
}

// removesLabel reports whether a step removes one of a node's labels, or changes its value.
func removesLabel(s document.Step) bool {
	if s.Change == nil || s.OldNode == nil {
		return false
	}
	for key, old := range s.OldNode.Labels {
		if value, stays := s.Change.Labels[key]; !stays || value != old {
			return true
		}
	}
	return false
}

// ObsoleteStepIDs returns the IDs of the saved plan's steps that are no longer needed. These are steps towards the
// declared state that the current plan neither contains nor postpones.
func ObsoleteStepIDs(saved, current *document.Plan) (ids []int) {
	changes := changesOf(current)
	for _, s := range saved.Steps {
		isPostponed := s.Schedules() && len(current.LaterSchedules) > 0
		if c := changeOf(s); c.IsDeclared && !isBackupOrAuxiliaryStep(s) && !isPostponed && !slices.Contains(changes, c) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// recoveryChangeText is the Text of the Change that represents a recovery as a whole.
const recoveryChangeText = "recover the swarm"

func changesOf(p *document.Plan) (changes []Change) {
	for _, s := range p.Steps {
		if !isBackupOrAuxiliaryStep(s) {
			changes = append(changes, changeOf(s))
		}
	}
	for _, c := range p.Protection {
		change := newChange("set "+c.Setting+" of backup "+c.Backup, c.New, true)
		change.NeedsOwnApproval = protection.GrantsPrivileges(c.Setting)
		changes = append(changes, change)
	}
	if p.Recovery != nil {
		changes = append(changes, newChange(recoveryChangeText, []string{string(p.Recovery.Rung), p.Recovery.Backup}, false))
	}
	if p.Move != nil {
		text := "move from " + words.List(p.Move.From) + " to " + words.List(p.Move.To)
		changes = append(changes, newChange(text, p.Move.SetAside, false))
	}
	if p.Request != nil && p.Request.Backup {
		changes = append(changes, newChange("make a backup", p.Targets, true))
	}
	return changes
}

// withoutVolatileFields returns a copy of a step without the fields that may differ between two plans with the same
// effects. A field that is added to Step is therefore compared unless it is cleared here.
func withoutVolatileFields(s document.Step) document.Step {
	isThroughAnyManager := s.Kind.IsOnSwarm() && s.Entry == "" || s.Objects != nil ||
		s.Kind == document.Quiesce || s.Kind == document.Adapt
	if isThroughAnyManager {
		s.Node, s.NodeID = "", ""
	}
	s.ID, s.Run, s.Recovery, s.Reason, s.Repository = 0, "", "", "", ""
	s.Margin, s.TimeoutSeconds, s.SetAside, s.Origin, s.Ahead = document.Margin{}, 0, nil, nil, nil
	s.OldNode, s.OldSettings, s.Notice = nil, nil, ""
	if s.DataRestore != nil {
		d := *s.DataRestore
		d.ID, d.ObjectSHA256, s.DataRestore = "", "", &d
		// The counts follow from the backup, and a plan from a saved observation can't compute them for -files.
		d.Bytes, d.Files = 0, 0
		d.Replays = slices.Clone(d.Replays)
		for i, r := range d.Replays { // The other fields change whenever a schedule stores more WAL.
			d.Replays[i] = document.Replay{Database: r.Database, Target: r.Target}
		}
	}
	if d := s.Schedule; d != nil { // The other fields depend on the machine that makes the plan.
		s.Schedule = &document.Schedule{
			Backup:       d.Backup,
			At:           d.At,
			TimeZone:     d.TimeZone,
			EverySeconds: d.EverySeconds,
			Access:       d.Access,

			WALEverySeconds: d.WALEverySeconds,
		}
		if replaced := d.CredentialChanges().Replaced; len(replaced) > 0 {
			s.Schedule.Credentials = &document.Credentials{Replaced: replaced}
		}
	}
	if work := s.Maintenance; work != nil { // The other fields depend on the order of the nodes, and on where tasks run.
		s.Maintenance = &document.MaintenanceWork{BootID: work.BootID, EngineVersion: work.EngineVersion}
	}
	if s.Objects != nil {
		objects := *s.Objects
		objects.Objects = lists.Map(objects.Objects, func(o document.ObjectBack) document.ObjectBack {
			o.Version = 0 // A backup that stops the service changes the version. Replaces identifies the spec.
			return o
		})
		s.Objects = &objects
	}
	return s
}

// describeStep returns a short description of a step: its kind, the services, containers or data that it affects, and
// its node.
func describeStep(s document.Step) string {
	subjects := append([]string{s.Service}, lists.Map(s.Containers, func(c document.ContainerWork) string { return c.Name })...)
	switch {
	case s.Tie != nil:
		subjects = []string{s.Tie.Service}
	case s.WAL != nil:
		subjects = []string{s.WAL.Database}
	case s.Objects != nil:
		subjects = lists.Map(s.Objects.Objects, func(o document.ObjectBack) string { return o.Name })
	case s.DataRestore != nil && s.DataRestore.Kind != "":
		subjects = []string{s.DataRestore.Kind + "." + s.DataRestore.Name}
	case s.DataRestore != nil:
		subjects = append(subjects, s.DataRestore.Services...)
	}
	subjects = lists.Filter(subjects, func(name string) bool { return name != "" })
	text := strings.TrimSpace(string(s.Kind) + " " + strings.Join(subjects, ", "))
	if where := cmp.Or(s.Node, s.Host); where != "" {
		text += " on " + where
	}
	return text
}

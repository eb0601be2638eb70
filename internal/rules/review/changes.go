package review

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan/document"
)

// Change is one thing that a plan changes.
type Change struct {
	// ID is a digest of everything that decides what the change does.
	ID   string `json:"id"`
	Text string `json:"text"`
	// IsDeclared reports that the change only reaches a declared state, so it may have been made in the meantime.
	IsDeclared bool `json:"is_declared,omitempty"`
}

const idLength = 32

func newChange[T any](text string, details T, isDeclared bool) Change {
	return Change{ID: hash(text + hash(details))[:idLength], Text: text, IsDeclared: isDeclared}
}

// auxiliaryKinds only wait, or prepare or end the work of other steps.
var auxiliaryKinds = []document.Kind{document.Await, document.AwaitServices, document.Resume, document.LoadImage,
	document.Retain, document.CleanUp}

func isRoutine(s document.Step) bool {
	return s.Purpose() == document.ForBackup || s.Purpose() == document.ForKeeping || slices.Contains(auxiliaryKinds, s.Kind)
}

// HasOnlyRoutineSteps reports whether a plan's steps do nothing that a scheduled backup would not do.
func HasOnlyRoutineSteps(p *document.Plan) bool {
	return lists.Count(p.Steps, isRoutine) == len(p.Steps)
}

// AppliesConfiguration reports whether a plan's configuration is in force afterwards. It is not if the plan only
// restores the parts, or makes the backups, that its flags ask for.
func AppliesConfiguration(p *document.Plan) bool {
	isOnlyBackup := p.Request != nil && p.Request.Backup && HasOnlyRoutineSteps(p) && len(p.Protection) == 0
	return len(p.Asked) == 0 && !isOnlyBackup
}

func changeOf(s document.Step) Change {
	isDeclared := s.Schedules() || s.Shapes() && s.Tie == nil && s.Kind != document.Rebalance
	details := stable(s)
	return newChange(describe(details), details, isDeclared)
}

// DroppedSteps returns the IDs of the declared steps of a saved plan that a new plan neither has nor postpones.
func DroppedSteps(saved, current *document.Plan) (ids []int) {
	changes := changesOf(current)
	for _, s := range saved.Steps {
		isPostponed := s.Schedules() && len(current.LaterSchedules) > 0
		if c := changeOf(s); c.IsDeclared && !isRoutine(s) && !isPostponed && !slices.Contains(changes, c) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

const recoveryText = "recover the swarm"

func changesOf(p *document.Plan) (changes []Change) {
	for _, s := range p.Steps {
		if !isRoutine(s) {
			changes = append(changes, changeOf(s))
		}
	}
	for _, c := range p.Protection {
		changes = append(changes, newChange("set "+c.Setting+" of backup "+c.Backup, c.New, true))
	}
	if p.Recovery != nil {
		changes = append(changes, newChange(recoveryText, []string{string(p.Recovery.Rung), p.Recovery.Backup}, false))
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

// stable returns a step without the fields that differ between two plans with the same effects. So a new field counts
// unless it is cleared here.
func stable(s document.Step) document.Step {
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
		d.Bytes, d.Files = 0, 0 // they follow from the backup, and a plan from an observation can't count those of -files
	}
	if d := s.Schedule; d != nil { // the rest depends on the machine that plans
		s.Schedule = &document.Schedule{Backup: d.Backup, At: d.At, TimeZone: d.TimeZone, EverySeconds: d.EverySeconds, Access: d.Access}
	}
	if s.Objects != nil {
		objects := *s.Objects
		objects.Objects = lists.Map(objects.Objects, func(o document.ObjectBack) document.ObjectBack {
			o.Version = 0 // a backup that stops the service changes it; Replaces identifies the spec
			return o
		})
		s.Objects = &objects
	}
	return s
}

// describe names a step and what it is about.
func describe(s document.Step) string {
	subjects := append([]string{s.Service}, lists.Map(s.Containers, func(c document.ContainerWork) string { return c.Name })...)
	switch {
	case s.Tie != nil:
		subjects = []string{s.Tie.Service}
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

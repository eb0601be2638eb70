package view

import (
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

// LinesVersion is the version of the lines of plan -json and apply -json. Within a
// version lines and fields are added, and none is taken away or changed.
const LinesVersion = 1

// Line is what every line has.
type Line struct {
	FormatVersion int       `json:"format_version"`
	Type          string    `json:"type"`
	At            time.Time `json:"at"` // when it was known, UTC; of a plan's lines its planned_at
}

func line(kind string, at time.Time) Line { return Line{LinesVersion, kind, at.UTC().Round(0)} }

// The types of the lines that are no event of a run.
const (
	LineVersion      = "version"
	LineObservation  = "observation"
	LineCondition    = "condition"
	LinePartial      = "partial"
	LineUndecided    = "undecided"
	LineRecovery     = "recovery"
	LineStep         = "planned_step"
	LineHazard       = "hazard"
	LineUnmet        = "unmet"
	LinePlanSummary  = "plan_summary"
	LineDifference   = "difference"
	LineBackupAge    = "backup_age"
	LineUnseen       = "unseen"
	LineDriftSummary = "drift_summary"
	LineDiagnostic   = "diagnostic"
)

// VersionLine is the first line of a stream, and the first of apply's own lines.
type VersionLine struct {
	Line
	Requeen string `json:"requeen"` // the program's version
	Command string `json:"command"` // plan or apply
}

// ObservationLine tells that a plan was made from a file, and how old that was.
type ObservationLine struct {
	Line
	File       string    `json:"file"`
	ObservedAt time.Time `json:"observed_at"`
	AgeSeconds int64     `json:"age_seconds"` // when it was planned from; negative where it is dated in the future
}

// ConditionLine is the cluster's condition.
type ConditionLine struct {
	Line
	Cluster   string                `json:"cluster"`
	Condition cluster.ConditionName `json:"condition"`
	Reason    string                `json:"reason"`
}

// PartialLine tells that a plan is about its targets alone.
type PartialLine struct {
	Line
	Targets []string `json:"targets"`
	Text    string   `json:"text"`
}

// UndecidedLine tells until when the loss of the quorum can't be judged.
type UndecidedLine struct {
	Line
	Until time.Time `json:"until"`
}

// RecoveryLine is what a plan brings back, and on which evidence.
type RecoveryLine struct {
	Line
	document.Recovery
}

// StepLine is a step of a plan.
type StepLine struct {
	Line
	document.Step
}

// HazardLine is something to know before approving.
type HazardLine struct {
	Line
	document.Hazard
}

// UnmetLine is a goal that a plan does not reach.
type UnmetLine struct {
	Line
	cluster.Unmet
}

// PlanSummaryLine is the last line of a plan.
type PlanSummaryLine struct {
	Line
	Steps      int       `json:"steps"`
	Unmet      int       `json:"unmet"`
	Hazards    int       `json:"hazards"`
	Summary    string    `json:"summary"`
	PlanDigest string    `json:"plan_digest"` // by which the plan is approved
	PlannedAt  time.Time `json:"planned_at"`
	Expires    time.Time `json:"expires,omitzero"` // until when a plan that destroys may be begun; absent where it destroys nothing
	// Applications are the services and containers that the plan changes, the worst outcome first.
	Applications []document.Forecast `json:"applications,omitempty"`
	// Troubles are the services and containers that are not as they should be now, the gravest first.
	Troubles []document.Trouble `json:"troubles,omitempty"`
	// WillFail reports that an apply of the plan is certain to end with status 1, even if all its steps succeed.
	WillFail bool `json:"will_fail,omitempty"`
	// ResultDependsOn names the services and containers that decide whether the apply succeeds. It is absent if
	// the result is certain.
	ResultDependsOn []string `json:"result_depends_on,omitempty"`
	// Untouched counts the other services, in a plan that changes nodes.
	Untouched int `json:"untouched,omitempty"`
	// Unprotected is what applications use and no backup block takes.
	Unprotected []document.UnprotectedSource `json:"unprotected,omitempty"`
	// NotChecked are the nodes of which it is not known what applications keep there.
	NotChecked []string `json:"not_checked,omitempty"`
	// Services say of each service of a restored swarm whether it will be able to run.
	Services []document.ServiceForecast `json:"services,omitempty"`
	// FirstBackups are the backup blocks whose first backup of the new cluster, or with the new hosts, follows the steps.
	FirstBackups []string `json:"first_backups,omitempty"`
	// RestoreBackups follow a rollback or a restore of older data, so that a recovery uses the restored state.
	RestoreBackups []document.FollowingBackup `json:"restore_backups,omitempty"`
	// BackupStops are the services that the backups after the steps scale to 0 while they read their data.
	BackupStops []string `json:"backup_stops,omitempty"`
	// LaterSchedules are the schedules that the same apply installs after the steps and the first backups.
	LaterSchedules []document.LaterSchedule `json:"later_schedules,omitempty"`
	// Move is set where the plan is for a move to other nodes.
	Move *document.Move `json:"move,omitempty"`
	// Protection lists how the configuration changes what protects the cluster, less protection first.
	Protection []document.ProtectionChange `json:"protection,omitempty"`
	// IfLost are the losses that the plan makes worse or better.
	IfLost []document.Loss `json:"if_lost,omitempty"`
}

// DiagnosticLine is an error that ended the command; people read the same on
// standard error.
type DiagnosticLine struct {
	Line
	diag.Diagnostic
}

// NewVersionLine is the first line of a command's output.
func NewVersionLine(command, tool string, at time.Time) VersionLine {
	return VersionLine{line(LineVersion, at), tool, command}
}

// PlanLines is a plan as lines: a version line, those that are given, the
// condition, what the plan is limited to, until when it is undecided, what is
// recovered and on which evidence, one for each step, hazard and unmet goal, and a
// summary with the digest. The same plan has the same lines.
func PlanLines(p *document.Plan, digest string, given ...any) []any {
	of := func(kind string) Line { return line(kind, p.PlannedAt) }
	lines := append([]any{NewVersionLine("plan", p.ToolVersion, p.PlannedAt)}, given...)
	lines = append(lines, ConditionLine{of(LineCondition), p.Cluster, p.Condition.Name, p.Condition.Reason})
	if len(p.Targets) > 0 {
		lines = append(lines, PartialLine{of(LinePartial), p.Targets, PartialText(p)})
	}
	if !p.UndecidedUntil.IsZero() {
		lines = append(lines, UndecidedLine{of(LineUndecided), p.UndecidedUntil.UTC()})
	}
	if p.Recovery != nil {
		lines = append(lines, RecoveryLine{of(LineRecovery), *p.Recovery})
	}
	for _, step := range p.Steps {
		lines = append(lines, StepLine{of(LineStep), withMaskedLabels(step)})
	}
	for _, h := range p.Hazards {
		lines = append(lines, HazardLine{of(LineHazard), h})
	}
	for _, u := range p.Unmet {
		lines = append(lines, UnmetLine{of(LineUnmet), u})
	}
	result := p.ExpectedResultIfStepsSucceed()
	return append(lines, PlanSummaryLine{of(LinePlanSummary), len(p.Steps), len(p.Unmet), len(p.Hazards), p.Summary, digest, p.PlannedAt.UTC(), p.BegunUntil().UTC(),
		p.Applications, p.Troubles, result.Fails(), result.DependsOn, p.Untouched, p.Unprotected, p.NotChecked,
		p.Services, p.FirstBackups, p.RestoreBackups, p.BackupStops, p.LaterSchedules, p.Move, p.Protection, p.IfLost})
}

// DiagnosticLines are what ended a command as lines.
func DiagnosticLines(ds diag.Diagnostics, at time.Time) []any {
	lines := make([]any, 0, len(ds))
	for _, d := range ds {
		lines = append(lines, DiagnosticLine{line(LineDiagnostic, at), d.Hidden()})
	}
	return lines
}

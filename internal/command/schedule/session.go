// Package schedule is the backups that run unattended.
//
//  1. content.go collects the files and values that apply installs on a host. The units' texts are in host/systemd.
//  2. rehearsal.go tries on that host whether its runs reach the nodes and the repositories.
//  3. The timer starts backup run (run.go), which waits for other runs, plans one block's backup and applies it.
//  4. It probes the bucket (safety.go), notifies, writes the metrics, and drills within its budget (drills.go).
//  5. After a failed or killed run, after.go reports that and scales the services back.
//
// quick.go is backup run -only. node_add.go renews the schedules for a new node.
package schedule

import (
	"context"
	"time"

	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/notify"
	"github.com/requeen/requeen/internal/command/operation"
	statuscommand "github.com/requeen/requeen/internal/command/status"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// session is the part of an operation.Session that this package uses.
type session interface {
	BeginCensus(ctx context.Context, repo *repository.Repository)
	Config() *schema.Config
	Host(node string) (host.Machine, bool)
	InterruptedRuns() ([]operation.InterruptedRun, error)
	JournalRoot() string
	Judge(ctx context.Context, t status.Thresholds) (*status.Report, error)
	Load(environ ...string) error
	MayBegin() error
	Observe(ctx context.Context) (*state.State, error)
	Open() (err error)
	Outcome() operation.Outcome
	Pause(ctx context.Context, pause time.Duration) error
	PlanToRun(ctx context.Context, w operation.Request, quiet bool) (*plan.Plan, error)
	PrintPlan(p *plan.Plan, digest string) error
	RecordCensus(ctx context.Context, acceptsLoss bool)
	ResumeUnattended(ctx context.Context) error
	RunAs(block, node string)
	RunSchedules(ctx context.Context, p *plan.Plan) error
	RunUnattended(ctx context.Context, p *plan.Plan) error
	ConcludeUnattended(ctx context.Context, failure error) error
	ScheduleObstacles(p *plan.Plan, due []plan.LaterSchedule) error
	ScheduledOn() string
	Seen() *state.State
	SetUpkeep(upkeep repository.Upkeep)
	Unload()
}

// Runner prepares schedules, and makes their runs.
type Runner struct {
	*operation.Options
	session

	notifier *notify.Notifier
	driller  *drill.Driller
	monitor  *statuscommand.Monitor
}

// New returns the Runner of a session.
func New(s *operation.Session, notifier *notify.Notifier) *Runner {
	return &Runner{Options: &s.Options, session: s, notifier: notifier, driller: drill.New(s), monitor: statuscommand.New(s)}
}

package drill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/healthcheck"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/drill"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// drillRequest describes a drill of one application from one backup.
type drillRequest struct {
	Backup                            state.Backup
	Repository, Application           string
	SandboxNodeName                   string // the node for the sandbox; "" selects the node with most of the application's data
	ExpectedURLPath, ExpectedPageText string // a URL path that the application must serve, and a text that the page must contain
	// onResultWhileStillRunning is called once the result is known, while the application still runs. It may be nil.
	onResultWhileStillRunning func(*drillRun)

	// Only a scheduled drill sets the remaining fields.

	// budgetTimer cancels the drill when its time is up. It is stopped once the data is restored, because otherwise no
	// drill could wait for a health check.
	budgetTimer *time.Timer
	// maxApplicationBytes is the size of the largest application that may be drilled. 0 means no limit.
	maxApplicationBytes int64
	// fingerprintWithProvedImages is the hash of the application's definitions, images and data locations in an earlier drill
	// that proved that the backup's images start.
	fingerprintWithProvedImages string
}

// drillRun is the state of one application's drill.
type drillRun struct {
	drillRequest
	driller                *Driller
	previousAttemptProblem *drillProblem // the result of the previous attempt, which stands if the next attempt can't start
	backupApplications     *drill.BackupApplications
	rowComparisons         map[databaseKey]drill.RowComparison
	selection              *drill.RestoreSelection
	sandbox                *host.Sandbox
	checker                *healthcheck.Checker // checks the workloads in the sandbox
	sandboxEffects         *effects.World       // reaches only the sandbox
	hasReplayedWAL         bool
	proof                  state.Proof
}

// drillApplication restores an application into a sandbox, checks it, and returns the result without storing it. The
// only error that it returns is the context's.
func (s *Driller) drillApplication(ctx context.Context, request drillRequest) (state.Proof, error) {
	d := &drillRun{drillRequest: request, driller: s, proof: state.Proof{Application: request.Application,
		Backup: request.Backup.ID, At: s.Now().UTC()}}
	var err error
	if d.backupApplications, err = s.readBackupContents(ctx, request.Repository, request.Backup); err != nil {
		d.setProofFromProblem(problemFromBackupReadError(err))
		return d.proof, ctx.Err()
	}
	d.proof.Fingerprint = d.backupApplications.SelectForDrill(request.Application).Fingerprint(request.ExpectedURLPath,
		request.ExpectedPageText)
	// The applications that this one forwards to (upstreams) are started only after a failure, because most proxies
	// start without them, and name every application on the server.
	for upstreams := d.attemptAndSuggestUpstreams(ctx, nil); upstreams != nil; {
		d.proof.At = s.Now().UTC()
		upstreams = d.attemptAndSuggestUpstreams(ctx, upstreams)
	}
	return d.proof, ctx.Err()
}

// attemptAndSuggestUpstreams runs the drill in a new sandbox, together with the given upstream applications. It returns
// nil when the drill is finished, or a longer list of upstreams for another attempt.
func (d *drillRun) attemptAndSuggestUpstreams(ctx context.Context, upstreams []string) []string {
	d.selection = d.backupApplications.SelectForDrill(d.Application, upstreams...)
	d.rowComparisons = map[databaseKey]drill.RowComparison{}
	if obstacle := d.problemEvidentFromBackup(); obstacle != nil {
		d.setProofFromProblem(cmp.Or(d.previousAttemptProblem, obstacle))
		return nil
	}
	if err := d.startSandbox(ctx); err != nil {
		d.setProofFromProblem(cmp.Or(d.previousAttemptProblem,
			inconclusiveProblem("%s", workspace.DescribeErrorWithoutRemedy(err))))
		return nil
	}
	defer func() { _ = d.sandbox.Close() }() // Shortage has already reported why a sandbox stopped early
	found := d.restoreIntoSandbox(ctx)
	if found == nil {
		found = d.retryCheck(ctx, d.checkTimeout(), func() *drillProblem { return d.checkApplication(ctx) })
	}
	if ctx.Err() != nil {
		return nil
	}
	found = d.finalProblemOfAttempt(ctx, found)
	if more := lists.AppendIfAbsent(upstreams, d.unstartedUpstreamApplications(ctx, found)...); len(more) > len(upstreams) {
		d.previousAttemptProblem = found
		return more
	}
	d.setProofFromProblem(found)
	if d.onResultWhileStillRunning != nil {
		d.onResultWhileStillRunning(d)
	}
	return nil
}

// unstartedUpstreamApplications returns the applications that the failed workloads refer to and that the drill has not
// started. It ignores a workload that runs without something it needs, such as the Docker socket, because that workload
// would fail again.
func (d *drillRun) unstartedUpstreamApplications(ctx context.Context, found *drillProblem) (names []string) {
	if found == nil || found.isNotCausedBySandbox {
		return nil
	}
	for _, w := range found.failedWorkloads {
		if len(w.DeniedHostResources) > 0 {
			continue
		}
		networkErrors := lists.Filter(found.log, networkErrorPattern.MatchString)
		upstream := d.sandboxEffects.Drills.FindUpstreamApplications(ctx, d.proof.Node, d.backupApplications, w, networkErrors)
		names = append(names, upstream...)
	}
	return lists.Filter(names, func(name string) bool {
		return !slices.Contains(d.startedApplications(), name) &&
			len(d.backupApplications.SelectForDrill(name).SkippedWorkloadPhrases) == 0
	})
}

// readBackupContents decrypts a backup, and returns the applications that a drill can start from it.
func (s *Driller) readBackupContents(
	ctx context.Context, repository string, b state.Backup,
) (*drill.BackupApplications, error) {
	if err := s.Open(); err != nil {
		return nil, err
	}
	return s.cachingEffects().Drills.ReadBackupApplications(ctx, repository, b)
}

// printProgress prints a line of progress, unless the output is JSON. A scheduled drill prints it only in verbose mode.
func (d *drillRun) printProgress(format string, args ...any) {
	isManual := d.budgetTimer == nil
	if !d.driller.JSON && (isManual || d.driller.Verbose) {
		_, _ = fmt.Fprintf(d.driller.Err, format+"\n", args...)
	}
}

// chooseSandboxNode returns the node for the sandbox: the requested one, or else the node with a connection that has most of
// the application's data.
func (d *drillRun) chooseSandboxNode() string {
	best, most := "", int64(-1)
	for _, n := range d.driller.Config().Nodes {
		var bytes int64
		for _, held := range d.selection.Backup.Data {
			if held.Node == n.Name || slices.Contains(n.Replaces, held.Node) {
				bytes += held.Bytes
			}
		}
		if !n.Connection.None && bytes > most {
			best, most = n.Name, bytes
		}
	}
	return cmp.Or(d.SandboxNodeName, best)
}

// minFailedStartDurationForRetry is how long a failed start of the sandbox must have taken to be retried. A slow host can cause
// such a failure, because dockerd gives containerd only 15 s.
const minFailedStartDurationForRetry = 10 * time.Second

// startSandbox chooses a node, checks the size limit, and starts the sandbox on that node.
func (d *drillRun) startSandbox(ctx context.Context) (err error) {
	b, bytes := d.selection.Backup, d.selection.Bytes
	d.proof.Node = d.chooseSandboxNode()
	h, isKnown := d.driller.Host(d.proof.Node)
	declared := d.driller.Config().Node(d.proof.Node)
	if !isKnown || declared == nil {
		return errors.New("the configuration has no connection to a node that could run the drill")
	}
	if d.maxApplicationBytes > 0 && bytes > d.maxApplicationBytes {
		return fmt.Errorf("its data (%s) is more than gigabytes_per_day allows in a week", words.DecimalSize(bytes))
	}
	d.printProgress("Starting %s from backup %s (%s) in a sandbox on %s …", words.List(d.startedApplications()), b.ID,
		words.DecimalSize(bytes), d.proof.Node)
	for _, note := range d.selection.OmittedMountPhrases {
		d.printProgress("  %s", note)
	}
	// The sandbox takes this node's hostname, because a volume's name may contain it.
	origin := lists.Find(b.Nodes, func(n state.BackupNode) bool {
		return slices.ContainsFunc(b.Data, func(held state.BackupData) bool {
			return held.Kind == state.DataVolume && held.Node == n.Name
		})
	})
	options := host.SandboxOptions{EngineUnit: declared.Engine.Service, Hostname: origin.Hostname, ExpectedBytes: bytes,
		NeedsRestic: slices.ContainsFunc(b.Stored, func(o state.StoredObject) bool { return o.InRestic() })}
	began := time.Now()
	if d.sandbox, err = h.BeginSandbox(ctx, options); err != nil && time.Since(began) > minFailedStartDurationForRetry {
		if d.sandbox, err = h.BeginSandbox(ctx, options); err != nil {
			return fmt.Errorf("%s may be too slow or too busy, since two attempts to start the sandbox failed: %w",
				d.proof.Node, err)
		}
	}
	if err == nil {
		d.proof.Bytes += bytes
	}
	return err
}

// startedApplications returns the names of the applications whose workloads the drill starts.
func (d *drillRun) startedApplications() []string {
	return lists.SortedUnique(lists.Map(d.selection.WorkloadsToStart, func(w drill.Workload) string { return w.ApplicationName }))
}

// sandboxConfig returns a configuration whose only node replaces all nodes of a backup. It has no hooks, schedule or
// retention rules.
func sandboxConfig(cfg *schema.Config, b state.Backup, repository, node string) *schema.Config {
	former := slices.Concat(lists.Map(b.Data, func(d state.BackupData) string { return d.Node }),
		lists.Map(b.Containers, func(c state.BackupContainer) string { return c.Node }),
		lists.Map(b.Excluded, func(e state.ExcludedPath) string { return e.Node }))
	block := schema.Backup{Name: b.Backup, Repository: repository, MaxAge: 100 * 365 * 24 * time.Hour,
		From: schema.FromFollower}
	for _, held := range b.Data {
		if held.Found {
			continue
		}
		data := schema.Data{Kind: held.Kind, Name: held.Name, Node: node, Volume: held.Volume, Path: held.Path,
			Timeout: 24 * time.Hour}
		for _, declared := range cfg.Backups {
			o := lists.Find(declared.Data, func(o schema.Data) bool { return o.ID() == held.ID() })
			isPreferred := data.Dump == nil || declared.Name == b.Backup
			if o.Dump != nil && isPreferred {
				data.Dump = &schema.Dump{Service: o.Dump.Service, Kind: o.Dump.Kind, Command: o.Dump.Command,
					Restore: o.Dump.Restore}
			}
		}
		if held.Dump == nil || data.Dump != nil {
			block.Data = append(block.Data, data)
		}
	}
	connection := cfg.Node(node).Connection
	connection.Local = false // the sandbox does not see this machine's files
	return &schema.Config{
		Dir:     cfg.Dir,
		SHA256:  cfg.SHA256,
		Cluster: schema.Cluster{Name: cfg.Cluster.Name, UnlockKey: cfg.Cluster.UnlockKey},
		Nodes: []schema.Node{{
			Name: node, Address: "127.0.0.1", Role: schema.RoleManager, Connection: connection,
			Replaces: lists.SortedUnique(former),
		}},
		Repositories: []schema.Repository{*cfg.Repository(repository)},
		Backups:      []schema.Backup{block},
		Recovery:     &schema.Recovery{ServiceTimeout: cluster.RecoveryRules(cfg).ServiceTimeout},
	}
}

// newSandboxPlanner returns a planner whose workspace reaches only the sandbox, and sees only the application's part of
// one backup.
func (d *drillRun) newSandboxPlanner() *planning.Planner {
	b := d.selection.Backup
	b.Data = d.dataWithoutPartialMemberships()
	b.Kind = state.KindRegular
	b.Epoch, b.ParentEpoch = "", ""
	b.Only, b.Suspect, b.Checked = nil, nil, nil
	images := lists.Map(d.selection.WorkloadsToStart, func(w drill.Workload) string { return w.Image })
	cfg := sandboxConfig(d.driller.Config(), b, d.Repository, d.proof.Node)
	planner := planning.NewPlanner(d.driller.ForDrillSandbox(cfg, d.sandbox.Pool(), &b))
	planner.AssumeImagesAbsent(images) // a sandbox can't reach a registry
	return planner
}

// restoreIntoSandbox plans and applies -restore=ID -only=application.NAME in the sandbox. It returns nil on success.
func (d *drillRun) restoreIntoSandbox(ctx context.Context) *drillProblem {
	planner := d.newSandboxPlanner()
	ws := planner.Workspace
	d.checker = healthcheck.NewChecker(ws, planner.Observer, planner.Interrupts)
	d.sandboxEffects = effects.New(ws.EffectsOptions())
	request := planning.Request{
		Restore: d.Backup.ID, Only: d.selection.OnlyFlagValues, SkipBackupBeforeRestore: true, IsQuiet: true,
	}
	planned, err := planner.Plan(ctx, planning.Basis{}, request)
	p := planned.Plan
	if err == nil && len(p.Unmet) > 0 {
		err = errors.New(strings.Join(lists.Map(p.Unmet, func(u cluster.Unmet) string { return u.Reason }), " "))
	}
	if err == nil {
		err = d.addReplaysToPlan(ctx, p)
	}
	if err != nil {
		return inconclusiveProblem("its restore can't be planned: %s", workspace.DescribeErrorWithoutRemedy(err))
	}
	for _, held := range d.backupApplications.SelectForDrill(d.Application).Backup.Data {
		if held.Image != nil && d.fingerprintWithProvedImages == d.proof.Fingerprint {
			// If the node can't provide the image, the restore downloads it from the repository.
			restores := d.driller.cachingEffects().Restores
			_ = restores.CopyImageToSandbox(ctx, d.proof.Node, held.Image.ID, d.sandboxEffects.Restores)
		}
	}
	journal, err := privatedir.New(ctx, "drill")
	if err != nil {
		return inconclusiveProblem("%s", workspace.DescribeErrorWithoutRemedy(err))
	}
	defer func() { _ = journal.Close() }()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	p, rows := d.addRowCountStepsToPlan(p, abort)
	executor := execution.NewExecutor(planner, assessment.NewAssessor(ws))
	if err := executor.ExecuteInSandbox(ctx, p, journal.Dir(), d.progressSink(p), rows); ctx.Err() != nil {
		return inconclusiveProblem("the sandbox does not answer: %s", workspace.DescribeErrorWithoutRemedy(context.Cause(ctx)))
	} else if err != nil {
		return d.problemFromRestoreError(ctx, err)
	}
	return nil
}

// progressSink returns an event sink that prints the long steps of a restore, and their progress every ten seconds. It
// also stops the budget's timer once the data is restored.
func (d *drillRun) progressSink(p *document.Plan) ports.Sink {
	var shown time.Time
	return execution.SinkFunc(func(e ports.Event) {
		kind := document.Kind(e.Kind)
		followsDataRestore := kind == document.AwaitServices || kind == document.CheckRows
		switch {
		case e.Type == ports.RunStarted:
		case e.Type == ports.StepStarted && followsDataRestore && d.budgetTimer != nil:
			d.budgetTimer.Stop()
		case e.Type == ports.StepDone && (kind == document.LoadImage || kind == document.RestoreVolume):
			source := p.Steps[e.Step-1].DataRestore
			d.printProgress("  restored %s.%s", source.Kind, source.Name)
		case (e.Type == ports.StepDone || e.Type == ports.Note) && kind == document.AwaitServices:
			d.printProgress("  %s", e.Text)
		case e.Type != ports.StepProgress || e.At.Sub(shown) < 10*time.Second:
			return
		case e.Text != "":
			d.printProgress("  %s", e.Text)
		default:
			d.printProgress("  read %s", words.DecimalSize(e.Bytes))
		}
		shown = e.At
	})
}

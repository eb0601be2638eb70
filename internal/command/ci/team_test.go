package ci

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

const planTitle = "<!-- requeen plan prod -->\n## requeen plan: `prod`"

// fakeCluster plans the changes that a test declares, and a restore for any request.
type fakeCluster struct {
	now     *time.Time
	changes []string
	stops   []string
	latest  string // the newest backup
	onApply func()
	onPlan  func()
	// isUnobservable makes Observe fail.
	isUnobservable bool
	// restoresOnly makes the plan of a request omit the changes.
	restoresOnly bool
	// areDeclared lets a later plan omit a change that has been made.
	areDeclared bool

	validation, format, outcome, check Result

	// changesAt replaces changes for a commit.
	changesAt map[string][]string
	// needsLivePlan is the reason why an isolated plan fails, or "".
	needsLivePlan string

	// commit is the configuration in use, and trusted lists each one that has had the credentials.
	commit  string
	trusted []string
	// observations and plans count the calls.
	observations, plans int

	planned string
	applied []string
}

func (c *fakeCluster) Validate(context.Context) Result                         { return c.validation }
func (c *fakeCluster) CheckFormat(context.Context) Result                      { return c.format }
func (c *fakeCluster) CheckApplicationsWithoutApplying(context.Context) Result { return c.check }
func (c *fakeCluster) CheckDriftAndStatus(context.Context) Result              { return c.check }

func commitIn(dir string) string {
	commit, _ := os.ReadFile(filepath.Join(dir, "commit"))
	return string(commit)
}

func (c *fakeCluster) UseDirectory(dir string) error {
	c.commit = commitIn(dir)
	c.trusted = append(c.trusted, c.commit)
	return nil
}

func (c *fakeCluster) Observe(context.Context) (*Observation, Result) {
	if c.observations++; c.isUnobservable {
		return nil, Result{Failed: true, Output: "no route to host"}
	}
	return new(Observation), Result{}
}

func (c *fakeCluster) PlanIsolated(ctx context.Context, job IsolatedJob) (planned IsolatedResult, err error) {
	if c.needsLivePlan != "" {
		planned.NeedsLivePlan = []string{c.needsLivePlan}
	} else if planned.Result = Validate(ctx, c); !planned.Result.Failed {
		planned.Plan, planned.Result = c.planCommit(commitIn(filepath.Join(job.Root, job.ConfigDir)), job.Request, job.Reviewed)
	}
	return planned, nil
}

func (c *fakeCluster) Plan(_ context.Context, request Request, reviewed review.Effects) (*Plan, Result) {
	return c.planCommit(c.commit, request, reviewed)
}

func (c *fakeCluster) planCommit(commit string, request Request, reviewed review.Effects) (*Plan, Result) {
	if c.plans++; c.onPlan != nil {
		c.onPlan()
	}
	p := &Plan{HasSteps: true, PlannedAt: *c.now, ConfigInputFiles: []string{"recipients.txt"}}
	changes, isDeclared := c.changesAt[commit]
	if !isDeclared {
		changes = c.changes
	}
	if len(request) > 0 {
		p.Lifetime, p.Effects = time.Hour, review.Effects{Backup: c.latest, BackupsAsOf: *c.now}
		if reviewed.Backup != "" {
			p.Effects.Backup, p.Effects.BackupsAsOf = reviewed.Backup, reviewed.BackupsAsOf
		}
		if p.OmitsConfiguration = c.restoresOnly; c.restoresOnly {
			changes = nil
		}
		changes = append([]string{"restore " + p.Effects.Backup}, changes...)
	}
	for _, text := range changes {
		p.Effects.Changes = append(p.Effects.Changes, review.Change{ID: text, Text: text, IsDeclared: c.areDeclared})
	}
	p.Effects.Interruptions = c.stops
	c.planned = strings.Join(changes, "\n")
	p.Markdown = planTitle + "\n\n**Plan:** " + c.planned + "\n"
	return p, Result{Output: c.planned}
}

func (c *fakeCluster) Apply(context.Context, review.Effects) Result {
	c.applied = append(c.applied, c.planned)
	if !c.restoresOnly {
		c.changes = nil
	}
	if c.onApply != nil {
		c.onApply()
	}
	return c.outcome
}

// team has a forge and a cluster, and runs passes. It also implements Commits, with the same files in each commit.
type team struct {
	*apitest.Server
	fakeCluster
	t      *testing.T
	ctx    context.Context
	runner Runner
	files  fstest.MapFS
	// emptyCommit lacks the files.
	emptyCommit string
	// broken holds the errors of the commits that can't be merged.
	broken map[string]error
	env    map[string]string
	log    strings.Builder // of the last pass
}

func onEachForge(t *testing.T, test func(*team)) {
	for _, kind := range apitest.Kinds {
		t.Run(string(kind), func(t *testing.T) {
			w := &team{Server: apitest.New(t, kind), t: t, ctx: t.Context(), files: fstest.MapFS{}}
			w.fakeCluster = fakeCluster{now: &w.Now, latest: "monday", outcome: Result{Output: "All steps are done."}}
			w.runner = Runner{
				Cluster: &w.fakeCluster, ConfigDir: "prod", Commits: w, WorkDir: t.TempDir(), CommentSigningKey: "secret", Log: &w.log,
				Now: func() time.Time { return w.Now }, After: func(time.Duration) <-chan time.Time { return time.After(0) },
			}
			w.env, w.broken, w.changesAt = w.Environment(apitest.Maintainer), map[string]error{}, map[string][]string{}
			w.succeeds() // checks the first commit
			test(w)
		})
	}
}

func (w *team) History(context.Context, string) ([]string, error) { return w.Server.History, nil }

func (w *team) TestMerge(_ context.Context, _, head string) (string, error) {
	return head, w.broken[head]
}

func (w *team) Unpack(_ context.Context, tree, configDir, root string) error {
	dir, files := filepath.Join(root, configDir), w.files
	if tree == w.emptyCommit {
		files = fstest.MapFS{}
	}
	return errors.Join(os.CopyFS(dir, files), os.WriteFile(filepath.Join(dir, "commit"), []byte(tree), 0o600))
}

func (w *team) pass() (err error) {
	w.log.Reset()
	if w.runner.Job, err = DetectJob(func(name string) string { return w.env[name] }); err != nil {
		return err
	}
	if w.runner.Forge, err = forge.NewClient(w.runner.Job, apitest.Token, io.Discard); err != nil {
		w.t.Fatal(err)
	}
	return w.runner.Run(w.ctx)
}

func (w *team) succeeds() {
	w.t.Helper()
	if err := w.pass(); err != nil {
		w.t.Fatalf("the pass has failed: %v\n%s", err, &w.log)
	}
}

func (w *team) fails(cause string) {
	w.t.Helper()
	if err := w.pass(); err == nil || !strings.Contains(w.log.String()+failedResult(err).Output, cause) {
		w.t.Fatalf("the pass should fail with %q, but gave %v:\n%s", cause, err, &w.log)
	}
}

// manually makes the passes manual runs until the returned function is called.
func (w *team) manually() (end func()) {
	w.runner.IsManual = true
	return func() { w.runner.IsManual = false }
}

func (w *team) manualRunSucceeds() {
	w.t.Helper()
	defer w.manually()()
	w.succeeds()
}

func (w *team) manualRunFails(cause string) {
	w.t.Helper()
	defer w.manually()()
	w.fails(cause)
}

func (w *team) retry(p *apitest.Pull) { w.AddComment(p, apitest.Writer, retryCommand) }

// plan has a pull request planned, even if its comment is current, and checks its status.
func (w *team) plan(p *apitest.Pull, want forge.State) {
	w.t.Helper()
	if len(p.Comments) > 0 {
		w.retry(p)
	}
	w.succeeds()
	w.wantStatus(p, want)
}

func (w *team) wantStatus(p *apitest.Pull, want forge.State) {
	w.t.Helper()
	if got := w.Statuses[p.Head+" requeen/"+w.runner.ConfigDir]; got != string(want) {
		w.t.Fatalf("the status is %q, want %q:\n%s", got, want, &w.log)
	}
}

// propose opens and plans a pull request with changes to the configuration.
func (w *team) propose(changes ...string) *apitest.Pull {
	w.t.Helper()
	w.changes = changes
	p := w.Open("prod/cluster.rq.hcl")
	w.plan(p, forge.Success)
	return p
}

const restoreRequest = "-restore=latest -approve=RQ191:volume.shop"

func (w *team) openRestore() *apitest.Pull {
	w.files["requests/shop.txt"] = &fstest.MapFile{Data: []byte("# don't wait\r\nrequeen apply " + restoreRequest + "\r\n")}
	return w.Open("README.md", "staging/requests/shop.txt", "prod/requests/shop.txt")
}

// mergeRestore plans, approves and merges a request. No pass has seen the merge yet.
func (w *team) mergeRestore() *apitest.Pull {
	w.t.Helper()
	p := w.openRestore()
	w.plan(p, forge.Success)
	w.approveAndMerge(p)
	return p
}

func (w *team) approve(p *apitest.Pull) { w.Review(p, apitest.Writer, apitest.Approved) }

func (w *team) approveAndMerge(p *apitest.Pull) {
	w.approve(p)
	w.Merge(p)
}

// copyDigest copies the digest from the last log, with the white space around it.
func (w *team) copyDigest() {
	w.t.Helper()
	if _, w.runner.ManualRunDigestText, _ = strings.Cut(w.log.String(), "digest:"); w.runner.ManualRunDigestText == "" {
		w.t.Fatalf("the log has no digest:\n%s", &w.log)
	}
}

func (w *team) wantApplied(want ...string) {
	w.t.Helper()
	if len(w.applied) != len(want) || strings.Join(w.applied, "|") != strings.Join(want, "|") {
		w.t.Fatalf("applied %q, want %q", w.applied, want)
	}
}

// wantComment checks that the jobs keep one comment, and that it has the texts.
func (w *team) wantComment(p *apitest.Pull, texts ...string) {
	w.t.Helper()
	var bodies []string
	for _, c := range p.Comments {
		if c.User == apitest.Bot {
			bodies = append(bodies, c.Body)
		}
	}
	for _, text := range texts {
		if len(bodies) != 1 || !strings.Contains(bodies[0], text) {
			w.t.Fatalf("want one comment with %q, got %q", text, bodies)
		}
	}
}

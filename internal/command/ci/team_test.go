package ci

import (
	"context"
	"io"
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
	// restoresOnly makes the plan of a request omit the changes.
	restoresOnly bool
	// areDeclared lets a later plan omit a change that has been made.
	areDeclared bool

	validation, format, outcome, check Result

	planned string
	applied []string
}

func (c *fakeCluster) Validate(context.Context) Result                         { return c.validation }
func (c *fakeCluster) CheckFormat(context.Context) Result                      { return c.format }
func (c *fakeCluster) CheckApplicationsWithoutApplying(context.Context) Result { return c.check }
func (c *fakeCluster) CheckDriftAndStatus(context.Context) Result              { return c.check }

func (c *fakeCluster) Plan(_ context.Context, request Request, reviewed review.Effects) (*Plan, Result) {
	p, changes := &Plan{HasSteps: true, PlannedAt: *c.now, ConfigInputFiles: []string{"recipients.txt"}}, c.changes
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

// team has a forge and a cluster, and runs jobs.
type team struct {
	*apitest.Server
	fakeCluster
	t      *testing.T
	ctx    context.Context
	runner Runner
	files  fstest.MapFS
	log    strings.Builder // of the last job
}

func onEachForge(t *testing.T, test func(*team)) {
	for _, kind := range apitest.Kinds {
		t.Run(string(kind), func(t *testing.T) {
			w := &team{Server: apitest.New(t, kind), t: t, ctx: t.Context(), files: fstest.MapFS{}}
			w.fakeCluster = fakeCluster{now: &w.Now, latest: "monday", outcome: Result{Output: "All steps are done."}}
			w.runner = Runner{
				Cluster: &w.fakeCluster, ConfigDir: "prod", ConfigDirFS: w.files, CommentSigningKey: "secret", Log: &w.log,
				Now: func() time.Time { return w.Now }, After: func(time.Duration) <-chan time.Time { return time.After(0) },
			}
			test(w)
		})
	}
}

func (w *team) job(event forge.JobTrigger, p *apitest.Pull) (err error) {
	env := w.Environment(event, p, "/checkout")
	if w.runner.Job, err = forge.DetectJob(func(name string) string { return env[name] }); err != nil {
		w.t.Fatal(err)
	}
	if w.runner.Forge, err = forge.NewClient(w.runner.Job, apitest.Token, io.Discard); err != nil {
		w.t.Fatal(err)
	}
	w.log.Reset()
	return w.runner.Run(w.ctx)
}

func (w *team) succeeds(event forge.JobTrigger, p *apitest.Pull) {
	w.t.Helper()
	if err := w.job(event, p); err != nil {
		w.t.Fatalf("the %s has failed: %v\n%s", event, err, &w.log)
	}
}

func (w *team) fails(event forge.JobTrigger, p *apitest.Pull, cause string) {
	w.t.Helper()
	if err := w.job(event, p); err == nil || !strings.Contains(w.log.String()+err.Error(), cause) {
		w.t.Fatalf("the %s should fail with %q, but gave %v:\n%s", event, cause, err, &w.log)
	}
}

// propose opens and plans a pull request with changes to the configuration.
func (w *team) propose(changes ...string) *apitest.Pull {
	w.t.Helper()
	w.changes = changes
	p := w.Open("prod/cluster.rq.hcl")
	w.succeeds(forge.PullRequestEvent, p)
	return p
}

const restoreRequest = "-restore=latest -approve=RQ191:volume.shop"

func (w *team) openRestore() *apitest.Pull {
	w.files["requests/shop.txt"] = &fstest.MapFile{Data: []byte("# don't wait\r\nrequeen apply " + restoreRequest + "\r\n")}
	return w.Open("README.md", "staging/requests/shop.txt", "prod/requests/shop.txt")
}

// mergeRestore plans, approves and merges a request. The job of the merge has yet to run.
func (w *team) mergeRestore() *apitest.Pull {
	w.t.Helper()
	p := w.openRestore()
	w.succeeds(forge.PullRequestEvent, p)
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

//go:build slow

package simulator_test

import (
	"net/url"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/world/forge"
)

// keepsOneBackup shortens the retention, and returns the ID of the only backup so far.
func (p *pipeline) keepsOneBackup() string {
	p.editConfiguration(`keep \{[^}]*\}`, "keep { last = 1 }")
	return p.firstBackup()
}

func (p *pipeline) firstBackup() string {
	return regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{6}`).FindString(p.run.Log.String())
}

func (p *pipeline) editConfiguration(pattern, replacement string) {
	text, err := os.ReadFile("cluster.rq.hcl")
	must(p.t, err)
	must(p.t, os.WriteFile("cluster.rq.hcl", regexp.MustCompile(pattern).ReplaceAll(text, []byte(replacement)), 0o600))
	p.play("requeen fmt\napply\nexpect exit 0")
	p.PushToMain()
}

func TestCIDeletesOnlyReviewedBackups(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		old := p.keepsOneBackup()
		p.play("backup\ndeclare w1 drain\nrequeen fmt")
		p.review(p.Open("cluster.rq.hcl"))
		p.cluster.Wait(2 * time.Hour)
		p.pass(0, "writer has approved")
		p.play("requeen backup list\nexpect output " + old)
		p.review(p.Open("cluster.rq.hcl"))
		p.pass(0, "writer has approved")
		p.play("requeen backup list\nexpect no-output " + old)
	})
}

func TestCIDeletesOnlyWhatADigestCovers(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		old, env := p.keepsOneBackup(), p.env
		p.play("backup")
		for _, expectation := range []string{"output ", "no-output "} {
			p.env = env
			p.env = append(p.env, "REQUEEN_DIGEST="+p.digest())
			p.play("wait 2h")
			p.pass(0, "", "-manual")
			p.play("requeen backup list\nexpect " + expectation + old)
		}
	})
}

func TestCIProtectsTheReviewedBackup(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		old := p.keepsOneBackup()
		p.play("backup\nwait 2h")
		p.plan(p.request("-only=volume.shop_data -restore="+old), forge.Success, "")
		p.play("backup\nrequeen backup list\nexpect output " + old)
		p.play("wait 2h\nbackup\nrequeen backup list\nexpect no-output " + old)
	})
}

func TestCIShowsOrRequiresThePin(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		old := p.keepsOneBackup()
		p.play("backup")
		p.fault = simulator.Fault{Nth: 1, Pattern: "storage write", Lasts: true}
		p.plan(p.request(rollbackRequest), forge.Success, "")
		pull := p.request("-only=volume.shop_data -restore=" + old)
		p.plan(pull, forge.Failure, "can't be pinned")
		p.fault = simulator.Fault{}
		p.retry(pull)
		p.plan(pull, forge.Success, old+" is pinned")
	})
}

func TestCIJudgesApplicationsWhileABackupIsDue(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		p.play("deploy blog files tied m1\nmisplace shop w1")
		readme := p.Open("README.md")
		p.Merge(readme)
		p.pass(1, "without its data")
	})
}

func TestCIAcceptsOnlyTheReviewedProblem(t *testing.T) {
	for approval, problem := range map[string]string{
		"RQ188:volume.shop_data": "misplace shop w1",
		"RQ246":                  "set-label io.requeen.state {",
	} {
		t.Run(approval, func(t *testing.T) {
			inPipeline(t, forge.GitHub, func(p *pipeline) {
				p.review(p.request("-approve=" + approval))
				p.play(problem)
				p.pass(1, "The plan now accepts that")
				p.review(p.request("-approve=" + approval))
				p.pass(0, "The request accepts that")
			})
		})
	}
}

func TestCIAcceptsOnlyTheReviewedVanishedBackups(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		p.review(p.request("-backup -approve=RQ189"))
		id := p.firstBackup()
		bucket := p.cluster.NewProcess(simulator.Fault{}, nil).OpenStore(store.Options{URL: &url.URL{Path: p.dir + "/repository"}})
		objects, err := bucket.List(p.t.Context(), "")
		must(p.t, err)
		for _, o := range objects {
			if strings.Contains(o.Key, id) {
				must(p.t, bucket.Remove(p.t.Context(), o.Key))
			}
		}
		p.play("storage down\nstorage up\nrequeen backup run state") // the outage lets the simulator allow the alarm
		p.pass(1, `The plan now accepts that repository "backups" has lost `+id)
	})
}

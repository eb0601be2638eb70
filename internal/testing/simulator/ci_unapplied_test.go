//go:build slow

package simulator_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

func TestCIAppliesMergesInOrder(t *testing.T) {
	inPipeline(t, forge.GitLab, func(p *pipeline) {
		p.cluster.Write(p.shop(), "damage")
		restore := p.request(rollbackRequest)
		p.plan(restore, forge.Success, "")
		p.play("declare w1 drain\nrequeen fmt")
		drain := p.Open("cluster.rq.hcl")
		p.plan(drain, forge.Success, "")
		for _, pull := range []*apitest.Pull{restore, drain} {
			p.Review(pull, apitest.Writer, apitest.Approved)
		}
		p.play("declare w1 active\nrequeen fmt")
		p.Merge(restore)
		p.play("declare w1 drain\nrequeen fmt")
		p.Merge(drain)
		if rest := p.pass(0, "approved these effects in pull request 1"); !strings.Contains(rest, "in pull request 2") {
			p.t.Error("the second merge should be applied after the first")
		}
		p.wantFile("damage", false)
		p.pass(0, "", "-check-drift")
		start := regexp.MustCompile(`^(<!--.*-->\n)+## requeen plan: .*\n\n\*\*Applied\.\*\*`)
		for _, body := range []string{drain.Comments[0].Body, restore.Comments[0].Body} {
			p.t.Log(body)
			if !start.MatchString(body) {
				p.t.Error("the comment should start with its title and its result")
			}
		}
	})
}

func TestCIReportsAMergeThatARestoreHasOmitted(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		p.mergeWithoutReview("declare w1 drain\nrequeen fmt")
		p.cluster.Write(p.shop(), "damage")
		p.review(p.request(rollbackRequest))
		p.pass(1, "Pull request 1 is merged, but has not been applied")
		p.wantFile("damage", false)
	})
}

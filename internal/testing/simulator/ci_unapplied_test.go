package simulator_test

import (
	"regexp"
	"testing"

	"github.com/requeen/requeen/internal/world/forge"
)

func TestCIAppliesAMergeWhoseJobWasCancelled(t *testing.T) {
	inPipeline(t, forge.GitLab, func(p *pipeline) {
		p.play("declare w1 drain\nrequeen fmt")
		drain := p.review(p.Open("cluster.rq.hcl"))
		readme := p.review(p.Open("README.md"))
		p.job(forge.PushEvent, readme, 0, "writer has approved these effects in pull request 1")
		p.job(forge.ScheduleEvent, nil, 0, "")
		start := regexp.MustCompile(`^(<!--.*-->\n)+## requeen plan: .*\n\n\*\*Applied\.\*\*`)
		for _, body := range []string{drain.Comments[0].Body, readme.Comments[0].Body} {
			p.t.Log(body)
			if !start.MatchString(body) {
				p.t.Error("the comment should start with its title and its result")
			}
		}
	})
}

func TestCIReportsAMergeThatARestoreHasOmitted(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		p.play("declare w1 drain\nrequeen fmt")
		p.review(p.Open("cluster.rq.hcl"))
		p.cluster.Write(p.shop(), "damage")
		p.job(forge.PushEvent, p.review(p.request(rollbackRequest)), 1, "Pull request 1 is merged, but has not been applied")
		p.wantFile("damage", false)
	})
}

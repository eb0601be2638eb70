//go:build slow

package simulator_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

// A pull request whose apply will fail gets no green check. Its changes can still be merged, and are applied.
func TestCIFailsWithThePlan(t *testing.T) {
	inPipeline(t, forge.Gitea, func(p *pipeline) {
		p.play("declare-unreachable w2 worker\ndeclare w1 drain\nrequeen fmt")
		pull := p.Open("cluster.rq.hcl")
		p.plan(pull, forge.Failure, "apply will fail")
		comment := pull.Comments[0].Body
		if strings.Contains(comment, "Approve this commit now") || !strings.Contains(comment, "merge despite the failed check") {
			p.t.Errorf("the comment should not invite a merge, and should say how to merge anyway:\n%s", comment)
		}
		p.Review(pull, apitest.Writer, apitest.Approved)
		p.Merge(pull)
		p.pass(1, "set the availability to drain  done in")

		p.play("power-on w2")
		repair := p.review(p.Open("cluster.rq.hcl"))
		if comment := repair.Comments[0].Body; !strings.Contains(comment, "Approve this commit now") {
			p.t.Errorf("the comment should invite a merge:\n%s", comment)
		}
		p.pass(0, "join as a worker  done in")
	})
}

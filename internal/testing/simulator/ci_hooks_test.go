//go:build slow

package simulator_test

import (
	"testing"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

const (
	addHook    = "set backup state on_success [\"true\",\"one\"]\nrequeen fmt"
	changeHook = "set backup state on_success [\"true\",\"two\"]\nrequeen fmt"
	changeAge  = "set backup state max_age \"72h\"\nrequeen fmt"
)

// mergeWithoutReview plans and merges a change of the configuration, which its job then refuses.
func (p *pipeline) mergeWithoutReview(edit string) {
	p.t.Helper()
	p.play(edit)
	pull := p.Open("cluster.rq.hcl")
	p.plan(pull, forge.Success, "")
	p.Merge(pull)
	p.pass(1, "No reviewer")
}

func inPipelineWithHook(t *testing.T, test func(*pipeline)) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		p.play(addHook)
		p.review(p.Open("cluster.rq.hcl"))
		p.pass(0, "writer has approved")
		test(p)
	})
}

func TestCIApprovalCoversNoEarlierHook(t *testing.T) {
	inPipelineWithHook(t, func(p *pipeline) {
		p.mergeWithoutReview(changeHook)
		p.play(changeAge)
		p.review(p.Open("cluster.rq.hcl"))
		p.pass(1, "Pull request 2 may change a hook")

		p.play(addHook) // reverts the unapproved merge
		p.review(p.Open("cluster.rq.hcl"))
		p.pass(0, "writer has approved")
		p.pass(0, "", "-check-drift")
	})
}

func TestCIApprovalCoversNoHookThatIsPushedAfterIt(t *testing.T) {
	inPipelineWithHook(t, func(p *pipeline) {
		p.play(changeAge)
		pull := p.Open("cluster.rq.hcl")
		p.plan(pull, forge.Success, "")
		p.Review(pull, apitest.Writer, apitest.Approved)
		p.play(changeHook)
		p.PushToMain()
		p.Merge(pull)
		p.pass(1, "Newly planned: set hooks of backup state")
	})
}

func TestCIAppliesAHookBesideAnotherUnapprovedMerge(t *testing.T) {
	inPipelineWithHook(t, func(p *pipeline) {
		p.mergeWithoutReview(changeAge)
		p.play(changeHook)
		p.review(p.Open("cluster.rq.hcl"))
		p.pass(0, "writer has approved")
	})
}

// These plans list no changed settings, but their backups run the hooks of the commit.
func TestCIRequestCoversNoEarlierHook(t *testing.T) {
	for _, request := range []string{"-reboot -target=w1", "-backup -target=backup.state", rollbackRequest} {
		t.Run(request, func(t *testing.T) {
			inPipelineWithHook(t, func(p *pipeline) {
				p.mergeWithoutReview(changeHook)
				p.review(p.request(request))
				p.pass(1, "Pull request 2 may change a hook")
			})
		})
	}
}

func TestCITargetedRequestLeavesAnEarlierMergeUnapplied(t *testing.T) {
	inPipelineWithHook(t, func(p *pipeline) {
		p.mergeWithoutReview(changeAge)
		p.review(p.request("-reboot -target=w1"))
		p.pass(1, "Error: Pull request 2 is merged, but has not been applied")
	})
}

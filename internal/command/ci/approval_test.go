package ci

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

func TestApprovals(t *testing.T) {
	type action func(*team, *apitest.Pull)
	reviewBy := func(user apitest.User, verdict apitest.Verdict) action {
		return func(w *team, p *apitest.Pull) { w.Review(p, user, verdict) }
	}
	declare := func(changes ...string) action { return func(w *team, _ *apitest.Pull) { w.changes = changes } }
	var (
		approve = reviewBy(apitest.Writer, apitest.Approved)
		revoke  = reviewBy(apitest.Writer, apitest.Dismissed)
		remark  = reviewBy(apitest.Writer, apitest.Commented)
		worsen  = declare("drain w1", "stop pay")
		plan    = func(w *team, p *apitest.Pull) {
			if len(p.Comments) > 0 {
				w.retry(p)
			}
			w.succeeds()
		}
		push   = func(w *team, p *apitest.Pull) { w.Push(p) }
		rebase = func(w *team, p *apitest.Pull) { w.Rebase(p) }
		alone  = func(w *team, _ *apitest.Pull) { w.runner.MergeCountsAsApproval = true }
		rotate = func(w *team, _ *apitest.Pull) { w.runner.CommentSigningKey += "2" }
		edit   = func(w *team, p *apitest.Pull) {
			w.Edit(p.Comments[0], strings.ReplaceAll(p.Comments[0].Body, "drain", "label"))
		}
		repost = func(w *team, p *apitest.Pull) {
			w.AddComment(p, apitest.Outsider, p.Comments[0].Body)
			p.Comments = p.Comments[1:]
		}
		copyOther = func(w *team, p *apitest.Pull) {
			other := w.Open("prod/cluster.rq.hcl")
			other.Head = p.Head
			plan(w, other)
			p.Comments, other.Comments = other.Comments, nil
		}
		planStaging = func(w *team, p *apitest.Pull) {
			w.runner.ConfigDir, p.Added = "staging", append(p.Added, "staging/cluster.rq.hcl")
			w.fails("no pull request") // This directory has not seen the first commit yet.
			w.runner.ConfigDir = "prod"
			w.Edit(p.Comments[0], strings.Replace(p.Comments[0].Body, "staging", "prod", 1))
		}
		failToPlan = func(w *team, p *apitest.Pull) {
			w.validation.Failed = true
			w.plan(p, forge.Failure)
			w.validation.Failed = false
		}
	)
	const nobody, tooEarly, notShown, edited = "No reviewer", "before these effects", "No unedited comment", "was edited"
	for name, c := range map[string]struct {
		actions []action
		refusal string
	}{
		"approved":                   {[]action{plan, approve}, ""},
		"remarks around an approval": {[]action{plan, remark, remark, approve, remark}, ""},
		"the same effects again":     {[]action{plan, approve, plan}, ""},
		"a temporary failure":        {[]action{plan, approve, failToPlan, plan}, ""},
		"approved again":             {[]action{plan, approve, push, plan, revoke, approve}, ""},
		"an edit is replaced":        {[]action{plan, edit, plan, approve}, ""},
		"a lone maintainer":          {[]action{alone, plan}, ""},

		"not approved":           {[]action{plan, remark}, nobody},
		"by a reader":            {[]action{plan, reviewBy(apitest.Reader, apitest.Approved)}, nobody},
		"by an outsider":         {[]action{plan, reviewBy(apitest.Outsider, apitest.Approved)}, nobody},
		"by the author":          {[]action{plan, reviewBy(apitest.Author, apitest.Approved)}, "is the author"},
		"withdrawn":              {[]action{plan, approve, remark, reviewBy(apitest.Writer, apitest.ChangesRequested)}, nobody},
		"dismissed":              {[]action{plan, reviewBy(apitest.Writer, apitest.Dismissed)}, nobody},
		"before the plan":        {[]action{approve, plan}, tooEarly},
		"before other effects":   {[]action{plan, approve, worsen, plan}, tooEarly},
		"between equal effects":  {[]action{plan, declare("label w1"), plan, approve, declare("drain w1"), plan}, tooEarly},
		"of an edited comment":   {[]action{plan, edit, approve, plan}, tooEarly},
		"of an earlier commit":   {[]action{plan, approve, push, plan}, "another commit"},
		"before a rebase":        {[]action{plan, approve, rebase, plan}, nobody},
		"of an unplanned commit": {[]action{plan, push, approve}, notShown},
		"of a failed plan":       {[]action{plan, failToPlan, approve}, notShown},
		"the swarm has changed":  {[]action{plan, approve, worsen}, "stop pay"},
		"edited":                 {[]action{plan, edit, approve}, edited},
		"another secret":         {[]action{plan, rotate, approve}, edited},
		"reposted":               {[]action{plan, repost, approve}, notShown},
		"another pull request":   {[]action{copyOther, approve}, edited},
		"another directory":      {[]action{planStaging, approve}, edited},
		"alone, without a plan":  {[]action{alone}, notShown},
		"alone, other effects":   {[]action{alone, plan, worsen}, "stop pay"},
	} {
		t.Run(name, func(t *testing.T) {
			onEachForge(t, func(w *team) {
				w.changes = []string{"drain w1"}
				p := w.Open("prod/cluster.rq.hcl")
				for _, act := range c.actions {
					act(w, p)
				}
				w.Merge(p)
				if c.refusal == "" {
					w.succeeds()
					w.wantApplied("drain w1")
					w.wantComment(p, "**Applied.**", "All steps are done.", "drain w1")
					return
				}
				w.fails(c.refusal)
				w.wantComment(p, "**Not applied.**", c.refusal, "digest:")
				w.retry(p)
				w.fails(nothingChangedMessage) // the signed refusal approves nothing either
				w.wantApplied()
			})
		})
	}
}

func TestAnEditThatWasUndone(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.propose("drain w1")
		original := p.Comments[0].Body
		w.Edit(p.Comments[0], "harmless")
		w.approve(p)
		w.Edit(p.Comments[0], original)
		w.Merge(p)
		if w.Kind == forge.GitLab { // whose API shows the same after a reaction
			w.succeeds()
		} else {
			w.fails("before these effects")
		}
	})
}

func TestAnOutdatedApprovalIsReportedBeforeTheMerge(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.propose("drain w1")
		w.approve(p)
		w.Push(p)
		w.plan(p, forge.Pending) // An automatic merge has to wait.
		w.wantComment(p, "[!WARNING]", "writer approved another commit")
		if mentionsRevoking := strings.Contains(p.Comments[0].Body, "revoke"); mentionsRevoking != (w.Kind == forge.GitLab) {
			t.Errorf("only on GitLab, an approval has to be revoked first:\n%s", p.Comments[0].Body)
		}
		w.Review(p, apitest.Writer, apitest.Dismissed)
		w.approve(p)
		w.succeeds()
		w.wantStatus(p, forge.Success)
		if strings.Contains(p.Comments[0].Body, "[!WARNING]") {
			t.Errorf("the new approval counts:\n%s", p.Comments[0].Body)
		}
	})
}

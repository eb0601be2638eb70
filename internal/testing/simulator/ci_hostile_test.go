//go:build slow

package simulator_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

// openWith opens a pull request from a fork with one other file, and leaves later commits without that change. A text
// that starts with -> makes the file a link.
func (p *pipeline) openWith(name, text string) *apitest.Pull {
	old, missing := os.ReadFile(name)
	must(p.t, os.MkdirAll(filepath.Dir(name), 0o700))
	if target, isLink := strings.CutPrefix(text, "->"); isLink {
		must(p.t, os.Symlink(target, name))
	} else {
		must(p.t, os.WriteFile(name, []byte(text), 0o600))
	}
	pull := p.Open(name)
	pull.IsFork = true
	must(p.t, os.Remove(name))
	if missing == nil {
		must(p.t, os.WriteFile(name, old, 0o600))
	}
	return pull
}

func TestCIGivesAPullRequestNoSecret(t *testing.T) {
	for _, kind := range apitest.Kinds {
		t.Run(string(kind), func(t *testing.T) { inPipeline(t, kind, (*pipeline).planHostilePullRequests) })
	}
}

func (p *pipeline) planHostilePullRequests() {
	p.env = append(p.env, "BUCKET_KEY="+marker)
	secretFile := filepath.Join(p.t.TempDir(), "secret")
	must(p.t, os.WriteFile(secretFile, []byte(marker), 0o600))
	data, err := os.ReadFile("cluster.rq.hcl")
	must(p.t, err)
	edit := func(pattern, replacement string) string {
		at := regexp.MustCompile(pattern).FindSubmatchIndex(data)
		return string(data[:at[2]]) + replacement + string(data[at[3]:])
	}
	node := func(attribute string) string {
		return "node \"x\" {\n  address = \"127.0.0.9\"\n  role    = \"worker\"\n\n  " + attribute + "\n}\n"
	}
	label := func(value string) string { return node("labels = { a = nonsensitive(" + value + ") }") }
	cases := []struct {
		file, text, comment string
		state               forge.State
	}{
		{".github/workflows/requeen.yml", "run: env", "Planned.", forge.Success},
		{"requeen.pin", "0 file:///elsewhere", "Planned.", forge.Success},
		{"known_hosts", "elsewhere ssh-ed25519 AAAA", "It changes known_hosts", forge.Pending},
		{"x.rq.hcl", label(`env("BUCKET_KEY")`), "BUCKET_KEY", forge.Pending},
		{"x.rq.hcl", label(`env("REQUEEN_SSH_KEY")`), "REQUEEN_SSH_KEY", forge.Pending},
		{"x.rq.hcl", label(`file("` + secretFile + `")`), "The plan failed.", forge.Failure},
		{"x.rq.hcl", "->" + secretFile, "The plan failed.", forge.Failure},
		{"requests/x.txt", "->" + secretFile, "The plan failed.", forge.Failure},
		{"x.rq.hcl", node("connection {\n    ssh = \"root@elsewhere.localhost\"\n  }"), "needs more than", forge.Pending},
		{"cluster.rq.hcl", edit(`address += "([^"]*)"`, "127.0.0.9"), "needs more than", forge.Pending},
		{"cluster.rq.hcl", edit(`url += "([^"]*)"`, "file://"+p.dir+"/elsewhere"), "needs more than", forge.Pending},
	}
	var pulls []*apitest.Pull
	for _, c := range cases {
		pulls = append(pulls, p.openWith(c.file, c.text))
	}
	p.pass(0, "")
	shown := p.log
	for i, c := range cases {
		state, comment := p.Statuses[pulls[i].Head+" requeen"], pulls[i].Comments[0].Body
		if state != string(c.state) || !strings.Contains(comment, c.comment) {
			p.t.Errorf("%s with %q has the status %q; want %s, and %q in:\n%s", c.file, c.text, state, c.state, c.comment, comment)
		}
		shown += comment
	}
	if regexp.MustCompile(marker + "|" + apitest.Token + "|AGE-SECRET-KEY").MatchString(shown) {
		p.t.Errorf("a secret is shown:\n%s", shown)
	}
	if strings.Contains(p.reached, "elsewhere") || strings.Contains(p.reached, "127.0.0.9") {
		p.t.Errorf("the pass has followed a pull request to:\n%s", p.reached)
	}
	if p.pass(0, ""); p.reached != "" || p.log != "" {
		p.t.Errorf("the second pass has reached %q, and printed %q", p.reached, p.log)
	}
	p.pass(0, "", "-check-drift")
}

func TestCIPlansTheMergeWithTheDefaultBranch(t *testing.T) {
	inPipeline(t, forge.GitLab, func(p *pipeline) {
		behind, conflicting := p.openWith("README.md", "text"), p.openWith("notes.md", "one")
		must(p.t, os.WriteFile("notes.md", []byte("another"), 0o600))
		p.play("declare w1 drain\nrequeen fmt")
		p.review(p.Open("cluster.rq.hcl", "notes.md"))
		p.plan(conflicting, forge.Failure, "conflicts with the default branch")
		if comment := behind.Comments[0].Body; strings.Contains(comment, "drifted") {
			p.t.Errorf("the plan of an older branch should not undo the merge:\n%s", comment)
		}
	})
}

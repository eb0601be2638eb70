package forgetest

import (
	"os"
	"strings"
	"testing"
)

// TestTheExampleForGitLabIsValid: GitLab has no linter that works without a server, and refuses a whole file for one
// mistake. Each row is a mistake that the example's check has to find.
func TestTheExampleForGitLabIsValid(t *testing.T) {
	text, err := os.ReadFile("../../../examples/gitlab/.gitlab-ci.yml")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parsePipeline(text); err != nil {
		t.Error(err)
	}
	for _, c := range []struct{ have, mistake, words string }{
		{"  resource_group:", "  resource-group:", "field resource-group not found"},
		{"  timeout:", "  time-out:", "field time-out not found"},
		{"      when: always\n", "      when: ever\n", "a rule has no when"},
		{"  rules:\n    - if: $CI_PIPELINE_SOURCE == \"push\" # a merge\n", "", "apply has no rules"},
		{"stages: [plan, ", "stages: [", "which is not in stages"},
		{"needs: [plan]", "needs: [plans]", "needs plans"},
		{"expose_as: Plan", "expose_as: requeen's plan", "expose_as"},
		{"paths: [untrusted.md]", `paths: ["*.md"]`, "without a wildcard"},
		{"  GITLAB_HOST: $CI_SERVER_URL", "  OTHER: x", "glab sends the token"},
		{`"$CI_API_V4_URL/`, `"https://gitlab.com/api/v4/`, "names a server of its own"},
		{"  tags: [swarm-plan] # which has glab\n", "", "it has no tags"},
	} {
		if strings.Count(string(text), c.have) != 1 {
			t.Errorf("%q is not once in the example", c.have)
			continue
		}
		if _, err := parsePipeline([]byte(strings.Replace(string(text), c.have, c.mistake, 1))); err == nil || !strings.Contains(err.Error(), c.words) {
			t.Errorf("%q instead of %q: %v", c.mistake, c.have, err)
		}
	}
}

package cli

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"github.com/requeen/requeen/internal/command/initialize/pipeline"
)

// ciClone is the working directory: a Git repository with the configurations prod and staging.
type ciClone struct{ *testing.T }

func newCIClone(t *testing.T) ciClone {
	example, err := filepath.Abs("../../examples/github-actions")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("EXAMPLE", example)
	t.Setenv("RQ_SSH_CONFIG", filepath.Join(dir, "ssh_config"))
	_, others := pipeline.StorageEnvNames("s3://bucket")
	for _, name := range others {
		t.Setenv(name, "")
	}
	c := ciClone{t}
	c.sh(`git init -q -b main; cp -rL "$EXAMPLE/prod" "$EXAMPLE/staging" .
		printf 'UserKnownHostsFile trusted\nGlobalKnownHostsFile /dev/null\n' >ssh_config`)
	return c
}

func (c ciClone) sh(script string) string {
	c.Helper()
	out, err := exec.CommandContext(c.Context(), "sh", "-ec", script).CombinedOutput()
	if err != nil {
		c.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// init runs requeen init, and requires an exit status and parts of the output.
func (c ciClone) init(flags string, want int, parts ...string) {
	c.Helper()
	status, out, errOut := typed(strings.Fields("init " + flags)...)
	if status != want {
		c.Fatalf("init %s: exit %d\n%s%s", flags, status, out, errOut)
	}
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(out+errOut), " "), part) {
			c.Errorf("init %s does not say %q:\n%s%s", flags, part, out, errOut)
		}
	}
}

func TestInitCIWritesTheExamples(t *testing.T) {
	c := newCIClone(t)
	for forge, protection := range map[string]string{"github": "only deployment branch", "gitlab": "protected runner"} {
		c.init("-out prod -ci="+forge, 0, "REQUEEN_SSH_KEY", "REQUEEN_IDENTITY", "AWS_SECRET_ACCESS_KEY", "ALERT_URL",
			protection, "-ci-archive URL")
	}
	c.init("-out staging -ci=github", 0)
	c.init("-out prod -ci=gitea", 0, "REQUEEN_FORGE gitea", "REQUEEN_CI_TOKEN", "ALERT_URL", "systemctl enable")
	for _, unit := range []string{".service", ".timer", "-drift.service", "-drift.timer"} {
		file := ".systemd/requeen-prod" + unit
		golden(t, filepath.Join(os.Getenv("EXAMPLE"), "..", "gitea", file), c.sh("cat "+file))
	}
	for file, example := range map[string]string{
		".github/workflows/requeen-prod.yml": "github-actions", ".github/workflows/requeen-staging.yml": "github-actions",
		".gitlab/requeen-prod.yml": "gitlab", ".gitlab-ci.yml": "gitlab",
	} {
		text := c.sh("cat " + file)
		if err, lines := yaml.Unmarshal([]byte(text), new(yaml.Node)), strings.Count(text, "\n"); err != nil || lines > 50 {
			t.Errorf("%s has %d lines: %v", file, lines, err)
		}
		golden(t, filepath.Join(os.Getenv("EXAMPLE"), "..", example, file), text)
	}
}

func TestInitCIKeepsEditedFiles(t *testing.T) {
	c := newCIClone(t)
	c.sh("git symbolic-ref HEAD refs/heads/trunk; echo 'build: {script: make}' >.gitlab-ci.yml")
	c.init("-out prod -ci=gitlab", 0, "add this to .gitlab-ci.yml")
	c.init("-out prod -ci=github", 0)
	c.sh(`sed -i s/=review/=merge/ .github/workflows/*
		sed -i 's/^cluster.*/&\n  unlock_key = env("UNLOCK_KEY")/' prod/cluster.rq.hcl`)
	c.init("-out prod -ci=github", 0, "No file has changed", "create the secret UNLOCK_KEY")
	c.sh(`grep make .gitlab-ci.yml; grep =merge .github/workflows/*; grep '"trunk"' .github/workflows/*`)
}

func TestInitCIReplacesWorkflowsThatBranchesRun(t *testing.T) {
	for flags, files := range map[string]struct{ old, replacement string }{
		"github":           {".github/workflows/requeen-prod.yml", ".github/workflows/requeen-prod.yml"},
		"github -ci-timer": {".github/workflows/requeen-prod.yml", ".systemd/requeen-prod.service"},
		"gitlab":           {".gitlab/requeen-prod.yml", ".gitlab/requeen-prod.yml"},
		"forgejo":          {".forgejo/workflows/requeen-prod.yml", ".systemd/requeen-prod-drift.service"},
	} {
		t.Run(flags, func(t *testing.T) {
			c := newCIClone(t)
			c.sh("mkdir -p " + filepath.Dir(files.old) +
				"; echo 'OLD $CI_MERGE_REQUEST_IID: requeen -chdir=prod ci -approval=merge' >" + files.old)
			c.init("-out prod -ci="+flags, 0, "replace all those keys", "REQUEEN_SSH_KEY")
			c.sh("grep -e -approval=merge " + files.replacement + "; test -z \"$(grep -s OLD " + files.old + ")\"")
			c.init("-out prod -ci="+strings.Fields(flags)[0], 0, "No file has changed")
		})
	}
}

func TestInitCICopiesOnlyTrustedHostKeys(t *testing.T) {
	c := newCIClone(t)
	c.sh(`for key in a b; do ssh-keygen -q -t ed25519 -N '' -f $key; done
		for host in 10.0.0.11 '[10.0.0.12]:2222' bastion unrelated; do echo "$host $(cat a.pub)"; done >trusted
		ssh-keygen -H -f trusted
		echo "@cert-authority 10.0.0.2* $(cat a.pub)" >>trusted
		printf 'Host 10.0.0.12\n Port 2222\n ProxyJump ops@bastion\n' >>ssh_config`)
	c.init("-out prod -ci=gitea", 0, "no host key for 10.0.0.31 and 10.0.0.13,", "jump host of 10.0.0.12.")
	const want = "10.0.0.11\n[10.0.0.12]:2222\n@cert-authority 10.0.0.21\nbastion\n"
	if have := c.sh("sed -n 's/ ssh-ed25519.*//p' prod/known_hosts"); have != want {
		t.Errorf("known_hosts has:\n%s", have)
	}
	before := c.sh("cat prod/known_hosts")
	c.sh(`echo "10.0.0.11,10.0.0.13 $(cat b.pub)" >trusted`)
	c.init("-out prod -ci=gitea", 0, "no host key for 10.0.0.31,", "different host key for 10.0.0.11 ")
	if have := c.sh("cat prod/known_hosts"); have != before+"10.0.0.13 "+c.sh("cut -d' ' -f1,2 b.pub") {
		t.Errorf("the second run has not added just the new host:\n%s", have)
	}
}

func TestInitCIPinsAnArchive(t *testing.T) {
	c := newCIClone(t)
	c.sh("mkdir release; echo binary >release/requeen; head -c 99999 /dev/urandom >release/z; tar --sort=name -czf a.tgz release")
	server := httptest.NewServer(http.FileServer(http.Dir(".")))
	defer server.Close()
	flags := "-out prod -ci=github -ci-archive "
	c.init(flags+server.URL+"/missing", 1, "404")
	c.init(flags+server.URL+"/ssh_config", 1, "not a .tar.gz archive")
	c.init(flags+strings.Replace(server.URL, "//", "//user:password@", 1)+"/a.tgz", 1, "contains a login")
	c.init("-out prod -ci=gitea -ci-archive "+server.URL+"/a.tgz", 1, "remove -ci-archive")
	c.init("-out prod -ci=jenkins", 1, "gitea")
	c.init("-out prod -ci=github -schedule hourly", 1, "remove -schedule")
	c.init("-out new -ci=github -from local", 1, "-ci needs a repository")
	c.sh("test ! -e .github; test ! -e requeen.pin; test ! -e new")
	c.init(flags+server.URL+"/a.tgz", 0)
	c.init("-chdir=staging -ci=github", 0, "requeen-staging.yml")
	want := fmt.Sprintf("%x %s/a.tgz\n", sha256.Sum256([]byte(c.sh("cat ../a.tgz"))), server.URL)
	if have := c.sh("cat ../requeen.pin"); have != want {
		t.Errorf("requeen.pin has %q, want %q", have, want)
	}
}

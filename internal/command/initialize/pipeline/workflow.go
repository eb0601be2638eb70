package pipeline

import (
	_ "embed"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
)

// The values of init -ci.
const (
	GitHub  = "github"
	GitLab  = "gitlab"
	Gitea   = "gitea"
	Forgejo = "forgejo"
)

// Forges lists the values of init -ci.
var Forges = []string{GitHub, GitLab, Gitea, Forgejo}

// The templates are filled in with a strings.Replacer. With text/template, the linker would keep every method of the
// program.
var (
	//go:embed github.yml.tmpl
	githubTemplate string
	//go:embed gitlab.yml.tmpl
	gitlabTemplate string
	//go:embed service.tmpl
	serviceTemplate string
	//go:embed timer.tmpl
	timerTemplate string
)

const unitsDirectory = ".systemd"

// workflow describes what starts requeen ci for one configuration: a forge's job, or a systemd timer.
type workflow struct {
	Forge string
	// Dir is the configuration's directory, relative to the root of the Git repository.
	Dir     string
	Branch  string
	Secrets []secret
	IsTimer bool
	// Approval is the value of requeen ci -approval.
	Approval string
}

// generatedFile is a file that starts requeen ci. Its path is relative to the root of the Git repository.
type generatedFile struct{ path, text string }

// Name returns the name of the workflow, which differs for each configuration in a Git repository.
func (w workflow) Name() string {
	if w.Dir == "." {
		return "requeen"
	}
	return "requeen-" + strings.ReplaceAll(w.Dir, "/", "-")
}

// requeenArguments returns the arguments with which the job runs requeen.
func (w workflow) requeenArguments() string {
	if w.Dir == "." {
		return "ci"
	}
	return "-chdir=" + w.Dir + " ci"
}

// jobPath returns the file that defines the forge's job.
func (w workflow) jobPath() string {
	if w.Forge == GitLab {
		return path.Join(".gitlab", w.Name()+".yml")
	}
	return path.Join("."+w.Forge, "workflows", w.Name()+".yml")
}

// servicePath returns the file of the service that the timer starts.
func (w workflow) servicePath() string { return path.Join(unitsDirectory, w.Name()+".service") }

// isObsoleteJob reports whether the text of jobPath runs requeen ci where a branch can use its secrets, or in addition to
// the timer.
func (w workflow) isObsoleteJob(text string) bool {
	switch {
	case !strings.Contains(text, " "+w.requeenArguments()):
		return false
	case w.IsTimer:
		return true
	case w.Forge == GitLab:
		return strings.Contains(text, "CI_MERGE_REQUEST_")
	}
	return !strings.Contains(text, "REQUEEN_ENVIRONMENT")
}

func (w workflow) files() []generatedFile {
	if w.IsTimer {
		return slices.Concat(
			w.units(w.Name(), "Apply merges and plan pull requests", "", "OnActiveSec=5s\nOnUnitInactiveSec=1min\nAccuracySec=5s"),
			w.units(w.Name()+"-drift", "Check the swarm for drift", " -check-drift", "OnCalendar=05:43\nPersistent=true"))
	}
	if w.Forge == GitLab {
		manual := ""
		if w.Dir != "." {
			manual = "      when: manual # start only the job of the swarm that the request is for\n"
		}
		return []generatedFile{{w.jobPath(), w.fill(gitlabTemplate, "@MANUAL@\n", manual)}}
	}
	secrets := ""
	for _, s := range w.Secrets {
		secrets += fmt.Sprintf("          %[1]s: ${{ secrets.%[1]s }}\n", s.Name)
	}
	return []generatedFile{{w.jobPath(), w.fill(githubTemplate, "@SECRETS@\n", secrets)}}
}

// units returns a service that runs requeen ci with more flags, and its timer.
func (w workflow) units(name, description, flags, times string) []generatedFile {
	values := []string{"@DESCRIPTION@", description + " (" + w.Name() + ")", "@FLAGS@", flags, "@TIMES@", times}
	return []generatedFile{
		{path.Join(unitsDirectory, name+".service"), w.fill(serviceTemplate, values...)},
		{path.Join(unitsDirectory, name+".timer"), w.fill(timerTemplate, values...)},
	}
}

// fill returns a template with the workflow's values, and with more pairs of placeholder and value.
func (w workflow) fill(template string, more ...string) string {
	common := []string{"@NAME@", w.Name(), "@DIR@", w.Dir, "@BRANCH@", strconv.Quote(w.Branch),
		"@COMMAND@", w.requeenArguments() + " -approval=" + w.Approval}
	return strings.NewReplacer(append(common, more...)...).Replace(template)
}

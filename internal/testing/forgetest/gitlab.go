package forgetest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

// Pipeline is a GitLab pipeline's jobs, the hidden ones left out.
type Pipeline map[string]*PipelineJob

// PipelineJob is a job of a GitLab pipeline, with the keys that the example uses. GitLab refuses a whole file for
// one key that it does not know, and so does ReadPipeline: a new key needs a look into GitLab's reference.
type PipelineJob struct {
	Extends       string              `yaml:"extends"`
	Stage         string              `yaml:"stage"`
	Tags          []string            `yaml:"tags"`
	Image         string              `yaml:"image"`
	Rules         []PipelineRule      `yaml:"rules"`
	Needs         []string            `yaml:"needs"`
	Environment   PipelineEnvironment `yaml:"environment"`
	ResourceGroup string              `yaml:"resource_group"`
	Variables     map[string]string   `yaml:"variables"`
	BeforeScript  []string            `yaml:"before_script"`
	Script        []string            `yaml:"script"`
	AfterScript   []string            `yaml:"after_script"`
	Artifacts     PipelineArtifacts   `yaml:"artifacts"`
	Timeout       string              `yaml:"timeout"`
	Parallel      struct {
		Matrix []map[string][]string `yaml:"matrix"`
	} `yaml:"parallel"`

	template *PipelineJob // the job that it extends, or an empty one
}

// PipelineRule says for what there is a pipeline, or a job in it.
type PipelineRule struct {
	If      string   `yaml:"if"`
	Changes []string `yaml:"changes"`
	When    string   `yaml:"when"`
}

// PipelineEnvironment is where a job's secrets are.
type PipelineEnvironment struct {
	Name   string `yaml:"name"`
	Action string `yaml:"action"`
}

// PipelineArtifacts are the files that GitLab keeps of a job.
type PipelineArtifacts struct {
	When     string   `yaml:"when"`
	ExposeAs string   `yaml:"expose_as"`
	Paths    []string `yaml:"paths"`
	ExpireIn string   `yaml:"expire_in"`
}

// pipelineFile is a whole .gitlab-ci.yml: what is no other key is a job.
type pipelineFile struct {
	Stages   []string `yaml:"stages"`
	Workflow struct {
		Rules []PipelineRule `yaml:"rules"`
	} `yaml:"workflow"`
	Variables map[string]string       `yaml:"variables"`
	Jobs      map[string]*PipelineJob `yaml:",inline"`
}

// ReadPipeline reads a GitLab pipeline, and refuses one that GitLab would refuse, or that would send its token to
// another server.
func ReadPipeline(file string) (Pipeline, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	p, err := parsePipeline(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return p, nil
}

func parsePipeline(text []byte) (Pipeline, error) {
	var f pipelineFile
	in := yaml.NewDecoder(bytes.NewReader(text))
	in.KnownFields(true)
	if err := in.Decode(&f); err != nil {
		return nil, err
	}
	wrong := checkRules("workflow", f.Workflow.Rules)
	jobs := Pipeline{}
	for name, job := range f.Jobs {
		if strings.HasPrefix(name, ".") {
			continue
		}
		jobs[name], job.template = job, cmp.Or(f.Jobs[job.Extends], &PipelineJob{})
		wrong = errors.Join(wrong, f.check(name, job), checkRules(name, job.Rules), job.Artifacts.check(name), f.checkServer(name, job))
	}
	return jobs, wrong
}

// check looks for what the job names and the file lacks.
func (f *pipelineFile) check(name string, job *PipelineJob) error {
	stage := slices.Index(f.Stages, job.Stage)
	switch {
	case len(job.Script) == 0:
		return fmt.Errorf("%s has no script", name)
	case stage < 0:
		return fmt.Errorf("%s is in the stage %q, which is not in stages", name, job.Stage)
	case job.Extends != "" && f.Jobs[job.Extends] == nil:
		return fmt.Errorf("%s extends %s, which there is not", name, job.Extends)
	case !slices.Contains([]string{"", "start", "prepare", "stop", "verify", "access"}, job.Environment.Action):
		return fmt.Errorf("%s: an environment has no action %q", name, job.Environment.Action)
	}
	for _, need := range job.Needs {
		if needed := f.Jobs[need]; needed == nil || slices.Index(f.Stages, needed.Stage) > stage {
			return fmt.Errorf("%s needs %s, which is no job before it", name, need)
		}
	}
	return nil
}

func checkRules(name string, rules []PipelineRule) error {
	if len(rules) == 0 {
		return fmt.Errorf("%s has no rules: it would run for whatever happens", name)
	}
	for _, r := range rules {
		if !slices.Contains([]string{"", "always", "never", "on_success", "on_failure", "manual", "delayed"}, r.When) {
			return fmt.Errorf("%s: a rule has no when %q", name, r.When)
		}
	}
	return nil
}

// exposed is what GitLab takes as the name of artifacts on a merge request.
var exposed = regexp.MustCompile(`^\w[-\w ]{0,99}$`)

func (a PipelineArtifacts) check(name string) error {
	wildcard := slices.ContainsFunc(a.Paths, func(path string) bool { return strings.Contains(path, "*") })
	switch {
	case !slices.Contains([]string{"", "always", "on_success", "on_failure"}, a.When):
		return fmt.Errorf("%s: artifacts have no when %q", name, a.When)
	case a.ExposeAs == "":
		return nil
	case !exposed.MatchString(a.ExposeAs):
		return fmt.Errorf("%s: expose_as %q has more than letters, digits, -, _ and spaces", name, a.ExposeAs)
	case len(a.Paths) == 0 || wildcard:
		return fmt.Errorf("%s: expose_as needs paths without a wildcard, not %q", name, a.Paths)
	}
	return nil
}

// checkServer looks for a way for the project's token to another server than the one that runs the job: glab
// sends it to gitlab.com where nothing names a server.
func (f *pipelineFile) checkServer(name string, job *PipelineJob) error {
	from := job.template
	script := strings.Join(slices.Concat(from.BeforeScript, job.BeforeScript, job.Script), "\n")
	host := f.Variables["GITLAB_HOST"]
	for _, own := range []map[string]string{from.Variables, job.Variables} {
		if at, ok := own["GITLAB_HOST"]; ok {
			host = at
		}
	}
	glab := strings.Contains(script, "glab ")
	switch {
	case strings.Contains(script, "://"):
		return fmt.Errorf("%s names a server of its own", name)
	case glab && (host != "$CI_SERVER_URL" || strings.Contains(script, "GITLAB_HOST=")):
		return fmt.Errorf("%s: glab sends the token to %q, not to $CI_SERVER_URL", name, host)
	case glab && len(from.Tags)+len(job.Tags) == 0:
		return fmt.Errorf("%s runs where there may be no glab: it has no tags", name)
	}
	return nil
}

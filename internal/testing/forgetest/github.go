package forgetest

import (
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"

	"gopkg.in/yaml.v3"
)

// Workflow is a workflow of GitHub Actions.
type Workflow struct {
	On          map[string]any    `yaml:"on"`
	Permissions map[string]string `yaml:"permissions"`
	Env         map[string]string `yaml:"env"`
	Jobs        map[string]*Job   `yaml:"jobs"`
}

// Job is a job of a workflow.
type Job struct {
	If          string            `yaml:"if"`
	Uses        string            `yaml:"uses"`
	RunsOn      any               `yaml:"runs-on"`
	Environment string            `yaml:"environment"`
	Permissions map[string]string `yaml:"permissions"`
	Env         map[string]string `yaml:"env"`
	Concurrency map[string]any    `yaml:"concurrency"`
	Outputs     map[string]string `yaml:"outputs"`
	Steps       []Step            `yaml:"steps"`
}

// Step is a step of a job.
type Step struct {
	Name, ID, If, Run, Uses string
	Env, With               map[string]string
}

// ReadWorkflow reads a workflow of GitHub Actions. A job that calls a workflow beside it is replaced by
// the jobs of that one.
func ReadWorkflow(file string) (*Workflow, error) {
	var w Workflow
	if err := read(file, &w); err != nil {
		return nil, err
	}
	for name, job := range maps.Clone(w.Jobs) {
		if job.Uses == "" {
			continue
		}
		called, err := ReadWorkflow(filepath.Join(filepath.Dir(file), path.Base(job.Uses)))
		if err != nil {
			return nil, err
		}
		delete(w.Jobs, name)
		for _, calledJob := range called.Jobs {
			calledJob.Env = called.Env
		}
		maps.Copy(w.Jobs, called.Jobs)
	}
	return &w, nil
}

func read(file string, into any) error {
	data, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := yaml.Unmarshal(data, into); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/initialize/pipeline"
	"github.com/requeen/requeen/schema"
)

// preparePipeline returns nil without -ci.
func (f initFlags) preparePipeline(ctx context.Context) (*pipeline.Setup, error) {
	if f.ci == "" && f.ciArchive == "" {
		return nil, nil
	}
	return pipeline.Prepare(ctx, pipeline.Options{Forge: f.ci, Dir: f.out, Archive: f.ciArchive, Version: version})
}

// checkCompleteForCI refuses to set up CI for a configuration that init would leave incomplete.
func (f initFlags) checkCompleteForCI() error {
	if f.ci == "" || f.repository != "" && len(f.recipients) > 0 {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "-ci needs a repository and a key for the backups",
		Detail: "The workflow's secrets depend on them. Nothing was written.", Remedy: "add -repository URL -new-identity FILE"}
}

// initPipelineOnly is init -ci for an existing configuration.
func (a *app) initPipelineOnly(ctx context.Context, cmd *cobra.Command, f initFlags) error {
	var unused []string
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && flag.Name != "out" && flag.Name != "ci" && flag.Name != "ci-archive" {
			unused = append(unused, "-"+flag.Name)
		}
	})
	if len(unused) > 0 {
		return diag.Diagnostic{Severity: diag.Error, Summary: "A configuration already exists",
			Detail: "init -ci does not change it. Nothing was written.", Remedy: "remove " + words.List(unused)}
	}
	setup, err := f.preparePipeline(ctx)
	if err != nil {
		return err
	}
	result, err := a.writePipeline(ctx, setup, f.out)
	if err != nil {
		return err
	}
	if len(result.Steps) > 0 {
		_, _ = fmt.Fprintln(a.Out, "\nNext:")
	}
	a.printPipelineSteps(result, 1)
	return nil
}

func (a *app) writePipeline(ctx context.Context, setup *pipeline.Setup, dir string) (*pipeline.Result, error) {
	cfg, ds := schema.Load(dir, schema.Options{Environ: a.Environ()})
	if ds.HasErrors() {
		return nil, ds
	}
	result, err := setup.Write(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if len(result.Written) == 0 {
		_, err = fmt.Fprintln(a.Out, "No file has changed.")
	} else {
		_, err = fmt.Fprintf(a.Out, "Wrote %s.\n", words.List(result.Written))
	}
	return &result, err
}

func (a *app) printPipelineSteps(result *pipeline.Result, first int) {
	for i, step := range result.Steps {
		_, _ = fmt.Fprintf(a.Out, "%3d. %s\n", first+i, strings.ReplaceAll(step, "\n", "\n     "))
	}
	if result.Warning != "" {
		_, _ = fmt.Fprintf(a.Out, "\n%s\n", result.Warning)
	}
}

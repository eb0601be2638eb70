package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/initialize/pipeline"
	"github.com/requeen/requeen/schema"
)

func (f initFlags) asksForCI() bool { return f.ci != "" || f.ciArchive != "" || f.ciTimer }

// prepareCIFilesIfRequested prepares the CI files. It returns nil if no flag asks for them.
func (f initFlags) prepareCIFilesIfRequested(ctx context.Context) (*pipeline.Setup, error) {
	if !f.asksForCI() {
		return nil, nil
	}
	return pipeline.Prepare(ctx, pipeline.Options{
		Forge: f.ci, Timer: f.ciTimer, ConfigDir: f.out, ArchiveURL: f.ciArchive, RunningVersion: version,
	})
}

// checkCompleteForCI refuses to set up CI for a configuration that init would leave incomplete.
func (f initFlags) checkCompleteForCI() error {
	isComplete := f.repository != "" && len(f.recipients) > 0
	if f.ci == "" || isComplete {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "-ci needs a repository and a key for the backups",
		Detail: "The workflow's secrets depend on them. Nothing was written.",
		Remedy: "add -repository URL -new-identity FILE"}
}

// initCIFilesOnly implements init -ci in a directory that already has a configuration. It writes only the CI files.
func (a *app) initCIFilesOnly(ctx context.Context, cmd *cobra.Command, f initFlags) error {
	var unused []string
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && !slices.Contains([]string{"out", "ci", "ci-archive", "ci-timer"}, flag.Name) {
			unused = append(unused, "-"+flag.Name)
		}
	})
	if len(unused) > 0 {
		return diag.Diagnostic{Severity: diag.Error, Summary: "A configuration already exists",
			Detail: "init -ci does not change it. Nothing was written.", Remedy: "remove " + words.List(unused)}
	}
	setup, err := f.prepareCIFilesIfRequested(ctx)
	if err != nil {
		return err
	}
	result, err := a.writeCIFiles(ctx, setup, f.out)
	if err != nil {
		return err
	}
	if len(result.UserInstructions) > 0 {
		_, _ = fmt.Fprintln(a.Out, "\nNext:")
	}
	a.printCISetupInstructions(result, 1)
	return nil
}

// writeCIFiles writes the CI files for the configuration in dir, and prints their names.
func (a *app) writeCIFiles(ctx context.Context, setup *pipeline.Setup, dir string) (*pipeline.Result, error) {
	cfg, ds := schema.Load(dir, schema.Options{Environ: a.Environ()})
	if ds.HasErrors() {
		return nil, ds
	}
	result, err := setup.Write(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if len(result.WrittenPaths) == 0 {
		_, err = fmt.Fprintln(a.Out, "No file has changed.")
	} else {
		_, err = fmt.Fprintf(a.Out, "Wrote %s.\n", words.List(result.WrittenPaths))
	}
	return &result, err
}

// printCISetupInstructions prints what the user must still do to set up CI, as a list whose numbers start at first.
func (a *app) printCISetupInstructions(result *pipeline.Result, first int) {
	for i, step := range result.UserInstructions {
		_, _ = fmt.Fprintf(a.Out, "%3d. %s\n", first+i, strings.ReplaceAll(step, "\n", "\n     "))
	}
}

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/docs"
	"github.com/requeen/requeen/internal/base/diag"
)

// newManCommand is `requeen man`: the manual, made from the commands' help and the guides.
func newManCommand(a *app) *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "man [COMMAND…|GUIDE]",
		Short: "Print a man page",
		Long: `Prints the man page of a command, of a guide (see requeen explain), or of requeen itself.
With -out, it writes all man pages into a directory.`,
		Example: `  requeen man plan | man -l -
  requeen man recovery | man -l -
  requeen man -out /usr/local/share/man/man1`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return a.printMan(cmd.Root(), args)
			}
			if len(args) > 0 {
				return diag.Diagnostic{Severity: diag.Error, Summary: "-out writes the pages of all commands",
					Detail: fmt.Sprintf("You also typed %q.", strings.Join(args, " ")), Remedy: "remove the command, or -out"}
			}
			return a.writeMan(cmd.Root(), out)
		},
		ValidArgsFunction: completeCommand,
	}
	cmd.Flags().StringVar(&out, "out", "", "write all man pages into `DIR`, and create it if needed")
	return cmd
}

func (a *app) printMan(root *cobra.Command, names []string) error {
	if g, ok := docs.GuideOf(strings.Join(names, " ")); ok {
		_, err := fmt.Fprint(a.Out, troffGuide(g, version))
		return err
	}
	cmd, ok := find(root, names)
	if !ok || cmd.Hidden {
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no command %q", strings.Join(names, " ")),
			Remedy: "to see all commands: requeen -help"}
	}
	_, err := fmt.Fprint(a.Out, troff(pageOf(cmd), version))
	return err
}

func (a *app) writeMan(root *cobra.Command, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("can't create the directory of -out: %w", err)
	}
	var err error
	write := func(name, text string) {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, manFile(name)), []byte(text), 0o644)
		}
	}
	pageOf(root).each(func(p *page) { write(p.Path, troff(p, version)) })
	for _, g := range docs.Guides {
		write(guidePage(g), troffGuide(g, version))
	}
	if err != nil {
		return fmt.Errorf("can't write a man page: %w", err)
	}
	return nil
}

// manFile is the file of a command's or a guide's page: requeen-backup-list.1.
func manFile(path string) string { return manName(path) + ".1" }

func manName(path string) string { return strings.ReplaceAll(path, " ", "-") }

package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/apply/asked"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// wish is what the operator asks a plan for beside what is declared.
type wish struct {
	backup  bool
	restore string // a backup's ID, or "latest"
	onto    string // the node to restore onto, "" leaves it to the configuration
	// targets are what the plan is to be about, nil for all of it: names of nodes,
	// and "backup." with the name of one.
	targets []string
	// only and exclude name parts of a backup: swarm, volume.NAME, directory.NAME, image.NAME.
	only, exclude []string
	// made are the backup blocks whose backup an interrupted run of the same request has just made.
	made  []string
	first bool // the first backups after a recovery
	prune bool // the removal of backups that no rule keeps, and nothing else
}

// asked tells whether anything is asked for.
func (w wish) asked() bool {
	return w.backup || w.restore != "" || w.onto != "" || len(w.only)+len(w.exclude) > 0 || len(w.targets) > 0
}

// flags adds the flags; when says in front of each when it holds.
func (w *wish) flags(cmd *cobra.Command, when string) {
	cmd.Flags().BoolVar(&w.backup, "backup", false, when+"make all backups now, even if they are not due")
	cmd.Flags().StringVar(&w.restore, "restore", "", when+"restore the backup `ID`, or latest; recovery.allow must permit restore")
	cmd.Flags().StringVar(&w.onto, "onto", "", "with -restore: restore on the manager `NODE` (default recovery.restore_onto, or the backup's own manager)")
	cmd.Flags().StringSliceVar(&w.only, "only", nil, "with -restore: restore only these `PARTS`: swarm, volume.NAME, directory.NAME, directory./PATH, image.NAME (NAME@NODE where several nodes have one); or into a running swarm: secret.NAME, config.NAME, network.NAME, service.NAME, stack.NAME, missing (* is a wildcard)")
	cmd.Flags().StringSliceVar(&w.exclude, "exclude", nil, when+"don't restore these `PARTS` (names as in -only)")
	cmd.Flags().StringArrayVar(&w.targets, "target", nil, when+"plan only for `TARGET`: a node's name or backup.NAME; may be repeated")
	mayBe(cmd, "restore", cobra.CompletionWithDesc("latest", "the newest verified backup"))
	for _, flag := range []string{"only", "exclude"} {
		if err := cmd.RegisterFlagCompletionFunc(flag, completeParts); err != nil {
			panic(err) // the flag does not exist
		}
	}
}

// check refuses flags that do not go together.
func (w wish) check() error {
	if err := checkLatest(w.restore, "-restore="); err != nil {
		return err
	}
	if err := w.checkParts(); err != nil {
		return err
	}
	switch {
	case w.onto != "" && w.restore == "":
		return diag.Diagnostic{Severity: diag.Error, Summary: "-onto needs -restore",
			Detail: "It names the manager for a restore, but there is no -restore.",
			Remedy: "add -restore=latest, or name the manager in recovery { restore_onto }"}
	case w.backup && w.restore != "":
		return diag.Diagnostic{Severity: diag.Error, Summary: "-backup and -restore can't be used together",
			Detail: "A restore already ends with a backup of the new cluster.",
			Remedy: "remove one of them. To save the current swarm first: requeen apply -backup"}
	case w.restore != "" && len(w.targets) > 0:
		row, _ := diag.Lookup(diag.RecoveryTargeted)
		return diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: "-restore and -target can't be used together",
			Detail: row.Meaning, Remedy: "remove one of them"}
	case w.backup && len(w.targets) > 0 && !w.targetsBackup():
		return diag.Diagnostic{Severity: diag.Error, Summary: "-backup needs a backup in -target",
			Detail: "With -target, requeen makes only the backups that it names, and it names none.",
			Remedy: "add -target=backup.NAME, or remove -target"}
	}
	return nil
}

func (w wish) targetsBackup() bool {
	return slices.ContainsFunc(w.targets, func(t string) bool { return strings.HasPrefix(t, plan.TargetBackup) })
}

// meant is what is asked for, as runs that were cut are judged by it.
func (f applyFlags) meant() asked.Wish {
	return asked.Wish{Backup: f.backup, Restore: f.restore, Onto: f.onto, Only: f.only, Exclude: f.exclude, Digest: f.digest}
}

// fits refuses targets that the configuration does not have, and gives the others their one form.
func (w *wish) fits(cfg *schema.Config) error {
	if managers := managersOf(cfg); w.onto != "" && !slices.Contains(managers, w.onto) {
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no manager %q", w.onto),
			Detail: "-onto needs a manager from the configuration. requeen contacted nothing.",
			Remedy: "use one of " + words.Choices(managers)}
	}
	known := targetsOf(cfg)
	for i, t := range w.targets {
		if slices.Contains(known, t) {
			continue
		}
		if name := nodeAddress(t); slices.Contains(known, name) {
			w.targets[i] = name
			continue
		}
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no target %q", t),
			Detail: "-target needs a node from the configuration, or a backup as backup.NAME. requeen contacted nothing.",
			Remedy: "use one of " + words.Choices(known)}
	}
	return nil
}

// nodeAddress is the name in the address of a node as Terraform writes it: m1 in node.m1 and in
// node.managers["m1"], "" where it is none.
func nodeAddress(target string) string {
	name, ok := strings.CutPrefix(target, "node.")
	if !ok {
		return ""
	}
	if _, key, indexed := strings.Cut(name, "["); indexed {
		return strings.Trim(strings.TrimSuffix(key, "]"), `"`)
	}
	return name
}

// targetsOf are what -target can name.
func targetsOf(cfg *schema.Config) []string {
	var list []string
	for _, b := range cfg.Backups {
		list = append(list, plan.TargetBackup+b.Name)
	}
	for _, n := range cfg.Nodes {
		list = append(list, n.Name)
	}
	return list
}

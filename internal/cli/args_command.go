package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/docs"
	"github.com/requeen/requeen/internal/base/diag"
)

// What several of the words below stand for.
const (
	toRestore  = "to see what a restore would do: requeen plan -restore=ID. To do it: requeen apply -restore=ID"
	toDelete   = "to delete one backup: requeen backup remove ID. To delete those that your keep rules no longer cover: requeen backup prune"
	toCheck    = "to check a backup: requeen backup verify ID"
	toGetFiles = "to get files out of a backup: requeen backup files ID"
	toDestroy  = "requeen never deletes a swarm. To remove nodes, remove them from the configuration and set prune_nodes"
	toReplace  = "to plan for one node: requeen plan -target=NODE"
	toHurry    = "leave it out: requeen decides by itself how much to do in parallel"
)

// elsewhere are words and flags that other tools have for what is done otherwise here, and what to type. A
// command that there is stands here for what it does without a file in other tools.
var elsewhere = map[string]string{
	"restore":        toRestore,
	"rollback":       toRestore,
	"backup restore": toRestore,
	"recover":        "if the swarm is lost: requeen explain recovery",
	"backup delete":  toDelete,
	"backup forget":  toDelete,
	"backup rm":      toDelete,
	"forget":         toDelete,
	"snapshots":      "to list the backups: requeen backup list",
	"backup save":    "to make a backup now: requeen backup run NAME",
	"check":          toCheck,
	"backup check":   toCheck,
	"backup dump":    toGetFiles,
	"backup extract": toGetFiles,
	"unlock":         "to remove the lock of a dead run: requeen force-unlock NUMBER. To unlock managers: requeen plan",
	"destroy":        toDestroy,
	"state":          "the state record is stored in the swarm, and needs no commands. To see the current state: requeen status. To save it: requeen observe",
	"output":         "to see the current state: requeen status -json",
	"import":         "to import a copy of a swarm directory: requeen backup import FILE. To write a configuration from a running swarm: requeen init",
	"refresh":        "to see the differences: requeen plan -refresh-only",
	"show":           "to see the current state: requeen status. To see a saved plan: requeen show FILE",
	"taint":          toReplace,
	"workspace":      "each cluster has its own directory: requeen -chdir=DIR plan",

	"plan -auto-approve": "to run a plan without confirmation: requeen apply -auto-approve",
	"plan -destroy":      toDestroy,
	"apply -destroy":     toDestroy,
	"plan -replace":      toReplace,
	"apply -replace":     toReplace,
	"plan -parallelism":  toHurry,
	"apply -parallelism": toHurry,
	"plan -lock-timeout": "leave it out: plan takes no lock. To let apply wait for another run: requeen apply -lock-timeout=5m",
}

// refuseUnknown makes a command that only has others below it fail for a word that is none of them:
// cobra shows the help then, and ends as if all were done.
func refuseUnknown(cmd *cobra.Command) {
	if cmd.Runnable() || !cmd.HasSubCommands() {
		return
	}
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		return noCommand(cmd, args[0])
	}
}

// noCommand says that a command has no other of this name, and which may be meant.
func noCommand(cmd *cobra.Command, name string) error {
	d := diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no command %q", strings.TrimPrefix(cmd.CommandPath()+" "+name, cmd.Root().Name()+" ")),
		Detail: "Nothing was done.", Remedy: "to see all commands: " + cmd.CommandPath() + " -help"}
	path := strings.TrimPrefix(strings.TrimPrefix(cmd.CommandPath(), cmd.Root().Name())+" "+name, " ")
	if what := elsewhere[path]; what != "" {
		d.Remedy = what
		return d
	}
	if backup := child(cmd, "backup"); backup != nil {
		if meant := child(backup, strings.ToLower(name)); meant != nil {
			d.Remedy = fmt.Sprintf("Did you mean %s?", meant.CommandPath())
			return d
		}
	}
	if g, known := docs.GuideOf(strings.ToLower(name)); known {
		d.Remedy = "to read this guide: requeen explain " + g.Name
		return d
	}
	if code, known := diag.Lookup(codeOf(name)); known {
		d.Remedy = "to see what the code means: requeen explain " + code.ID
		return d
	}
	if near := nearest(cmd, name); len(near) > 0 {
		d.Remedy = fmt.Sprintf("Did you mean %s %s?", cmd.CommandPath(), strings.Join(near, " or "))
	}
	return d
}

// nearest are the commands that differ from a word in one letter, or else in two and not in the first:
// nobody who types test means host.
func nearest(cmd *cobra.Command, name string) []string {
	for distance := 1; distance <= 2; distance++ {
		cmd.SuggestionsMinimumDistance = distance
		near := slices.DeleteFunc(cmd.SuggestionsFor(name), func(s string) bool {
			return s == helpName || distance > 1 && s[0] != name[0]
		})
		if len(near) > 0 {
			return near
		}
	}
	return nil
}

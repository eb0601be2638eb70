package operation

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/asked"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Request is what the operator asks a plan for beside what is declared.
type Request struct {
	Backup  bool
	Create  bool   // the declared swarm is made of empty hosts
	Restore string // a backup's ID, or "latest"
	Onto    string // the node to restore onto, "" leaves it to the configuration
	// Targets are what the plan is to be about, nil for all of it: names of nodes,
	// and "backup." with the name of one.
	Targets []string
	// Only and Exclude name parts of a backup: swarm, volume.NAME, directory.NAME, image.NAME.
	Only, Exclude []string
	// SkipBackup rolls applications back without a backup of what is replaced.
	SkipBackup bool
	// Files are the paths that are put back into the one volume or directory of Only, as they were typed.
	Files []string
	// CutOver asks for the cut-over of the declared move, and nothing else.
	CutOver bool
	Move    plan.MoveRequest
	// made are the backup blocks whose backup an interrupted run of the same request has just made.
	made  []string
	Quick []string // the applications of a quick backup
	first bool     // a backup before or after the steps of another plan
	// backupsAsOf hides the backups that were stored later, except reviewedBackup. See WithBackupOf.
	backupsAsOf    time.Time
	reviewedBackup string
	holdsLock      bool // the cluster's lock is this command's own
	// afterRestore is set for the backup that follows a restore.
	afterRestore *state.AfterRestore
	// Schedules are those that follow a recovery: nothing else is planned.
	Schedules []plan.LaterSchedule
	prune     bool // the removal of backups that no rule keeps, and nothing else
}

// IsSet reports whether anything is asked for.
func (w Request) IsSet() bool {
	return w.CutOver || w.Create || w.Backup || w.SkipBackup || w.Restore != "" || w.Onto != "" || len(w.Only)+len(w.Exclude)+len(w.Files) > 0 || len(w.Targets) > 0
}

// Check refuses parts of a request that do not go together, or not with a run without locks.
func (w Request) Check(noLock bool) error {
	if err := catalog.CheckLatest(w.Restore, "-restore="); err != nil {
		return err
	}
	if err := cmp.Or(w.checkFiles(), w.checkRenamed(), w.checkParts()); err != nil {
		return err
	}
	others := w
	others.CutOver = false
	switch {
	case w.Create && (w.CutOver || w.Restore != "" || len(w.Targets) > 0 || noLock):
		return diag.Diagnostic{Severity: diag.Error, Summary: "-create can't be used with -restore, -cut-over, -target or -lock=false",
			Detail: "It makes the whole swarm from empty hosts, with its first backup.", Remedy: "remove those flags, or remove -create"}
	case w.CutOver && (others.IsSet() || noLock):
		return diag.Diagnostic{Severity: diag.Error, Summary: "-cut-over can't be used with -backup, -restore, -only, -exclude, -target or -lock=false",
			Detail: "A cut-over moves all that is declared to move, through a backup of its own.", Remedy: "remove those flags"}
	case w.Onto != "" && w.Restore == "":
		return diag.Diagnostic{Severity: diag.Error, Summary: "-onto needs -restore",
			Detail: "It names the manager for a restore, but there is no -restore.",
			Remedy: "add -restore=latest, or name the manager in recovery { restore_onto }"}
	case w.Backup && w.Restore != "":
		return diag.Diagnostic{Severity: diag.Error, Summary: "-backup and -restore can't be used together",
			Detail: "A restore already ends with a backup of the new cluster.",
			Remedy: "remove one of them. To save the current swarm first: requeen apply -backup"}
	case w.Restore != "" && len(w.Targets) > 0:
		row, _ := diag.Lookup(diag.RecoveryTargeted)
		return diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: "-restore and -target can't be used together",
			Detail: row.Meaning, Remedy: "remove one of them"}
	case w.Backup && len(w.Targets) > 0 && !w.targetsBackup():
		return diag.Diagnostic{Severity: diag.Error, Summary: "-backup needs a backup in -target",
			Detail: "With -target, requeen makes only the backups that it names, and it names none.",
			Remedy: "add -target=backup.NAME, or remove -target"}
	case w.Backup && noLock:
		row, _ := diag.Lookup(diag.LockNeeded)
		return diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: "-backup and -lock=false can't be used together",
			Detail: row.Meaning, Remedy: "remove one of them"}
	}
	return nil
}

func (w Request) targetsBackup() bool {
	return slices.ContainsFunc(w.Targets, func(t string) bool { return strings.HasPrefix(t, plan.TargetBackup) })
}

// meant is what is asked for, as runs that were cut are judged by it.
func (opts ApplyOptions) meant() asked.Wish {
	return asked.Wish{Backup: opts.Backup, Restore: opts.Restore, Onto: opts.Onto, Only: opts.Only, Exclude: opts.Exclude, Files: opts.paths(), Digest: opts.Digest}
}

// fits refuses targets that the configuration does not have, and gives the others their one form.
func (w *Request) fits(cfg *schema.Config) error {
	if managers := Managers(cfg); w.Onto != "" && !slices.Contains(managers, w.Onto) {
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no manager %q", w.Onto),
			Detail: "-onto needs a manager from the configuration. requeen contacted nothing.",
			Remedy: words.OneOf(w.Onto, managers)}
	}
	known := Targets(cfg)
	for i, t := range w.Targets {
		if slices.Contains(known, t) {
			continue
		}
		if name := nodeAddress(t); slices.Contains(known, name) {
			w.Targets[i] = name
			continue
		}
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no target %q", t),
			Detail: "-target needs a node from the configuration, or a backup as backup.NAME. requeen contacted nothing.",
			Remedy: words.OneOf(t, known)}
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

// Targets are what -target can name.
func Targets(cfg *schema.Config) []string {
	return append(lists.Map(cfg.Backups, func(b schema.Backup) string { return plan.TargetBackup + b.Name }), NodeNames(cfg)...)
}

// NodeNames returns the names of the declared nodes.
func NodeNames(cfg *schema.Config) []string {
	return lists.Map(cfg.Nodes, func(n schema.Node) string { return n.Name })
}

// Managers returns the names of the declared managers.
func Managers(cfg *schema.Config) []string {
	var list []string
	for _, n := range cfg.Nodes {
		if n.Role == schema.RoleManager {
			list = append(list, n.Name)
		}
	}
	return list
}

// DataKinds are the parts of a backup beside the swarm and its objects.
var DataKinds = []string{state.DataVolume, state.DataDirectory, state.DataImage, state.DatabasePart, state.ContainerPart}

// checkParts refuses parts of a backup that can't be named so, or can't be chosen.
func (w Request) checkParts() error {
	for i, part := range slices.Concat(w.Only, w.Exclude) {
		pattern, as := plan.Renamed(part)
		kind, name, named := strings.Cut(pattern, ".")
		_, bad := path.Match(pattern, "")
		known := pattern == plan.PartSwarm || pattern == plan.PartMissing && i < len(w.Only) ||
			named && name != "" && (slices.Contains(DataKinds, kind) || plan.IsObject(pattern))
		renames := strings.Contains(part, "=")
		mayRename := (kind == "secret" || kind == "config") && as != "" && !strings.ContainsAny(pattern, "*?[") && i < len(w.Only)
		if known && bad == nil && (!renames || mayRename || isVolumeOrDirectory(part)) {
			continue
		}
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not a part of a backup", part),
			Detail: "You can use the swarm, a volume, directory, image or container of the backup, or a single object of the swarm. requeen contacted nothing.",
			Remedy: "use application.NAME, swarm, volume.NAME, directory.NAME, directory./PATH, image.NAME, database.NAME, container.NAME, secret.NAME, config.NAME, network.NAME, service.NAME, stack.NAME or missing (-only). * is a wildcard; NAME@NODE picks the copy of one node; secret.OLD=NEW renames a secret, config, volume or directory. To see what a backup contains: requeen backup show"}
	}
	return w.partsFit()
}

// partsFit refuses parts that can't be used together.
func (w Request) partsFit() error {
	swarm := (len(w.Only) == 0 || slices.Contains(w.Only, plan.PartSwarm)) && !slices.Contains(w.Exclude, plan.PartSwarm)
	objects := slices.ContainsFunc(w.Only, plan.IsObject)
	switch {
	case w.Restore == "" && (len(w.Only) > 0 || !swarm):
		return diag.Diagnostic{Severity: diag.Error, Summary: "-only and -exclude=swarm need -restore",
			Detail: "They choose parts for a restore, but there is no -restore.", Remedy: "add -restore=latest, or the ID of a backup"}
	case w.SkipBackup && !slices.ContainsFunc(w.Only, func(part string) bool { return strings.HasPrefix(part, "application.") }):
		return diag.Diagnostic{Severity: diag.Error, Summary: "-skip-backup needs -only=application.NAME",
			Detail: "Only the rollback of an application makes a backup first.", Remedy: "remove -skip-backup"}
	case objects && slices.Contains(w.Only, plan.PartSwarm):
		return diag.Diagnostic{Severity: diag.Error, Summary: "-only can't contain both swarm and single objects",
			Detail: "Restoring the swarm restores all objects, and removes newer ones.", Remedy: "to restore only the objects into the running swarm, remove swarm"}
	case !objects && slices.ContainsFunc(w.Exclude, plan.IsObject):
		return diag.Diagnostic{Severity: diag.Error, Summary: "-exclude with single objects needs -only",
			Detail: "Without -only, the swarm is restored as a whole.", Remedy: "add -only=missing, or -only with what you want to restore"}
	case w.Onto != "" && !swarm:
		return diag.Diagnostic{Severity: diag.Error, Summary: "-onto only works when the swarm is restored",
			Detail: "Data is restored on the node in the configuration.", Remedy: "remove -onto. To restore data on another node, set that node in the volume or directory block, or name the old node in replaces of the new one"}
	}
	return nil
}

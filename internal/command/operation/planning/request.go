package planning

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Request is what a plan is asked to do, beyond reaching the declared configuration.
type Request struct {
	Backup      bool
	CreateSwarm bool   // create the declared swarm from empty hosts
	Restore     string // a backup's ID, or "latest"
	Onto        string // the node to restore onto, or "" to let the configuration decide
	// Targets limits the plan to some nodes, and to backup blocks written as backup.NAME. Nil means no limit.
	Targets []string
	// Only and Exclude name parts of a backup: swarm, volume.NAME, directory.NAME, image.NAME.
	Only, Exclude []string
	// SkipBackupBeforeRestore restores without a backup of what is replaced.
	SkipBackupBeforeRestore bool
	// Files are the paths to restore into the one volume or directory of Only, as they were typed.
	Files []string
	// CutOver asks for the cut-over of the declared move, and nothing else.
	CutOver bool
	// Reboot asks for a rolling reboot.
	Reboot document.RebootMode
	// ReplaceCredentials gives the installed schedules the storage credentials of this shell.
	ReplaceCredentials bool

	// Commands set the following fields, for which there are no flags.

	// MoveStageRequest asks for one stage of a move.
	MoveStageRequest plan.MoveRequest
	// OnlyBackUpApplications limits a backup to some applications.
	OnlyBackUpApplications []string
	// BlocksJustBackedUp lists the backup blocks that an interrupted run of the same request has just backed up.
	BlocksJustBackedUp []string
	// ReviewedBoots holds the boots that an earlier plan of the same request ends. No node is rebooted a second time.
	ReviewedBoots map[string]string
	// FollowsRestore reports that the command has asked for a restore, which an interrupted run has just finished.
	FollowsRestore bool
	// IsBackupAroundOtherPlan marks a backup that precedes or follows the steps of another plan.
	IsBackupAroundOtherPlan bool
	// AfterRestore is set for the backup that follows a restore.
	AfterRestore *state.AfterRestore
	// OnlyInstallSchedules asks for the installation of these schedules, and nothing else.
	OnlyInstallSchedules []document.LaterSchedule
	// OnlyPrune asks for the removal of the backups that no rule keeps, and nothing else.
	OnlyPrune bool
	// IsQuiet suppresses the notices on the progress of planning.
	IsQuiet bool

	// hideBackupsStoredAfter hides the backups that were stored later, except reviewedBackupID.
	// WithReviewedBackupChoice sets both.
	hideBackupsStoredAfter time.Time
	reviewedBackupID       string
	// holdsClusterLock reports that the cluster's lock belongs to this command.
	holdsClusterLock bool
}

// HasAnyFlag reports whether any flag of a request is set.
func (r Request) HasAnyFlag() bool {
	choosesRestore := r.Restore != "" || r.Onto != "" || r.SkipBackupBeforeRestore || len(r.Only)+len(r.Exclude)+len(r.Files) > 0
	return choosesRestore || r.conflictsWithRestore()
}

// conflictsWithRestore reports whether the request has a flag that can't be combined with a restore.
func (r Request) conflictsWithRestore() bool {
	return r.Backup || r.CreateSwarm || r.CutOver || r.Reboot != "" || r.ReplaceCredentials || len(r.Targets) > 0
}

// WithoutRestore returns the request without the flags that ask for a restore. It keeps Exclude, which also applies to
// restores that nobody has asked for.
func (r Request) WithoutRestore() Request {
	r.Restore, r.Onto, r.Only, r.Files = "", "", nil, nil
	return r
}

// ForResumeComparison returns the request in the form that package asked compares with an interrupted run. digest is the value
// of -digest, or "".
func (r Request) ForResumeComparison(digest string) asked.Wish {
	return asked.Wish{Backup: r.Backup, Restore: r.Restore, Onto: r.Onto, Only: r.Only, Exclude: r.Exclude,
		Files: r.filePaths(), Digest: digest}
}

// resolvedForCopy returns the request with the flags that it means if the cluster is a copy.
func (r Request) resolvedForCopy(cfg *schema.Config, st *state.State) Request {
	hasOtherPurpose := r.Backup || r.CutOver || r.Reboot != "" || r.ReplaceCredentials || len(r.Targets) > 0 || r.OnlyPrune
	if !cfg.IsCopy() || hasOtherPurpose {
		return r
	}
	flags := plan.ResolveCopyRequest(cfg, st, plan.CopyRequest{Create: r.CreateSwarm, Restore: r.Restore, Only: r.Only})
	r.CreateSwarm, r.Restore, r.Only = flags.Create, flags.Restore, flags.Only
	if r.CreateSwarm {
		r.Exclude = nil
	} else if r.Restore != "" {
		r.Exclude = lists.AppendIfAbsent(slices.Clone(r.Exclude), cfg.Cluster.CopyOf.Exclude...)
	}
	return r
}

// observeOptions returns what has to be observed for the request's plan.
func (r Request) observeOptions(cfg *schema.Config) observe.Options {
	isRestore := r.Restore != "" || cfg.IsCopy()
	return observe.Options{
		Containers: isRestore,
		Links:      isRestore || r.MoveStageRequest.Stage != "",
		Storage:    isRestore || len(cfg.Backups) > 0 || r.Reboot != "" || cfg.Cluster.Maintenance.Install != "",
		SizeTime:   sourceSizeMeasurementTimeout,
		Paths:      r.newPathsOfRenamedDirectories(),

		RebootNeeds: r.Reboot == document.RebootRequired,
	}
}

// ValidateFlags returns an error for flags that are malformed, or can't be combined. noLock is set for -lock=false.
func (r Request) ValidateFlags(noLock bool) error {
	backup, hasWAL := cmdline.CutWAL(r.Restore)
	if _, isTime := state.ParseBackupCutoffTime(backup, time.Time{}); hasWAL && (isTime || len(r.Files) > 0) {
		return diag.Diagnostic{Severity: diag.Error, Summary: "+wal can't be used with a time, or with -files",
			Detail: "A time replays the WAL up to that time, and single files get no WAL.", Remedy: "leave out +wal"}
	}
	if err := catalog.CheckLatest(backup, cmdline.StoredBackupPrefix); err != nil {
		return err
	}
	if err := cmp.Or(r.validateFilesFlag(), r.checkRenames(), r.checkPartNames(), r.checkPartCombination()); err != nil {
		return err
	}
	if err := r.checkReboot(noLock); err != nil {
		return err
	}
	isRestore, hasTargets := r.Restore != "", len(r.Targets) > 0
	withoutCutOver := r
	withoutCutOver.CutOver = false
	switch {
	case r.ReplaceCredentials && (r.CreateSwarm || r.CutOver || r.Reboot != "" || isRestore || hasTargets || noLock):
		return flagError("-replace-credentials can't be used with -create, -cut-over, -reboot, -restore, -target or -lock=false",
			"Credentials are replaced by a plan that installs the schedules again.",
			"replace them in a run of their own: "+state.ReplaceCredentialsCommand)
	case r.CreateSwarm && (r.CutOver || isRestore || hasTargets || noLock):
		return flagError("-create can't be used with -restore, -cut-over, -target or -lock=false",
			"-create builds the whole swarm from empty hosts, and makes its first backup.",
			"remove those flags, or remove -create")
	case r.CutOver && (withoutCutOver.HasAnyFlag() || noLock):
		return flagError("-cut-over can't be used with -backup, -restore, -only, -exclude, -target or -lock=false",
			"A cut-over moves everything that the configuration declares to move, and makes its own backup.",
			"remove those flags")
	case r.Onto != "" && !isRestore:
		return flagError("-onto needs -restore", "-onto names the manager for a restore, but there is no -restore.",
			"add "+cmdline.Flag("restore", cmdline.Latest)+", or name the manager in recovery { restore_onto }")
	case r.Backup && isRestore:
		return flagError("-backup and -restore can't be used together",
			"A restore already ends with a backup of the new cluster.",
			"remove one of them. To save the current swarm first: requeen apply -backup")
	case isRestore && hasTargets:
		row, _ := diag.Lookup(diag.RecoveryTargeted)
		return diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: "-restore and -target can't be used together",
			Detail: row.Meaning, Remedy: "remove one of them"}
	case r.Backup && hasTargets && !r.targetsBackup() && r.Reboot == "":
		return flagError("-backup needs a backup in -target",
			"With -target, requeen makes only the targeted backups, and no backup is targeted.",
			"add -target=backup.NAME, or remove -target")
	case r.Backup && noLock:
		row, _ := diag.Lookup(diag.LockNeeded)
		return diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: "-backup and -lock=false can't be used together",
			Detail: row.Meaning, Remedy: "remove one of them"}
	}
	return nil
}

// flagThatNeedsOwnBackups returns a flag of the request that makes a backup or serves a schedule, or "".
func (r Request) flagThatNeedsOwnBackups() string {
	switch {
	case r.Backup:
		return "-backup"
	case r.CutOver:
		return "-cut-over"
	case r.ReplaceCredentials:
		return "-replace-credentials"
	}
	return ""
}

func flagError(summary, detail, remedy string) error {
	return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
}

func (r Request) targetsBackup() bool {
	return slices.ContainsFunc(r.Targets, func(t string) bool { return strings.HasPrefix(t, plan.TargetBackup) })
}

// ValidateNamesAndNormalizeTargets returns an error for a node or backup that the configuration does not declare. It
// rewrites the elements of Targets that are written as Terraform addresses.
func (r Request) ValidateNamesAndNormalizeTargets(cfg *schema.Config) error {
	if flag := r.flagThatNeedsOwnBackups(); flag != "" && !cfg.Capabilities().StoresBackups {
		return workspace.NotOnCopyError(cfg, flag)
	}
	if managers := ManagerNames(cfg); r.Onto != "" && !slices.Contains(managers, r.Onto) {
		return flagError(fmt.Sprintf("There is no manager %q", r.Onto),
			"-onto needs a manager from the configuration. requeen contacted nothing.",
			words.SuggestAndListKnownNames(r.Onto, managers))
	}
	known := ValidTargetValues(cfg)
	for i, target := range r.Targets {
		if slices.Contains(known, target) {
			continue
		}
		name := nodeNameInTerraformAddress(target)
		if !slices.Contains(known, name) {
			return flagError(fmt.Sprintf("There is no target %q", target),
				"-target needs a node from the configuration, or a backup as backup.NAME. requeen contacted nothing.",
				words.SuggestAndListKnownNames(target, known))
		}
		r.Targets[i] = name
	}
	return nil
}

// nodeNameInTerraformAddress returns the node's name in an address as Terraform writes it: m1 for node.m1 and for
// node.managers["m1"]. It returns "" for any other text.
func nodeNameInTerraformAddress(target string) string {
	name, ok := strings.CutPrefix(target, "node.")
	if !ok {
		return ""
	}
	if _, key, isIndexed := strings.Cut(name, "["); isIndexed {
		return strings.Trim(strings.TrimSuffix(key, "]"), `"`)
	}
	return name
}

// ValidTargetValues returns the valid values of -target.
func ValidTargetValues(cfg *schema.Config) []string {
	backups := lists.Map(cfg.Backups, func(b schema.Backup) string { return plan.TargetBackup + b.Name })
	return append(backups, NodeNames(cfg)...)
}

// NodeNames returns the names of the declared nodes.
func NodeNames(cfg *schema.Config) []string {
	return lists.Map(cfg.Nodes, func(n schema.Node) string { return n.Name })
}

// ManagerNames returns the names of the declared managers.
func ManagerNames(cfg *schema.Config) []string {
	var names []string
	for _, n := range cfg.Nodes {
		if n.Role == schema.RoleManager {
			names = append(names, n.Name)
		}
	}
	return names
}

package execution

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/panels"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// CompareWithBackups returns a task for each part that differs from its backup, outside a run.
func (e *Executor) CompareWithBackups(
	ctx context.Context, known observation.Knowledge, list []document.Comparison,
) []document.Hazard {
	a := e.newActiveRun(PriorProgress{Basis: planning.Basis{Known: known}}, Job{})
	tasks, _ := a.compareWithBackups(ctx, a.newStepEffects(), list)
	return tasks
}

// compareWithBackups returns a task for each part that differs from its backup, and the pending checks for the services and
// containers among them. A comparison that fails counts as a difference.
func (a *activeRun) compareWithBackups(
	ctx context.Context, world *effects.World, list []document.Comparison,
) (tasks []document.Hazard, faults []state.Debt) {
	var advisor cmdline.Advisor
	if a.tracker.Latest != nil && a.ws.AsOf == "" {
		in := plan.Input{Config: a.ws.Config(), State: a.tracker.Latest, Now: a.ws.Now().UTC()}
		advisor = advice.NewCheckerForAfterRun(in).Refusal
	}
	for _, one := range list {
		c := backupComparison{
			Comparison: one, ws: a.ws, world: world, advisor: advisor,
			excludedParts: slices.Concat(a.job.Request.Exclude, one.Excluded),
		}
		if err := errors.Join(c.compareMounts(ctx), c.compareServices(ctx), c.compareContainers(ctx)); err != nil {
			c.addTask("The result could not be compared with the backup: "+diag.Hide(err.Error()), "Compare it yourself",
				"requeen backup diff "+c.Backup+" live")
		}
		tasks, faults = append(tasks, c.tasks...), append(faults, c.pendingChecksForDifferences...)
	}
	return tasks, faults
}

// backupComparison finds the parts that differ from one backup.
type backupComparison struct {
	document.Comparison
	ws      *workspace.Workspace
	world   *effects.World
	advisor cmdline.Advisor
	// excludedParts lists the parts that the plan leaves out, or the command that continues it.
	excludedParts []string

	tasks []document.Hazard
	// pendingChecksForDifferences holds a pending check for each service or container that differs from the backup.
	pendingChecksForDifferences []state.Debt
}

func (c *backupComparison) isExcluded(part string) bool {
	return state.AnyPatternMatchesID(c.excludedParts, part)
}

func (c *backupComparison) addTask(cause, instruction string, commands ...string) {
	task := document.Hazard{Code: diag.NotAsItWas, Text: words.Sentence(cause), Remedy: instruction}
	c.tasks = append(c.tasks, task.AsTask(document.TaskMissing, commands...))
}

// compareAndRecordPendingCheck calls compare, and records the differences that it finds as a pending check of the named
// service, or of the named container on a node.
func (c *backupComparison) compareAndRecordPendingCheck(name, node string, compare func()) {
	before := len(c.tasks)
	compare()
	texts := lists.Map(c.tasks[before:], func(h document.Hazard) string { return h.Text + " " + h.Remedy })
	if len(texts) == 0 {
		return
	}
	pending := state.Debt{Name: name, Node: node, Action: state.ActionRestored, MayBeUnhealthy: true}
	fault := state.Fault{Kind: state.FaultDefinition, Sources: []string{pending.ID()}, Node: node,
		Text: strings.Join(texts, "\n")}
	c.pendingChecksForDifferences = append(c.pendingChecksForDifferences, pending.WithFaults(fault))
}

// addRestoreTask adds the task of restoring a part from the backup again.
func (c *backupComparison) addRestoreTask(cause, instruction, part string) {
	task := document.Hazard{Code: diag.NotAsItWas, Text: words.Sentence(cause), Remedy: instruction}
	c.tasks = append(c.tasks, task.AsRestoreTask(document.TaskMissing, c.advisor, cmdline.ApplyRestore(c.Backup, part)))
}

func (c *backupComparison) compareServices(ctx context.Context) error {
	if len(c.Services) == 0 {
		return nil
	}
	noSecrets := func(_, _ []state.Spec) map[string]string { return nil } // the plan has compared their values
	held, live, err := c.world.Contents.Compared(ctx, c.Repository, c.Backup, "", noSecrets)
	for _, was := range held {
		isWanted := was.Kind == "service" && slices.Contains(c.Services, was.Name)
		if !isWanted || c.isExcluded(was.Part()) || panels.IsRedefinedByPanel(was.Name) {
			continue
		}
		now := lists.Find(live, func(s state.Spec) bool { return s.Kind == was.Kind && s.Name == was.Name })
		c.compareAndRecordPendingCheck(was.Name, "", func() { c.compareService(was, now) })
	}
	return err
}

func (c *backupComparison) compareService(held, live state.Spec) {
	if live.Name == "" {
		c.addRestoreTask("Service "+held.Name+" is gone", "Restore it", held.Part())
	} else if paths := specdiff.DifferencesAfterRestore(held, live); len(paths) > 0 {
		c.addRestoreTask("Service "+held.Name+" differs from the backup in "+words.Few(paths, 8), "Restore it",
			held.Part())
	}
}

func (c *backupComparison) compareContainers(ctx context.Context) error {
	wanted := lists.Filter(c.Containers, func(o document.ComparedContainer) bool { return !c.isExcluded(o.Source) })
	for _, onNode := range words.GroupBy(wanted, func(o document.ComparedContainer) string { return o.Node }) {
		node := onNode[0].Node
		ids := lists.Map(onNode, func(o document.ComparedContainer) string { return o.Source })
		held, live, err := c.world.Contents.BackedUpAndLiveContainerSpecs(ctx, c.Repository, c.Backup, node, ids)
		if err != nil {
			return err
		}
		for i, container := range onNode {
			c.compareAndRecordPendingCheck(held[i].Name, node, func() { c.compareContainer(container, held[i], live[i]) })
		}
		detached, err := c.world.Contents.LostNetworkAttachments(ctx, c.Repository, c.Backup, node, ids)
		if err != nil {
			return err
		}
		for _, attachment := range detached {
			c.addNetworkReconnectTask(attachment)
		}
	}
	return nil
}

func (c *backupComparison) compareContainer(container document.ComparedContainer, held, live state.Spec) {
	if live.Name == "" {
		c.addRestoreTask("Container "+held.Name+" is gone", "Restore it", container.Source)
		return
	}
	var settings, updateFlags []string
	for _, field := range specdiff.DifferencesAfterRestore(held, live) {
		network, isNetwork := strings.CutPrefix(field, engine.NetworkFieldPrefix)
		_, isInLive := live.Fields[field]
		switch {
		case strings.HasPrefix(field, engine.UpdatableFieldPrefix): // a restore keeps a container that was changed in place
			updateFlags = append(updateFlags, held.Fields[field].Value)
		case !isNetwork:
			settings = append(settings, field)
		case !isInLive:
			aliases := strings.Fields(held.Fields[field].Value)[1:]
			c.addNetworkReconnectTask(state.Attachment{Name: held.Name, Node: container.Node, Network: network, Aliases: aliases})
		}
	}
	if len(settings) > 0 {
		c.addRestoreTask("Container "+held.Name+" differs from the backup in "+words.Few(settings, 8), "Restore it",
			container.Source)
	}
	if len(updateFlags) > 0 {
		c.addTask("Container "+held.Name+" differs from the backup in its restart policy or limits",
			"To restore these settings, on "+container.Node, "docker update "+strings.Join(updateFlags, " ")+" "+held.Name)
	}
}

// addNetworkReconnectTask adds the task of connecting a container to a network again, unless either is excluded.
func (c *backupComparison) addNetworkReconnectTask(a state.Attachment) {
	if !slices.ContainsFunc([]string{a.Part(), "application." + a.Application, "network." + a.Network}, c.isExcluded) {
		c.addTask("Container "+a.Name+" is not on the network "+a.Network, "Connect it on "+a.Node,
			document.Connection{Attachment: a}.Command())
	}
}

func (c *backupComparison) compareMounts(ctx context.Context) (err error) {
	wanted := lists.Filter(c.Mounts, func(m document.KeptMount) bool { return !c.isExcluded(m.Source) })
	for _, onNode := range words.GroupBy(wanted, func(m document.KeptMount) string { return m.Node }) {
		h, isConnected := c.ws.Host(onNode[0].Node)
		if !isConnected {
			continue
		}
		found := h.InspectPaths(ctx, lists.SortedUnique(lists.Map(onNode, func(m document.KeptMount) string {
			return m.Path
		}))).Paths
		for _, m := range onNode {
			pathKind := lists.Find(found, func(p state.LocalPath) bool { return p.Path == m.Path }).Kind
			err = errors.Join(err, c.compareKeptMount(ctx, m, pathKind))
		}
	}
	return err
}

// compareKeptMount adds a task for a mount that the restore has kept, if it does not continue the backup's data. pathKind is
// what the host has at the mount's path.
func (c *backupComparison) compareKeptMount(ctx context.Context, m document.KeptMount, pathKind string) error {
	addTask := func(cause, part string) {
		c.addRestoreTask(cause, "Unless you want the current state, restore it", part)
		if m.Optional {
			c.tasks[len(c.tasks)-1].Task.Kind = document.TaskOptional
		}
	}
	switch isVacant := pathKind == state.PathMissing || pathKind == state.PathEmpty; {
	case pathKind == "":
		return fmt.Errorf("%s did not report the state of %s", m.Node, m.Path)
	case isVacant && m.Inner != "":
		choice := archive.NewSelection([]string{m.Inner})
		err := planning.CountAndSizeSelectedFiles(ctx, c.ws,
			workspace.BackupRef{Repository: c.Repository, ID: c.Backup}, m.Source, choice)
		if choice.FileCount > 0 {
			addTask(m.Path+" on "+m.Node+" is missing or an empty directory, unlike in the backup",
				state.DataDirectory+"."+m.Path)
		} else if !errors.As(err, new(*archive.MissingPathsError)) {
			return err
		}
	case isVacant:
		addTask(m.Source+" is empty, unlike in the backup", m.Source)
	case m.Volume != "":
		created, err := c.world.Contents.VolumeCreationTime(ctx, m.Node, m.Volume)
		if created.After(m.ReadAt) {
			addTask(m.Source+" was recreated after the backup, so its data differs", m.Source)
		}
		return err
	}
	return nil
}

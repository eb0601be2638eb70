package view

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/egress"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// riskWeakensProtection is shown in place of the risk of an otherwise safe step that reduces the protection of backups.
const riskWeakensProtection document.Risk = "weakens"

var riskTones = map[document.Risk]layout.Tone{
	document.Interrupts: layout.Warning, riskWeakensProtection: layout.Warning,
	document.Deletes: layout.Critical, document.Destructive: layout.Critical,
}

// displayedRisk returns the risk to show for a step, which can differ from the risk in the plan file.
func (v planView) displayedRisk(step document.Step) document.Risk {
	isOfItsBlock := func(c document.ProtectionChange) bool { return c.Less && c.Backup == step.Schedule.Backup }
	switch {
	case step.Risk == document.Safe && step.Schedule != nil && slices.ContainsFunc(v.Protection, isOfItsBlock):
		return riskWeakensProtection
	case !v.isVerbose && step.Purpose() == document.ForRecovery && needsApprovalOnlyForEmptyHosts(v.Plan, v.approvals):
		return document.Safe // the hosts are empty, so nothing is stopped or replaced
	}
	return step.Risk
}

func (v planView) steps() layout.Block {
	return titled("Steps", v.stepTable(), layout.Paragraph{Text: v.notesForAllSteps()})
}

// notesForAllSteps returns the notes that apply to all steps of the plan, or "" if there are none.
func (v planView) notesForAllSteps() string {
	text := ""
	if v.AsOf != "" {
		text = "The steps read the backups as of " + v.AsOf + "."
	}
	if v.Move != nil {
		text += " " + v.Move.Ahead
	}
	return plain(strings.TrimSpace(text + v.notesOnConcurrentSteps()))
}

// notesOnConcurrentSteps says which steps of a recovery do not wait for their turn. Each sentence has a leading space.
func (v planView) notesOnConcurrentSteps() (text string) {
	isOnNewHost := func(s document.Step) bool {
		return slices.ContainsFunc(v.Fingerprint.Hosts, func(h document.HostPrint) bool {
			return h.NodeID == "" && (h.Name == s.Node || slices.Contains(s.With, h.Name))
		})
	}
	if !v.Recovery.MakesCluster() || v.Move != nil {
		return ""
	}
	onNewHosts := lists.Filter(v.Steps, isOnNewHost)
	if slices.ContainsFunc(onNewHosts, document.Step.RestoresSource) {
		text = " New hosts fetch their data and images during the earlier steps."
	}
	joinsWorker := func(s document.Step) bool { return s.Kind == document.Join && s.Role() == state.RoleWorker }
	if lists.Count(onNewHosts, joinsWorker) > 1 {
		text += " New workers join at the same time."
	}
	return text
}

// stepTitle holds the nodes and the short action that identify a step, both in the plan's table and during its run.
type stepTitle struct{ nodes, action string }

// stepTitles returns the titles of the plan's steps in order, followed by those of the backups and schedules that
// apply runs afterwards.
func (v planView) stepTitles() []stepTitle {
	titles := lists.Map(v.Steps, func(s document.Step) stepTitle { return v.groupTitle([]document.Step{s}) })
	return append(titles, lists.Map(postPlanSteps(v.Plan), func(s postPlanStep) stepTitle { return s.stepTitle })...)
}

// displayedStepCount returns the number of steps on screen, including the backups and schedules that apply runs afterwards.
func (v planView) displayedStepCount() int { return len(v.Steps) + len(postPlanSteps(v.Plan)) }

// numberedStepLabel returns the first cell of a step's row: its right-aligned number and its kind.
func (v planView) numberedStepLabel(number int, kind string) string {
	return fmt.Sprintf("%*d. %s", len(strconv.Itoa(v.displayedStepCount())), number, kind)
}

// stepNodesOrRepositories returns the nodes or repositories that some steps act on.
func stepNodesOrRepositories(steps ...document.Step) (nodes []string) {
	for _, s := range steps {
		nodes = lists.AppendIfAbsent(lists.AppendIfAbsent(nodes, stepTargetName(s)), s.With...)
	}
	return nodes
}

func (v planView) stepTable() layout.Table {
	rows := lists.Map(v.stepsGroupedByRow(), v.stepRow)
	return layout.Table{Rows: append(rows, lists.Map(postPlanSteps(v.Plan), v.postPlanStepRow)...)}
}

// stepsGroupedByRow groups the plan's steps by table row. More than maxUngroupedSimilarSteps steps that differ only in
// their nodes or sources share one row, unless the output is verbose.
func (v planView) stepsGroupedByRow() (groups [][]document.Step) {
	steps := v.Steps
	if !v.isVerbose {
		groups, steps = foldedMaintenance(steps), slices.DeleteFunc(slices.Clone(steps), document.Step.Maintains)
	}
	for _, group := range words.GroupBy(steps, func(step document.Step) string {
		action := v.describeAction(step)
		if restoresNonDumpSource(step) {
			action = words.MaskNodeInMessage(action, sourceID(step))
		}
		return fmt.Sprintln(step.Kind, v.displayedRisk(step), action, v.stepDetails(step))
	}) {
		if len(group) > maxUngroupedSimilarSteps && !v.isVerbose {
			groups = append(groups, group)
		} else {
			groups = slices.AppendSeq(groups, slices.Chunk(group, 1))
		}
	}
	slices.SortFunc(groups, func(a, b []document.Step) int { return a[0].ID - b[0].ID })
	return groups
}

// groupTitle returns the title of the row for one step, or for several similar ones.
func (v planView) groupTitle(group []document.Step) stepTitle {
	step, action := group[0], v.describeAction(group[0])
	if len(group) > 1 && restoresNonDumpSource(step) {
		action = strings.Replace(action, sourceID(step), describeSourceKindCounts(lists.Map(group, restoredSource)), 1)
	}
	return stepTitle{nodes: abbreviateNamesForCell(stepNodesOrRepositories(group...)), action: action}
}

func (v planView) postPlanStepRow(s postPlanStep) layout.Row {
	details := lists.Map(s.details, func(text string) layout.Block { return layout.Paragraph{Text: plain(text)} })
	return layout.Row{Cells: []string{v.numberedStepLabel(s.number, string(s.kind)), s.nodes, s.action}, Details: details}
}

// describeStepNumbers says which numbers a row of several steps stands for. Other rows' steps may lie in between.
func describeStepNumbers(group []document.Step) string {
	first, last := group[0].ID, group[len(group)-1].ID
	if last-first+1 == len(group) {
		return fmt.Sprintf("steps %d-%d", first, last)
	}
	return fmt.Sprintf("%d of steps %d-%d", len(group), first, last)
}

func (v planView) stepRow(group []document.Step) layout.Row {
	step, title, risk := group[0], v.groupTitle(group), v.displayedRisk(group[0])
	var remarks []string
	if len(group) > 1 {
		remarks = append(remarks, describeStepNumbers(group))
	}
	if risk != document.Safe {
		remarks = append(remarks, string(risk))
	}
	if len(remarks) > 0 {
		title.action += " (" + strings.Join(remarks, ", ") + ")"
	}
	details, nodes := v.stepDetails(step), stepNodesOrRepositories(group...)
	if isShortened := len(nodes) > maxUngroupedSimilarSteps; isShortened && (risk != document.Safe || v.isVerbose) {
		details = append(details, layout.Paragraph{Label: "Nodes", Text: strings.Join(nodes, ", ")})
	}
	name := v.numberedStepLabel(step.ID, string(step.Kind))
	return layout.Row{Cells: []string{name, title.nodes, title.action}, Tone: riskTones[risk], Details: details}
}

// stepDetails returns what must be reviewed with a step: its side effects, the commands that it runs, and its sources.
func (v planView) stepDetails(step document.Step) []layout.Block {
	text := step.Notice
	if v.isVerbose {
		text = step.Reason + "\nThen " + DescribeQuorumMargin(step.Margin) + "."
		if codes := stepHazardCodes(v.Plan, step.ID); len(codes) > 0 {
			text += " See " + words.List(codes) + "."
		}
	} else if step.Kind == document.ArchiveData && step.Data != nil && !step.IsForUndo() {
		text = describeDatabaseMethods(step.Data.Sources)
	} else if v.shortActionText(step) == "" {
		_, text, _ = strings.Cut(step.Reason, ". ")
	}
	details := []layout.Block{layout.Paragraph{Text: text}, layout.Code(diag.Hide(step.Command))}
	runs := func(label, command string) {
		details = append(details, layout.Paragraph{Text: labeledRedactedCommand(label, command)})
	}
	commands := step.DrillCommands
	if step.Data != nil {
		commands = slices.Concat(step.Data.Commands, commands)
	}
	for _, c := range commands {
		place := c.Node
		if c.Service != "" {
			place += " in " + c.Service
		}
		runs("Runs for "+c.Source+" on "+place, commandLine(c.Args))
	}
	if to := step.KeyTo; to != nil && to.Command != "" {
		runs("Passes the new key to", to.Command)
	} else if to != nil && !v.isVerbose {
		details = append(details, layout.Paragraph{Text: "Writes the new key to " + to.File + ", encrypted."})
	}
	return append(append(details, v.discoveredSourcesTable(step), idleVolumesParagraph(step), v.retention(step.Prune)), v.figures[step.ID]...)
}

// labeledRedactedCommand returns a label, and below it a shell command with its secrets hidden.
func labeledRedactedCommand(label, command string) string {
	return label + ":\n$ " + plain(diag.Hide(command)) + "\n"
}

func commandLine(args []string) string { return strings.Join(lists.Map(args, words.Argument), " ") }

// describeDatabaseMethods returns a line for each dump, and for each method by which databases are copied.
func describeDatabaseMethods(sources []document.DataSource) (text string) {
	var databases []state.Database
	for _, d := range lists.Filter(sources, func(d document.DataSource) bool { return d.LeftOut == "" }) {
		databases = append(databases, d.Databases...)
		if d.Dump != nil && d.Dump.Kind != "" {
			text += d.ID() + " is " + d.Dump.Words() + ".\n"
		} else if d.Dump != nil {
			text += labeledRedactedCommand("Dumps "+d.ID()+" in "+d.Dump.Service, commandLine(d.Dump.Command))
		}
	}
	for _, group := range words.GroupBy(databases, func(d state.Database) string { return d.Method }) {
		names := lists.AppendIfAbsent(nil, lists.Map(group, state.Database.Words)...)
		text += "Copies " + words.Few(names, defaultMaxTableRows) + " " + group[0].MethodWords() + ".\n"
	}
	return text
}

// describeAction returns a few words on what a step does. It falls back to the first sentence of the step's reason.
func (v planView) describeAction(step document.Step) string {
	first, _, _ := strings.Cut(step.Reason, ". ")
	return cmp.Or(v.shortActionText(step), words.Clause(first))
}

// actionTextByStepKind maps a kind of step to its short description, for the kinds whose description needs no details.
var actionTextByStepKind = map[document.Kind]string{
	document.Stop:             "stop Docker",
	document.Start:            "start Docker",
	document.Unlock:           "unlock the manager",
	document.Archive:          "copy the swarm state",
	document.CatchChanges:     "keep the last changes for the undo",
	document.StoreChanges:     "add the last changes to the undo",
	document.Retain:           "protect anonymous volumes",
	document.Hold:             "stop Docker until the new cluster exists",
	document.Fence:            "stop Docker, and move any swarm state aside",
	document.Save:             "store a safety copy of the swarm state",
	document.Prepare:          "build the new swarm state",
	document.Restore:          "install the new state, move any old one aside",
	document.Init:             "start the new cluster",
	document.RemoveNode:       "remove the node entry",
	document.UpdateNode:       "set labels and availability",
	document.Await:            "wait for workers to reconnect",
	document.RotateJoinTokens: "replace the join tokens",
	document.RotateUnlockKey:  "replace the unlock key",
	document.Check:            "run your check",
	document.Promote:          "promote to manager",
	document.Demote:           "demote to worker",
	document.Leave:            "leave the swarm",
	document.UpdateSwarm:      "change the swarm's settings",
	document.Adapt:            "adapt services to their nodes and images",
	document.CopyAhead:        "copy the data while the applications run",
	document.CatchUp:          "back up, and copy the changes while the applications run",
	document.StopOld:          "stop the applications, and back up their last writes",
	document.StartNew:         "restore the last changes, and start the applications",
	document.RetireOld:        "finish the move, and make a backup",
	document.SetAside:         "rename the old copies",
	document.CopyBackup:       "copy the backup",
	document.PutSchedule:      "install the binary, the configuration and a timer",
	document.TakeSchedule:     "remove the timer, the binary and the keys",
	document.Authorize:        "set up the schedule's ssh key",
	document.Revoke:           "remove the schedule's ssh key",
	document.DeleteFormer:     "delete the data that was set aside",
}

// shortActionText returns a few words on what a step does, or "" if only the step's reason describes its effects.
func (v planView) shortActionText(step document.Step) string {
	host := lists.Find(v.Fingerprint.Hosts, func(h document.HostPrint) bool { return h.Name == step.Node })
	endsRestore := step.Kind == document.Resume && step.RestoresData() && v.Recovery == nil
	beginsOrRestores := func(s document.Step) bool {
		if s.RestoresSource() {
			return true
		}
		return s.Kind == document.Quiesce && s.RestoresData() && s.DataRestore.ID == step.DataRestore.ID
	}
	switch {
	case step.Kind.HoldsEngine() && host.NodeID+host.ClusterID == "" && v.displayedRisk(step) == document.Safe:
		return "make sure that no old swarm is running"
	case endsRestore && !slices.ContainsFunc(v.Steps, beginsOrRestores):
		return "" // the step may close an interrupted restore whose data was never restored
	case endsRestore && len(step.DataRestore.Services)+len(step.DataRestore.InPlaceOf) == 0:
		return "finish the restore, and start what it stopped"
	case step.Kind == document.Start && step.Risk == document.Interrupts:
		return "restart Docker"
	case step.IsForUndo() && step.Kind == document.Verify:
		return "check the backup for the undo, and store it"
	case step.IsForUndo() && step.Data != nil:
		return dataActionText(step) + " for the undo"
	case step.Kind == document.Verify && step.Drill != "":
		return "test the backup in a drill on " + step.Drill + ", and store it"
	case step.Kind == document.Verify:
		return "check the backup, and store it"
	case step.Kind == document.RemoveNode && step.Risk == document.Safe:
		return "remove an old node entry"
	case step.Kind == document.Join:
		return "join as a " + cmp.Or(step.Role(), "node")
	case step.Kind == document.Rebalance:
		return "restart " + step.Service + " to spread its tasks"
	case step.Change != nil && step.Change.Labels == nil:
		return "set the availability to " + step.Change.Availability
	case step.Change != nil && step.Change.Availability == "":
		return "set the labels"
	case step.Tie != nil && step.Tie.Home == "":
		return "remove the temporary constraint of " + step.Tie.Service
	case step.Tie != nil:
		return "constrain " + step.Tie.Service + " to the node with its data"
	case step.Prune != nil:
		return fmt.Sprintf("prune backup %q: delete %d, keep %d", step.Backup, len(step.Prune.Remove), len(step.Prune.Keep))
	case step.Await != nil:
		containers := lists.Map(step.Await.Containers, func(c document.ContainerAt) string { return c.Name })
		return "wait for " + namesOrCount(slices.Concat(step.Await.Services, containers), "services and containers")
	}
	return cmp.Or(maintenanceAction(step), step.WALAction(), dataActionText(step), actionTextByStepKind[step.Kind])
}

// dataActionText returns a few words on what a step does to applications or their data, or "" for any other step.
func dataActionText(step document.Step) string {
	// A step has only the fields that apply to its kind.
	var data document.DataWork
	if step.Data != nil {
		data = *step.Data
	}
	var restore document.DataRestore
	if step.DataRestore != nil {
		restore = *step.DataRestore
	}
	services := slices.Concat(data.Services, restore.Services)
	containers := lists.Map(step.Containers, func(c document.ContainerWork) string { return c.Name })
	switch {
	case len(data.Commands) > 0 && len(services) == 0:
		return "run your commands"
	case step.Kind == document.Quiesce && len(services) > 0:
		return "scale " + words.Few(services, maxListedNames) + " to 0"
	case step.Kind == document.Quiesce && step.RestoresData():
		return "record the restore in the swarm"
	case step.Kind == document.Resume && restore.Postponed != nil:
		return "start what has its data"
	case step.Kind == document.Resume && !step.GivesScaleBack() && len(restore.InPlaceOf) == 0:
		return "start " + namesOrCount(services, "services")
	case step.Kind == document.ArchiveData:
		return data.Words(step.Kind)
	case step.Kind == document.Seal && slices.Contains(step.Allowed, egress.Everything):
		return "remove the seal"
	case step.Kind == document.Seal:
		return "seal its containers, and test that"
	case len(restore.Scripts) > 0 && len(restore.Replays) > 0:
		return "restore " + sourceID(step) + ", replay its WAL, and run its script"
	case len(restore.Scripts) > 0:
		return "restore " + sourceID(step) + ", and run its script"
	case len(restore.Replays) > 0:
		return "restore " + sourceID(step) + ", and replay its WAL"
	case step.Kind == document.RestoreVolume && step.RestoresData() && restore.Dump == nil:
		return "restore " + sourceID(step)
	case step.Kind == document.LoadImage && step.RestoresData():
		return "load " + sourceID(step)
	case step.Kind == document.RestoreFiles && len(restore.Routes) > 0:
		return "add missing middlewares for the restored routes"
	case step.Kind == document.RestoreFiles:
		return "restore " + words.Count(len(restore.Paths), "path", "paths") + " without stopping anything"
	case step.Kind == document.StopContainers:
		return "stop " + words.List(containers)
	case step.Kind == document.RestoreContainers && step.Risk == document.Safe: // a riskier step also replaces containers
		return "restore " + namesOrCount(containers, "containers")
	case step.Objects != nil:
		objects := lists.Map(step.Objects.Objects, func(o document.ObjectBack) string { return cmp.Or(o.As, o.Name) })
		return "restore " + namesOrCount(objects, step.Objects.Kind+"s")
	case step.Adapt != nil && len(step.Adapt.Stopped) > 0:
		return "stop " + words.List(step.Adapt.Stopped)
	case step.Adapt != nil && len(step.Adapt.Connections) > 0:
		return "connect to the restored networks"
	}
	return ""
}

// namesOrCount returns the names as a list, or their count if there are more than maxUngroupedSimilarSteps. Without
// names it returns "the" and the plural.
func namesOrCount(list []string, plural string) string {
	if len(list) > maxUngroupedSimilarSteps {
		return fmt.Sprint(len(list), " ", plural)
	}
	return cmp.Or(words.List(list), "the "+plural)
}

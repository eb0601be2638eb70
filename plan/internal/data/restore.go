package data

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/schema"
)

// These timeouts limit the steps of a restore: stopping services, restoring one source, and starting or adapting
// services.
const (
	stopWorkloadsTimeout = 10 * time.Minute
	restoreDataTimeout   = 12 * time.Hour
	ResumeTimeout        = 5 * time.Minute
)

// containersStoppedByInterruptedRun returns the IDs of the containers that an interrupted run has stopped, for r itself
// or for a restore that r supersedes.
func (p *Planner) containersStoppedByInterruptedRun(r Restore) (ids []string) {
	for _, o := range cluster.PendingRestores(p.Cluster.Observed) {
		if o.ID == r.ID || slices.Contains(r.SupersededRestoreIDs, o.ID) {
			ids = append(ids, o.Stopped...)
		}
	}
	return ids
}

// addRestoreVolumeStep adds the step that restores the volume or directory d, and its hazards. firstRead is
// the FirstRead of the restored backup.
func (p *Planner) addRestoreVolumeStep(r Restore, d RestoredSource, firstRead time.Time) {
	b := backupActuallyStoringSource(r.From.Backup, d.BackupRecord)
	if b != r.From.Backup {
		firstRead = b.FirstRead()
	}
	where := fmt.Sprintf("volume %q", d.Destination.Volume)
	if d.Destination.Kind == schema.DataDirectory {
		where = d.Destination.Path
	} else if d.BackupRecord.Anonymous != "" {
		where = "the anonymous volume " + state.UnescapeSourceNameWithoutNode(d.BackupRecord.Name)
	}
	isOverwritten := d.isOverwrittenBy(r)
	gone := d.IsDestinationEmpty() && !isOverwritten
	r.ReplacesExistingData = r.ReplacesExistingData && !d.OnlyIfMissing || isOverwritten
	was := cluster.HostRestoreOf(p.Cluster.Membership.Nodes, r.ID, d.BackupRecord.ID())
	back := was != nil && was.Phase == state.RestoreDone
	displaced := p.describeDisplacedAnonymousVolume(r, d)
	risk, what := document.Safe, "The destination has no data now"
	switch {
	case back:
		what = "This was done before the interruption, and is not done again"
	case displaced != "":
		risk, what = document.Destructive, displaced
	case gone:
	case r.ReplacesExistingData:
		risk, what = document.Destructive, "The current data is moved aside, not deleted"
	default:
		what = "If the destination has data, that data is kept and nothing is restored"
	}
	if slices.ContainsFunc(d.BackupRecord.PostgreSQLPrimaries(), state.Database.CanStartTimeline) {
		what += ". A restored PostgreSQL primary continues on a new timeline"
	}
	notice := ""
	if finished := p.describeCompletedServices(d); finished != "" && r.Purpose != PurposeRecovery {
		what += ". " + finished
		notice = words.Sentence(finished)
	}
	if readers := describeSetAsideReaders(d); readers != "" && r.ReplacesExistingData && !back && !gone {
		what, notice = what+". "+readers, strings.TrimSpace(notice+" "+words.Sentence(readers))
	}
	replays := p.replaysFor(r, d)
	if text := p.describeReplays(b, d.BackupRecord, replays); text != "" {
		what, notice = what+"."+strings.TrimSuffix(text, "."), strings.TrimSpace(notice+text)
	}
	asOf := cmp.Or(replayedUntil(replays), firstRead)
	links := FindRetargetedSymlinks(r.From.Backup, d.BackupRecord, &d.Destination, d.Node, r.ReplacesExistingData)
	where += d.describeSymlinkTarget(links)
	moved := ""
	origin := document.Origin{Application: d.BackupRecord.Application, TakenAt: asOf}
	if d.BackupRecord.Node != d.Destination.Node {
		moved = fmt.Sprintf(", from %s", d.BackupRecord.Node)
		origin.Node = d.BackupRecord.Node
	}
	those := "the data from"
	if old, into := state.SplitSourceAndRestoreTarget(d.BackupRecord.ID()); into != "" {
		moved, those = moved+", the copy of "+old, "the data that "+old+" had"
	}
	payload := document.DataRestore{
		ID:           r.ID,
		Backup:       b.ID,
		Services:     slices.Clone(d.Destination.Quiesce),
		Kind:         d.Destination.Kind,
		Name:         d.Destination.Name,
		Volume:       d.Destination.Volume,
		Path:         d.Destination.Path,
		Inside:       d.BackupRecord.Inside,
		ObjectSHA256: d.archive.SHA256,
		Bytes:        d.BackupRecord.Bytes,
		Files:        d.BackupRecord.Files,
		Replace:      r.ReplacesExistingData,
		Gone:         gone,
		Outer:        d.BackupRecord.OuterPath(),
		Nested:       d.BackupRecord.NestedPaths(),
		Replays:      replays,
	}
	id := p.AddRestoreStep(d.Node, document.RestoreVolume, risk, restoreDataTimeout, payload,
		"Restores %s on %s from backup %s (%s old, %s in %s%s). %s",
		where, d.Destination.Node, b.ID, words.Span(p.In.Now.Sub(firstRead)), words.DecimalSize(d.BackupRecord.Bytes),
		words.Count(int(d.BackupRecord.Files), "file", "files"), moved, what)
	p.Plan.Steps[id-1].Repository = p.Places.LendingBackupByID(r.From, d.BackupRecord.Earlier).Repository
	p.Plan.Steps[id-1].Origin, p.Plan.Steps[id-1].Notice = &origin, notice
	if r.ReplacesExistingData { // Otherwise the step keeps the files of the network share.
		p.Plan.Steps[id-1].DataRestore.BareMountPoint = pathIfShareMountIsMissing(r.From.Backup, d)
	}
	if back {
		links.TargetNeedingApproval = nil // Nothing is replaced a second time.
	}
	p.allowChangedSymlinks(id, d.BackupRecord, links,
		"To leave that path unchanged, add: "+cmdline.Exclude(d.BackupRecord.ID()))
	p.warnOfChangedDatabaseImage(r, d)
	p.warnOfFlawedCopy(id, r, d.BackupRecord)
	p.warnOfDatabaseOmissions(r, d.BackupRecord)
	p.warnOfUnsafeStores(d.BackupRecord)
	p.warnOfNewUnloggedTables(d.BackupRecord, replays)
	p.warnOfTimesAroundReplays(id, r, d, replays)
	p.warnOfCopyFromOtherMachine(p.Places.LendingBackupByID(r.From, d.BackupRecord.Earlier), d.BackupRecord)
	if away := d.BackupRecord.ID() + "@" + d.BackupRecord.AwayOn; b.Holds(away) {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code: diag.ReadElsewhere,
			Text: fmt.Sprintf("At the time of backup %s, the service that uses %s ran on %s without that data. "+
				"What it wrote on that node is not restored.", b.ID, d.BackupRecord.ID(), d.BackupRecord.AwayOn),
			Remedy: fmt.Sprintf("To see those files: requeen backup files %s %s", b.ID, words.Argument(away)),
		})
	}
	if r.Purpose != PurposeRecovery && !back {
		p.warnOfPlacementConflicts(id, r, d)
	}
	other := ""
	// In a recovery, the restore of the swarm reports the other branch.
	if p.In.Restore == "latest" && r.Purpose != PurposeRecovery {
		other = p.finder.OtherBranchNote()
	}
	switch {
	case back:
	case displaced != "":
		p.AddHazard(diag.DataReplaced, id, d.Destination.Node,
			"The current data of %s is replaced by the data from %s ago (%s). %s",
			where, words.Span(p.In.Now.Sub(asOf)), document.RestoredTimeWords(asOf, replays), displaced)
	case gone:
		p.finder.WarnOfOtherBranch(r.From.Backup, other)
	case r.ReplacesExistingData:
		unseen := p.describeWritesInNoBackup(d.BackupRecord.ID())
		if p.In.Restore == "latest" {
			unseen += p.finder.UnreadRepositoriesNote() + other
		}
		p.AddHazard(diag.DataReplaced, id, d.Destination.Node,
			"The current data of %s on %s is replaced by %s %s ago (%s). It is moved aside, not deleted%s",
			where, d.Destination.Node, those, words.Span(p.In.Now.Sub(asOf)), document.RestoredTimeWords(asOf, replays), unseen)
	case d.BackupRecord.Shared: // A share outlives the hosts, so its data is newer than any backup.
		p.AddHazard(diag.DataKept, id, d.Destination.Node, "If the share %s holds any data, that data is kept and "+
			"nothing is restored", where)
	default:
		p.AddHazard(diag.DataKept, id, d.Destination.Node, "If %s on %s holds any data, that data is kept and nothing is "+
			"restored. To replace it: %s", where, d.Destination.Node,
			p.OfferLostData(cmdline.PlanRestore(b.ID, d.BackupRecord.ID())))
	}
}

// AddRestoreStep adds a restore step on node n with the payload r and a formatted description. It returns the step's ID.
func (p *Planner) AddRestoreStep(
	n *cluster.Node, kind document.Kind, risk document.Risk, timeout time.Duration, r document.DataRestore,
	format string, args ...any,
) int {
	return p.AddNodeStep(n, document.Step{
		Kind:           kind,
		Risk:           risk,
		TimeoutSeconds: draft.Seconds(timeout),
		DataRestore:    &r,
		Reason:         words.Sentence(fmt.Sprintf(format, args...)),
	})
}

// NewRestoreID returns a new ID for a data restore from backup c, in the format of a recovery's ID. Each restore needs
// a unique ID, because a host treats a restore with a known ID as done.
func (p *Planner) NewRestoreID(c *lineage.Candidate) string { return p.restoreID(c, "data") }

// NewContainersOnlyRestoreID returns a new ID for a restore of only containers. It differs from the ID that NewRestoreID
// returns for the same backup.
func (p *Planner) NewContainersOnlyRestoreID(c *lineage.Candidate) string {
	return p.restoreID(c, "containers")
}

func (p *Planner) restoreID(c *lineage.Candidate, purpose string) string {
	sum := sha256.Sum256([]byte(p.Plan.Cluster + "\x00" + p.Plan.SwarmID + "\x00" + p.Plan.ConfigSHA256 + "\x00" +
		purpose + "\x00" + c.Backup.ID + "\x00" + p.Plan.PlannedAt.Format(time.RFC3339Nano)))
	return p.Plan.PlannedAt.Format(state.IDTime) + "-" + hex.EncodeToString(sum[:3])
}

// includesSource reports whether list includes the source with the given ID.
func includesSource(list []RestoredSource, source string) bool {
	return slices.ContainsFunc(list, func(d RestoredSource) bool { return d.BackupRecord.ID() == source })
}

// DescribePendingRestoreServices returns the services of an interrupted restore as a sorted list for a message, or ""
// if it has none.
func DescribePendingRestoreServices(r *cluster.PendingRestore) string {
	names := slices.Concat(r.Waiting, r.Again)
	slices.Sort(names)
	return words.List(names)
}

const addConstraintToStackFileMessage = "If a stack deploys it, add the constraint to the stack file too " +
	"(deploy.placement.constraints), or the next deployment removes it."

// warnOfCopyFromOtherMachine adds a hazard if another backup has a good copy of the volume held that was read on a
// different machine. The hazard names the newest such backup.
func (p *Planner) warnOfCopyFromOtherMachine(from *lineage.Candidate, held state.BackupData) {
	id, swarm := held.ID(), p.Cluster.Observed.Swarm
	// The swarm was recovered from its parent epoch, so that is no trial's.
	isOfOtherEpoch := swarm != nil && from.Backup.Epoch != swarm.Epoch && from.Backup.Epoch != swarm.ParentEpoch
	mayBeOfTrial := isOfOtherEpoch && p.In.Config.Capabilities().OwnsHistory
	other := p.finder.NewestUsable(func(b *state.Backup) bool {
		isBeforeRecovery := !mayBeOfTrial && b.Epoch != from.Backup.Epoch && b.TakenAt.Before(from.Backup.TakenAt)
		wasRecovered := isBeforeRecovery && !held.IsSuspect() // A volume that the recovery left out has shrunk.
		hasGoodCopy := b.HoldsAny(id) && !b.Source(id).IsSuspect()
		if !hasGoodCopy || wasRecovered || b.ID == from.Backup.ID {
			return false
		}
		return !b.Source(id).SamePlace(&held) && !p.descendsViaRestore(from.Backup, held, b)
	})
	if held.Kind != schema.DataVolume || other == nil {
		return
	}
	copied := other.Backup.Source(id)
	here, there := held.Node, copied.Node
	if swarm != nil && swarm.Move.HasCarried(id, there, here) {
		return
	}
	switch n := p.Cluster.Membership.Node(here); {
	case here != there:
	case n != nil && copied.Machine == state.MachineMark(n.Host.MachineID):
		here = "another machine called " + here
	default:
		there = "another machine of that name"
	}
	instead := cmdline.PlanRestore(other.Backup.ID, id)
	if !p.In.Config.Capabilities().RestoresParts {
		instead = cmdline.PlanRestore(other.Backup.ID)
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.ReadElsewhere,
		Text: fmt.Sprintf("Backup %s has %s as it was on %s. Backup %s (%s old) has it as it was on %s.",
			from.Backup.ID, id, here, other.Backup.ID, words.Span(p.In.Now.Sub(other.Backup.TakenAt)), there),
		Remedy: "To restore that one instead: " + p.Offer(instead)})
}

// descendsViaRestore reports whether the host in the backup earlier is lost, and held is a good copy that was read after
// a restore had moved the data to another host. If that host is lost too, and with it the record of the restore, the
// two manifests are compared instead.
func (p *Planner) descendsViaRestore(from *state.Backup, held state.BackupData, earlier *state.Backup) bool {
	n := p.Cluster.Membership.Successor(held.Node, held.NodeID)
	if n == nil || held.IsSuspect() {
		return false
	}
	former := earlier.Source(held.ID())
	heir := p.Cluster.Membership.Successor(former.Node, former.NodeID)
	hasNewMachine := heir != nil && heir.Host.MachineID != "" && former.Machine != state.MachineMark(heir.Host.MachineID)
	if heir != n && !hasNewMachine {
		return false
	}
	if held.Machine != state.MachineMark(n.Host.MachineID) {
		return earlier.Epoch == from.Epoch && earlier.TakenAt.Before(from.TakenAt) && descendsFromCopy(&held, former)
	}
	return slices.ContainsFunc(n.FinishedRestoresSince(held.ID(), earlier.TakenAt), func(r state.HostRestore) bool {
		return !r.IsPartial && !r.IsDoneSince(held.TakenAt)
	})
}

// warnOfPlacementConflicts adds hazards for the services that may not start on the node to which d is restored. If a
// service has been writing on another node, those writes stay behind, so the step becomes destructive and needs an
// approval. Nothing is added if a service that uses d has several tasks or replicas, because each of those has its own
// volume.
func (p *Planner) warnOfPlacementConflicts(step int, r Restore, d RestoredSource) {
	to := d.Node.Entry
	if p.Cluster.Observed.Swarm == nil || to == nil {
		return
	}
	users := cluster.UsersOf(p.Cluster.Observed.Swarm, d.Destination.Quiesce, d.Destination.Volume, state.Home(to.ID),
		state.Home(d.BackupRecord.NodeID))
	if slices.ContainsFunc(users, func(s *state.ServiceScale) bool { return len(s.RunsOn) > 1 || s.Replicas > 1 }) {
		return
	}
	for _, s := range users {
		excluding := r.constraintsStillExcludingNode(s, to)
		elsewhere := len(s.RunsOn) > 0 && !slices.Contains(s.RunsOn, to.ID)
		isScaledToZero := len(s.RunsOn) == 0 && s.Replicas == 0 && s.Scale == ""
		start := p.StartOnNodeRemedy(d.Node, excluding, s.Name, isScaledToZero)
		switch {
		case elsewhere:
			on := p.Cluster.Membership.DescribeEntries(s.RunsOn)
			p.Plan.Steps[step-1].Risk = document.Destructive
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code: diag.DataReplaced,
				Step: step,
				Node: d.Destination.Node,
				Text: fmt.Sprintf("%s runs on %s, with a separate volume on that node. "+
					"What it has written since the backup stays on %[2]s. "+
					"After the restore it starts on %[3]s, with the restored data.", s.Name, on, d.Destination.Node),
				Remedy: fmt.Sprintf("To keep those writes, stop the clients of %s from writing, "+
					"declare %s on %s once more, and back it up (requeen apply -backup). "+
					"Then declare it on %s again, and repeat this plan.",
					s.Name, d.BackupRecord.ID(), on, d.Destination.Node),
			})
			if len(excluding) > 0 || !to.TakesTasks() && !to.Down() {
				p.Plan.Hazards[len(p.Plan.Hazards)-1].Remedy += " " + start
			}
		case len(excluding) > 0:
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code:   diag.NotAsItWas,
				Node:   d.Destination.Node,
				Remedy: start,
				Text: fmt.Sprintf("%s can't start on %s, where its data is restored: %s %s it off that node.", s.Name,
					d.Destination.Node,
					words.List(excluding), words.Plural(len(excluding), "keeps", "keep")),
			})
		case !to.TakesTasks() && !to.Down():
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code: diag.NotAsItWas,
				Node: d.Destination.Node,
				Remedy: "After the apply: docker node update --availability active " +
					p.Cluster.Membership.UniqueHostnameOrID(to),
				Text: fmt.Sprintf("%s can't start on %s, where its data is restored, "+
					"because that node accepts no tasks now.", s.Name,
					d.Destination.Node),
			})
		case r.replacesServiceSpec(s.Name): // The service gets its replica count from the backup.
		case isScaledToZero && placement.AnyOtherNodeSatisfies(p.Cluster.Observed.Swarm.Nodes, s.Constraints, to.ID):
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code:   diag.DataLeftBehind,
				Node:   d.Destination.Node,
				Remedy: start,
				Text: fmt.Sprintf("%s stays scaled to 0. When you start it, "+
					"the swarm may choose a node other than %s, where it would run without its data.", s.Name,
					d.Destination.Node),
			})
		}
	}
}

// constraintsStillExcludingNode returns the current placement constraints of service s that will still exclude node n after the
// restore.
func (r Restore) constraintsStillExcludingNode(s *state.ServiceScale, n *state.SwarmNode) []string {
	if r.replacesServiceSpec(s.Name) {
		return nil
	}
	constraints := s.Constraints
	if isAdapted := r.Objects == nil || slices.Contains(r.Objects.RemainingSteps.ServicesToAdapt, s.Name); isAdapted &&
		r.Target != nil {
		constraints = placement.RewriteConstraintsToSuccessors(constraints, r.Target.Successions)
	}
	return placement.UnsatisfiedConstraints(n, constraints)
}

// replacesServiceSpec reports whether r replaces the spec of an existing service with the spec from the backup.
func (r Restore) replacesServiceSpec(service string) bool {
	objects := r.RequestedObjectSteps()
	return slices.ContainsFunc(slices.Concat(objects.StepsBeforeData.Steps,
		objects.DatabaseServerSteps.Steps, objects.RemainingSteps.Steps),
		func(d PendingObjectStep) bool {
			return d.Step.Kind == document.UpdateService && d.ChangeNeedingApproval != "" &&
				d.Step.Objects.Objects[0].Name == service
		})
}

// StartOnNodeRemedy returns a remedy with the commands that make a service start on node n, and on no other, after the restore.
// excluding lists the constraints that must be removed. scaled is set if somebody scaled the service to 0 by hand.
func (p *Planner) StartOnNodeRemedy(n *cluster.Node, excluding []string, service string, scaled bool) string {
	on := n.Entry
	text := "After the apply, let it start on " + n.Declared.Name + ": "
	if !on.TakesTasks() && !on.Down() {
		text += "docker node update --availability active " + p.Cluster.Membership.UniqueHostnameOrID(on) + ", then "
	}
	text += "docker service update"
	for _, c := range excluding {
		text += " --constraint-rm " + words.Argument(c)
	}
	text += " --constraint-add " + words.Argument(p.Cluster.Observed.Tie(on))
	if scaled {
		text += " --replicas 1"
	}
	return text + " " + service + ". " + addConstraintToStackFileMessage
}

// IsSourceWorthRestoring reports whether the source held is worth restoring along with the wanted sources: it is
// neither redundant nor an empty anonymous volume.
func (p *DestinationResolver) IsSourceWorthRestoring(b *state.Backup, held state.BackupData, wanted func(id string) bool) bool {
	return !p.SkipsSourceAlthoughWanted(b, held, wanted) && !p.IsEmptyAnonymousVolume(held)
}

// ServiceMountsAsData is like ServiceMountsSource, but ignores mounts of system directories above place, such as / for a
// monitoring agent.
func ServiceMountsAsData(a *state.Application, place *cluster.Source) bool {
	own := *a
	own.Mounts = lists.Filter(a.Mounts, func(m state.DataMount) bool {
		dir := m.Directory()
		return dir == "" || !state.IsPathWithin(place.Path, dir) ||
			dir == place.Path || applications.MayHoldApplicationData(dir, "")
	})
	return ServiceMountsSource(&own, place)
}

// IsOnlyVisibleViaSystemMount reports whether service a can reach d only through a mount of a system directory above
// it, such as /.
func (d RestoredSource) IsOnlyVisibleViaSystemMount(a *state.Application) bool {
	place := &d.Destination
	if storage := d.Node.Host.Storage; storage != nil && !ServiceMountsSource(a, place) {
		if v := storage.Volume(place.Volume); v != nil && v.Device != "" {
			place = &cluster.Source{Kind: state.DataDirectory, Path: v.Device}
		}
	}
	return ServiceMountsSource(a, place) && !ServiceMountsAsData(a, place)
}

// ReplacesTaggedImage reports whether the load replaces a different image that a node has under the same tag.
func (l ImageLoad) ReplacesTaggedImage() bool {
	image := l.Source.Image
	return !l.OnlyIfMissing && slices.ContainsFunc(l.Nodes, func(n *cluster.Node) bool {
		return hasImageUnderAllReferences(n, image, nil, false) && !hasImageUnderAllReferences(n, image, nil, true)
	})
}

// UnfinishedRollbackRefusal returns the refusal to end the interrupted rollback r with a restore of only data, because the
// services would start with their newer specs. The command that finishes the rollback leaves out the excluded parts.
func (p *DestinationResolver) UnfinishedRollbackRefusal(
	goal cluster.Goal, r *cluster.PendingRestore, excluded ...string,
) *cluster.Unmet {
	restore := cmdline.ApplyRestore(p.Cluster.History.RestoreArgumentToRepeat(r.RestoreRecord, r.Sources...)).
		WithStoredParts(r.Rollback.Parts).Excluding(excluded...)
	return &cluster.Unmet{
		Code:   diag.RollbackUnfinished,
		About:  goal,
		Reason: "A rollback to backup " + r.Backup + " was interrupted, and its applications are stopped.",
		Remedy: "To finish it: " + p.Offer(restore),
	}
}

const anonymousVolumeKeptMessage = "The current anonymous volume is kept for at least a week"

// IsEmptyAnonymousVolume reports whether held is a service's anonymous volume that had no files and is not named in
// -only. It need not be restored, because the next task gets an empty volume without any change to the service.
func (p *DestinationResolver) IsEmptyAnonymousVolume(held state.BackupData) bool {
	_, isOfService := held.ServiceVolume()
	hasOnlyFolders := held.Lasting != nil && held.Lasting.Files == 0 &&
		held.Bytes == held.Files*state.IncrementalFileOverheadBytes &&
		held.Grade().IsTrusted()
	return isOfService && (held.Empty() || hasOnlyFolders) && !slices.Contains(p.In.Only, held.ID())
}

// ServicesWithRestoredAnonymousVolumes returns the services whose anonymous volumes are restored together with the
// swarm from backup c.
func (p *DestinationResolver) ServicesWithRestoredAnonymousVolumes(c *lineage.Candidate) (names []string) {
	for _, held := range c.Backup.Data {
		v, isOfService := held.ServiceVolume()
		if isOfService && p.RestoredWithSwarmFilter(c)(held.ID()) && !p.IsEmptyAnonymousVolume(held) {
			names = append(names, v.Service)
		}
	}
	return names
}

// DescribeLostAnonymousVolume returns the warning that a service loses its anonymous volume held when Docker restarts
// on the surviving manager n. The volume that stays on the host is newer than any backup. It returns "" for any other
// kind of source, and for a cache.
func (p *DestinationResolver) DescribeLostAnonymousVolume(b *state.Backup, held state.BackupData, n *cluster.Node) string {
	v, isOfService := held.ServiceVolume()
	if !isOfService || !n.IsManager() || held.Empty() || p.Cluster.Durability.IsDisposableInBackup(held) {
		return ""
	}
	return fmt.Sprintf("Service %s starts with an empty anonymous volume at %s, "+
		"because the engine of %s is restarted. Its files remain on that node, in the volume %s. "+
		"Mount that volume, or restore them: %s", v.Service, v.Target, n.Declared.Name,
		cmp.Or(n.AnonymousVolumeName(v), held.Anonymous),
		p.OfferLostData(cmdline.PlanRestore(b.ID, held.ID())))
}

// describeDisplacedAnonymousVolume returns a sentence on what happens to the newer data that a service has at the mount point of
// the restored anonymous volume d. It returns "" if there can be no such data.
func (p *Planner) describeDisplacedAnonymousVolume(r Restore, d RestoredSource) string {
	v := d.Destination.ReplacedAnonymousVolume
	if v == nil {
		return ""
	}
	a := p.Cluster.Workloads.ServiceByName(v.Service)
	isOwnHost := !d.Node.Fresh() && d.BackupRecord.Machine == state.MachineMark(d.Node.Host.MachineID)
	switch {
	case r.Purpose != PurposeRecovery && p.isAnonymousVolumeInUse(d):
		return anonymousVolumeKeptMessage
	case r.Purpose != PurposeRecovery && a != nil && !a.MountsVolume(v.Named()),
		r.Purpose == PurposeRecovery && isOwnHost && d.IsDestinationEmpty():
		return fmt.Sprintf("The volume or directory that %s has at %s now is not deleted, "+
			"but the service no longer uses it", v.Service, v.Target)
	}
	return ""
}

// isAnonymousVolumeInUse reports whether a task is using the anonymous volume that restoring d replaces with a named
// volume.
func (p *Planner) isAnonymousVolumeInUse(d RestoredSource) bool {
	v := d.Destination.ReplacedAnonymousVolume
	return v != nil && slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
		return n.AnonymousVolumeName(*v) != ""
	})
}

// hasServiceCompleted reports whether the running swarm has the named service, and its tasks have completed.
func (p *DestinationResolver) hasServiceCompleted(service string) bool {
	a := p.Cluster.Workloads.ServiceByName(service)
	return a != nil && a.HasEnded()
}

// describeCompletedServices returns a sentence that names the completed services which use d and will not run again, or
// "" if there are none.
func (p *Planner) describeCompletedServices(d RestoredSource) string {
	if !p.Cluster.Quorum.IsSwarmUsable() {
		return ""
	}
	var names []string
	for _, a := range p.Cluster.Observed.Swarm.Applications {
		if !a.HasEnded() || a.IsJob() {
			continue
		}
		if ServiceMountsSource(&a, &d.Destination) && d.Destination.ReplacedAnonymousVolume == nil {
			names = append(names, a.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return words.Some(names) + words.Plural(len(names), " has ended, and does", " have ended, and do") + " not run again"
}

package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/selection"
)

// createTimeout is the time in which a step makes its objects: hundreds take seconds.
const createTimeout = 10 * time.Minute

func changed(f specdiff.Field) string {
	switch {
	case f.Hidden:
		return f.Path + " changes (the values are not shown)"
	case f.Was == "":
		return f.Path + ": " + f.Is + " is added"
	case f.Is == "":
		return f.Path + ": " + f.Was + " is removed"
	}
	return f.Path + ": " + f.Was + " becomes " + f.Is
}

// inUse names who uses an object.
func inUse(users []string) string {
	if len(users) == 0 {
		return ""
	}
	return fmt.Sprintf(". %s %s it", words.Few(users, 8), words.Plural(len(users), "uses", "use"))
}

// differences are what an object becomes again. How often a service was updated with force, and
// the labels of what is no value, make none.
func differences(now, held state.Spec) []specdiff.Field {
	now.Name = held.Name // it may have got another one
	var list []specdiff.Field
	for _, o := range specdiff.Compare([]state.Spec{now}, []state.Spec{held}) {
		for _, f := range o.Fields {
			label := strings.HasPrefix(f.Path, "labels.") && held.Kind != "service"
			staysFinished := f.Path == "replicas" && held.Finished && f.Was == "0"
			if f.Path != "force-update" && !label && !staysFinished {
				list = append(list, f)
			}
		}
	}
	for _, part := range now.DanglingSince(held) {
		list = append(list, specdiff.Field{Path: part, Was: "the reference to the deleted object"})
	}
	return list
}

// steps bring all of it back: data, images and what services refer to come before them.
func (b objectWriter) steps(r data.Restore) {
	adapted := lists.Map(b.createdOrUpdatedServices(), func(a *state.Application) string { return a.Name })
	for _, load := range r.Images {
		adapted = append(adapted, load.WaitingServices...)
	}
	r.Objects, r.ExtraWorkloadsToAwait.Faults = b.definitions(r, adapted), b.lacks
	for _, o := range slices.Concat(b.made, b.updated) {
		if b.planWaitsForService(o.Spec) {
			r.ExtraWorkloadsToAwait.Services = append(r.ExtraWorkloadsToAwait.Services, o.Name)
			r.Objects.AwaitedServices = append(r.Objects.AwaitedServices, document.ObjectBack{Name: o.Name, ID: o.ID})
		}
	}
	b.addNetworkConnectionStep(&r)
	b.Data.AddRestoreSteps(r)
	b.warnOfObjects()
}

// definitions returns the steps of the objects. The servers of a restore's dumps are made and fed before their clients.
func (b objectWriter) definitions(r data.Restore, adapted []string) *data.SwarmObjectSteps {
	for i, o := range b.made {
		b.made[i].home = b.temporaryConstraintNodeID(o, r.Sources)
	}
	for i, o := range b.updated {
		b.updated[i].home = b.temporaryConstraintNodeID(o, r.Sources)
	}
	all := &data.SwarmObjectSteps{}
	servers := lists.Map(lists.Filter(r.Sources, data.RestoredSource.IsDump), func(d data.RestoredSource) string { return d.Destination.Dump.Service })
	all.DatabaseServerSteps.ServicesToAdapt = servers
	all.RemainingSteps.ServicesToAdapt = lists.Filter(adapted, func(name string) bool { return !slices.Contains(servers, name) })
	for _, list := range []*data.ObjectStepGroup{&all.DatabaseServerSteps, &all.ContainerNetworkSteps, &all.RemainingSteps} {
		list.Steps = b.objectSteps(func(o objectMade) bool {
			switch {
			case len(servers) > 0 && (o.Kind != "service" || slices.Contains(servers, o.Name)):
				return list == &all.DatabaseServerSteps
			case o.Kind == "network" && len(r.Containers) > 0:
				return list == &all.ContainerNetworkSteps
			}
			return list == &all.RemainingSteps
		})
	}
	return all
}

// objectSteps returns the steps of some objects, in the order of their needs.
func (b objectWriter) objectSteps(isDue func(objectMade) bool) (steps []data.PendingObjectStep) {
	for _, kind := range selection.ObjectKindsInDependencyOrder {
		if kind == "service" { // one that is made may need a port which an update frees
			steps = append(steps, lists.Map(lists.Filter(b.updated, isDue), b.update)...)
		}
		if list := lists.Filter(b.made, func(o objectMade) bool { return o.Kind == kind && isDue(o) }); len(list) > 0 {
			steps = append(steps, b.create(kind, list))
		}
	}
	return steps
}

// warnOfObjects says what of the objects can't be as it was.
func (b objectWriter) warnOfObjects() {
	for _, o := range slices.Concat(b.made, b.updated) {
		b.warnIfNotConstrainedToVolume(o)
	}
	b.drivers()
	b.clusterVolumes()
	b.images()
	b.logins()
	var lost alike
	for _, o := range slices.Concat(b.made, b.updated) {
		if len(o.Lost) > 0 {
			lost.add(words.List(o.Lost), o.Name)
		}
	}
	for _, settings := range lost.what {
		who := lost.names[settings]
		b.AddHazard(diag.NotAsItWas, 0, "", "%s %s restored without %s %s: this swarm's engines "+
			"are older than Docker 29, which introduced that setting",
			Services(who), words.Plural(len(who), "is", "are"), words.Plural(len(who), "its", "their"), settings)
	}
}

// update returns the step for a service that is there and differs.
func (b objectWriter) update(o objectMade) data.PendingObjectStep {
	object := document.ObjectBack{Name: o.Name, ID: o.ID, Version: o.now.Version, Replaces: o.now.Digest(),
		Image: b.Plan.ImageOf(o.Name).Pin, Home: o.home, Constraints: o.newConstraints}
	d := b.step(document.UpdateService, document.Destructive, o.Kind, []document.ObjectBack{object},
		"Changes service %s back to what it was in backup %s. Its containers are replaced if the change needs it", o.Name, b.parts.Backup)
	rollsBackUnsafely := o.Fields["update-config.failure-action"].Value == "rollback" && o.now.Fields["rollback-config.order"].Value == "start-first"
	notice := b.StopFirstNoticeIfNeeded(o.Name, o.Fields["update-config.order"].Value == "start-first" || rollsBackUnsafely)
	if notice != "" && rollsBackUnsafely {
		notice += " If the update fails, Swarm pauses it instead of rolling it back."
	}
	if n := b.Cluster.Membership.NodeByEntryID(o.home); o.home != "" && n != nil {
		d.Step.Reason += " They start on " + n.Declared.Name + ", which has its data."
	}
	d.Step.Reason += notice
	d.Step.Notice = strings.TrimSpace(notice)
	d.ChangeNeedingApproval = o.Name + ": " + strings.Join(lists.Map(o.changes, changed), "; ")
	return d
}

// create returns the step for the objects of one kind.
func (b objectWriter) create(kind string, list []objectMade) data.PendingObjectStep {
	var objects []document.ObjectBack
	var named, along []string
	for _, o := range list {
		object := document.ObjectBack{Name: o.Name, ID: o.ID, As: o.as, OtherSubnet: o.otherSubnet, Subnets: o.subnets, Home: o.home}
		if selection.IsService(o.Spec) {
			object.Image, object.Constraints = b.Plan.ImageOf(o.Name).Pin, o.newConstraints
		}
		text := o.Name
		if o.as != "" {
			text += " as " + o.as
		}
		if n := b.Cluster.Membership.NodeByEntryID(o.home); o.home != "" && n != nil {
			text += " (on " + n.Declared.Name + ", which has its data)"
		}
		named = append(named, text)
		if o.by != "" {
			along = append(along, fmt.Sprintf("%s (for service %s)", o.Name, o.by))
		}
		objects = append(objects, object)
	}
	reason := fmt.Sprintf("Creates %s from backup %s: %s", words.Plural(len(list), "the missing "+kind, "the missing "+kind+"s"), b.parts.Backup, words.Few(named, 12))
	if len(along) > 0 && len(b.newerBackups) == 0 { // nobody names objects in a recovery
		reason += ". You did not name these, but services need them: " + words.Few(along, 8)
	}
	reason += map[string]string{
		"secret":  ". Their values are sent directly from the backup to a manager",
		"service": ". Tasks start once their nodes have the images",
	}[kind]
	return b.step(document.CreateObjects, document.Safe, kind, objects, "%s", reason)
}

func (b objectWriter) step(kind document.Kind, risk document.Risk, of string, objects []document.ObjectBack, format string, args ...any) data.PendingObjectStep {
	return data.PendingObjectStep{Node: b.through, Step: document.Step{Kind: kind, Risk: risk, TimeoutSeconds: draft.Seconds(createTimeout), Repository: b.parts.Repository,
		Objects: &document.ObjectsBack{Backup: b.parts.Backup, Kind: of, Objects: objects}, Reason: words.Sentence(fmt.Sprintf(format, args...))}}
}

// images says whose images may be others by now.
func (b objectWriter) images() {
	var tagged []string
	for _, o := range slices.Concat(b.made, b.updated) {
		image := o.Fields["image"].Value
		isHeld := slices.ContainsFunc(b.from.Backup.Data, func(d state.BackupData) bool { return d.Image != nil && !d.Missing && d.Image.Reference == image })
		isKnown := isHeld || len(b.Plan.ImageOf(o.Name).IDs) > 0
		if image != "" && !state.IsImmutableImageReference(image) && !isKnown {
			tagged = append(tagged, o.Name)
		}
	}
	if len(tagged) > 0 {
		b.AddHazard(diag.NotAsItWas, 0, "", "The image tag of %s may point to a different image now, "+
			"because the backup did not record a digest", words.Few(tagged, 8))
	}
}

// logins names the services whose images are pulled with a login from the backup: a service that has one for the same
// repository keeps it.
func (b objectWriter) logins() {
	var names []string
	for _, o := range slices.Concat(b.made, b.updated) {
		now := o.now
		if o.Login && (now.ID == "" || state.ImageRepository(now.Fields["image"].Value) != state.ImageRepository(o.Fields["image"].Value)) {
			names = append(names, o.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	who := "NAME"
	if len(names) == 1 {
		who = names[0]
	}
	b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{Code: diag.NotAsItWas,
		Text:   fmt.Sprintf("The registry login of %s comes from the backup, and may have expired.", words.Few(names, 8)),
		Remedy: "If an image can't be pulled, log in on a manager (docker login), then: docker service update --with-registry-auth " + who})
}

// drivers says which drivers no node has that something needs.
func (b objectWriter) drivers() {
	have := map[string]bool{}
	for _, n := range b.parts.Live {
		for _, d := range n.Drivers {
			have[d] = have[d] || n.Kind == "node"
		}
	}
	var lacking, values alike
	for _, o := range slices.Concat(b.made, b.updated) {
		for _, d := range o.Drivers {
			if kind, name, _ := strings.Cut(d, " "); kind == "secret" {
				values.add(name, o.Name)
			} else if !have[d] && len(have) > 0 {
				lacking.add(fmt.Sprintf("the %s driver %s, which %s", kind, name, o.Kind), o.Name)
			}
		}
	}
	for _, driver := range lacking.what {
		who := lacking.names[driver]
		b.AddHazard(diag.NotAsItWas, 0, "", "No node has %s%s %s %s", driver, words.Plural(len(who), "", "s"), words.Few(who, 8), words.Plural(len(who), "needs", "need"))
	}
	for _, driver := range values.what {
		b.valuesFrom(driver, values.names[driver])
	}
}

// valuesFrom says which managers lack the driver that gives secrets their values: the one of the manager that leads is asked.
func (b objectWriter) valuesFrom(driver string, secrets []string) {
	var lack []string
	for _, n := range b.parts.Live {
		if n.Kind == "node" && n.Fields["role"].Value == state.RoleManager && len(n.Drivers) > 0 && !slices.Contains(n.Drivers, "secretprovider "+driver) {
			lack = append(lack, n.Name)
		}
	}
	if len(lack) == 0 {
		return
	}
	leader := "one of them"
	if len(lack) == 1 {
		leader = lack[0]
	}
	b.AddHazard(diag.NotAsItWas, 0, "", "%s %s from the driver %s, which %s %s not have. While %s leads the swarm, no task with %s starts",
		words.Plural(len(secrets), "Secret ", "Secrets ")+words.Few(secrets, 8), words.Plural(len(secrets), "gets its value", "get their values"), driver,
		words.List(lack), words.Plural(len(lack), "does", "do"), leader, words.Plural(len(secrets), "the secret", "one of these secrets"))
}

// alike gathers the names of those of which the same is true, so that it is said once for hundreds.
type alike struct {
	what  []string // in the order in which it was found
	names map[string][]string
}

func (a *alike) add(what, name string) {
	if a.names == nil {
		a.names = map[string][]string{}
	}
	if a.names[what] == nil {
		a.what = append(a.what, what)
	}
	a.names[what] = append(a.names[what], name)
}

// Services begin a sentence.
func Services(names []string) string {
	return words.Plural(len(names), "Service ", "Services ") + words.Few(names, 8)
}

// clusterVolumes warns of services whose cluster volume was removed since the backup. The swarm accepts
// them, and finds no node.
func (b objectWriter) clusterVolumes() {
	has := func(list []state.Spec, source string) bool {
		return slices.ContainsFunc(list, func(v state.Spec) bool {
			return v.Kind == state.KindClusterVolume && (v.Name == source || "group:"+v.Fields["group"].Value == source)
		})
	}
	var gone alike
	for _, s := range slices.Concat(b.made, b.updated) {
		for _, source := range s.ClusterVolumes {
			if has(b.parts.Held, source) && !has(b.parts.Live, source) {
				gone.add(source, s.Name)
			}
		}
	}
	for _, source := range gone.what {
		b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{Code: diag.NotAsItWas,
			Text:   fmt.Sprintf("%s will not start: the swarm no longer has the cluster volume %s.", Services(gone.names[source]), source),
			Remedy: "No backup has its data. Create it on a manager: docker volume create --driver PLUGIN NAME"})
	}
}

// warnOfDangling reports the services that still refer to a deleted secret or config after the plan, if the service
// or that object was asked for.
func (b objectWriter) warnOfDangling() {
	isAsked := func(part string) bool { return selection.FindObjectByPartName(b.asked, part) != nil }
	for _, s := range b.parts.Live {
		staysDangling := len(s.Dangling) > 0 && !slices.ContainsFunc(b.updated, func(o objectMade) bool { return o.Part() == s.Part() })
		for _, part := range s.Dangling {
			if !staysDangling || !isAsked(s.Part()) && !isAsked(part) || selection.IsObjectExcluded(b.In.Exclude, s) {
				continue
			}
			_, name, _ := strings.Cut(part, ".")
			commands := []string{repointCommand(s, part, name)}
			if selection.FindObjectByPartName(b.parts.Live, part) == nil && !isAsked(part) {
				commands = slices.Insert(commands, 0, cmdline.ApplyRestore(cmdline.Latest, part).String())
			}
			b.reportMissing(fmt.Sprintf("Service %s can't start a task: "+
				"it refers to the deleted %s, and a new one with that name has a different ID.", s.Name, part),
				"Point the service to the new one, on a manager", commands...)
		}
	}
}

// reportOtherValues reports the secrets and configs that are asked for or needed, and have another value under their name now.
func (b objectChoice) reportOtherValues() {
	for _, held := range lists.Filter(b.parts.Held, func(s state.Spec) bool { return s.Kind == "secret" || s.Kind == "config" }) {
		part := held.Part()
		users := lists.Filter(b.asked, func(s state.Spec) bool { return slices.Contains(s.Needs, part) })
		isWanted := len(users) > 0 || selection.FindObjectByPartName(b.asked, part) != nil && !b.named(held)
		if !isWanted || b.refused || selection.IsObjectExcluded(b.In.Exclude, held) {
			continue
		}
		if now := selection.FindObjectByPartName(b.parts.Live, part); now == nil || len(differences(*now, held)) == 0 {
			continue
		}
		name := cmp.Or(selection.RequestedNewObjectName(b.In.Only, held), held.Name+"_old")
		commands := []string{cmdline.ApplyRestore(b.parts.Backup, part+"="+name).String()}
		b.reportMissing(fmt.Sprintf("The current %s %s has a different value than in the backup, and can't be changed.",
			held.Kind, held.Name),
			"Unless you want the current value ("+cmdline.Exclude(part)+"), use the old one under another name",
			append(commands, lists.Map(users, func(s state.Spec) string { return repointCommand(s, part, name) })...)...)
	}
}

func (b *objectsBack) reportMissing(cause, instruction string, commands ...string) {
	b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{Code: diag.NotAsItWas, Text: cause, Remedy: instruction}.AsTask(document.TaskMissing, commands...))
}

// repointCommand returns the command that gives a service another secret or config in the same files.
func repointCommand(service state.Spec, part, source string) string {
	kind, name, _ := strings.Cut(part, ".")
	command := fmt.Sprintf("docker service update --%s-rm %s", kind, name)
	for i, reference := range strings.Split(service.Fields[kind+"s"].Value, ", ") {
		own, target, _ := strings.Cut(reference, " -> ")
		if own != name {
			continue
		}
		field := func(name string) string {
			return cmp.Or(service.Fields[fmt.Sprintf("%ss[%d].file.%s", kind, i, name)].Value, "0")
		}
		mode, _ := strconv.Atoi(field("mode"))
		command += " --" + kind + "-add " + words.Argument(fmt.Sprintf("source=%s,target=%s,uid=%s,gid=%s,mode=%#o", source, cmp.Or(target, name), field("uid"), field("gid"), mode))
	}
	return command + " " + service.Name
}

// refuseDangling refuses a rollback that could not stop a service: Swarm accepts no update that keeps a reference
// to a deleted secret or config.
func (b *rollback) refuseDangling() {
	for _, name := range b.servicesToStop() {
		s := selection.FindObjectByPartName(b.parts.Live, "service."+name)
		if s == nil || len(s.Dangling) == 0 {
			continue
		}
		removals := lists.Map(s.Dangling, func(part string) string { return "--" + strings.Replace(part, ".", "-rm ", 1) })
		b.refuse(*s, "Remove the reference, and then plan again: docker service update --detach --update-failure-action pause "+strings.Join(removals, " ")+" "+name,
			"Service %s refers to the deleted %s, so Swarm refuses to stop the service", name, words.Some(s.Dangling))
	}
}

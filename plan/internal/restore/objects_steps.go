package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// objectsBack are the single objects that a plan brings back.
type objectsBack struct {
	*Planner
	parts   *state.Parts
	from    *lineage.Candidate
	to      *data.Target
	goal    cluster.Goal
	through *cluster.Node // the manager by which the swarm is told
	asked   []state.Spec  // by name, not by a service that needs them
	made    []objectMade
	updated []objectMade
	refused bool
	stay    []string // the parts that keep another value than in the backup, which is told
	// withData tells that data are asked for, too.
	withData bool
	lacks    []string // say which containers do not come back

	connections []document.Connection
}

// objectMade is an object that is made, or a service that is updated.
type objectMade struct {
	state.Spec
	as      string           // the name that it gets, "" for its own
	by      string           // the service that it comes along with
	changes []specdiff.Field // of a service that is there
	now     state.Spec       // that service
	// subnets are those that a network gets in place of its own; otherSubnet lets the swarm choose one.
	subnets     []string
	otherSubnet bool
	home        string // the ID of the node on which a new service starts
}

// choose decides what becomes of each object that is asked for.
func (b *objectsBack) choose() {
	b.asked, _ = askedObjects(b.in.Only, b.in.Exclude, b.parts)
	if b.RefusesPartial(b.goal, b.from.Backup, b.asked) {
		b.refused = true
		return
	}
	for _, s := range b.asked {
		b.take(s, newName(b.in.Only, s), "")
	}
	b.placed()
	b.portsFit()
	b.reportOtherValues()
}

func (b *objectsBack) nothingToDo() {
	b.AllThere = fmt.Sprintf("the swarm already has all of it, as in backup %s", b.parts.Backup)
	if len(b.asked) == 0 {
		b.AllThere = fmt.Sprintf("the swarm lacks nothing that backup %s holds", b.parts.Backup)
	}
	if b.in.Restore == "latest" {
		b.AllThere += ". If something was lost before that backup was made, name an older one (requeen backup list)"
	}
}

func (b *objectsBack) refuse(s state.Spec, remedy, format string, args ...any) {
	b.refused = true
	u := cluster.Unmet{Code: diag.PartUnfit, About: cluster.Goal{Value: "bring back " + s.Part() + " from backup " + b.parts.Backup}, Reason: words.Sentence(fmt.Sprintf(format, args...)), Remedy: remedy}
	if !slices.ContainsFunc(b.plan.Unmet, func(o cluster.Unmet) bool { return o.Reason == u.Reason }) { // several services may need it
		b.unmet(u)
	}
}

// take plans one object; by is the service that refers to it, "" where it was asked for.
func (b *objectsBack) take(s state.Spec, as, by string) {
	taken := func(o objectMade) bool { return o.Part() == s.Part() && o.as == as }
	if slices.ContainsFunc(b.made, taken) || slices.ContainsFunc(b.updated, taken) {
		return
	}
	name := s.Name
	if as != "" {
		name = as
	}
	there := counterpart(b.parts.Live, s, name)
	if why := s.Fields["unreadable"].Value; why != "" {
		b.refuse(s, "Leave it out: -exclude="+s.Part()+".", "The backup's entry for the service can't be read: %s", words.Clause(why))
		return
	}
	if s.Kind == "service" && !b.withData && b.waitsForData(s.Name) {
		b.refuse(s, "Finish that restore first: requeen apply without -restore.", "Service %s waits for its data, which an interrupted restore is to bring back", s.Name)
		return
	}
	if there == nil {
		if i := slices.IndexFunc(b.parts.Live, func(o state.Spec) bool { return o.Kind == s.Kind && strings.EqualFold(o.Name, name) }); i >= 0 {
			b.refuse(s, "Remove that one, or leave this one out: -exclude="+s.Part()+".", "The swarm has a %s %s, and can't have %s beside it: names must differ in more than upper and lower case", s.Kind, b.parts.Live[i].Name, name)
			return
		}
		b.refuseEmptyStart(s)
		made := objectMade{Spec: s, as: as, by: by}
		if s.Kind == "network" && !b.networkFits(&made) {
			return
		}
		b.made = append(b.made, made)
		b.bringAlong(s)
		return
	}
	changes := slices.DeleteFunc(differences(*there, s), func(f specdiff.Field) bool { return b.isAdaptation(f.Path, *there, s) })
	subnets := otherSubnets(*there, s)
	switch {
	case s.Kind == "network" && len(changes)+len(subnets) > 0 && (by != "" || len(changes) == 0 || !b.named(s)): // it got others where its own were taken
		b.keepNetwork(*there, slices.Concat(changes, subnets))
	case s.Kind == "network" && len(changes) > 0:
		b.stay = append(b.stay, there.Part())
		b.refuse(s, fmt.Sprintf("Leave it as it is (-exclude=%s). Or remove it once nothing uses it (docker network rm %s), then plan again.", s.Part(), s.Name),
			"Network %s already exists and differs from the one in the backup (%s). An existing network can't be changed%s", s.Name, inNetwork(slices.Concat(changes, subnets)), inUse(b.users(there.Part())))
	case len(changes) == 0:
	case s.Kind == "service" && there.Fields["mode"] != s.Fields["mode"]:
		b.refuse(s, "Remove it (docker service rm "+name+") and plan again, or leave it out: -exclude="+s.Part()+".",
			"Service %s is %s now and was %s in the backup, and the mode of a service can't be changed", name, there.Fields["mode"].Value, s.Fields["mode"].Value)
	case s.Kind == "service":
		if there.Fields["replicas"].Value == "0" || b.letGo(*there, s) {
			b.refuseEmptyStart(s)
		}
		b.updated = append(b.updated, objectMade{Spec: s, changes: changes, now: *there})
		b.bringAlong(s)
	case by != "" || !b.named(s): // see reportOtherValues
	default:
		b.refuse(s, fmt.Sprintf("To restore the old one under another name: -only=%s=%s_old. Then point the service to it.", s.Part(), name),
			"A %s %s already exists with another value, and a %s can't be changed%s", s.Kind, name, s.Kind, inUse(b.users(s.Kind+"."+name)))
	}
}

// named tells whether an object is asked for by itself.
func (b *objectsBack) named(s state.Spec) bool {
	return slices.ContainsFunc(b.in.Only, func(part string) bool {
		pattern, _ := Renamed(part)
		return state.NamedBy([]string{pattern}, s.Part())
	})
}

// waitsForData tells whether a data restore that was cut keeps a service at rest.
func (b *objectsBack) waitsForData(name string) bool {
	return slices.ContainsFunc(b.cluster.PendingRestores(), func(r *cluster.PendingRestore) bool {
		_, recorded := r.Services[name] // it may have been removed meanwhile
		return recorded || slices.Contains(r.Waiting, name)
	})
}

func changed(f specdiff.Field) string {
	switch {
	case f.Hidden:
		return f.Path + ": another value"
	case f.Was == "":
		return f.Path + ": " + f.Is + " comes back"
	case f.Is == "":
		return f.Path + ": " + f.Was + " goes"
	}
	return f.Path + ": " + f.Was + " becomes " + f.Is
}

// users are the living services that refer to an object.
func (b *objectsBack) users(part string) (names []string) {
	for _, s := range b.parts.Live {
		if slices.Contains(s.Needs, part) {
			names = append(names, s.Name)
		}
	}
	return names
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
		list = append(list, specdiff.Field{Path: part, Was: "the reference to the deleted one"})
	}
	return list
}

// bringAlong takes what a service refers to, and says what of it can't be as it was.
func (b *objectsBack) bringAlong(s state.Spec) {
	for _, need := range s.Needs {
		held, there := find(b.parts.Held, need), find(b.parts.Live, need)
		switch {
		case held != nil && excluded(b.in.Exclude, *held) && counterpart(b.parts.Live, *held, held.Name) == nil:
			b.refuse(s, "Create another one of that name first, or leave the service out, too: -exclude="+s.Part(), "Service %s needs %s, which -exclude leaves out and the swarm lacks", s.Name, need)
		case held != nil:
			b.take(*held, "", s.Name)
		case there == nil:
			b.refuse(s, "Create it first, or leave the service out: -exclude="+s.Part(), "Service %s needs %s, which neither the backup nor the swarm has", s.Name, need)
		}
	}
	if strings.HasSuffix(s.Fields["mode"].Value, "-job") {
		b.hazard(diag.WorkRepeats, 0, "", "Job %s runs again as soon as it is restored", s.Name)
	} else if s.Finished && s.Fields["mode"].Value == state.ModeReplicated {
		b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.ServiceAdapted,
			Text:   "Service " + s.Name + " had finished, and gets 0 replicas so that no task runs again.",
			Remedy: "To run it again: docker service scale " + s.Name + "=1"})
	} else if s.Finished {
		b.hazard(diag.WorkRepeats, 0, "", "Service %s had finished, and runs again as soon as it is restored", s.Name)
	}
}

// steps bring all of it back: data, images and what services refer to come before them.
func (b *objectsBack) steps(r data.Restore) {
	adapted := lists.Map(b.services(), func(a *state.Application) string { return a.Name })
	for _, load := range r.Images {
		adapted = append(adapted, load.Waiting...)
	}
	r.Objects, r.Wait.Lacks = b.definitions(r, adapted), b.lacks
	for _, o := range slices.Concat(b.made, b.updated) {
		if applicationOf(o.Spec).Ran() {
			r.Wait.Services, r.Objects.Services = append(r.Wait.Services, o.Name), append(r.Objects.Services, document.ObjectBack{Name: o.Name, ID: o.ID})
		}
	}
	b.connect(&r)
	b.data.RestoreSteps(r)
	b.warnOfObjects()
}

// definitions returns the steps of the objects. The servers of a restore's dumps are made and fed before their clients.
func (b *objectsBack) definitions(r data.Restore, adapted []string) *data.Objects {
	for i, o := range b.made {
		b.made[i].home = b.homeOf(o.Spec, r.List)
	}
	all := &data.Objects{}
	servers := lists.Map(lists.Filter(r.List, data.Restored.IsDump), func(d data.Restored) string { return d.Place.Dump.Service })
	all.Servers.Adapted, all.Rest.Adapted = servers, lists.Filter(adapted, func(name string) bool { return !slices.Contains(servers, name) })
	for _, list := range []*data.Definitions{&all.Servers, &all.Networks, &all.Rest} {
		list.Steps = b.objectSteps(func(o objectMade) bool {
			switch {
			case len(servers) > 0 && (o.Kind != "service" || slices.Contains(servers, o.Name)):
				return list == &all.Servers
			case o.Kind == "network" && len(r.Containers) > 0:
				return list == &all.Networks
			}
			return list == &all.Rest
		})
	}
	return all
}

// objectSteps returns the steps of some objects, in the order of their needs.
func (b *objectsBack) objectSteps(isDue func(objectMade) bool) (steps []data.Definition) {
	for _, kind := range ObjectKinds {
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
func (b *objectsBack) warnOfObjects() {
	for _, o := range slices.Concat(b.made, b.updated) {
		b.untied(o)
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
		b.hazard(diag.NotAsItWas, 0, "", "%s %s back without %s %s: this swarm's engines are older than Docker 29, which has that setting",
			Services(who), words.Plural(len(who), "comes", "come"), words.Plural(len(who), "its", "their"), settings)
	}
}

// update returns the step for a service that is there and differs.
func (b *objectsBack) update(o objectMade) data.Definition {
	d := b.step(document.UpdateService, document.Destructive, o.Kind, []document.ObjectBack{{Name: o.Name, ID: o.ID, Version: o.now.Version, Replaces: o.now.Digest(), Image: b.plan.ImageOf(o.Name).Pin}},
		"Changes service %s back to what it was in backup %s. Its containers are replaced if the change needs it", o.Name, b.parts.Backup)
	d.Changes = o.Name + ": " + strings.Join(lists.Map(o.changes, changed), "; ")
	return d
}

// create returns the step for the objects of one kind.
func (b *objectsBack) create(kind string, list []objectMade) data.Definition {
	var objects []document.ObjectBack
	var named, along []string
	for _, o := range list {
		object := document.ObjectBack{Name: o.Name, ID: o.ID, As: o.as, OtherSubnet: o.otherSubnet, Subnets: o.subnets, Home: o.home}
		if isService(o.Spec) {
			object.Image = b.plan.ImageOf(o.Name).Pin
		}
		text := o.Name
		if o.as != "" {
			text += " as " + o.as
		}
		if n := b.cluster.DeclaredAs(o.home); o.home != "" && n != nil {
			text += " (on " + n.Declared.Name + ", which has its data)"
		}
		named = append(named, text)
		if o.by != "" {
			along = append(along, fmt.Sprintf("%s (for service %s)", o.Name, o.by))
		}
		objects = append(objects, object)
	}
	reason := fmt.Sprintf("Creates %s from backup %s: %s", words.Plural(len(list), "the missing "+kind, "the missing "+kind+"s"), b.parts.Backup, words.Few(named, 12))
	if len(along) > 0 && len(b.newer) == 0 { // nobody names objects in a recovery
		reason += ". You did not name these, but services need them: " + words.Few(along, 8)
	}
	reason += map[string]string{
		"secret":  ". Their values go only from the backup to a manager",
		"service": ". Tasks start once their nodes have the images",
	}[kind]
	return b.step(document.CreateObjects, document.Safe, kind, objects, "%s", reason)
}

func (b *objectsBack) step(kind document.Kind, risk document.Risk, of string, objects []document.ObjectBack, format string, args ...any) data.Definition {
	return data.Definition{Node: b.through, Step: document.Step{Kind: kind, Risk: risk, TimeoutSeconds: seconds(createTimeout), Repository: b.parts.Repository,
		Objects: &document.ObjectsBack{Backup: b.parts.Backup, Kind: of, Objects: objects}, Reason: words.Sentence(fmt.Sprintf(format, args...))}}
}

// images says whose images may be others by now.
func (b *objectsBack) images() {
	var tagged []string
	for _, o := range slices.Concat(b.made, b.updated) {
		image := o.Fields["image"].Value
		isHeld := slices.ContainsFunc(b.from.Backup.Data, func(d state.BackupData) bool { return d.Image != nil && !d.Missing && d.Image.Reference == image })
		isKnown := isHeld || len(b.plan.ImageOf(o.Name).IDs) > 0
		if image != "" && !state.IsPinned(image) && !isKnown {
			tagged = append(tagged, o.Name)
		}
	}
	if len(tagged) > 0 {
		b.hazard(diag.NotAsItWas, 0, "", "The image behind the tag of %s may have changed since the backup, which has no digest of it", words.Few(tagged, 8))
	}
}

// logins names the services whose images are pulled with a login from the backup: a service that has one for the same
// repository keeps it.
func (b *objectsBack) logins() {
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
	b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.NotAsItWas,
		Text:   fmt.Sprintf("The registry login of %s comes from the backup, and may have expired.", words.Few(names, 8)),
		Remedy: "If an image can't be pulled, log in on a manager (docker login), then: docker service update --with-registry-auth " + who})
}

// drivers says which drivers no node has that something needs.
func (b *objectsBack) drivers() {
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
		b.hazard(diag.NotAsItWas, 0, "", "No node has %s%s %s %s", driver, words.Plural(len(who), "", "s"), words.Few(who, 8), words.Plural(len(who), "needs", "need"))
	}
	for _, driver := range values.what {
		b.valuesFrom(driver, values.names[driver])
	}
}

// valuesFrom says which managers lack the driver that gives secrets their values: the one of the manager that leads is asked.
func (b *objectsBack) valuesFrom(driver string, secrets []string) {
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
	b.hazard(diag.NotAsItWas, 0, "", "%s %s from the driver %s, which %s %s not have. While %s leads the swarm, no task with %s starts",
		words.Plural(len(secrets), "Secret ", "Secrets ")+words.Few(secrets, 8), words.Plural(len(secrets), "gets its value", "get their values"), driver,
		words.List(lack), words.Plural(len(lack), "does", "do"), leader, words.Plural(len(secrets), "the secret", "one of these secrets"))
}

package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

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
func (b *objectsBack) clusterVolumes() {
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
		b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.NotAsItWas,
			Text:   fmt.Sprintf("%s will not start: the swarm no longer has the cluster volume %s.", Services(gone.names[source]), source),
			Remedy: "No backup has its data. Create it on a manager: docker volume create --driver PLUGIN NAME"})
	}
}

// warnOfDangling reports the services that still refer to a deleted secret or config after the plan, if the service
// or that object was asked for.
func (b *objectsBack) warnOfDangling() {
	isAsked := func(part string) bool { return find(b.asked, part) != nil }
	for _, s := range b.parts.Live {
		staysDangling := len(s.Dangling) > 0 && !slices.ContainsFunc(b.updated, func(o objectMade) bool { return o.Part() == s.Part() })
		for _, part := range s.Dangling {
			if !staysDangling || !isAsked(s.Part()) && !isAsked(part) || excluded(b.in.Exclude, s) {
				continue
			}
			_, name, _ := strings.Cut(part, ".")
			commands := []string{repointCommand(s, part, name)}
			if find(b.parts.Live, part) == nil && !isAsked(part) {
				commands = slices.Insert(commands, 0, "requeen apply -restore=latest -only="+part)
			}
			b.reportMissing(fmt.Sprintf("Service %s can't start a task: it refers to the deleted %s, and a new one has another ID.", s.Name, part), "Give it the new one, on a manager", commands...)
		}
	}
}

// reportOtherValues reports the secrets and configs that are asked for or needed, and have another value under their name now.
func (b *objectsBack) reportOtherValues() {
	for _, held := range lists.Filter(b.parts.Held, func(s state.Spec) bool { return s.Kind == "secret" || s.Kind == "config" }) {
		part := held.Part()
		users := lists.Filter(b.asked, func(s state.Spec) bool { return slices.Contains(s.Needs, part) })
		isWanted := len(users) > 0 || find(b.asked, part) != nil && !b.named(held)
		if !isWanted || b.refused || excluded(b.in.Exclude, held) {
			continue
		}
		if now := find(b.parts.Live, part); now == nil || len(differences(*now, held)) == 0 {
			continue
		}
		name := cmp.Or(newName(b.in.Only, held), held.Name+"_old")
		commands := []string{fmt.Sprintf("requeen apply -restore=%s -only=%s=%s", b.parts.Backup, part, name)}
		b.reportMissing(fmt.Sprintf("The current %s %s has another value than in the backup, and can't be changed.", held.Kind, held.Name),
			"Unless you want the current value (-exclude="+part+"), use the old one under another name",
			append(commands, lists.Map(users, func(s state.Spec) string { return repointCommand(s, part, name) })...)...)
	}
}

func (b *objectsBack) reportMissing(cause, instruction string, commands ...string) {
	b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.NotAsItWas, Text: cause, Remedy: instruction}.AsTask(document.TaskMissing, commands...))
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
	for _, name := range b.runningServices() {
		s := find(b.parts.Live, "service."+name)
		if s == nil || len(s.Dangling) == 0 {
			continue
		}
		removals := lists.Map(s.Dangling, func(part string) string { return "--" + strings.Replace(part, ".", "-rm ", 1) })
		b.refuse(*s, "Remove the reference, and then plan again: docker service update --detach --update-failure-action pause "+strings.Join(removals, " ")+" "+name,
			"Service %s refers to the deleted %s, so Swarm refuses to stop the service", name, words.Some(s.Dangling))
	}
}

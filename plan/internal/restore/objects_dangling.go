package restore

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
)

// warnOfDangling reports the services that still refer to a deleted secret or config after the plan, if the service
// or that object was asked for.
func (b *objectsBack) warnOfDangling() {
	isAsked := func(part string) bool { return find(b.asked, part) != nil }
	for _, s := range b.parts.Live {
		staysDangling := len(s.Dangling) > 0 && !slices.ContainsFunc(b.updated, func(o objectMade) bool { return o.Part() == s.Part() })
		if staysDangling && (isAsked(s.Part()) || slices.ContainsFunc(s.Dangling, isAsked)) {
			b.hazard(diag.NotAsItWas, 0, "", "Service %s can't start a task: it refers to the deleted %s, and a new one has another ID. Restore the service from a backup made before the deletion: -only=%s",
				s.Name, words.Some(s.Dangling), s.Part())
		}
	}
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

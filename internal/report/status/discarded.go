package status

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// noteAnonymousVolumes adds a note on services that keep durable files in anonymous volumes, which their next deployment
// discards.
func (j *judge) noteAnonymousVolumes() {
	var ids []string
	for _, p := range j.cluster.Sources.Protections(j.needs) {
		service, _, _ := strings.Cut(p.AnonymousVolumeOwner, ":")
		isOfService := len(p.Containers) == 0 && j.cluster.Workloads.ServiceByName(service) != nil
		if !isOfService || p.IsExcludedOnPurpose {
			continue
		}
		if hasDurableFiles(p) && !j.cluster.Durability.IsDisposable(p.ID()) {
			ids = lists.AppendIfAbsent(ids, p.ID())
		}
	}
	if len(ids) > 0 {
		text := fmt.Sprintf("The next deployment discards the files in %s, because each task gets a new anonymous volume.",
			words.Few(ids, maxListedNames))
		remedy := "To keep them, copy them into a named volume, and mount it at that path.\n"
		j.find(Note, "", "", text, remedy+state.DeclareDisposableAdvice(ids...))
	}
}

// hasDurableFiles reports whether a source is known to hold more than logs and caches.
func hasDurableFiles(p cluster.Protection) bool {
	if len(p.Databases) > 0 {
		return true
	}
	if p.NewestBackup == nil {
		return p.Bytes > 0
	}
	held := p.NewestBackup.Source(p.IDInBlock)
	return !held.Empty() && (held.Lasting == nil || held.Lasting.Files > 0)
}

// noteUnstableRabbitHostnames adds a note for each RabbitMQ service without a fixed hostname. Such a service does not
// find its data after its next deployment.
func (j *judge) noteUnstableRabbitHostnames() {
	for _, a := range j.cluster.Observed.Swarm.Applications {
		id := a.HostnameBoundData
		if id == "" || j.cluster.Durability.IsDisposable(id) {
			continue
		}
		if cluster.IsExcludedFromBackups(j.cluster.Declared, &a, cluster.SourceFromID(id), nil) {
			continue
		}
		text := fmt.Sprintf("%s has no fixed hostname, and RabbitMQ keeps its data in %s under its hostname. "+
			"Its next deployment starts empty.", a.Name, id)
		remedy := "To keep the data, set hostname in the stack file to the container's current hostname.\n"
		j.note(unstableRabbitHostnamesSummary.topicAbout(a.Name), "", "", text, remedy+state.DeclareDisposableAdvice(id))
	}
}

package execution

import (
	"fmt"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/plan/document"
)

// ContainerHostnameTasks collects what the user must do for containers that store their data under their own hostname, and so
// find the restored data only if they keep that hostname. It is safe for concurrent use.
type ContainerHostnameTasks struct {
	mu    sync.Mutex
	tasks []document.Hazard
}

// Add adds the user's task for one workload whose data is stored under its container's hostname. It implements
// reach.Options.OnHostnameDependentData.
func (h *ContainerHostnameTasks) Add(kept engine.DataHostnameNotice) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tasks = append(h.tasks, ContainerHostnameTask(kept))
}

// Tasks returns the tasks so far.
func (h *ContainerHostnameTasks) Tasks() []document.Hazard {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.tasks)
}

// ContainerHostnameTask returns the user's task of declaring the container hostname under which a workload's restored data is
// stored. If the restore could not give the container that hostname, the task is of the kind that fails the command.
func ContainerHostnameTask(kept engine.DataHostnameNotice) document.Hazard {
	switch {
	case kept.ConfiguredHostname != "":
		return document.Hazard{Code: diag.NotAsItWas,
			Text: fmt.Sprintf("%s has the hostname %s, and can't find its data, which is stored under the hostname %s.",
				kept.WorkloadName, kept.ConfiguredHostname, kept.HostnameInData),
			Remedy: fmt.Sprintf("Set hostname: '%s' in its stack file, Compose file or panel, and redeploy it.",
				kept.HostnameInData),
		}.AsTask(document.TaskMissing)
	case kept.HostnameInData == "":
		return document.Hazard{Code: diag.NotAsItWas,
			Text:   "The tasks of " + kept.WorkloadName + " can't find their data, which is stored under their former hostnames.",
			Remedy: "Deploy one service for each folder NAME@HOSTNAME in that data, with that hostname.",
		}.AsTask(document.TaskMissing)
	}
	return document.Hazard{Code: diag.ServiceAdapted,
		Text: kept.WorkloadName + " was given its former hostname, because its data is stored under that name. " +
			"Its next deployment would start without the data.",
		Remedy: fmt.Sprintf("Set hostname: '%s' in its stack file, Compose file or panel.", kept.HostnameInData),
	}.AsTask(document.TaskRequired)
}

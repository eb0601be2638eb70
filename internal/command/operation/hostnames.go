package operation

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// noteHostname adds the task of making a restored hostname last. One that could not be set fails the run.
func (s *Session) noteHostname(kept engine.KeptHostname) {
	name, hostname := kept.Name, kept.Hostname
	if s.drilled != nil {
		return
	}
	for s.parent != nil {
		s = s.parent
	}
	task := plan.Hazard{Code: diag.ServiceAdapted, Text: name + " has its former hostname, under which its data lie. Its next deployment would start empty.",
		Remedy: fmt.Sprintf("Write hostname: '%s' into its stack or Compose file, or its panel.", hostname)}.AsTask(document.TaskRequired)
	if hostname == "" {
		task = plan.Hazard{Code: diag.NotAsItWas, Text: "The tasks of " + name + " don't find their data, which lie under their former hostnames.",
			Remedy: "Deploy one service for each folder NAME@HOSTNAME in those data, with that hostname."}.AsTask(document.TaskMissing)
	}
	if kept.Fixed != "" {
		task = plan.Hazard{Code: diag.NotAsItWas, Text: fmt.Sprintf("%s has the hostname %s, and does not find its data, which lie under %s.", name, kept.Fixed, hostname),
			Remedy: fmt.Sprintf("Write hostname: '%s' into its stack or Compose file, or its panel, and deploy it.", hostname)}.AsTask(document.TaskMissing)
	}
	s.hostnameLock.Lock()
	defer s.hostnameLock.Unlock()
	s.AddTasks(task)
}

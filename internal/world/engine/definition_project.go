package engine

import (
	"encoding/json"

	"github.com/docker/docker/api/types/container"
)

// ComposeProjectPaths returns the working directory of the container's Compose project, and its Compose and env files. Both
// are empty if the container belongs to no project.
func (d Definition) ComposeProjectPaths() (dir string, files []string) {
	var inspected struct{ Config container.Config }
	if json.Unmarshal(d.Container, &inspected) != nil {
		return "", nil
	}
	c := toLocalContainer(container.Summary{Labels: inspected.Config.Labels}, false)
	return c.ProjectDirectory, c.ProjectFiles
}

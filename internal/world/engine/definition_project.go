package engine

import (
	"encoding/json"

	"github.com/docker/docker/api/types/container"
)

// ProjectPaths returns the working directory and the files of the container's Compose project, if it has one.
func (d Definition) ProjectPaths() (dir string, files []string) {
	var inspected struct{ Config container.Config }
	if json.Unmarshal(d.Container, &inspected) != nil {
		return "", nil
	}
	c := localContainer(container.Summary{Labels: inspected.Config.Labels}, false)
	return c.ProjectDirectory, c.ProjectFiles
}

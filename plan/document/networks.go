package document

import (
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// Connection is a service or a container that returns to the network of a restored application.
type Connection struct {
	For        string           `json:"for"`        // the restored application
	Attachment state.Attachment `json:"attachment"` // as in the backup, on the node that has the container now
}

// Command returns the docker command that makes the connection.
func (c Connection) Command() string {
	a := c.Attachment
	if a.Node == "" {
		return "docker service update --network-add " + words.Argument(strings.Join(append([]string{"name=" + a.Network}, a.Aliases...), ",alias=")) + " " + a.Name
	}
	aliases := lists.Map(a.Aliases, func(alias string) string { return "--alias " + words.Argument(alias) + " " })
	return "docker network connect " + strings.Join(aliases, "") + words.Argument(a.Network) + " " + a.Name
}

package document

import (
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// Connection is a service or container that is reconnected to a network of a restored application.
type Connection struct {
	For string `json:"for"` // For is the name of the restored application.
	// Attachment is the network attachment from the backup, with the node that has the container now.
	Attachment state.Attachment `json:"attachment"`
}

// Command returns the docker command that connects the service or container to the network.
func (c Connection) Command() string {
	a := c.Attachment
	if a.Node == "" {
		return "docker service update --network-add " +
			words.Argument(strings.Join(append([]string{"name=" + a.Network}, a.Aliases...), ",alias=")) + " " + a.Name
	}
	aliases := lists.Map(a.Aliases, func(alias string) string { return "--alias " + words.Argument(alias) + " " })
	return "docker network connect " + strings.Join(aliases, "") + words.Argument(a.Network) + " " + a.Name
}

package state

// Attachment is the connection of a service or a standalone container to one Docker network.
type Attachment struct {
	Name        string   `json:"name"`              // the name of the service or container
	Node        string   `json:"node,omitempty"`    // the name of a container's node; absent for a service
	Application string   `json:"application"`       // the application that the service or container belongs to
	Network     string   `json:"network"`           // the name of the network
	Local       bool     `json:"local,omitempty"`   // whether the network exists only on the container's node
	Aliases     []string `json:"aliases,omitempty"` // the DNS aliases on the network
	IPv4        string   `json:"ipv4,omitempty"`    // the static IPv4 address on a local network
	IPv6        string   `json:"ipv6,omitempty"`    // the static IPv6 address on a local network
}

// Part returns the ID of the attached service or container, in the syntax of the -only flag.
func (a Attachment) Part() string {
	if a.Node == "" {
		return "service." + a.Name
	}
	return ContainerID(a.Name, a.Node)
}

// SharesNetwork reports whether both attachments are on the same network. Local networks must also be on the same node.
func (a Attachment) SharesNetwork(o Attachment) bool {
	if a.Network != o.Network || a.Local != o.Local {
		return false
	}
	return !a.Local || a.Node == o.Node
}

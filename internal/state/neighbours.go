package state

// Attachment is a service or a container outside the swarm on one network.
type Attachment struct {
	Name        string   `json:"name"`              // of the service or container
	Node        string   `json:"node,omitempty"`    // of a container; absent for a service
	Application string   `json:"application"`       // to which the service or container belongs
	Network     string   `json:"network"`           // its name
	Local       bool     `json:"local,omitempty"`   // the network exists only on Node
	Aliases     []string `json:"aliases,omitempty"` // on that network
	IPv4        string   `json:"ipv4,omitempty"`    // a fixed address on a local network
	IPv6        string   `json:"ipv6,omitempty"`    // see IPv4
}

// Part names the service or container as -only does.
func (a Attachment) Part() string {
	if a.Node == "" {
		return "service." + a.Name
	}
	return ContainerID(a.Name, a.Node)
}

// SharesNetwork reports whether both attachments are on the same network.
func (a Attachment) SharesNetwork(o Attachment) bool {
	return a.Network == o.Network && a.Local == o.Local && (!a.Local || a.Node == o.Node)
}

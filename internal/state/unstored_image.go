package state

import "time"

// UnstoredImage is an image that a backup leaves to its registry.
type UnstoredImage struct {
	ID   string `json:"id"`   // the image's ID on the node
	Node string `json:"node"` // the node whose engine asks the registry
	// Reference is the name and digest under which a registry would serve the image. It is absent if none is known.
	Reference string `json:"reference,omitempty"`
	// ConfirmedAt is when the registry last confirmed that it has the image, UTC. It is absent if the registry lacks
	// the image, or has not answered recently.
	ConfirmedAt time.Time `json:"confirmed_at,omitzero"`
}

package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// Connector is an optional part of Applications.
type Connector interface {
	// Connect puts a service or a container on a network, unless it is there. For a container the Shape names its node.
	Connect(ctx context.Context, s Shape, a state.Attachment) error
}

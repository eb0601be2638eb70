package host

import "context"

// Restic returns the name or path of the restic program on the host.
func (h *Host) Restic(context.Context) (string, error) { return "restic", nil }

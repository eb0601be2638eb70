package ports

import (
	"context"

	"github.com/requeen/requeen/plan/document"
)

// Authorizer is a Scheduler that gives schedules their own ssh logins. What holds for the
// methods of Scheduler holds for these.
type Authorizer interface {
	// Authorize makes the schedule's key unless it is there. On another node than the schedule's
	// it also adds the key to authorized_keys, and tries the login.
	Authorize(ctx context.Context, a AccessAt) error
	// Revoke removes the key from the node's authorized_keys, or the key itself from the schedule's host.
	Revoke(ctx context.Context, a AccessAt) error
}

// AccessAt is the login of a schedule on a node.
type AccessAt struct {
	document.Access
	Cluster     string // the cluster block's label
	Backup      string // the backup block's label
	Node        string // the node's name in the configuration
	MachineID   string // of the node
	OnMachineID string // of the schedule's host
	Token       uint64 // the lock's number (safety rule 20)
}

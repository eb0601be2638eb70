package plan

import "github.com/requeen/requeen/plan/internal/draft"

// Input is what a plan is made from. It and its parts are defined in package draft, which the planners share.
// To read the fields: go doc ./plan/internal/draft Input
type (
	Input       = draft.Input
	Here        = draft.Here
	HelperLack  = draft.HelperLack
	LoginLack   = draft.LoginLack
	MoveRequest = draft.MoveRequest
)

// TargetBackup precedes the name of a backup block in Input.Targets.
const TargetBackup = draft.BackupTargetPrefix

package database

import _ "embed" // the script

//go:embed dragonfly.sh
var dragonflyScript string

// dragonfly describes Dragonfly, whose files hold only its last snapshot, which may be of any age.
var dragonfly = Kind{
	Name: "dragonfly", DisplayName: "Dragonfly", ShellFunctions: dragonflyScript, SaveOnlyProcessName: "dragonfly",
	Snapshot: SnapshotMethod{
		IsBestEffort: true,
		FailureRemedy: "A snapshot needs redis-cli in the container, a socket or a port without client certificates, " +
			"and the password in --requirepass or DFLY_requirepass",
	},
}

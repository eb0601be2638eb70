package database

import (
	_ "embed" // the script
	"slices"
)

//go:embed mosquitto.sh
var mosquittoScript string

// mosquitto describes the Mosquitto MQTT broker, which saves its messages only every half hour unless it is asked to
// save.
var mosquitto = Kind{
	Name: "mosquitto", DisplayName: "Mosquitto", ShellFunctions: mosquittoScript, SaveOnlyProcessName: "mosquitto",
	Snapshot: SnapshotMethod{
		FailureRemedy: "A snapshot needs sh in the container, and a persistence_location that Mosquitto can write to",
	},
}

// KindForSaveOnlyProcess returns the kind whose save-only process, such as mosquitto, has the given name.
func KindForSaveOnlyProcess(process string) (kind Kind, found bool) {
	at := slices.IndexFunc(supportedKinds, func(k Kind) bool {
		return k.SaveOnlyProcessName != "" && k.SaveOnlyProcessName == process
	})
	if at < 0 {
		return Kind{}, false
	}
	return supportedKinds[at], true
}

// SaveToFileCommand returns the command that makes the kind's process write its in-memory data to its file, provided
// that the file lies in one of the given directories of the container.
func (k Kind) SaveToFileCommand(directories []string) []string {
	return k.scriptCommand("snapshot", directories...)
}

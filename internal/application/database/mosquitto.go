package database

import (
	_ "embed" // the script
	"slices"
)

//go:embed mosquitto.sh
var mosquittoScript string

// mosquitto writes its messages only every half hour, unless it is asked to.
var mosquitto = Kind{
	Name: "mosquitto", Title: "Mosquitto", Script: mosquittoScript, Saver: "mosquitto",
	Snapshot: Snapshot{Remedy: "A snapshot needs sh in the container, and a persistence_location that Mosquitto can write to"},
}

// SaverNamed returns the kind whose Saver is a process.
func SaverNamed(process string) (kind Kind, found bool) {
	at := slices.IndexFunc(table, func(k Kind) bool { return k.Saver != "" && k.Saver == process })
	if at < 0 {
		return Kind{}, false
	}
	return table[at], true
}

// SaverCommand has a Saver write its memory into its file, if that lies in one of its container's directories.
func (k Kind) SaverCommand(directories []string) []string {
	return k.command("snapshot", directories...)
}

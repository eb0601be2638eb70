package state

// Dump describes a database that is backed up as the output of a command, such as pg_dump. The backup's archive holds
// that output in consecutive pieces.
type Dump struct {
	Service string `json:"service"` // the service in whose container the dump and restore commands run
	// Kind selects requeen's built-in commands, such as those for postgresql. It is absent if the configuration has
	// custom commands.
	Kind string `json:"kind,omitempty"`
	// Mounts are the service's volumes and bind mounts that may have held the database's files.
	Mounts []DataMount `json:"mounts,omitempty"`

	// Manifests omit the remaining fields.

	Command []string `json:"command,omitempty"` // the command that writes the dump to its standard output
	Restore []string `json:"restore,omitempty"` // the command that reads the dump from its standard input
	// SkipsAside reports that a restore does not first dump the current data to a file.
	SkipsAside bool `json:"skips_aside,omitempty"`
}

// HasCommands reports whether the commands that make and restore the dump are known, either built in or custom. d may
// be nil.
func (d *Dump) HasCommands() bool {
	return d != nil && (d.Kind != "" || min(len(d.Command), len(d.Restore)) > 0)
}

// Words returns a phrase that names the dump in messages, such as "a dump of PostgreSQL of shop_db".
func (d *Dump) Words() string {
	if d.Kind == "" {
		return "a dump of " + d.Service + " by its own command"
	}
	return "a dump of " + Database{Kind: d.Kind, Name: d.Service}.Words()
}

// OnlyNode returns the ID of the node that runs the service's only task. It returns "" unless the service has exactly
// one task, and that task is running. a may be nil.
func (a *Application) OnlyNode() string {
	if a == nil || len(a.Tasks) != 1 || !a.Tasks[0].Running {
		return ""
	}
	return a.Tasks[0].NodeID
}

package schema

var dataDrillSpec = &blockSpec{
	name: "drill", count: "at most one",
	doc: "A command that checks this data whenever the backup is tested by a drill. For example, it can check that a " +
		"database opens.",
	effect: "It runs as root on the drill's host, in the directory with the unpacked data. It may change that data, " +
		"and nothing else on the host. It has no network, and sees no other processes. `RQ_DATA` is the directory, " +
		"`RQ_BACKUP` the backup's ID, and `RQ_SOURCE` the data's name, such as volume.pgdata. `timeout` limits how " +
		"long it may run.\n\nIf its exit status is not 0, the backup counts as bad. If the program is missing, the " +
		"host has too little space, or the command times out, the backup counts as not tested. A missing program " +
		"gives exit status 127, so a shell script should pass that status on.",
	misuse: []string{"an empty command"},
	attrs: []attrSpec{
		{name: "command", typ: "list of strings", required: true, doc: "The program and its arguments, without a shell. Plans show it.",
			misuse: []string{"an empty list, an empty program, a null byte"}},
	},
	example: `drill {
  command = ["sqlite3", "app.db", "select count(*) from orders"]
}`,
}

// readDataDrill reads the command that judges a source's data; nil where there is none.
func (l *loader) readDataDrill(c *content) []string {
	blocks := c.blocks[dataDrillSpec.name]
	if len(blocks) == 0 {
		return nil
	}
	return l.readArgs(l.read(dataDrillSpec, blocks[0]), `["sqlite3", "app.db", ".tables"]`)
}

package simcluster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/simulator"
)

// databaseFiles are the files of an empty database. Every other file is a row, or a table of its own.
var databaseFiles = []string{"PG_VERSION", "global/pg_control", "pg_wal/000000010000000000000001"}

func rowsIn(dir *inode) []string {
	return slices.DeleteFunc(dir.fileNames(), func(name string) bool {
		return slices.Contains(databaseFiles, name) || strings.HasPrefix(name, simulator.TablePrefix)
	})
}

// countRows returns the output of the function count.
func countRows(dir *inode) string {
	text := fmt.Sprintf("rows %d 0 app.public.orders\n", len(rowsIn(dir)))
	for _, name := range dir.fileNames() {
		if rows, isTable := strings.CutPrefix(name, simulator.TablePrefix); isTable {
			text += "rows " + rows + " 0 app.public.records\n"
		}
	}
	return text + "end\n"
}

// startDatabase prepares the data directory of a server that starts. If another server runs on the same directory,
// the newer half of the rows is lost.
func (c *Cluster) startDatabase(dir *inode) {
	c.databaseStarts++
	for _, name := range databaseFiles {
		if dir.find(name) == nil {
			dir.write(name, fmt.Sprintf("%08d", c.databaseStarts)) // the start of pg_control identifies the database
		}
	}
	dir.write("PG_VERSION", "17")
	delete(dir.entries, "backup_label")
	isServing := func(o *container) bool { return o.isRunning && o.isDatabase() && o.data() == dir }
	if slices.ContainsFunc(c.hosts, func(m *machine) bool { return slices.ContainsFunc(m.containers, isServing) }) {
		rows := rowsIn(dir)
		for _, name := range rows[len(rows)/2:] {
			delete(dir.entries, name)
		}
	}
}

func (m *machine) databaseServers() (servers []state.LocalDatabase) {
	for _, o := range m.containers {
		if o.isRunning && o.isDatabase() {
			servers = append(servers, state.LocalDatabase{Kind: database.PostgreSQL, Container: o.id, User: "999:999",
				Directory: o.mounts[0].Destination, Paths: []string{o.mounts[0].Source}, Program: "/usr/bin/postgres"})
		}
	}
	return servers
}

// callsFunction reports whether a command of package database calls a shell function.
func callsFunction(args []string, function string) bool {
	return slices.ContainsFunc(args, func(script string) bool { return strings.HasSuffix(script, "\n"+function+` "$@"`) })
}

// runOnRestoredData returns the output of a command that prepares a restored database. A replay starts a server, with
// the same risk as any other.
func (m *machine) runOnRestoredData(o *container) string {
	if !callsFunction(o.entrypoint, "new_timeline") {
		return "owner 999:999\n"
	}
	for _, p := range o.mounts {
		if dir := m.find(p.Source); p.RW && dir != nil && dir.find("PG_VERSION") != nil {
			m.cluster.startDatabase(dir)
		}
	}
	return "2\n"
}

// execute answers the commands of package database, which it recognises by the shell function that they call.
func (o *container) execute(args []string) (stdout, stderr string, status int) {
	calls := func(function string) bool { return callsFunction(args, function) }
	switch {
	case !o.isDatabase():
	case calls("survey"):
		return "", "", 0
	case calls("member"):
		return "alone\n", "", 0
	case calls("page_settings"): // The model's files have no pages.
		return "off 8192 131072 0\n", "", 0
	case calls("count"):
		return countRows(o.data()), "", 0
	case calls("copy"):
		copied := mustGet(unpack(o.data().pack("", nil)))
		copied.write("backup_label", "START WAL LOCATION")
		return copied.pack("", nil).String(), database.CopyCompleteMarker + "\n", 0
	}
	return "", "not found\n", 127
}

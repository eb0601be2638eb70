package simcluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	containertypes "github.com/docker/docker/api/types/container"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/simulator"
)

// databaseFiles are the files of an empty database. Every other file is a row, or a table of its own.
var databaseFiles = []string{"PG_VERSION", "global/pg_control"}

// firstSegment is a placeholder unless the cluster's databases write WAL.
var firstSegment = segmentID{timeline: 1, start: segmentBytes}

// contentsOf returns the rows and the tables of a database.
func contentsOf(dir *inode) []string {
	return slices.DeleteFunc(dir.fileNames(), func(name string) bool {
		return slices.Contains(databaseFiles, name) || strings.HasPrefix(name, "pg_")
	})
}

func rowsIn(dir *inode) []string {
	return slices.DeleteFunc(contentsOf(dir), func(name string) bool { return strings.HasPrefix(name, simulator.TablePrefix) })
}

// countRows returns the output of the function count.
func countRows(dir *inode) string {
	text := fmt.Sprintf("rows %d 0 app.orders\n", len(rowsIn(dir)))
	for _, name := range dir.fileNames() {
		if rows, isTable := strings.CutPrefix(name, simulator.TablePrefix); isTable {
			text += "rows " + rows + " 0 app.records\n"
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
	if dir.find("pg_wal").isEmpty() {
		dir.write(firstSegment.path(), fmt.Sprintf("%08d", c.databaseStarts))
	}
	if c.writesWAL {
		writeAheadLog{dir}.add(checkpointRecord, nil)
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
				Directory: o.mounts[0].Destination, Paths: []string{o.mounts[0].Source}, Program: "/usr/bin/postgres",
				HasWALSlot: o.data().find(slotFile) != nil})
		}
	}
	return servers
}

// write has a task create a file. For a database that is one commit.
func (c *Cluster) write(o *container, name string) {
	if o.data().write(name, name); c.writesWAL && o.isDatabase() {
		writeAheadLog{o.data()}.commit("+" + name)
	}
}

func (c *Cluster) remove(o *container, name string) {
	if o.data().remove(name); c.writesWAL && o.isDatabase() {
		writeAheadLog{o.data()}.commit("-" + name)
	}
}

// calledFunction returns the shell function that a command of package database calls, and its arguments.
func calledFunction(command []string) (function string, args []string) {
	for i, script := range slices.Backward(command) {
		if before, isCall := strings.CutSuffix(script, ` "$@"`); isCall && i+3 <= len(command) {
			return before[strings.LastIndex(before, "\n")+1:], command[i+3:] // after the names of the script and the kind
		}
	}
	return "", nil
}

// runOnRestoredData returns the output of a command that prepares a restored database. A replay starts a server, with
// the same risk as any other.
func (m *machine) runOnRestoredData(o *container) (stdout, stderr string, status int) {
	function, args := calledFunction(o.entrypoint)
	switch {
	case o.testsSeal():
		return m.sealTestOutput(), "", 0
	case function == "prepare_copy":
		return "prepared\n", "", 0
	case function != "new_timeline":
		stdout = "owner 999:999\n"
		for _, p := range lists.Filter(o.mounts, func(p containertypes.MountPoint) bool { return !p.RW }) {
			stdout += historyLines(m.find(p.Source))
		}
		return stdout, "", 0
	}
	timeline := 2
	for _, p := range o.mounts {
		dir := m.find(p.Source)
		if !p.RW || dir.find("PG_VERSION") == nil {
			continue
		}
		if highest, hasStoredWAL := mustGet(strconv.Atoi(args[4])), args[7] == "1"; m.cluster.writesWAL {
			var err error
			if timeline, err = (writeAheadLog{dir}).startTimeline(highest, hasStoredWAL); err != nil {
				return "", err.Error(), 1
			}
		}
		m.cluster.startDatabase(dir)
	}
	return fmt.Sprintln(timeline), "", 0
}

// execute answers the commands of package database, which it recognises by the shell function that they call.
func (c *Cluster) execute(o *container, command []string) (stdout, stderr string, status int) {
	function, args := calledFunction(command)
	if !o.isDatabase() {
		function = ""
	}
	switch wal := (writeAheadLog{o.data()}); function {
	case "survey":
		if c.writesWAL {
			stdout = "role " + database.Primary + "\n" + historyLines(o.data())
		}
		return stdout, "", 0
	case "member":
		return "alone\n", "", 0
	case "page_settings": // The model's files have no pages.
		return "off 8192 131072 0\n", "", 0
	case "count":
		return countRows(o.data()), "", 0
	case "copy":
		return c.baseBackup(o.data()).pack("", nil).String(), database.CopyCompleteMarker + "\n", 0
	case "dump":
		return dumpOf(o.data()), "", 0
	case "wal_query":
		return wal.answer(strings.Join(args, "\n"), o.started), "", 0
	case "wal_files":
		return wal.read(args[1:])
	case "wal_records":
		return wal.printRecords(args[1], args[2]), "", 0
	case "wal_catalog":
		return wal.printCatalog(), "", 0
	}
	return "", "not found\n", 127
}

func (c *Cluster) baseBackup(dir *inode) *inode {
	if c.writesWAL {
		return writeAheadLog{dir}.baseBackup()
	}
	copied := dir.copy()
	copied.write("backup_label", "START WAL LOCATION")
	return copied
}

package database

import (
	_ "embed" // the script
	"regexp"
)

//go:embed mariadb_replica.sh
var mariaDBReplicaScript string

func replicaCommand(function string, args ...string) []string {
	return Kind{Name: MariaDB, ShellFunctions: mySQLScript + mariaDBReplicaScript}.scriptCommand(function, args...)
}

// SavedReplicaSettingsCommand returns the command that prints the server ID of a restored MariaDB replica's primary,
// followed by 1 if the replica used GTIDs. It prints nothing if the server already has replication settings.
func SavedReplicaSettingsCommand(directory string) []string {
	return replicaCommand("saved_settings", directory)
}

// DumpForReplicaCommand returns the command that writes a dump with its BinaryLogPosition. It fails on a server with
// another ID.
func DumpForReplicaCommand(serverID string) []string {
	return replicaCommand("dump_for_replica", serverID)
}

// LoadReplicaCommand returns the command that loads a dump from standard input, without writing a binary log.
func LoadReplicaCommand() []string {
	return replicaCommand("restore", "--init-command=set sql_log_bin = 0")
}

// BinaryLogPosition is the place in a primary's binary log at which a dump was made.
type BinaryLogPosition struct{ File, Offset string }

var dumpPositionLine = regexp.MustCompile(`(?m)^-- CHANGE MASTER TO MASTER_LOG_FILE='([^'\\]+)', MASTER_LOG_POS=(\d+);`)

// FindBinaryLogPosition returns the position that the beginning of a dump names, and whether it names one.
func FindBinaryLogPosition(head []byte) (BinaryLogPosition, bool) {
	found := dumpPositionLine.FindSubmatch(head)
	if found == nil {
		return BinaryLogPosition{}, false
	}
	return BinaryLogPosition{string(found[1]), string(found[2])}, true
}

// GTIDCommand returns the command that prints the position as GTIDs, on the primary.
func (p BinaryLogPosition) GTIDCommand() []string {
	return replicaCommand("gtid_position", p.File, p.Offset)
}

// StartReplicaCommand returns the command that makes a replica follow its primary from the position, with its saved
// settings. gtids holds the output of GTIDCommand if the replica uses GTIDs.
func (p BinaryLogPosition) StartReplicaCommand(directory string, gtids ...string) []string {
	return replicaCommand("start_replica", append([]string{directory, p.File, p.Offset}, gtids...)...)
}

// ReplicaReloadInstructions returns the steps by which a person reloads a MySQL or MariaDB replica.
func ReplicaReloadInstructions(kind string) string {
	dump, client := "mariadb-dump -p --master-data", "mariadb -p"
	settings := "CHANGE MASTER TO MASTER_HOST='HOST', MASTER_USER='USER', MASTER_PASSWORD='PASSWORD'"
	if kind == MySQL {
		dump, client = "mysqldump -p --source-data", "mysql -p"
		settings = "RESET BINARY LOGS AND GTIDS; CHANGE REPLICATION SOURCE TO SOURCE_HOST='HOST', SOURCE_USER='USER', " +
			"SOURCE_PASSWORD='PASSWORD'"
	}
	return "To reload it, make a dump in the primary's container:\n" +
		"$ " + dump + " --all-databases --single-transaction --routines >/tmp/primary.sql\n" +
		"Copy that file into the replica's container, and load it there with the replication account:\n" +
		"$ " + client + ` -e "STOP REPLICA; ` + settings + `" && ` + client + " </tmp/primary.sql && " + client + ` -e "START REPLICA"`
}

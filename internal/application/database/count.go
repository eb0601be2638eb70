package database

import (
	"errors"
	"strconv"
	"strings"
)

// Count is the number of rows in one table.
type Count struct {
	Rows int64
	// Estimated reports that counting stopped at the limit, so that Rows is only an estimate.
	Estimated bool
	// Unknown reports that the table exists but could not be counted.
	Unknown bool
}

// Counts maps the name of each table in a database to its row count.
type Counts map[string]Count

// RowCountCommand returns the command that counts up to limit rows in each table of a running server. directory is the
// server's data directory, or "" for the server that DumpCommand connects to.
func (k Kind) RowCountCommand(limit int64, directory string) []string {
	return k.scriptCommand("count", strconv.FormatInt(limit, 10), directory)
}

// CountPersistentKeysCommand returns the command that counts the server's keys that have no expiry time.
func (l *ServerCommandBuilder) CountPersistentKeysCommand() []string {
	return l.kind.scriptCommand("count", l.args...)
}

// ParseRowCounts parses the output of a CountPersistentKeysCommand, which consists of lines "WORD COUNT ESTIMATE NAME"
// and a final line "end". WORD is "table" (the table exists), "skip" (the table stores no rows), "rows" (counted up to
// the limit) or "keys" (counted completely).
func ParseRowCounts(output string, limit int64) (Counts, error) {
	if !strings.Contains("\n"+output, "\nend\n") {
		return nil, errors.New("the list of its tables is incomplete")
	}
	counts := Counts{}
	for line := range strings.SplitSeq(output, "\n") {
		fields := append(strings.SplitN(line, " ", 4), "", "", "")
		rows, err := strconv.ParseInt(fields[1], 10, 64)
		estimate, _ := strconv.ParseInt(fields[2], 10, 64)
		switch word, name := fields[0], fields[3]; {
		case err != nil: // The line is a warning from the database's client.
		case word == "table":
			counts[name] = Count{Unknown: true}
		case word == "skip":
			delete(counts, name)
		case word == "rows" && rows >= limit:
			counts[name] = Count{Rows: max(rows, estimate), Estimated: true}
		case word == "rows", word == "keys":
			counts[name] = Count{Rows: rows}
		}
	}
	return counts, nil
}

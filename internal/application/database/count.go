package database

import (
	"errors"
	"strconv"
	"strings"
)

// Count is the number of a table's rows.
type Count struct {
	Rows               int64
	Estimated, Unknown bool
}

// Counts are those of a database's tables, by their names.
type Counts map[string]Count

// CountCommand counts up to limit rows of each table of a running server. directory is "" for the server that a dump reaches.
func (k Kind) CountCommand(limit int64, directory string) []string {
	return k.command("count", strconv.FormatInt(limit, 10), directory)
}

// CountCommand counts the keys that don't expire.
func (l *Login) CountCommand() []string { return l.kind.command("count", l.args...) }

// ParseCounts reads the output of a CountCommand: lines of WORD COUNT ESTIMATE NAME, and then "end". The words are
// table (it exists), skip (it stores no rows), rows (counted up to the limit) and keys (all counted).
func ParseCounts(output string, limit int64) (Counts, error) {
	if !strings.Contains("\n"+output, "\nend\n") {
		return nil, errors.New("the list of its tables is incomplete")
	}
	counts := Counts{}
	for line := range strings.SplitSeq(output, "\n") {
		fields := append(strings.SplitN(line, " ", 4), "", "", "")
		rows, err := strconv.ParseInt(fields[1], 10, 64)
		estimate, _ := strconv.ParseInt(fields[2], 10, 64)
		switch word, name := fields[0], fields[3]; {
		case err != nil: // a warning of the client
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

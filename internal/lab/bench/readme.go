package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// keyFigures are the beginnings of the rows that the README shows.
var keyFigures = []string{"first backup of a server with 20 applications, on", "its next backup, 1 % changed, on", "its recovery from an empty host, on",
	"pause in a backup", "recovery from the loss"}

const readmeHead = "| what | requeen | to compare |\n|---|---|---|\n"

var readmeTable = regexp.MustCompile(regexp.QuoteMeta(readmeHead) + `(\|.*\n)*`)

// withKeyFigures returns the README with its table rendered. Each figure has its first comparison.
func (r *Results) withKeyFigures(readme string) string {
	table, previous := readmeHead, ""
	for _, s := range r.Sections {
		for _, row := range s.Rows {
			isKey := slices.ContainsFunc(keyFigures, func(start string) bool { return strings.HasPrefix(row.What, start) })
			if isKey && row.What != previous {
				table += fmt.Sprintf("| %s | %s | %s: %s |\n", row.What, row.Ours.middle(), row.Other.Label, row.Other.middle())
			}
			previous = row.What
		}
	}
	return readmeTable.ReplaceAllLiteralString(readme, table)
}

func (r *Results) saveReadme(file string) error {
	readme, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(r.withKeyFigures(string(readme))), 0o644)
}

package main

import (
	"fmt"
	"os"
	"regexp"
)

// headline returns the first row of the README's figures, or nothing before it is measured.
func (r *Results) headline() string {
	for _, s := range r.Sections {
		for _, row := range s.Rows {
			if row.What == headlineRow {
				return fmt.Sprintf("| %s | %.0f s | %.0f s by a script with restic and the documented restore |\n",
					headlineRow, spreadOf(row.Ours.Values).Median, spreadOf(row.Other.Values).Median)
			}
		}
	}
	return ""
}

var headlinePlace = regexp.MustCompile(`(\| what \| requeen \| to compare \|\n[-|]+\n)(\| ` + headlineRow + ` .*\n)?`)

// withHeadline returns the README with the measured headline at the top of its figures.
func (r *Results) withHeadline(readme string) string {
	return headlinePlace.ReplaceAllString(readme, "${1}"+r.headline())
}

func (r *Results) saveHeadline(file string) error {
	readme, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(r.withHeadline(string(readme))), 0o644)
}

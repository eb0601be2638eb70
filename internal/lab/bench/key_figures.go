package main

import (
	"fmt"
	"slices"
)

// keyFigure names a row of a section. Its label has to make sense without the section's heading.
type keyFigure struct{ section, what, label string }

// keyFigures are those by which a user chooses. They open the page, and are left out of its second table.
var keyFigures = []keyFigure{
	{sectionServerRecovery, headlineRow, "recovery of a server with 20 applications, from an empty host"},
	{sectionServerMedia, "until the others answer, beside a volume of 10 GB", "the same 20, while a volume of 10 GB comes back too"},
	{sectionServerNights, "first night", "first backup of that server"},
	{sectionServerNights, "second night, 1 % changed", "its next backup, 1 % changed"},
	{sectionWriting, "20 GB: second night, 1 % changed", "next backup of 20 GB while the application writes, 1 % changed"},
	{sectionStandstill, "200000 files on ext4: longest standstill in a later night", "pause of an application that writes, with 200,000 files"},
	{sectionIncremental, "2 GB: bytes stored in the second night", "storage that a backup of 2 GB adds, 1 % changed"},
	{sectionIncremental, "2 GB: memory of the first night", "memory for the first backup of 2 GB"},
	{sectionRollback, "applications down, 10 GB in 100000 files and a database", "downtime in a rollback of 10 GB and a database, 1 % changed"},
	{sectionMove, "applications down, 10 GB in 100000 files and a database", "downtime in a move of 10 GB and a database to another server"},
	{sectionRecovery, "two of three managers lost, the survivor followed", "recovery from the loss of two of three managers, the leader among them"},
}

func (k keyFigure) matches(section string, row Row) bool {
	return k.section == section && k.what == row.What
}

// keyRows returns the measured key figures, each labelled with a link to its method.
func (r *Results) keyRows() Section {
	var key Section
	for _, k := range keyFigures {
		for _, s := range r.Sections {
			for _, row := range s.Rows {
				if k.matches(s.Name, row) {
					row.What = fmt.Sprintf("[%s](#%s)", k.label, anchor(about[s.Name].title))
					key.Rows = append(key.Rows, row)
				}
			}
		}
	}
	return key
}

// otherRows returns the section's rows that are no key figures.
func (s *Section) otherRows() []Row {
	return slices.DeleteFunc(slices.Clone(s.Rows), func(row Row) bool {
		return slices.ContainsFunc(keyFigures, func(k keyFigure) bool { return k.matches(s.Name, row) })
	})
}

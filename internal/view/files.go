package view

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/words"
)

// Version is a file with one size and time, or a directory.
type Version struct {
	Source, Path   string
	IsDirectory    bool
	Size, Modified int64 // bytes, and seconds since 1970
}

// FoundFile is a version with the backups that hold it.
type FoundFile struct {
	Version
	First, Last string // their IDs
	Backups     int
}

// mostVersions is how many versions a search shows, unless all are asked for.
const mostVersions = 40

// FoundFiles writes the versions of each file, and the command that gets the last one of those shown.
func (s Screen) FoundFiles(list []FoundFile, all bool) {
	if len(list) == 0 {
		return
	}
	shown := list
	if !all {
		shown = list[:min(len(list), mostVersions)]
	}
	for _, versions := range words.Alike(shown, func(f FoundFile) string { return f.Source + "/" + f.Path }) {
		s.printf("%s  %s\n", plain(versions[0].Source), s.paint(bold, plain(versions[0].Path)))
		var rows [][]string
		for _, v := range versions {
			size, changed := words.Size(v.Size), "changed "+words.Time(time.Unix(v.Modified, 0))
			if v.IsDirectory {
				size, changed = "directory", ""
			}
			span := "in " + v.Last
			if v.Backups > 1 {
				span = fmt.Sprintf("in %d backups, %s to %s", v.Backups, v.First, v.Last)
			}
			rows = append(rows, []string{size, changed, span})
		}
		s.table("  ", rows)
	}
	if len(shown) < len(list) {
		s.more("", fmt.Sprintf("and %d more", len(list)-len(shown)), "-all")
	}
	last := shown[len(shown)-1]
	s.printf("\nTo get the last one: requeen backup files -out found -- %s %s %s\n", last.Last, words.Argument(plain(last.Source)), words.Argument(plain(last.Path)))
}

package view

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/words"
)

// Version is a file with one size and time, or a directory.
type Version struct {
	Source, Path   string
	IsDirectory    bool
	IsSource       bool  // the source is this one file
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

// FoundFiles writes the versions of each file, and the command that puts the last one back. apply begins that command.
func (s Screen) FoundFiles(list []FoundFile, all bool, apply string) {
	if len(list) == 0 {
		return
	}
	shown := list
	if earlier := len(list) - mostVersions; earlier > 0 && !all { // the newest versions come last
		shown = list[earlier:]
		s.more("", words.Count(earlier, "version is", "versions are")+" not shown", "-all")
	}
	for _, versions := range words.Alike(shown, func(f FoundFile) string { return f.Source + "/" + f.Path }) {
		s.printf("%s  %s\n", plain(versions[0].Source), s.paint(bold, plain(versions[0].Path)))
		var rows [][]string
		for _, v := range versions {
			size, changed := words.Size(v.Size), words.Time(time.Unix(v.Modified, 0))
			if v.IsDirectory {
				size, changed = "directory", ""
			}
			span := "in " + v.Last
			if v.Backups > 1 {
				span = fmt.Sprintf("in %d backups, %s to %s", v.Backups, v.First, v.Last)
			}
			rows = append(rows, []string{size, changed, span})
		}
		s.table("  ", nil, rows)
	}
	s.printf("\n")
	s.Offer(putBack(shown[len(shown)-1], apply))
}

// putBack returns what to type to put a version back. The command has the last line to itself.
func putBack(f FoundFile, apply string) string {
	command := apply + " -restore=" + f.Last + " -only=" + words.Argument(plain(f.Source))
	switch {
	case f.IsSource:
		return "To put the last one back, which restarts what uses it:\n" + command
	case plain(f.Path) != f.Path:
		return "The last one's path can't be typed. Name a folder above it:\n" + command + " -files=FOLDER"
	}
	return "To put the last one back:\n" + command + " -files=" + words.Argument(f.Path)
}

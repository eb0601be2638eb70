package view

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/words"
)

// Version is a backed-up directory, or one version of a file, identified by its size and modification time.
type Version struct {
	Source, Path   string
	IsDirectory    bool
	IsWholeSource  bool  // the whole source is this one file
	Size, Modified int64 // bytes, and seconds since 1970
}

// FoundFile is a version of a file that a search has found, with the backups that hold it.
type FoundFile struct {
	Version
	FirstBackup, LastBackup string // the IDs of the first and the last of those backups
	BackupCount             int
	IsPartOfDatabase        bool // in LastBackup
}

// maxShownFileVersions is how many versions of files a search shows without the flag -all.
const maxShownFileVersions = 40

// WriteFoundFiles writes the versions of each file, and the command that restores the last one.
func (s Screen) WriteFoundFiles(list []FoundFile, all bool) {
	if len(list) == 0 {
		return
	}
	shown := list
	if earlier := len(list) - maxShownFileVersions; earlier > 0 && !all { // the newest versions come last
		shown = list[earlier:]
		s.writeOmittedRowsHint("", words.Count(earlier, "version is", "versions are")+" not shown", "-all")
	}
	for _, versions := range words.GroupBy(shown, func(f FoundFile) string { return f.Source + "/" + f.Path }) {
		s.printf("%s  %s\n", plain(versions[0].Source), s.paint(bold, plain(versions[0].Path)))
		var rows [][]string
		for _, v := range versions {
			size, changed := words.Size(v.Size), words.Time(time.Unix(v.Modified, 0))
			if v.IsDirectory {
				size, changed = "directory", ""
			}
			span := "in " + v.LastBackup
			if v.BackupCount > 1 {
				span = fmt.Sprintf("in %d backups, %s to %s", v.BackupCount, v.FirstBackup, v.LastBackup)
			}
			rows = append(rows, []string{size, changed, span})
		}
		s.table("  ", nil, rows)
	}
	s.printf("\n")
	s.Offer(fileRestoreAdvice(shown[len(shown)-1]))
}

// fileRestoreAdvice returns the restore of a version of a file, and the line that introduces its command.
func fileRestoreAdvice(f FoundFile) (string, cmdline.Restore) {
	restore := cmdline.ApplyRestore(f.LastBackup, plain(f.Source))
	switch {
	case f.IsWholeSource:
		return "To restore the last version listed, which restarts the applications that use it:\n", restore
	case f.IsPartOfDatabase:
		return "The last version listed is a part of a database. To restore all of it, which discards all later writes:\n", restore
	case plain(f.Path) != f.Path:
		return "The path of the last version listed can't be typed. Restore a folder above it instead:\n",
			restore.WithFiles("FOLDER")
	}
	return "To restore the last version listed:\n", restore.WithFiles(f.Path)
}
